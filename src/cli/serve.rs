//! `ringlog serve`: runs the server, or checks or prints its settings, which
//! [`crate::server::config`] defines.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::{Args, Command};

use super::Failure;
use super::connection::ServerArgs;
use super::connection::security::PASSWORD_VARIABLE;
use super::output::{eprint_line, print_line};
use crate::io::process::affinity;
use crate::server::config::{ConfigError, Flags, ServerConfig, Sources, sample};
use crate::server::remote::store::Store;
use crate::server::{RunError, preflight};

/// The common flags, in help order. The rest appear by subject, and only with `--help`.
const FIRST: [&str; 10] = [
    "data_dir",
    "listen",
    "kafka",
    "flush",
    "topic_default",
    "remote",
    "metrics",
    "config",
    "check",
    "print_config",
];

const VARIABLE_PREFIX: &str = "RINGLOG_";

/// The default data directory in the output of `--print-config`.
const SAMPLE_DIR: &str = "/var/lib/ringlog";

#[derive(clap::Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog serve --data-dir /var/lib/ringlog
  ringlog serve --data-dir d --flush each --shards 1 --engine syscall
  ringlog serve --data-dir d --listen 127.0.0.1:0     # free ports, printed
  ringlog serve --data-dir d --kafka 127.0.0.1:9092   # for Kafka's clients
  ringlog serve --data-dir d --print-config > ringlog.toml
  ringlog serve --config ringlog.toml --check

Every flag can also be set by an environment variable (RINGLOG_DATA_DIR for
--data-dir) or in the file of --config. A flag overrides the variable, and the
variable overrides the file.")]
pub struct ServeArgs {
    /// Read settings from this TOML file; --print-config generates one
    #[arg(long, env = "RINGLOG_CONFIG", hide_env = true, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Validate the settings, TLS files and ACLs, and exit: print the non-default settings, or the
    /// errors
    #[arg(long)]
    check: bool,
    /// Print a commented settings file that includes the given flags, and exit
    #[arg(long, conflicts_with = "check")]
    print_config: bool,
    #[command(flatten)]
    flags: Flags,
}

/// Lists the flags in [`FIRST`] first, and hides the others from `-h`.
pub fn arrange(command: Command) -> Command {
    command.mut_args(|arg| match FIRST.iter().position(|first| arg.get_id() == first) {
        Some(place) => arg.display_order(place).help_heading(None::<&str>),
        None if arg.get_id() == "help" => arg,
        None => arg.hide_short_help(true),
    })
}

impl ServeArgs {
    pub fn run(self) -> Result<(), Failure> {
        if !self.print_config {
            refuse_misspelt_variables();
        }
        let sources = Sources::read(self.flags, self.config.as_deref());
        let sources = sources.unwrap_or_else(|error| refuse(&error.to_string()));
        if self.print_config || self.check {
            let resolved = resolve(&sources, self.print_config);
            return match resolved {
                Ok((config, defaults)) if self.check => {
                    check(&config, self.config.as_deref());
                    report(&sources, &config, &defaults)
                }
                Ok((config, defaults)) => {
                    // Another machine has other defaults for these two.
                    let Flags { shards, cores, .. } = &sources.flags;
                    let given = [shards.map(|_| "shards"), cores.as_ref().map(|_| "cores")];
                    let pinned: Vec<&str> = given.into_iter().flatten().collect();
                    print_line(sample(&config, &defaults, &pinned).trim_end())
                }
                Err(error) => refuse(&sources.explain(&error)),
            };
        }
        let ended = crate::server::run(sources.flags.clone());
        crate::server::log_queue::drain();
        match ended {
            Err(RunError::Config(error)) => refuse(&sources.explain(&error)),
            done => Ok(done?),
        }
    }
}

/// Reports an invalid setting and exits with code 2, whether it came from a flag, the environment
/// or the file.
fn refuse(why: &str) -> ! {
    eprint_line(&format!("ringlog: {why}"));
    std::process::exit(2)
}

/// Returns the effective settings and the defaults.
fn resolve(
    sources: &Sources,
    is_sample: bool,
) -> Result<(ServerConfig, ServerConfig), ConfigError> {
    let cores = affinity::allowed_cores().unwrap_or_else(|_| vec![0]);
    let mut flags = sources.flags.clone();
    if is_sample {
        flags.data_dir.get_or_insert_with(|| vec![SAMPLE_DIR.into()]);
    }
    let mut plain = Flags { data_dir: flags.data_dir.clone(), ..Flags::default() };
    // The file may be used elsewhere, so it must not depend on this machine's memory.
    if is_sample {
        let config = ServerConfig::fitted_to_cpus(flags, &cores)?;
        // Settings that derive from the shard count stay commented out, so they change with it.
        plain.shards = Some(config.shards);
        return Ok((config, ServerConfig::fitted_to_cpus(plain, &cores)?));
    }
    Ok((ServerConfig::fitted(flags, &cores)?, ServerConfig::fitted(plain, &cores)?))
}

/// Reads what a start reads. Prints the warnings, and exits at an error.
fn check(config: &ServerConfig, settings_file: Option<&Path>) {
    // This reads the credentials, as a start does, and sends no request.
    if let Some(Err(error)) = config.remote().map(|it| Store::open(&it.location, Arc::default())) {
        refuse(&error.to_string());
    }
    preflight::check_bucket(config).unwrap_or_else(|why| refuse(&why));
    let warnings = preflight::check_security(config).unwrap_or_else(|why| refuse(&why));
    let denied = preflight::check_permissions(config, settings_file);
    let few = preflight::check_descriptors(config).unwrap_or_else(|why| refuse(&why));
    for warning in config.contradictions().into_iter().chain(warnings).chain(denied).chain(few) {
        eprint_line(&format!("warning: {warning}"));
    }
}

/// Prints the non-default settings and the source of each.
fn report(
    sources: &Sources,
    config: &ServerConfig,
    defaults: &ServerConfig,
) -> Result<(), Failure> {
    let defaults = defaults.settings();
    let mut lines = vec!["the settings are valid".to_owned()];
    for (key, value) in config.settings() {
        if key != "data-dir" && defaults.contains(&(key.clone(), value.clone())) {
            continue;
        }
        let name = key.strip_prefix("topic-defaults.").unwrap_or(&key);
        let place = sources.place(name).map_or(String::new(), |place| format!("  # {place}"));
        lines.push(format!("{key} = {value}{place}"));
    }
    lines.push("all others are at their defaults: see `ringlog serve --print-config`".to_owned());
    print_line(&lines.join("\n"))
}

/// Exits at an environment variable that looks like a misspelt setting, because the server would
/// run without that: without its TLS or its bucket, for example. Other names are ignored, since
/// Kubernetes sets several for a service called ringlog.
fn refuse_misspelt_variables() {
    let variables = |command: Command| {
        let names = command.get_arguments().filter_map(|arg| arg.get_env()?.to_str());
        Vec::from_iter(names.map(str::to_owned))
    };
    let settings = variables(ServeArgs::augment_args(Command::new("serve")));
    let mut known = variables(ServerArgs::augment_args(Command::new("client")));
    known.extend([PASSWORD_VARIABLE, "RINGLOG_LOG"].map(str::to_owned));
    let names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    for name in names.filter(|name| name.starts_with(VARIABLE_PREFIX) && !known.contains(name)) {
        // A short name is near to many that mean something else, as RINGLOG_IO is to RINGLOG_ID.
        let is_near = |setting: &&String| {
            let typos_max = ((setting.len() - VARIABLE_PREFIX.len()) / 3).min(2);
            strsim::osa_distance(&name, setting) <= typos_max
        };
        if let Some(meant) = settings.iter().find(is_near).filter(|_| !settings.contains(&name)) {
            refuse(&format!("{name} is not a setting; did you mean {meant}? Rename or unset it"));
        }
    }
}
