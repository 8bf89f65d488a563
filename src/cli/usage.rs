//! Parses the arguments of `ringlog` and `ringlog-bench`. Beyond what clap does, it keeps the
//! examples of `--help` in one piece, checks every path, repeats no secret, and knows the flags of
//! other tools.

use std::any::TypeId;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::builder::StyledStr;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{ArgMatches, Command, Error};
use ringlog_client::internals::files::HIDDEN;

use super::help::with_verbatim_examples;
use crate::server::config::paths::check_expanded;
use crate::text::may_have_secret;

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
    parse_from(command, &Vec::from_iter(std::env::args_os()), tips)
}

/// Like [`parse`], for these arguments.
pub fn parse_from(command: Command, args: &[OsString], tips: &[Tip]) -> ArgMatches {
    let mut command = with_verbatim_examples(command);
    let matches = command.try_get_matches_from_mut(args).unwrap_or_else(|mut error| {
        correct_tip(&mut error, &mut command, args.get(1..).unwrap_or_default(), tips);
        hide_secrets(&mut error, args.get(1).is_some_and(|name| name == "user"));
        error.exit()
    });
    if let Err(why) = check_paths(&command, &matches) {
        Error::raw(ErrorKind::ValueValidation, why + "\n").exit()
    }
    matches
}

/// Takes a refused value out of the error if it may be a secret. After `ringlog user`, a surplus
/// word is probably a password, and so is the second half of `NAME:PASSWORD` for any name.
fn hide_secrets(error: &mut Error, is_about_users: bool) {
    let is_surplus = error.kind() == ErrorKind::UnknownArgument;
    let kind = if is_surplus { ContextKind::InvalidArg } else { ContextKind::InvalidValue };
    let Some(value) = error.get(kind).map(ToString::to_string) else { return };
    let argument = error.get(ContextKind::InvalidArg).map(ToString::to_string).unwrap_or_default();
    let is_name = is_about_users || argument.starts_with("--user ");
    if may_have_secret(&value)
        || is_name && value.contains(':')
        || is_about_users && is_surplus && !value.starts_with("--")
    {
        error.insert(kind, ContextValue::String(HIDDEN.into()));
        error.remove(ContextKind::Suggested);
    }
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

/// Refuses unexpanded paths in all arguments, also in those from the environment.
fn check_paths(command: &Command, matches: &ArgMatches) -> Result<(), String> {
    if let Some((name, inner)) = matches.subcommand() {
        return command.find_subcommand(name).map_or(Ok(()), |it| check_paths(it, inner));
    }
    // The server checks its settings itself, together with those from its file.
    let args = command.get_arguments();
    let args = args.filter(|arg| command.get_name() != "serve" || arg.get_id() == "config");
    for arg in args.filter(|arg| arg.get_value_parser().type_id() == TypeId::of::<PathBuf>()) {
        let name = arg.get_long().map_or("a path".to_owned(), |flag| format!("--{flag}"));
        for value in matches.get_raw(arg.get_id().as_str()).into_iter().flatten() {
            check_expanded(Path::new(value)).map_err(|why| format!("{name}: {why}"))?;
        }
    }
    Ok(())
}
