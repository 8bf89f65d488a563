//! Formats `--help` with the commands in groups, and with examples that can be pasted. `ringlog`
//! and `ringlog-bench` both use it.

use clap::Command;
use clap::builder::{Resettable, StyledStr};

use crate::text::wrap;

const COLUMNS: usize = 80;

/// A heading, and the names of the commands below it.
pub type Group = (&'static str, &'static [&'static str]);

/// Makes the program's help list its commands under these headings.
pub fn grouped(command: Command, groups: &[Group]) -> Command {
    let names = groups.iter().flat_map(|(_, names)| *names);
    let width = names.map(|name| name.len()).max().unwrap_or(0);
    let mut list = String::new();
    for (heading, names) in groups {
        list.push_str(&format!("{heading}:\n"));
        for name in *names {
            let known = command.find_subcommand(name).and_then(Command::get_about);
            let about = known.map_or(String::new(), ToString::to_string);
            list.push_str(&entry(name, width, &about));
        }
        list.push('\n');
    }
    let program = command.get_name().to_owned();
    command.help_template(format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{list}Options:\n{{options}}\n\n\
         `{program} COMMAND --help` explains a command, with examples.\n"
    ))
}

/// Splits a command's `after_help` into the examples, which are its first paragraph, and the rest.
fn split_examples(command: &Command) -> Option<(String, String)> {
    let text = command.get_after_help()?.to_string();
    let (examples, rest) = text.split_once("\n\n").unwrap_or((&text, ""));
    examples.starts_with("Example").then(|| (examples.to_owned(), rest.to_owned()))
}

/// Moves the examples of all subcommands into their help templates. clap wraps `after_help` to the
/// terminal's width, and a wrapped command fails when it is pasted; it never wraps a template.
pub(super) fn with_verbatim_examples(command: Command) -> Command {
    let command = command.mut_subcommands(with_verbatim_examples);
    let Some((examples, rest)) = split_examples(&command) else { return command };
    let rest =
        if rest.is_empty() { Resettable::Reset } else { Resettable::Value(StyledStr::from(rest)) };
    command.after_help(rest).help_template(format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{{all-args}}\n\n\
         {examples}{{after-help}}"
    ))
}

/// Formats a command's name and description, wrapped to [`COLUMNS`].
fn entry(name: &str, width: usize, about: &str) -> String {
    wrap(about, COLUMNS, &format!("  {name:width$}  "), &" ".repeat(width + 4))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_stand_below_their_heading_in_80_columns() {
        let long = "what it does, in words ".repeat(6);
        let commands = [Command::new("dump").about(long), Command::new("serve").about("serves")];
        let command = Command::new("program").about("a program").subcommands(commands);
        let groups: &[Group] = &[("Server", &["serve"]), ("Files", &["dump"])];
        let help = grouped(command, groups).render_help().to_string();
        assert!(help.contains("\nServer:\n  serve  serves\n\nFiles:\n  dump   what"), "{help}");
        assert!(help.lines().all(|line| line.len() <= COLUMNS), "{help}");
    }
}
