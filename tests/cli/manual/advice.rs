//! Each command that a message or a comment of the program names must exist, with its flags.

use clap::{Command, CommandFactory};
use regex_lite::Regex;
use ringlog::cli::Cli;

/// Returns the first word that is no subcommand, flag, flag's value or placeholder.
fn wrong_word<'a>(mut command: &Command, text: &'a str) -> Option<&'a str> {
    let mut is_value = false;
    for word in text.split_whitespace().take_while(|word| *word != "|") {
        if let Some(flag) = word.strip_prefix("--").filter(|flag| !flag.contains('{')) {
            let name = flag.split('=').next();
            let Some(arg) = command.get_arguments().find(|arg| arg.get_long() == name) else {
                return Some(word);
            };
            is_value = arg.get_action().takes_values();
        } else if let Some(inner) = command.find_subcommand(word) {
            command = inner;
        } else {
            // A single letter stands for a name.
            let is_literal = word.len() > 1
                && word.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-');
            let mut choices = command.get_positionals().flat_map(|arg| arg.get_possible_values());
            let is_short_flag = word.starts_with('-');
            let is_choice = choices.any(|it| it.matches(word, false));
            if is_literal && !is_value && !is_short_flag && !is_choice {
                return Some(word);
            }
            is_value = is_short_flag;
        }
    }
    None
}

#[test]
fn every_command_that_a_message_names_exists() {
    let mut cli = Cli::command();
    cli.build();
    assert_eq!(wrong_word(&cli, "groups transactions"), Some("transactions"));
    let (line_break, named) =
        (Regex::new(r"\\?\n\s*(//[/!]?)?").unwrap(), Regex::new(r"`ringlog ([^`]*)`").unwrap());
    let (mut count, mut wrong) = (0, Vec::new());
    let sources = ["src", "engine/src", "client/src"].map(|it| super::files(it, "rs", true));
    for path in sources.concat() {
        let source = std::fs::read_to_string(&path).unwrap();
        for found in named.captures_iter(&line_break.replace_all(&source, " ")) {
            count += 1;
            let word = wrong_word(&cli, &found[1]);
            wrong.extend(word.map(|word| format!("{}: {word} in {}", path.display(), &found[0])));
        }
    }
    assert!(count > 100 && wrong.is_empty(), "{count} commands: {wrong:#?}");
}
