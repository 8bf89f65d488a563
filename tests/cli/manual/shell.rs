//! Pastes the commands of a page into one shell, in an empty directory. Only the ports and the
//! bucket differ from the page, so that pages can run beside other servers.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::{env, fs, process};

use super::page::Command;
use crate::support::certs::Authority;
use crate::support::ports::ReservedPorts;

/// A page that waits for ever fails after this time.
const PAGE_TIME_MAX: &str = "10m";

pub struct Outcome {
    /// `None` if the shell ended before this command did.
    pub code: Option<i32>,
    /// Standard output and standard error.
    pub printed: String,
}

pub fn paste(commands: &[Command]) -> Vec<Outcome> {
    let new_dir = || tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let (home, outputs) = (new_dir(), new_dir());
    let [native, kafka, metrics] = [(); 3].map(|()| ReservedPorts::reserve());
    let port = |ports: &ReservedPorts| ports.address.replace("127.0.0.1", "");
    // The servers of a page run in the background until it ends.
    let mut script = "trap 'kill $(jobs -p); wait' EXIT\n".to_string();
    for (at, Command { text, .. }) in commands.iter().enumerate() {
        let text = text.replace(":9092", &port(&kafka)).replace(":9440", &port(&metrics));
        let text = text.replace("s3://logs/", "s3://ringlog/");
        script += &format!("{{ {text}\n}} >\"$0/{at}\" 2>&1\necho $? >\"$0/{at}.code\"\n");
    }
    let mut shell = process::Command::new("timeout");
    shell
        .args([PAGE_TIME_MAX, "bash", "-o", "pipefail", "-c", &script])
        .arg(outputs.path())
        .current_dir(&home);
    for (name, _) in env::vars().filter(|(name, _)| name.starts_with("RINGLOG_")) {
        shell.env_remove(name);
    }
    // These would show in the output of a page that only prints settings.
    if commands.iter().any(|command| command.text.ends_with('&')) {
        shell.env("RINGLOG_LISTEN", &native.address).env("RINGLOG_SHARDS", "1");
        shell.env("RINGLOG_SERVER", &native.address);
    }
    write_certificate(home.path());
    let path = format!("{}:{}", programs().display(), env::var("PATH").unwrap());
    shell.env("PATH", path).stdin(Stdio::null()).stderr(Stdio::null()).status().unwrap();
    let read = |name: String| fs::read_to_string(outputs.path().join(name)).unwrap_or_default();
    let outcome = |at| {
        let printed = read(format!("{at}")).replace("s3://ringlog/", "s3://logs/");
        // The shell reports a killed job at a moment of its own choice, and a warning is about the
        // machine, such as its limit on open files.
        let is_noise = |line: &str| line.contains(" Killed ") || line.starts_with("warning: ");
        let lines = printed.split_inclusive('\n').filter(|line| !is_noise(line));
        let printed = lines.map(as_on_a_durable_file_system).collect();
        Outcome { code: read(format!("{at}.code")).trim().parse().ok(), printed }
    };
    (0..commands.len()).map(outcome).collect()
}

/// The log's line on the flush policy has a caveat where the tests run on tmpfs or the like.
fn as_on_a_durable_file_system(line: &str) -> String {
    match line.split_once(" - but this does not hold in ") {
        Some((guarantee, _)) if line.starts_with("flush policy ") => format!("{guarantee}\n"),
        _ => line.into(),
    }
}

fn programs() -> PathBuf {
    let built = Path::new(env!("CARGO_BIN_EXE_ringlog")).parent().unwrap();
    env::var_os("RINGLOG_BIN_DIR").map_or(built.into(), PathBuf::from)
}

/// Stands in for the block that needs OpenSSL. Clients trust `server.pem`, so it has its CA too.
fn write_certificate(dir: &Path) {
    let authority = Authority::new();
    let issued = authority.server();
    fs::write(dir.join("server.pem"), issued.cert_pem + &authority.pem()).unwrap();
    fs::copy(issued.key, dir.join("server.key")).unwrap();
}
