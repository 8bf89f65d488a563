//! Keeps the public API of `ringlog-client` and `ringlog-wire` as it is. `public_api.txt` beside
//! this file lists all public items with their signatures. They are found by reading the sources as
//! text, so no special compiler is needed.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// The files of the client with public items, and the module in which users find them.
const CLIENT: &[(&str, &str)] = &[
    ("lib.rs", ""),
    ("builder.rs", ""),
    ("client.rs", ""),
    ("error.rs", ""),
    ("record.rs", ""),
    ("produce/delivery.rs", ""),
    ("produce/partitioner.rs", ""),
    ("blocking.rs", "blocking"),
    ("group/member.rs", "blocking"),
    ("compat.rs", "raw::transport"),
    ("net/backoff.rs", "raw::backoff"),
    ("net/blocking.rs", "raw::blocking"),
    ("net/descriptions.rs", "raw::admin"),
    ("net/metadata.rs", "raw::metadata"),
    ("net/options.rs", "raw::connection"),
    ("net/security.rs", ""),
    ("net/tls/mod.rs", ""),
    ("net/server_info.rs", "raw::connection"),
    ("net/transport.rs", "raw::transport"),
    ("core/ack.rs", "raw::delivery"),
    ("core/batches.rs", "raw::batches"),
    ("core/error.rs", "raw::error"),
    ("core/identity.rs", "raw"),
    ("core/machine.rs", "raw::machine"),
    ("core/partitioner.rs", "raw::partitioner"),
    ("core/reading.rs", "raw::consumer"),
];

/// Files in the folders `raw` of the client and `src` of `ringlog-wire` that have no public items.
const PRIVATE: &[&str] = &["field", "gzip", "legacy", "lz4", "snappy", "walk", "zstd"];

const GONE: &str = "\
These public items are gone, or have another signature. Programs that use them no longer compile.
Keep the old form beside the new one: a function that calls the new one, or a re-export. Mark it
#[deprecated] if nobody should begin to use it. Delete the line from client/tests/public_api.txt
only for a release that may break programs.";

const NEW: &str = "\
These items are public now. Is each of them meant for users? Then it stays as it is from now on:
list it with `RECORD_API=1 cargo test --workspace --test library`. Otherwise write pub(crate).";

#[test]
fn what_is_public_stays_public() {
    let list = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/public_api.txt");
    let text = fs::read_to_string(&list).unwrap_or_default();
    let listed: BTreeSet<String> = text.lines().map(str::to_owned).collect();
    let found = public_items();
    let gone: Vec<&str> = listed.difference(&found).map(String::as_str).collect();
    assert!(gone.is_empty(), "{GONE}\n\n{}\n", gone.join("\n"));
    if std::env::var_os("RECORD_API").is_some() {
        let all: Vec<&str> = found.iter().map(String::as_str).collect();
        fs::write(&list, all.join("\n") + "\n").expect("the list can be written");
        return;
    }
    let new: Vec<&str> = found.difference(&listed).map(String::as_str).collect();
    assert!(new.is_empty(), "{NEW}\n\n{}\n", new.join("\n"));
}

fn public_items() -> BTreeSet<String> {
    let client = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let wire = client.join("../../wire/src");
    let mut items = BTreeSet::new();
    for (file, module) in CLIENT {
        read(&client.join(file), &join("ringlog_client", module), &mut items);
    }
    let raw = |path: &Path| join("ringlog_client::raw", &module_of(path, &client.join("raw")));
    for path in files(&client.join("raw")) {
        read(&path, &raw(&path), &mut items);
    }
    for path in files(&wire) {
        read(&path, &join("ringlog_wire", &module_of(&path, &wire)), &mut items);
    }
    assert!(items.len() > 500, "the sources are not where they were");
    items
}

fn join(parent: &str, module: &str) -> String {
    if module.is_empty() { parent.to_owned() } else { format!("{parent}::{module}") }
}

fn files(dir: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir).expect("a folder").flatten() {
        let path = entry.path();
        match path.is_dir() {
            true => found.extend(files(&path)),
            false => found.push(path),
        }
    }
    found.retain(|path| !PRIVATE.iter().any(|name| path.file_stem() == Some(name.as_ref())));
    found
}

/// `src/format/batch.rs` below `src` -> `format::batch`.
fn module_of(path: &Path, below: &Path) -> String {
    let inner = path.strip_prefix(below).expect("below").with_extension("");
    let names = inner.iter().map(|name| name.to_string_lossy().into_owned());
    names.filter(|name| name != "mod" && name != "lib").collect::<Vec<_>>().join("::")
}

/// Reads the public items of a file as rustfmt leaves it: what belongs to an item is indented.
fn read(path: &Path, module: &str, items: &mut BTreeSet<String>) {
    let text = fs::read_to_string(path).expect("a source file");
    let code = text.split("\n#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    let mut in_attribute = false;
    let mut lines = code.lines().filter(|line| {
        let line = line.trim();
        in_attribute |= line.starts_with('#');
        let is_code = !in_attribute && !line.is_empty() && !line.starts_with("//");
        in_attribute &= !line.ends_with(']');
        is_code
    });
    // The type, trait or `impl` that the lines belong to.
    let mut owner = String::new();
    while let Some(line) = lines.next() {
        let indent = line.len() - line.trim_start().len();
        if indent == 0 {
            owner.clear();
        }
        let is_public = line.trim_start().starts_with("pub ");
        // Variants, and the items of a trait, are as public as their owner.
        let is_part =
            indent == 4 && (owner.starts_with("pub enum") || owner.starts_with("pub trait"));
        let is_impl = indent == 0 && line.starts_with("impl");
        if indent > 4 || !(is_public || is_part || is_impl) || line.contains('$') {
            continue;
        }
        let mut item = line.trim().to_owned();
        if let Some((constant, _)) =
            item.split_once(" = ").filter(|_| item.starts_with("pub const "))
        {
            item = format!("{constant};");
        }
        let has_body = !owner.starts_with("pub enum");
        while !is_whole(&item, has_body) {
            let Some(more) = lines.next() else { break };
            item.push(' ');
            item.push_str(more.trim());
        }
        let head = item.trim_end_matches(['{', ',', ';']).trim_end();
        let head = head.replace("( ", "(").replace(", )", ")").replace(",)", ")");
        let is_trait_impl = is_impl && head.contains(" for ") && !head.contains("Drop for");
        if !is_impl || is_trait_impl {
            let owner = if owner.is_empty() { String::new() } else { format!("{owner}: ") };
            items.insert(format!("{module}: {owner}{head}"));
        }
        if indent == 0 && item.ends_with('{') {
            owner = head;
        }
    }
}

/// True if the text ends where an item's signature does: behind all brackets that it has opened,
/// but for that of a body.
fn is_whole(item: &str, has_body: bool) -> bool {
    let is_body = has_body && item.ends_with('{');
    let signature = if is_body { item.trim_end_matches('{') } else { item };
    let is_even = |brackets: [char; 2]| {
        signature.matches(brackets[0]).count() == signature.matches(brackets[1]).count()
    };
    let is_at_end = match item.starts_with("pub use") {
        true => item.ends_with(';'),
        false => is_body || item.ends_with([',', ';', '}']),
    };
    is_at_end && is_even(['(', ')']) && is_even(['{', '}']) && is_even(['[', ']'])
}
