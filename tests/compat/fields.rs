//! The fields of JSON that a command printed when it was released, against what it prints today.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

/// Each place in a value with the type found there: `.partitions[].lag` is a number.
fn fields(value: &Value, path: &str, found: &mut BTreeMap<String, BTreeSet<&'static str>>) {
    let kind = match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    };
    let name = if path.is_empty() { "." } else { path };
    found.entry(name.to_string()).or_default().insert(kind);
    match value {
        Value::Object(map) => {
            map.iter().for_each(|(key, inner)| fields(inner, &format!("{path}.{key}"), found));
        }
        Value::Array(list) => {
            list.iter().for_each(|inner| fields(inner, &format!("{path}[]"), found));
        }
        _ => {}
    }
}

/// Fails when `output`, a JSON value a line, has lost one of the fields that `wanted` lists, or has
/// another type there.
pub fn check_fields<'a>(command: &str, output: &str, wanted: impl IntoIterator<Item = &'a str>) {
    let mut found = BTreeMap::new();
    for one in output.lines() {
        let value = serde_json::from_str(one).unwrap_or_else(|why| {
            panic!("scripts read a JSON value a line from `{command}`: {why}: {one}")
        });
        fields(&value, "", &mut found);
    }
    for field in wanted {
        let (path, kind) = field.rsplit_once(' ').expect("a path and a type");
        let kinds = found.get(path).unwrap_or_else(|| {
            panic!("`{command}` has lost the field {path}, which scripts may read: {output}")
        });
        // A figure may be null where there is none just now.
        assert!(
            kind == "null" || kinds.contains(kind) || kinds.contains("null"),
            "`{command}`: {path} was a {kind} and is {kinds:?}"
        );
    }
}

/// The fields of JSON lines, in the form that [`check_fields`] takes.
#[allow(dead_code, reason = "the benchmark's tests include this file too")]
pub fn fields_of(output: &str) -> Vec<String> {
    let mut found = BTreeMap::new();
    for one in output.lines() {
        fields(&serde_json::from_str(one).expect("JSON"), "", &mut found);
    }
    let with_types = |(path, kinds): (String, BTreeSet<&'static str>)| {
        kinds.into_iter().map(move |kind| format!("{path} {kind}"))
    };
    found.into_iter().flat_map(with_types).collect()
}
