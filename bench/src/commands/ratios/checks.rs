//! Reads the kinds of work that `ratios` knows, their baselines and their targets.

use std::sync::LazyLock;

use serde::Deserialize;

use crate::trials::metric::Metric;

pub static TARGETS: LazyLock<TargetFile> = LazyLock::new(|| {
    toml::from_str(include_str!("../../../experiments/ratio-targets.toml")).expect("our own file")
});

#[derive(Deserialize)]
pub struct TargetFile {
    #[serde(borrow)]
    pub works: Vec<(&'static str, &'static str)>,
    pub groups: Vec<Vec<&'static str>>,
    pub check: Vec<RatioCheck>,
}

/// The baseline by which a row's value is divided.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Baseline {
    /// The fastest of these rows, by the medians of the run.
    Best(Vec<&'static str>),
    /// The lowest of these rows after each is multiplied by its share, by the medians of the run.
    Lowest(Vec<(f64, &'static str)>),
    /// The device's writes per second, each with as many records as the row's own writes had.
    Writes(&'static str),
    /// A fixed number of records per second. Only blocks count in which the device's writes were
    /// fast enough for it.
    Records(f64, &'static str),
}

impl Baseline {
    pub fn names(&self) -> Vec<&'static str> {
        match self {
            Self::Best(names) => names.to_vec(),
            Self::Lowest(shares) => shares.iter().map(|(_, name)| *name).collect(),
            Self::Writes(name) | Self::Records(_, name) => vec![name],
        }
    }
}

#[derive(Copy, Clone, Debug, PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RatioTarget {
    AtLeast(f64),
    AtMost(f64),
}

/// One line of the report: a row, its baseline and its target.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct RatioCheck {
    /// The name of this line. It is that of the work if the work has no other line.
    pub name: &'static str,
    pub work: &'static str,
    /// Describes the baseline.
    pub against_what: &'static str,
    pub row: &'static str,
    pub metric: Metric,
    pub against: Baseline,
    /// Without a target, the ratio is shown but not judged.
    pub target: Option<RatioTarget>,
}

/// The checks with these names or for these kinds of work; all if none is named.
pub fn checks(works: &[String]) -> Result<Vec<&'static RatioCheck>, String> {
    let is_called = |check: &RatioCheck, name: &str| [check.work, check.name].contains(&name);
    let known = |name: &String| TARGETS.check.iter().any(|check| is_called(check, name));
    if let Some(name) = works.iter().find(|name| !known(name)) {
        let names: Vec<&str> = TARGETS.works.iter().map(|(work, _)| *work).collect();
        return Err(format!(
            "--works: no work is called '{name}'; there are {}, and the rows that --list shows",
            names.join(", ")
        ));
    }
    let wanted =
        |check: &&RatioCheck| works.is_empty() || works.iter().any(|name| is_called(check, name));
    Ok(TARGETS.check.iter().filter(wanted).collect())
}

/// True if one of the checks needs this row.
pub fn needs(checks: &[&RatioCheck], row: &str) -> bool {
    checks.iter().any(|check| check.row == row || check.against.names().contains(&row))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_row_answers_something_and_is_compared_within_its_group() {
        let all = checks(&[]).unwrap();
        assert!(TARGETS.groups.concat().iter().all(|row| needs(&all, row)));
        for check in &all {
            let group = TARGETS.groups.iter().find(|group| group.contains(&check.row)).unwrap();
            assert!(check.against.names().iter().all(|it| group.contains(it)), "{}", check.name);
            assert_eq!(checks(&[check.name.into()]).unwrap().len(), 1, "{}", check.name);
        }
        assert!(TARGETS.works.iter().all(|(work, _)| checks(&[work.to_string()]).is_ok()));
    }
}
