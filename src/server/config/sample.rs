//! Generates the settings file of `ringlog serve --print-config` from the flag definitions.

use clap::builder::PossibleValue;
use clap::{Args, Command};

use super::{Flags, ServerConfig};
use crate::server::topic_config;
use crate::text::wrap;

const COLUMNS: usize = 80;

const HEAD: &str = "\
Settings for `ringlog serve --config FILE`. Commented-out values are the defaults
without a memory limit. A flag overrides its RINGLOG_* environment variable, and
the variable overrides this file.";

const TOPICS: &str = "\
Defaults for topic settings, under Kafka's names. `ringlog topic describe` shows
a topic's effective settings, including those not listed here.";

/// Returns a settings file that documents every setting. The data directory and non-default values
/// are set, and so are the keys in `pinned`; the rest are commented out.
pub(crate) fn sample(config: &ServerConfig, defaults: &ServerConfig, pinned: &[&str]) -> String {
    let (set, defaults) = (config.settings(), defaults.settings());
    let mut text = String::new();
    comment(&mut text, HEAD);
    let command = Flags::augment_args(Command::new("settings"));
    let mut subject = None;
    for flag in command.get_arguments() {
        let Some(key) = flag.get_long().filter(|key| *key != "topic-default") else { continue };
        if let Some(next) = flag.get_help_heading().filter(|next| Some(*next) != subject) {
            text.push_str(&format!("\n# {:-<1$}\n", format!("--- {next} "), COLUMNS - 2));
            subject = Some(next);
        }
        text.push('\n');
        comment(&mut text, &flag.get_help().map_or(String::new(), ToString::to_string));
        flag.get_possible_values().iter().for_each(|value| choice(&mut text, value));
        let line = set.iter().find(|(known, _)| known == key);
        let (_, value) = line.cloned().unwrap_or((String::new(), "\"\"".to_string()));
        let is_default = defaults.iter().any(|(known, usual)| known == key && *usual == value);
        let is_pinned = key == "data-dir" || pinned.contains(&key);
        let mark = if line.is_none() || is_default && !is_pinned { "# " } else { "" };
        text.push_str(&format!("{mark}{key} = {value}\n"));
    }
    text.push('\n');
    comment(&mut text, TOPICS);
    text.push_str("[topic-defaults]\n");
    for (name, usual) in topic_config::with_effect() {
        // These are printed above as `flush` and `segment-bytes`.
        if name.starts_with("flush.") || name == "segment.bytes" {
            continue;
        }
        text.push_str(&match config.topic_defaults.get(name) {
            Some(value) => format!("{name} = {value:?}\n"),
            None => format!("# {name} = {usual:?}\n"),
        });
    }
    text
}

fn choice(text: &mut String, value: &PossibleValue) {
    let help = value.get_help().map_or(String::new(), |help| format!(": {help}"));
    if !["true", "false"].contains(&value.get_name()) {
        text.push_str(&wrap(&format!("{}{help}", value.get_name()), COLUMNS, "# - ", "#   "));
    }
}

fn comment(text: &mut String, words: &str) {
    text.push_str(&wrap(words, COLUMNS, "# ", "# "));
}
