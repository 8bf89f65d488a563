//! Runs commands of the program `ringlog`, which the benchmark contains.

use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};

/// Prefix of the environment variables that configure the server.
const SETTINGS: &str = "RINGLOG_";
/// Under this `argv[0]`, the benchmark is the program `ringlog`.
pub const AS_RINGLOG: &str = "__ringlog";

/// The run alone decides how its server is configured, not the user's environment.
pub(super) fn remove_settings(command: &mut Command) {
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with(SETTINGS) {
            command.env_remove(name);
        }
    }
}

/// Runs a command of `ringlog` on a stopped server's data directory, with `input` on its standard
/// input.
pub(super) fn run_ringlog(words: &[&str], data_dir: &Path, input: &str) -> io::Result<()> {
    let mut command = Command::new(std::env::current_exe()?);
    command.arg0(AS_RINGLOG).args(words).arg("--data-dir").arg(data_dir);
    remove_settings(&mut command);
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut child = command.spawn()?;
    let written = child.stdin.take().map_or(Ok(()), |mut stdin| stdin.write_all(input.as_bytes()));
    let output = child.wait_with_output()?;
    if !output.status.success() {
        let why = String::from_utf8_lossy(&output.stderr);
        return Err(io::Error::other(format!("ringlog {}: {}", words.join(" "), why.trim())));
    }
    written
}
