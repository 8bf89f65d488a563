//! Builds the graph of imports between the files of each crate, and checks that it has no cycle.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::{CRATE_DIRS, Source, product_files, report};

/// A module path inside a crate; empty for the crate root.
type ModulePath = Vec<String>;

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
fn import_graph(crate_dir: &str) -> BTreeMap<String, BTreeSet<String>> {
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
fn cycle_through<'g>(
    graph: &'g BTreeMap<String, BTreeSet<String>>,
    start: &'g str,
) -> Option<Vec<&'g str>> {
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

#[test]
fn imports_between_files_form_no_cycle() {
    let mut faults = BTreeSet::new();
    for crate_dir in CRATE_DIRS {
        let graph = import_graph(crate_dir);
        for mut cycle in graph.keys().filter_map(|file| cycle_through(&graph, file)) {
            let first = (0..cycle.len()).min_by_key(|at| cycle[*at]).unwrap();
            cycle.rotate_left(first);
            faults.insert(format!("{} -> {}", cycle.join(" -> "), cycle[0]));
        }
    }
    report(
        "import cycles: move the shared items to the parent or a new file",
        Vec::from_iter(faults),
    );
}
