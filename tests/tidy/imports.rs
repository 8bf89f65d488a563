//! Checks that the imports between the files of a crate, and between its folders, form no cycle.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::{CRATE_DIRS, Source, product_files, report};

/// A module path inside a crate; empty for the crate root.
type ModulePath = Vec<String>;

/// The imports that close a cycle between folders, and are tolerated. This list may only shrink.
const BACK_IMPORTS: [(&str, &str); 10] = [
    ("engine/src/log/files/", "engine/src/log/prealloc/"),
    ("engine/src/log/lookup/", "engine/src/log/partition/"),
    ("engine/src/log/recovery/", "engine/src/log/partition/"),
    ("engine/src/log/segments/", "engine/src/log/durable/"),
    ("engine/src/log/segments/", "engine/src/log/files/"),
    ("engine/src/log/segments/", "engine/src/log/prealloc/"),
    ("engine/src/log/segments/", "engine/src/log/retention/"),
    ("engine/src/log/write/", "engine/src/log/durable/"),
    ("src/server/config/", "src/server/tuning/"),
    ("src/server/remote/", "src/server/control/"),
];

/// Maps each file or folder to those that it imports from.
type ImportGraph = BTreeMap<String, BTreeSet<String>>;

/// The file of a module, and the paths that its code names.
struct Module {
    file: String,
    /// The path behind each name that a `use` binds.
    imports: BTreeMap<String, ModulePath>,
    paths: Vec<ModulePath>,
}

/// Expands a `use` tree such as `a::{b, c::{self, D as E}}` into its names and their paths.
fn expand_use(tree: &str) -> BTreeMap<String, ModulePath> {
    let mut imports = BTreeMap::new();
    let (mut path, mut open_braces) = (ModulePath::new(), Vec::new());
    for piece in tree.split_inclusive(['{', '}', ',']) {
        let text = piece.trim_end_matches(['{', '}', ',']).trim();
        let (text, alias) = text.split_once(" as ").map_or((text, None), |(t, a)| (t, Some(a)));
        path.extend(text.split("::").filter(|s| !s.is_empty() && *s != "self").map(String::from));
        if piece.ends_with('{') {
            open_braces.push(path.len());
            continue;
        }
        if let Some(last) = path.last().filter(|_| !text.is_empty()) {
            // Globs and `as _` bind no name, but still are imports.
            let name = alias.unwrap_or(last);
            let key = if matches!(name, "_" | "*") { path.join("::") } else { name.to_owned() };
            imports.insert(key, path.clone());
        }
        if piece.ends_with('}') {
            open_braces.pop();
        }
        path.truncate(open_braces.last().copied().unwrap_or(0));
    }
    imports
}

fn parse_module(source: &Source) -> Module {
    let (mut imports, mut paths) = (BTreeMap::new(), Vec::new());
    let mut lines = source.code().lines().map(|line| line.split("//").next().unwrap().trim());
    while let Some(line) = lines.next() {
        let statement = line
            .split_once("use ")
            .filter(|(before, _)| ["", "pub ", "pub(crate) ", "pub(super) "].contains(before));
        let mut tree = statement.map_or(String::new(), |(_, tree)| tree.to_owned());
        if statement.is_some() && !line.contains('"') && line.contains("::") {
            while !tree.ends_with(';') {
                tree.push_str(lines.next().unwrap_or(";"));
            }
            let bound = expand_use(tree.trim_end_matches(';'));
            paths.extend(bound.values().cloned());
            imports.extend(bound);
        } else {
            let words = line.split(|c: char| !c.is_alphanumeric() && c != '_' && c != ':');
            let qualified = words.filter(|word| word.contains("::"));
            paths.extend(qualified.map(|word| word.split("::").map(String::from).collect()));
        }
    }
    Module { file: source.path.clone(), imports, paths }
}

/// Returns the module that defines the item at `path`, as seen from the module `at`. Re-exports
/// are followed. `None` for an item of another crate.
fn resolve(
    modules: &BTreeMap<ModulePath, Module>,
    mut at: ModulePath,
    path: &[String],
    hops: usize,
) -> Option<ModulePath> {
    for (index, segment) in path.iter().enumerate() {
        let child = [&at[..], std::slice::from_ref(segment)].concat();
        let import = modules.get(&at).and_then(|module| module.imports.get(segment));
        match (segment.as_str(), import) {
            ("crate", _) => at.clear(),
            ("super", _) => drop(at.pop()),
            ("self", _) => {}
            _ if modules.contains_key(&child) => at = child,
            (_, Some(import)) if hops < 8 => {
                return resolve(modules, at, &[import, &path[index + 1..]].concat(), hops + 1);
            }
            _ => return (index > 0).then_some(at),
        }
    }
    Some(at)
}

/// Returns the files that each file of a crate imports from, other than its ancestors and
/// descendants.
fn import_graph(crate_dir: &str) -> ImportGraph {
    let mut modules = BTreeMap::new();
    for source in product_files(crate_dir) {
        let name = &source.path[crate_dir.len() + 1..source.path.len() - ".rs".len()];
        let mut path: ModulePath = name.split('/').map(String::from).collect();
        if name.ends_with("/mod") || name == "lib" || name == "main" {
            path.pop();
        }
        modules.insert(path, parse_module(&source));
    }
    let imported = |from: &ModulePath, module: &Module| {
        let targets = module.paths.iter().filter_map(|p| resolve(&modules, from.clone(), p, 0));
        let unrelated = targets.filter(|to| !to.starts_with(from) && !from.starts_with(to));
        unrelated.filter_map(|to| Some(modules.get(&to)?.file.clone())).collect()
    };
    modules.iter().map(|(path, module)| (module.file.clone(), imported(path, module))).collect()
}

/// Returns the shortest chain of imports that leads from `start` back to it.
fn cycle_through<'g>(graph: &'g ImportGraph, start: &'g str) -> Option<Vec<&'g str>> {
    let (mut queue, mut seen) = (VecDeque::from([vec![start]]), BTreeSet::new());
    while let Some(chain) = queue.pop_front() {
        for next in &graph[*chain.last()?] {
            if next == start {
                return Some(chain);
            }
            if seen.insert(next) {
                queue.push_back([&chain[..], &[next.as_str()]].concat());
            }
        }
    }
    None
}

fn cycles(graph: &ImportGraph) -> BTreeSet<String> {
    let describe = |mut cycle: Vec<&str>| {
        let first = (0..cycle.len()).min_by_key(|at| cycle[*at]).unwrap();
        cycle.rotate_left(first);
        format!("{} -> {}", cycle.join(" -> "), cycle[0])
    };
    graph.keys().filter_map(|start| cycle_through(graph, start)).map(describe).collect()
}

/// The two folders with the same parent that contain these files, one each.
fn sibling_folders(one: &str, other: &str) -> Option<(String, String)> {
    let shared = one.bytes().zip(other.bytes()).take_while(|(a, b)| a == b).count();
    let parent_len = one[..shared].rfind('/')? + 1;
    let folder = |file: &str| Some(file[..=parent_len + file[parent_len..].find('/')?].to_owned());
    folder(one).zip(folder(other))
}

/// Returns the siblings that each folder imports from. The files beside them are left out, because
/// those are what the folders share.
fn folder_graph(crate_dir: &str) -> ImportGraph {
    let mut folders = ImportGraph::new();
    for (file, imported) in import_graph(crate_dir) {
        for (from, to) in imported.iter().filter_map(|other| sibling_folders(&file, other)) {
            folders.entry(to.clone()).or_default();
            folders.entry(from).or_default().insert(to);
        }
    }
    folders
}

#[test]
fn imports_between_files_form_no_cycle() {
    let faults = CRATE_DIRS.iter().flat_map(|dir| cycles(&import_graph(dir)));
    report("import cycles: move the shared items to the parent or a new file", faults.collect());
}

#[test]
fn imports_between_folders_form_no_cycle() {
    let mut graph: ImportGraph = CRATE_DIRS.iter().flat_map(|dir| folder_graph(dir)).collect();
    for (from, to) in BACK_IMPORTS {
        let exists = graph.get_mut(from).is_some_and(|imported| imported.remove(to));
        assert!(exists, "{from} no longer imports from {to}: remove that from BACK_IMPORTS");
    }
    report(
        "import cycles: move the shared items to the lower folder or the parent",
        Vec::from_iter(cycles(&graph)),
    );
}

#[test]
fn the_shard_has_few_parts_and_they_form_no_cycle() {
    const SHARD: &str = "engine/src/shard/";
    let part = |file: &str| Some(file.strip_prefix(SHARD)?.split('/').next()?.to_owned());
    let mut graph = ImportGraph::new();
    for (file, imported) in import_graph("engine/src") {
        let Some(from) = part(&file) else { continue };
        let others = imported.iter().filter_map(|other| part(other)).filter(|to| *to != from);
        graph.entry(from.clone()).or_default().extend(others);
    }
    assert!(graph.len() <= 20, "put some of these into a folder: {:?}", graph.keys());
    report("cycles between the shard's parts", Vec::from_iter(cycles(&graph)));
}
