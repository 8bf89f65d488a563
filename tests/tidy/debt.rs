//! Finds code that exists only so that old programs run. Change the type, or the name, instead.

use super::{CRATE_DIRS, product_files, report, rust};

/// Returns the lines of the product for which `is_debt` holds. It also gets the line after each.
fn product_lines(is_debt: impl Fn(&str, &str) -> bool) -> Vec<String> {
    let mut found = Vec::new();
    for source in CRATE_DIRS.iter().flat_map(|dir| product_files(dir)) {
        let lines = Vec::from_iter(source.code().lines().map(str::trim).chain([""]));
        let debt = (1..).zip(lines.windows(2)).filter(|(_, pair)| is_debt(pair[0], pair[1]));
        found.extend(debt.map(|(number, pair)| format!("{}:{number}: {}", source.path, pair[0])));
    }
    found
}

#[test]
fn only_macros_are_hidden_from_the_docs() {
    let is_hidden =
        |line: &str, next: &str| line.contains("doc(hidden)") && next != "#[macro_export]";
    report("hidden items: make them private", product_lines(is_hidden));
}

#[test]
fn no_item_keeps_an_old_name() {
    let is_alias = |line: &str, _: &str| {
        let is_own = ["crate", "super", "self"]
            .iter()
            .any(|it| line.starts_with(&format!("pub use {it}::")));
        let renames = is_own && line.contains(" as ");
        renames || line.starts_with("#[deprecated") || line.ends_with("mod compat;")
    };
    report("aliases", product_lines(is_alias));
}

#[test]
fn no_type_has_a_twin_for_later_additions() {
    let is_twin = |line: &str, _: &str| {
        let mut words = line.split(|c: char| !c.is_alphanumeric());
        let names_twin = |word: &str| {
            word.split_once("Extra").is_some_and(|(_, rest)| rest.starts_with(char::is_uppercase))
        };
        words.any(names_twin) || line.contains("@added")
    };
    report("twins", product_lines(is_twin));
}

#[test]
fn no_counter_is_always_zero() {
    const TABLE: &str = "engine/src/metrics/counters.rs";
    let engine = Vec::from_iter(rust().into_iter().filter(|it| it.path.starts_with("engine/src/")));
    let rows = engine.iter().find(|it| it.path == TABLE).expect("the table").text.lines();
    let names = rows.filter_map(|row| {
        row.trim().strip_suffix(": Total,").or(row.trim().strip_suffix(": Now,"))
    });
    let is_set = |name: &&str| {
        let writes = [format!(".{name} += "), format!(".{name} = "), format!("&mut self.{name},")];
        let is_field = |line: &str| line.trim().starts_with(&format!("{name}: "));
        engine.iter().any(|source| {
            writes.iter().any(|write| source.code().contains(write))
                || source.path.ends_with("/totals.rs") && source.code().lines().any(is_field)
        })
    };
    let unset = names.filter(|name| !is_set(name)).map(str::to_owned);
    report("counters that nothing sets", unset.collect());
}
