//! Reads the settings file: TOML whose keys are flag names. Values go through the flags' parsers,
//! so both accept the same syntax. All errors are reported at once, with line numbers.

use std::collections::BTreeMap;
use std::error::Error;
use std::num::ParseIntError;
use std::path::{Path, PathBuf};

use clap::builder::Resettable;
use clap::error::{ContextKind, ContextValue};
use clap::{Arg, Args, Command, FromArgMatches};
use ringlog_client::internals::files;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::{ConfigError, Flags, TopicDefault};
use crate::server::topic_config::{canonical, known_name};
use crate::text::did_you_mean;

/// The TOML table with defaults for topic settings.
const TOPICS: &str = "topic-defaults";

/// Settings from the command line and environment, merged with those of a settings file.
pub struct Sources {
    pub flags: Flags,
    path: PathBuf,
    /// The line number of each setting whose value comes from the file.
    lines: BTreeMap<String, usize>,
}

impl Sources {
    /// Reads the settings file, if any. Values in `flags` take precedence.
    ///
    /// # Errors
    /// Reports all errors in the file, with line numbers.
    pub fn read(flags: Flags, file: Option<&Path>) -> Result<Sources, ConfigError> {
        let sources = |flags, lines| Sources {
            flags,
            path: file.map(PathBuf::from).unwrap_or_default(),
            lines,
        };
        let Some(path) = file else { return Ok(sources(flags, BTreeMap::new())) };
        let fault = |line: Option<usize>, why: String| {
            let line = line.map_or(String::new(), |line| format!(", line {line}"));
            format!("{}{line}: {why}", path.display())
        };
        let bytes = std::fs::read(path)
            .map_err(|error| ConfigError::File(fault(None, error.to_string())))?;
        let read =
            decode(&bytes).map_err(|first_error| vec![first_error]).and_then(|text| parse(&text));
        let (below, mut lines) = read.map_err(|errors| {
            let all = errors.into_iter().map(|(line, why)| fault(Some(line), why));
            ConfigError::File(all.collect::<Vec<_>>().join("\n"))
        })?;
        lines.retain(|key, _| !flags.has(key));
        Ok(sources(flags.or(below), lines))
    }

    /// The location of a setting that comes from the file, such as `ringlog.toml, line 3`.
    pub fn place(&self, key: &str) -> Option<String> {
        let line = self.lines.get(key)?;
        Some(format!("{}, line {line}", self.path.display()))
    }

    /// Formats an error. For a value from the file, its location replaces the flag name.
    pub fn explain(&self, error: &ConfigError) -> String {
        let told = error.to_string();
        let Some(rest) = told.strip_prefix("--") else { return told };
        let (place, why) = match rest.strip_prefix("topic-default: ") {
            Some(why) => {
                let mut named = self.lines.keys().filter(|name| why.contains(&***name));
                (named.find_map(|name| self.place(name)), why)
            }
            None => {
                let is_key = |c: &char| c.is_ascii_alphanumeric() || *c == '-';
                let key: String = rest.chars().take_while(is_key).collect();
                (self.place(&key), rest)
            }
        };
        place.map_or(told.clone(), |place| format!("{place}: {why}"))
    }
}

/// A Kafka broker's `server.properties` has at least one of these keys.
const BROKER_KEYS: [&str; 4] = ["log.dir", "listeners", "node.id", "broker.id"];

/// A line number, counted from 1, and a message.
type LineError = (usize, String);

/// Returns the settings and their line numbers, or all errors.
pub(super) fn parse(text: &str) -> Result<(Flags, BTreeMap<String, usize>), Vec<LineError>> {
    let mut reader = Reader::default();
    reader.document(text);
    reader.errors.sort();
    if reader.errors.is_empty() { Ok((reader.flags, reader.lines)) } else { Err(reader.errors) }
}

fn decode(bytes: &[u8]) -> Result<String, LineError> {
    files::text(bytes).map_err(|error| (error.line, files::EncodingError::ADVICE.to_owned()))
}

#[derive(Default)]
struct Reader {
    flags: Flags,
    lines: BTreeMap<String, usize>,
    errors: Vec<LineError>,
}

impl Reader {
    fn document(&mut self, text: &str) {
        let line = |at: usize| 1 + text.bytes().take(at).filter(|byte| *byte == b'\n').count();
        let table = match DeTable::parse(text) {
            Ok(table) => table,
            Err(error) => {
                let at = error.span().map_or(0, |span| span.start);
                let is_brokers = |line: &str| BROKER_KEYS.iter().any(|key| line.starts_with(key));
                let hint = if text.lines().any(is_brokers) {
                    " (this is a broker's server.properties, but ringlog reads TOML: \
                     docs/reference/kafka.md has a table of the settings that correspond)"
                } else if error.message().contains("quote") {
                    " (text needs quotes, as in flush = \"group\")"
                } else {
                    ""
                };
                return self.errors.push((line(at), format!("{}{hint}", error.message())));
            }
        };
        for (key, value) in table.get_ref() {
            let (name, at) = (key.get_ref().as_ref(), line(key.span().start));
            let read = match value.get_ref() {
                DeValue::Table(table) if name == TOPICS => {
                    self.topics("", table, &line);
                    continue;
                }
                _ if name == TOPICS => Err(format!("write it as a section, [{TOPICS}]")),
                value => setting(name, value),
            };
            match read {
                Ok(flags) => {
                    self.lines.insert(name.to_string(), at);
                    self.flags = std::mem::take(&mut self.flags).or(flags);
                }
                Err(why) => self.errors.push((at, why)),
            }
        }
    }

    /// Reads the topic defaults. TOML parses their dotted names as nested tables.
    fn topics(&mut self, prefix: &str, table: &DeTable<'_>, line: &dyn Fn(usize) -> usize) {
        for (key, value) in table {
            let name = format!("{prefix}{}", key.get_ref());
            let at = line(key.span().start);
            if let DeValue::Table(inner) = value.get_ref() {
                self.topics(&format!("{name}."), inner, line);
                continue;
            }
            let text = scalar(value.get_ref());
            let read = text.ok_or_else(|| format!("{name} takes one value")).and_then(|text| {
                canonical(&name, &text).map_err(|why| {
                    if keys().contains(&name) {
                        format!("{name} is a server setting: put it above [{TOPICS}]")
                    } else {
                        why
                    }
                })
            });
            match read {
                Ok(value) => {
                    self.lines.insert(name.clone(), at);
                    let all = self.flags.topic_default.get_or_insert_default();
                    all.push(TopicDefault(name, value));
                }
                Err(why) => self.errors.push((at, why)),
            }
        }
    }
}

/// The top-level keys of a settings file, except [`TOPICS`].
fn keys() -> Vec<String> {
    let command = Flags::augment_args(Command::new("settings"));
    let names = command.get_arguments().filter_map(|arg| arg.get_long());
    names.filter(|name| *name != "topic-default").map(str::to_string).collect()
}

/// Parses one top-level setting.
fn setting(name: &str, value: &DeValue<'_>) -> Result<Flags, String> {
    if !keys().iter().any(|key| key == name) {
        return Err(unknown(name, value));
    }
    if name == "data-dir" {
        let dirs: Option<Vec<PathBuf>> = match value {
            DeValue::Array(all) => {
                all.iter().map(|one| one.get_ref().as_str().map(PathBuf::from)).collect()
            }
            value => value.as_str().map(|one| vec![one.into()]),
        };
        let why = "data-dir takes a path in quotes, or a list of them: [\"/a\", \"/b\"]";
        return Ok(Flags { data_dir: Some(dirs.ok_or(why)?), ..Flags::default() });
    }
    let command = Flags::augment_args(Command::new("settings").no_binary_name(true));
    let is_list =
        |arg: &Arg| arg.get_long() == Some(name) && arg.get_value_delimiter() == Some(',');
    let text = match value {
        DeValue::Array(all) if command.get_arguments().any(is_list) => {
            let items: Option<Vec<_>> = all.iter().map(|one| one.get_ref().as_str()).collect();
            items.ok_or_else(|| format!("{name} takes a list of texts in quotes"))?.join(",")
        }
        _ => scalar(value).ok_or_else(|| format!("{name} takes one value"))?,
    };
    // The parser must not add other settings from the environment.
    let command = command.mut_args(|arg| arg.env(Resettable::Reset));
    let read = command.try_get_matches_from([format!("--{name}={text}")]);
    read.and_then(|matches| Flags::from_arg_matches(&matches))
        .map_err(|error| format!("{name}: {}", explain_rejection(&text, &error)))
}

fn scalar(value: &DeValue<'_>) -> Option<String> {
    Some(match value {
        DeValue::String(text) => text.to_string(),
        DeValue::Integer(number) => {
            i64::from_str_radix(number.as_str(), number.radix()).ok()?.to_string()
        }
        DeValue::Float(number) => number.as_str().to_string(),
        DeValue::Boolean(flag) => flag.to_string(),
        DeValue::Datetime(_) | DeValue::Array(_) | DeValue::Table(_) => return None,
    })
}

/// Explains why a value is rejected, and what is accepted.
fn explain_rejection(text: &str, error: &clap::Error) -> String {
    if let Some(ContextValue::Strings(words)) = error.get(ContextKind::ValidValue)
        && !words.is_empty()
    {
        let meant = did_you_mean(text, words.iter().map(String::as_str));
        return format!("{text:?} is not one of {}{meant}", words.join(", "));
    }
    match error.source() {
        Some(why) if why.is::<ParseIntError>() => format!("{text:?} is not a whole number"),
        Some(why) => why.to_string(),
        None => format!("{text:?} is not a valid value"),
    }
}

fn unknown(name: &str, value: &DeValue<'_>) -> String {
    // TOML parses a dotted top-level key as a table.
    if let Some(topics) = dotted(name, value)
        && known_name(&topics).is_ok()
    {
        return format!("{topics} is a topic setting: put it below [{TOPICS}]");
    }
    let mut known = keys();
    known.push(TOPICS.to_string());
    let typed = name.trim_start_matches('-').replace('_', "-").to_lowercase();
    let what = if value.is_table() { "section" } else { "setting" };
    format!("there is no {what} {name:?}{}", did_you_mean(&typed, known.iter().map(String::as_str)))
}

fn dotted(name: &str, value: &DeValue<'_>) -> Option<String> {
    let mut name = name.to_string();
    let mut value = value;
    while let DeValue::Table(table) = value {
        let (key, inner): (_, &Spanned<DeValue<'_>>) = table.iter().next()?;
        name = format!("{name}.{}", key.get_ref());
        value = inner.get_ref();
    }
    Some(name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::config::ServerConfig;

    /// The first error in a file.
    fn first_error(text: &str) -> LineError {
        parse(text).map(|(flags, _)| flags).expect_err(text).remove(0)
    }

    #[test]
    fn a_slip_is_told_with_its_line_its_name_and_what_was_meant() {
        for (text, line, hints) in [
            ("# first\nflsh = \"each\"", 2, ["\"flsh\"", "did you mean \"flush\"?"]),
            ("frame_max = 5", 1, ["\"frame_max\"", "\"frame-max\"?"]),
            ("--engine = \"auto\"", 1, ["\"--engine\"", "\"engine\"?"]),
            ("engine = \"urign\"", 1, ["auto, uring, syscall", "did you mean \"uring\"?"]),
            ("\n\nconnections-max = \"many\"", 3, ["connections-max: \"many\"", "whole number"]),
            ("connections-max = [5]", 1, ["connections-max", "one value"]),
            ("data-dir = 5", 1, ["data-dir", "in quotes"]),
            ("listen = \"localhost\"", 1, ["listen: \"localhost\"", "127.0.0.1:7440"]),
            ("flush = \"always\"", 1, ["flush: ", "group"]),
            ("flush = group", 1, ["quotes", "\"group\""]),
            ("node.id=1\nlog.dirs=/data", 2, ["server.properties", "docs/reference/kafka.md"]),
            ("stop-timeout = 5", 1, ["stop-timeout: \"5\"", "10ms"]),
            ("retention.ms = 5", 1, ["retention.ms is a topic setting", "[topic-defaults]"]),
            ("[topic_defaults]\nretention.ms = 5", 1, ["section", "\"topic-defaults\"?"]),
            ("[topic-defaults]\nretention.m = 5", 2, ["\"retention.m\"", "\"retention.ms\""]),
            ("[topic-defaults]\n\nflush = \"os\"", 3, ["server setting", "above [topic-defaults]"]),
            ("[topic-defaults]\nsegment.ms = \"soon\"", 2, ["segment.ms", "7days"]),
        ] {
            let (at, why) = first_error(text);
            assert_eq!(at, line, "{text}: {why}");
            assert!(hints.iter().all(|hint| why.contains(hint)), "{text}: {why}");
        }
        assert_eq!(parse("a = 1\nb = 2").map(drop).expect_err("two").len(), 2, "all at once");
    }

    #[test]
    fn a_value_is_read_as_its_flag_reads_it() {
        let text = "connections-max = \"100\"\nframe-max = 1_048_576\nrecalibrate = true\n";
        let (flags, lines) = parse(text).expect("sound");
        assert_eq!((flags.connections_max, flags.recalibrate), (Some(100), Some(true)));
        assert_eq!(flags.frame_max.map(|size| size.0), Some(1 << 20));
        assert_eq!(lines["frame-max"], 2);
    }

    #[test]
    fn files_are_read_as_editors_save_them() {
        let text = "data-dir = \"/d\u{e4}ta\"\r\nflush = \"each\"\r\n";
        let utf16 = |mark: u16, order: fn(u16) -> [u8; 2]| -> Vec<u8> {
            std::iter::once(mark).chain(text.encode_utf16()).flat_map(order).collect()
        };
        let with_mark = [b"\xef\xbb\xbf", text.as_bytes()].concat();
        let little = utf16(0xFEFF, u16::to_le_bytes);
        for bytes in [&with_mark, &little, &utf16(0xFEFF, u16::to_be_bytes)] {
            assert_eq!(decode(bytes).as_deref(), Ok(text));
        }
        assert!(parse(text).is_ok());
        for (bytes, line) in [(&little[2..], 1), (&little[..9], 1), (b"a = 1\nb = \"\xe4\"", 2)] {
            let (at, why) = decode(bytes).expect_err("no text");
            assert!(at == line && why.contains("UTF-8"), "{why}");
        }
    }

    #[test]
    fn a_setting_out_of_its_bounds_is_told_where_it_was_given() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("ringlog.toml");
        let text = "data-dir = \"d\"\nframe-max = 1\n[topic-defaults]\nmin.compaction.lag.ms = 9\n\
                    max.compaction.lag.ms = 5\n";
        std::fs::write(&path, text).expect("written");
        let told = |flags: Flags| {
            let sources = Sources::read(flags, Some(&path)).expect("it can be read");
            let error = ServerConfig::resolve(sources.flags.clone(), &[0]);
            sources.explain(&error.expect_err("out of bounds"))
        };
        let shown = path.display();
        let first = told(Flags::default());
        assert_eq!(first, format!("{shown}, line 2: frame-max: 1 is outside 64KiB to 256MiB"));
        let frame_max = Some("1KiB".parse().expect("a size"));
        assert!(told(Flags { frame_max, ..Flags::default() }).starts_with("--frame-max: "));
        let frame_max = Some("1MiB".parse().expect("a size"));
        let topics = told(Flags { frame_max, ..Flags::default() });
        assert!(
            topics.starts_with(&format!("{shown}, line 5: min.compaction.lag.ms 9")),
            "{topics}"
        );
    }
}
