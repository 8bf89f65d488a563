//! Parses the arguments of `ringlog` and `ringlog-bench`. Beyond what clap does, it keeps the
//! examples of `--help` in one piece, checks every path, and knows the flags of other tools.

use std::any::TypeId;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::builder::StyledStr;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{ArgMatches, Command, Error};

use super::help::with_verbatim_examples;
use super::output::eprint_line;
use crate::server::config::paths::path_warning;

/// Advice for arguments that people know from other tools.
pub struct Tip {
    /// The subcommands that it applies to begin with these words.
    pub(super) command: &'static str,
    /// The unknown arguments, separated by spaces, or `*` for any.
    pub(super) arguments: &'static str,
    pub(super) text: &'static str,
}

/// Parses the arguments of this process. For `--help` or bad usage it prints that and exits.
pub fn parse(command: Command, tips: &[Tip]) -> ArgMatches {
    let args: Vec<OsString> = std::env::args_os().collect();
    let mut command = with_verbatim_examples(command);
    let matches = command.try_get_matches_from_mut(&args).unwrap_or_else(|mut error| {
        correct_tip(&mut error, &mut command, args.get(1..).unwrap_or_default(), tips);
        error.exit()
    });
    warn_of_paths(&command, &matches);
    matches
}

/// Replaces clap's guess, which goes by spelling alone, where `tips` know what was meant.
fn correct_tip(error: &mut Error, command: &mut Command, args: &[OsString], tips: &[Tip]) {
    let unknown = match error.kind() {
        ErrorKind::UnknownArgument => error.get(ContextKind::InvalidArg),
        ErrorKind::InvalidSubcommand => error.get(ContextKind::InvalidSubcommand),
        _ => None,
    };
    let Some(unknown) = unknown.map(ToString::to_string) else { return };
    let applies = |tip: &&Tip| {
        let mut given = args.iter();
        tip.command.split_whitespace().all(|word| given.next().is_some_and(|arg| arg == word))
            && tip.arguments.split(' ').any(|one| one == unknown || one == "*")
    };
    let is_for_values = |tip: &ContextValue| tip.to_string().contains("as a value");
    if let Some(tip) = tips.iter().find(applies) {
        error.remove(ContextKind::SuggestedArg);
        error.remove(ContextKind::SuggestedSubcommand);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.text.into()]));
        // clap has put its guess into the usage line too.
        error.insert(ContextKind::Usage, ContextValue::StyledStr(usage(command, args)));
    } else if unknown.starts_with("--")
        && error.get(ContextKind::Suggested).is_some_and(is_for_values)
    {
        // Whoever followed that tip would send the flag as a topic's or a file's name.
        error.remove(ContextKind::Suggested);
    }
}

/// The usage line of the subcommand that `args` name.
fn usage(command: &mut Command, args: &[OsString]) -> StyledStr {
    match args.first().and_then(|name| command.find_subcommand_mut(name)) {
        Some(inner) => usage(inner, &args[1..]),
        None => command.render_usage(),
    }
}

/// Warns of unexpanded paths in all arguments, also in those from the environment.
fn warn_of_paths(command: &Command, matches: &ArgMatches) {
    if let Some((name, inner)) = matches.subcommand() {
        return command.find_subcommand(name).into_iter().for_each(|it| warn_of_paths(it, inner));
    }
    // The server checks its settings itself, together with those from its file.
    let args = command.get_arguments();
    let args = args.filter(|arg| command.get_name() != "serve" || arg.get_id() == "config");
    for arg in args.filter(|arg| arg.get_value_parser().type_id() == TypeId::of::<PathBuf>()) {
        let name = arg.get_long().map_or("the path".to_owned(), |flag| format!("--{flag}"));
        let values = matches.get_raw(arg.get_id().as_str()).into_iter().flatten();
        for warning in values.filter_map(|value| path_warning(&name, Path::new(value))) {
            eprint_line(&format!("warning: {warning}"));
        }
    }
}
