//! Turns flags with lists of values into the variants of a sweep. The command line, a load file and
//! the rows of a question file all come here.

use std::path::Path;

use clap::{ArgMatches, Args, FromArgMatches};
use toml::{Table, Value};

use crate::harness::workload::{Case, Load, Parameter, SweepPoint, Workload};
use crate::text::thousands;

/// More variants are taken for a mistake.
pub const VARIANTS_MAX: usize = 1000;
/// A list in these flags is a sweep too, besides one in a flag of the load.
const OTHER_LISTS: [&str; 8] =
    ["flags", "topic-config", "shards", "engine", "log", "pace", "behind", "backlog"];
/// These flags concern a whole run, so a sweep passes them to each row's own server.
const RUN_FLAGS: [&str; 2] = ["shards", "engine"];
/// The flags of each group say the same in different ways, so an override replaces them all.
const SYNONYMS: [&[&str]; 2] = [VALUE_FLAGS, &["batch", "batch-size"]];
pub const VALUE_FLAGS: &[&str] = &["record", "events", "payload-file"];

/// A flag without its dashes, and its values. A switch has `true` or `false`.
#[derive(Clone, Debug, PartialEq)]
pub struct Setting {
    pub name: String,
    pub values: Vec<String>,
}

/// One value of each setting.
#[derive(Clone, Debug, Default)]
pub struct Variant {
    pub settings: Vec<Setting>,
    /// The values that come from lists.
    pub parameters: Vec<Parameter>,
}

/// The variants of the command line. There is one if it has no list.
pub struct Sweep {
    /// The flags that may have lists, with those of the load file.
    pub given: Vec<Setting>,
    pub has_load_file: bool,
    /// Each variant with the flags of its command.
    pub variants: Vec<(Variant, ArgMatches)>,
}

pub fn takes_list(name: &str) -> bool {
    Load::has_flag(name) || OTHER_LISTS.contains(&name)
}

impl Setting {
    pub fn new(name: &str, value: impl ToString) -> Self {
        Self { name: name.into(), values: vec![value.to_string()] }
    }

    pub fn is_run_flag(&self) -> bool {
        RUN_FLAGS.contains(&self.name.as_str())
    }

    /// Reads the keys of a TOML table as flags.
    pub fn of_table(table: &Table) -> Result<Vec<Self>, String> {
        let setting = |(name, value): (&String, &Value)| {
            let plain = |value: &Value| match value {
                Value::String(text) => Some(text.clone()),
                Value::Integer(_) | Value::Float(_) | Value::Boolean(_) => Some(value.to_string()),
                _ => None,
            };
            let all = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
            let values = all.iter().map(plain).collect::<Option<Vec<_>>>();
            let values = values.filter(|values| !values.is_empty()).ok_or_else(|| {
                format!("{name}: give a text, a number, true, false, or a list of these")
            })?;
            Ok(Self { name: name.clone(), values })
        };
        table.iter().map(setting).collect()
    }

    /// One variant for each value, and for each item of the lists within it.
    fn variants(&self) -> Result<Vec<Variant>, String> {
        let mut all = Vec::new();
        for value in &self.values {
            let own = (self.values.len() > 1).then(|| Parameter::new(&self.name, value));
            for (value, inner) in split(&self.name, value)? {
                let settings = vec![Self::new(&self.name, value)];
                all.push(Variant {
                    settings,
                    parameters: own.iter().cloned().chain(inner).collect(),
                });
            }
        }
        Ok(all)
    }
}

/// Replaces settings by those of `overrides`.
pub fn overridden(mut settings: Vec<Setting>, overrides: &[Setting]) -> Vec<Setting> {
    let is_same = |one: &str, other: &str| {
        one == other || SYNONYMS.iter().any(|names| names.contains(&one) && names.contains(&other))
    };
    settings.retain(|own| !overrides.iter().any(|other| is_same(&own.name, &other.name)));
    settings.extend_from_slice(overrides);
    settings
}

/// Every combination of the settings' values.
pub fn expand(settings: &[Setting]) -> Result<Vec<Variant>, String> {
    let choices = settings.iter().map(Setting::variants).collect::<Result<Vec<_>, _>>()?;
    let join = |parts: Vec<&Variant>| Variant {
        settings: parts.iter().flat_map(|it| it.settings.clone()).collect(),
        parameters: parts.iter().flat_map(|it| it.parameters.clone()).collect(),
    };
    Ok(product(&choices)?.into_iter().map(join).collect())
}

fn product<T>(choices: &[Vec<T>]) -> Result<Vec<Vec<&T>>, String> {
    let mut all = vec![Vec::new()];
    for values in choices {
        if all.len() * values.len() > VARIANTS_MAX {
            return Err(format!(
                "the lists make more than {} rows",
                thousands(VARIANTS_MAX as i64)
            ));
        }
        let longer = |start: Vec<_>| values.iter().map(move |it| [&start[..], &[it]].concat());
        all = all.into_iter().flat_map(longer).collect();
    }
    Ok(all)
}

/// A text that has one item of each list, and those items.
type Choice = (String, Vec<Parameter>);

/// Splits a flag's value at its commas. The server's flags and a topic's settings may each have
/// several lists.
fn split(name: &str, value: &str) -> Result<Vec<Choice>, String> {
    let (mut parts, separator) = (Vec::new(), if name == "flags" { " " } else { "," });
    match name {
        "flags" => {
            let mut flag = "";
            for word in value.split_whitespace() {
                let (start, list) = match word.strip_prefix("--").map(|it| it.split_once('=')) {
                    Some(Some((own, list))) => (word.strip_suffix(list).unwrap_or_default(), {
                        flag = own;
                        list
                    }),
                    Some(None) => (word, {
                        flag = &word[2..];
                        ""
                    }),
                    None => ("", word),
                };
                parts.push(items(flag, start, list, !has_own_list(flag))?);
            }
        }
        "topic-config" => {
            let words: Vec<&str> = value.split(',').collect();
            for setting in words.chunk_by(|_, next| !next.contains('=')).map(|it| it.join(",")) {
                let (own, list) = setting.split_at(setting.find('=').map_or(0, |at| at + 1));
                parts.push(items(own.trim_end_matches('='), own, list, true)?);
            }
        }
        _ => parts.push(items(name, "", value, takes_list(name) && !Path::new(value).is_file())?),
    }
    let join = |parts: Vec<&Choice>| {
        let texts: Vec<&str> = parts.iter().map(|it| it.0.as_str()).collect();
        (texts.join(separator), parts.iter().flat_map(|it| it.1.clone()).collect())
    };
    Ok(product(&parts)?.into_iter().map(join).collect())
}

/// The items of a list, each behind `start`.
fn items(name: &str, start: &str, list: &str, may_split: bool) -> Result<Vec<Choice>, String> {
    if !may_split || !list.contains(',') {
        return Ok(vec![(format!("{start}{list}"), Vec::new())]);
    }
    let all: Vec<&str> = list.split(',').map(str::trim).collect();
    let is_grouped = |item: &&str| item.starts_with('0') && item[1..].starts_with(char::is_numeric);
    if all.iter().any(is_grouped) {
        return Err(format!("{name} {list}: a comma makes a list, so write numbers without one"));
    }
    Ok(all.into_iter().map(|it| (format!("{start}{it}"), vec![Parameter::new(name, it)])).collect())
}

/// Returns true if the server itself takes commas in this flag's value.
fn has_own_list(flag: &str) -> bool {
    let server = ringlog::server::config::Flags::augment_args(clap::Command::new("serve"));
    let own = server.get_arguments().find(|arg| arg.get_long() == Some(flag));
    flag == "cores" || own.is_none_or(|arg| arg.get_value_delimiter().is_some())
}

impl Variant {
    pub fn words(&self) -> impl Iterator<Item = String> {
        self.settings.iter().filter_map(|Setting { name, values }| match values[0].as_str() {
            "false" => None,
            "true" => Some(format!("--{name}")),
            value => Some(format!("--{name}={value}")),
        })
    }

    /// The swept values as flags, such as "--linger 5ms --codec lz4".
    pub fn flags(&self) -> String {
        let each = self.parameters.iter().map(|it| format!("--{} {}", it.name, it.value));
        each.collect::<Vec<_>>().join(" ")
    }

    /// The swept values with which a row's name ends. Rows that differ only in their rate make one
    /// curve, so they share a name.
    pub fn suffix(&self) -> String {
        let named = self.parameters.iter().filter(|it| it.name != "rate");
        named.map(|it| format!(", {} {}", it.name, it.value)).collect()
    }

    /// This variant of the row `row`. Without such a name, it is called after its values alone.
    pub fn case(&self, row: &str, mut workload: Workload) -> Case {
        let own = self.parameters.iter().filter(|it| RUN_FLAGS.contains(&it.name.as_str()));
        for Parameter { name, value } in own {
            if let Some(target) = workload.target_mut().filter(|it| it.is_managed()) {
                target.flags += &format!(" --{name} {value}");
            }
        }
        let (row, parameters) = (row.to_string(), self.parameters.clone());
        let name = format!("{row}{}", self.suffix()).trim_start_matches(", ").to_string();
        let sweep = (!parameters.is_empty()).then_some(SweepPoint { row, parameters });
        Case { sweep, ..Case::new(name, workload) }
    }
}

impl Sweep {
    pub fn is_single(&self) -> bool {
        self.variants.len() == 1
    }

    /// Each variant with the flags of its command, which has the type `T`.
    pub fn each<T: FromArgMatches>(&self) -> impl Iterator<Item = (&Variant, T)> {
        let parsed = |matches| T::from_arg_matches(matches).unwrap_or_else(|error| error.exit());
        self.variants.iter().map(move |(variant, matches)| (variant, parsed(matches)))
    }

    /// The name that the variants of a command share, if their values do not name them.
    pub fn row_name<'a>(&self, command: &'a str) -> &'a str {
        if self.variants[0].0.suffix().is_empty() { command } else { "" }
    }

    /// Refuses the lists for which `is_allowed` is false.
    pub fn only(&self, is_allowed: fn(&str) -> bool, advice: &str) -> Result<(), String> {
        match self.variants[0].0.parameters.iter().find(|it| !is_allowed(&it.name)) {
            Some(swept) => Err(format!("this command takes no list in --{}: {advice}", swept.name)),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn variants(name: &str, value: &str) -> Vec<String> {
        let all = expand(&[Setting::new(name, value)]).unwrap();
        all.iter().map(|it| it.words().collect::<String>() + &it.suffix()).collect()
    }

    #[test]
    fn a_list_in_a_flag_of_the_server_or_the_topic_is_a_sweep() {
        assert_eq!(
            variants("flags", "--cores 0,1 --io=buffered,direct --data-dir a,b")[1],
            "--flags=--cores 0,1 --io=direct --data-dir a,b, io direct"
        );
        assert_eq!(variants("flags", "--io buffered,direct --flush os,group,each").len(), 6);
        assert_eq!(
            variants("topic-config", "flush.policy=os,group,segment.ms=5")[1],
            "--topic-config=flush.policy=group,segment.ms=5, flush.policy group"
        );
        assert_eq!(variants("flags", ""), ["--flags="]);
    }

    #[test]
    fn a_number_with_a_thousands_separator_is_no_sweep() {
        assert!(expand(&[Setting::new("record", "1,024")]).unwrap_err().contains("without one"));
        assert_eq!(variants("linger", "0,0.5ms,5ms").len(), 3);
    }
}
