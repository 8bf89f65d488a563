//! Reads this process's arguments: with the flags of a load file, and once for each variant of a
//! sweep.

use std::ffi::OsString;
use std::path::Path;

use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{ArgMatches, FromArgMatches};
use ringlog::cli::usage;

use super::{BenchCli, Command, command_line};
use crate::commands::sweep::{self, Setting, Sweep, Variant};
use crate::commands::user_file;
use crate::server::target::SplitFlags;

/// Returns the first variant's command, and all variants. For bad usage it says so and exits.
pub fn parse() -> (Command, Sweep) {
    let refuse =
        |why: String| -> ! { clap::Error::raw(ErrorKind::InvalidValue, why + "\n").exit() };
    let (mut given, rest) = take_settings(std::env::args_os().collect());
    let file = given.extract_if(.., |it| it.name == "load").last();
    if let Some(file) = &file {
        let own = user_file::load(Path::new(&file.values[0])).unwrap_or_else(|why| refuse(why));
        given = sweep::overridden(own, &given);
    }
    let variants = sweep::expand(&given).unwrap_or_else(|why| refuse(why));
    let mut all: Vec<ArgMatches> = variants.iter().map(|it| matches(it, &rest)).collect();
    let cli = BenchCli::from_arg_matches(&all[0]).unwrap_or_else(|error| error.exit());
    let inner = all.iter_mut().filter_map(ArgMatches::remove_subcommand).map(|(_, flags)| flags);
    let variants = variants.into_iter().zip(inner).collect();
    (cli.command, Sweep { given, has_load_file: file.is_some(), variants })
}

/// Separates the flags that may have lists from all other arguments.
fn take_settings(all: Vec<OsString>) -> (Vec<Setting>, Vec<OsString>) {
    let mut program = command_line();
    program.build();
    let command = all.get(1).and_then(|name| program.find_subcommand(name));
    let Some(command) = command.filter(|it| !it.is_hide_set()) else { return (Vec::new(), all) };
    let (mut settings, mut rest) = (Vec::<Setting>::new(), Vec::new());
    let mut words = all.into_iter().peekable();
    while let Some(word) = words.next() {
        let text = word.to_str().and_then(|it| it.strip_prefix("--")).unwrap_or_default();
        let (name, joined) = text.split_once('=').map_or((text, None), |(a, b)| (a, Some(b)));
        let flag = command.get_arguments().find(|flag| flag.get_long() == Some(name));
        let takes_next = joined.is_none() && flag.is_some_and(|it| it.get_action().takes_values());
        let allows_dashes = flag.is_some_and(clap::Arg::is_allow_hyphen_values_set);
        let next = words
            .next_if(|it| takes_next && (allows_dashes || !it.to_string_lossy().starts_with("--")));
        let value = if takes_next {
            next.as_ref().and_then(|it| it.to_str())
        } else {
            joined.or(Some("true"))
        };
        let Some(value) = value.filter(|_| flag.is_some() && sweep::takes_list(name)) else {
            rest.extend([Some(word), next].into_iter().flatten());
            continue;
        };
        // A topic's settings add up. Of any other flag, the last one counts.
        let earlier = settings.extract_if(.., |it| it.name == name).last();
        settings.push(match earlier.filter(|_| name == "topic-config") {
            Some(earlier) => Setting::new(name, format!("{},{value}", earlier.values[0])),
            None => Setting::new(name, value),
        });
    }
    (settings, rest)
}

/// The defaults of `--partitions` and `--connections` grow with `--shards` and `--dir`, because a
/// shard or a drive without a partition has nothing to do. A `--data-dir` in `--flags` counts as a
/// `--dir`.
fn matches(variant: &Variant, rest: &[OsString]) -> ArgMatches {
    // Added flags follow the command's name, so that no `--` comes before them.
    let with = |more: Vec<String>| {
        let (start, end) = rest.split_at(rest.len().min(2));
        let added = variant.words().chain(more).map(OsString::from);
        Vec::from_iter(start.iter().cloned().chain(added).chain(end.iter().cloned()))
    };
    let matches = usage::parse_from(command_line(), &with(Vec::new()), &[]);
    let Some((_, flags)) = matches.subcommand() else { return matches };
    let number = |name| flags.try_get_one::<u32>(name).ok().flatten().copied();
    let given: Vec<&Path> =
        flags.try_get_raw("dir").ok().flatten().into_iter().flatten().map(Path::new).collect();
    let server_flags = flags.try_get_one::<String>("flags").ok().flatten();
    let mut added = server_flags.map(|it| SplitFlags::of(it).data_dirs).unwrap_or_default();
    added.retain(|dir| !given.contains(dir));
    let dirs = (given.len() + added.len()).max(1) as u32;
    let wanted = number("shards").max(number("readers")).unwrap_or(1).next_multiple_of(dirs);
    // The server of `--tokio-uring` has only one partition.
    let wanted =
        if flags.try_get_one("tokio_uring").ok() == Some(Some(&true)) { 1 } else { wanted };
    let raised = ["partitions", "connections"].into_iter().filter(|name| {
        number(name).is_some_and(|usual| usual < wanted)
            && flags.value_source(name) == Some(ValueSource::DefaultValue)
    });
    let raised = raised.map(|name| format!("--{name}={wanted}"));
    let dirs = added.iter().map(|dir| format!("--dir={}", dir.display()));
    command_line().get_matches_from(with(raised.chain(dirs).collect()))
}
