//! Reads experiment files (TOML). Their rows have the flags of the command line, and name their
//! baselines.

use std::ops::RangeInclusive;
use std::path::Path;

use serde::Deserialize;
use toml::{Spanned, Table, Value};

use super::targets::CostRatio;
use crate::commands::question::{Descriptions, baseline};
use crate::commands::sweep::{self, Setting, VARIANTS_MAX};
use crate::commands::user_file;
use crate::harness::workload::{Case, Load, Workload};

/// The first [`FOR_USERS`] are for users, and the others serve ringlog's development.
pub const BUILT_IN: [(&str, &str); 13] = [
    ("codecs", include_str!("../../../experiments/codecs.toml")),
    ("tls", include_str!("../../../experiments/tls.toml")),
    ("transactions", include_str!("../../../experiments/transactions.toml")),
    ("neighbours", include_str!("../../../experiments/neighbours.toml")),
    ("scale", include_str!("../../../experiments/scale.toml")),
    ("ceiling", include_str!("../../../experiments/ceiling.toml")),
    ("prealloc", include_str!("../../../experiments/prealloc.toml")),
    ("fetch-paths", include_str!("../../../experiments/fetch-paths.toml")),
    ("connections", include_str!("../../../experiments/connections.toml")),
    ("compaction", include_str!("../../../experiments/compaction.toml")),
    ("client", include_str!("../../../experiments/client.toml")),
    ("control", include_str!("../../../experiments/control.toml")),
    ("peers", include_str!("../../../experiments/peers.toml")),
];

pub const FOR_USERS: usize = 4;
const SECONDS: RangeInclusive<f64> = 0.05..=3600.0;
const WORKS: [&str; 5] = ["produce", "fetch", "endtoend", "restart", "ceiling"];

#[derive(Clone, Debug)]
pub struct ExperimentFile {
    pub name: String,
    pub question: String,
    pub guess: String,
    /// Number of trials for each row, if the file gives one. Otherwise the budget decides.
    pub rounds: Option<u32>,
    pub seconds: f64,
    pub cases: Vec<Case>,
    pub descriptions: Descriptions,
    /// If there are any, they make the answer.
    pub ratios: Vec<CostRatio>,
    pub legend: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FileFormat {
    question: String,
    #[serde(default)]
    guess: String,
    #[serde(default)]
    legend: String,
    rounds: Option<u32>,
    #[serde(default = "one")]
    seconds: f64,
    row: Vec<Spanned<Table>>,
    #[serde(default)]
    ratio: Vec<CostRatio>,
    /// Flags for all rows with the work `produce`. The tables below are the same for the other
    /// works.
    #[serde(default)]
    produce: Table,
    #[serde(default)]
    fetch: Table,
    #[serde(default)]
    endtoend: Table,
    #[serde(default)]
    restart: Table,
    #[serde(default)]
    ceiling: Table,
}

fn one() -> f64 {
    1.0
}

impl ExperimentFile {
    /// Opens a built-in experiment by its name, or a file by its path. The flags in `given`
    /// override those of each row.
    pub fn open(name: &str, given: &[Setting]) -> Result<Self, String> {
        if let Some((name, text)) = BUILT_IN.iter().find(|(built_in, _)| *built_in == name) {
            return Self::parse(name, text, given);
        }
        let text = user_file::text(Path::new(name)).map_err(|why| {
            let known = BUILT_IN.map(|(name, _)| name).join(", ");
            let known = format!("tailing, fan-out, backlog, hotcold, shapes, {known}");
            let advice = format!("; name a file or one of these: {known}");
            format!("{name}: {why}{}", if Path::new(name).exists() { "" } else { &advice })
        })?;
        let stem = Path::new(name).file_stem().unwrap_or_default().to_string_lossy();
        Self::parse(&stem, &text, given).map_err(user_file::printable)
    }

    fn parse(name: &str, text: &str, given: &[Setting]) -> Result<Self, String> {
        let form: FileFormat = toml::from_str(text).map_err(|error| format!("{name}: {error}"))?;
        let rounds = form.rounds.unwrap_or(1);
        if !(1..=1000).contains(&rounds) || !SECONDS.contains(&form.seconds) {
            return Err(format!("{name}: rounds must be 1 to 1000, and seconds 0.05 to 3600"));
        }
        let (kept, given): (Vec<_>, Vec<_>) = given.iter().cloned().partition(|it| form.keeps(it));
        kept.iter().for_each(|it| note!("note       the rows of {name} keep their --{}", it.name));
        let (mut cases, mut lines, mut suffixes) = (Vec::new(), Vec::new(), Vec::new());
        let mut descriptions = Descriptions::new();
        for (number, row) in form.row.iter().enumerate() {
            let before = text.get(..row.span().start).unwrap_or_default();
            let line = 1 + before.matches('\n').count();
            let place = format!("{name}, line {line}, row {}", number + 1);
            let more =
                form.cases(row.get_ref(), &given).map_err(|why| format!("{place}: {why}"))?;
            lines.extend(more.iter().map(|_| place.clone()));
            for RowCase { case, about, suffix } in more {
                suffixes.push(suffix);
                descriptions.extend(about.map(|about| (case.name.clone(), about)));
                cases.push(case);
            }
            if cases.len() > VARIANTS_MAX {
                return Err(format!("{name}: more than {VARIANTS_MAX} rows"));
            }
        }
        resolve_baselines(&mut cases, &suffixes);
        for (case, place) in cases.iter().zip(&lines) {
            baseline(case, &cases).map_err(|why| format!("{place}: {why}"))?;
        }
        let FileFormat { question, guess, rounds, seconds, ratio: ratios, legend, .. } = form;
        let is_unknown = |row: &&String| cases.iter().all(|case| case.name != **row);
        if let Some(row) = ratios.iter().flat_map(|it| [&it.row, &it.against]).find(is_unknown) {
            return Err(format!("{name}: a ratio names '{row}', but no row has this name"));
        }
        let name = name.to_string();
        Ok(Self { name, question, guess, rounds, seconds, cases, descriptions, ratios, legend })
    }
}

/// Gives each value of a list the baseline with the same value, or else the one without a list. So
/// a sweep can have one baseline for all its values.
fn resolve_baselines(cases: &mut [Case], suffixes: &[String]) {
    let names: Vec<String> = cases.iter().map(|case| case.name.clone()).collect();
    for (case, suffix) in cases.iter_mut().zip(suffixes) {
        let Some(against) = &mut case.against else { continue };
        let is_own = |part: &str| suffix.split(", ").any(|own| own == part);
        let fits = |rest: &str| rest.split(", ").all(is_own);
        let named = names.iter().filter(|name| name.strip_prefix(&*against).is_some_and(fits));
        *against =
            named.max_by_key(|name| name.len()).cloned().unwrap_or(format!("{against}{suffix}"));
    }
}

/// A row of the file with one value from each of its lists.
struct RowCase {
    case: Case,
    /// The description by which sentences and charts name the row.
    about: Option<String>,
    /// The values from its lists, with which its name ends.
    suffix: String,
}

impl FileFormat {
    /// Returns true if a flag of the load would make the question pointless, because its rows
    /// differ in it, or is one that the client library does not take.
    fn keeps(&self, Setting { name, .. }: &Setting) -> bool {
        let rows = || self.row.iter().map(Spanned::get_ref);
        let has_library = rows().chain([&self.produce]).any(|it| it.contains_key("by"));
        let differ = |one: &Table, other: &Table| {
            one.get("work") == other.get("work") && one.get(name) != other.get(name)
        };
        has_library && ["rate", "linger"].contains(&name.as_str())
            || Load::has_flag(name) && rows().any(|one| rows().any(|other| differ(one, other)))
    }

    /// The cases of a row: one, or one for each combination of the values in its lists.
    fn cases(&self, row: &Table, given: &[Setting]) -> Result<Vec<RowCase>, String> {
        let text = |key: &str| row.get(key).and_then(Value::as_str);
        let name = text("name").ok_or("it has no name")?;
        let work = text("work").ok_or("it has no work")?;
        let all = match work {
            "produce" => &self.produce,
            "fetch" => &self.fetch,
            "endtoend" => &self.endtoend,
            "restart" => &self.restart,
            "ceiling" => &self.ceiling,
            _ => return Err(format!("work '{work}' is not one of {}", WORKS.join(", "))),
        };
        let mut flags = all.clone();
        flags.extend(row.clone());
        flags.retain(|key, _| !["name", "about", "work", "against"].contains(&key));
        let case = |mut variant: sweep::Variant| {
            variant
                .settings
                .retain(|own| !(own.is_run_flag() && given.iter().any(|it| it.name == own.name)));
            let (workload, suffix) = (
                Workload::parse([work.into()].into_iter().chain(variant.words()))?,
                variant.suffix(),
            );
            let case =
                Case { against: text("against").map(String::from), ..variant.case(name, workload) };
            Ok(RowCase {
                case,
                about: text("about").map(|about| format!("{about}{suffix}")),
                suffix,
            })
        };
        let settings = sweep::overridden(Setting::of_table(&flags)?, given);
        sweep::expand(&settings)?.into_iter().map(case).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_comes_with_the_program_can_be_run() {
        for (name, _) in BUILT_IN {
            let experiment = ExperimentFile::open(name, &[]).unwrap();
            assert!(!experiment.cases.is_empty() && !experiment.question.is_empty(), "{name}");
            for case in &experiment.cases {
                assert!(baseline(case, &experiment.cases).is_ok(), "{name}: {case:?}");
            }
        }
    }

    #[test]
    fn lists_make_a_matrix_and_rates_a_curve() {
        let text = r#"
            question = "?"
            [produce]
            connections = 3
            [[row]]
            name = "os"
            work = "produce"
            flags = "--flush os"
            record = [100, 1000]
            rate = [10, 20, 30]
            against = "group"
            [[row]]
            name = "group"
            work = "produce"
            record = [100, 1000]
        "#;
        let cases = ExperimentFile::parse("x", text, &[]).unwrap().cases;
        assert_eq!(cases.len(), 6 + 2);
        assert_eq!(cases[0].name, "os, record 100");
        assert_eq!(cases[5].against.as_deref(), Some("group, record 1000"));
        assert!(cases.iter().all(|case| case.workload.load().shape.connections == 3));
        assert_eq!(cases.iter().filter_map(|case| case.workload.rate()).sum::<f64>(), 120.0);
    }

    #[test]
    fn the_values_of_a_sweep_share_a_baseline_that_lacks_their_list() {
        let text = r#"
            question = "?"
            produce = { record = [100, 1000] }
            row = [
                { name = "plain", work = "produce" },
                { name = "more", work = "produce", batch = [2, 4], against = "plain" },
            ]
        "#;
        let cases = ExperimentFile::parse("x", text, &[]).unwrap().cases;
        assert_eq!(cases[5].name, "more, batch 4, record 1000");
        assert_eq!(cases[5].against.as_deref(), Some("plain, record 1000"));
    }

    #[test]
    fn a_slip_is_reported_with_its_row() {
        let parse = |row: &str| {
            ExperimentFile::parse("x", &format!("question = \"?\"\n\n[[row]]\n{row}"), &[])
                .unwrap_err()
        };
        let lost = parse("name = \"a\"\nwork = \"fetch\"\nagainst = \"b\"");
        assert!(lost.contains("line 3") && lost.contains("'b'"), "{lost}");
        assert!(parse("name = \"a\"").contains("row 1: it has no work"));
        assert!(parse("name = \"a\"\nwork = \"sing\"").contains("produce"));
        let unknown = parse("name = \"a\"\nwork = \"fetch\"\npace = 5");
        assert!(unknown.contains("row 1") && unknown.contains("--pace"), "{unknown}");
        let huge = (0..VARIANTS_MAX + 2).map(|n| n.to_string()).collect::<Vec<_>>().join(",");
        let many = parse(&format!("name = \"a\"\nwork = \"produce\"\nrate = [{huge}]"));
        assert!(many.contains("more than"), "{many}");
        assert!(ExperimentFile::open("nothing.toml", &[]).unwrap_err().contains("hotcold"));
    }
}
