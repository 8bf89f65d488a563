//! The loads with TLS and logins, at a size at which the results mean nothing.

use std::fs;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Output};

use serde_json::Value;

use crate::process::Server;

const BENCH: &str = env!("CARGO_BIN_EXE_ringlog-bench");

fn command(dir: &Path, words: &str) -> Command {
    let words = format!("{words} --smoke --rounds 1 --seconds 0.1 --json --dir .");
    let mut command = Command::new(BENCH);
    command.current_dir(dir).args(words.split(' '));
    command
}

pub fn bench(dir: &Path, words: &str) -> Output {
    command(dir, words).output().unwrap()
}

/// The answer of a run in which every trial has moved records.
pub fn answer(output: &Output) -> Value {
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let answer: Value = serde_json::from_slice(&output.stdout).unwrap();
    let rows = answer["rows"].as_array().unwrap();
    assert!(!rows.is_empty());
    assert!(rows.iter().all(|trial| trial["row"]["records"].as_u64() > Some(0)), "{rows:?}");
    answer
}

#[test]
fn run_tls_measures_secured_servers_against_plain_ones() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let answer = answer(&bench(dir.path(), "run tls --seconds 0.25 --keep"));
    let rows = answer["rows"].as_array().unwrap();
    assert_eq!(rows.len(), 9);
    for trial in rows {
        let has_logins = trial["row"]["logins_per_s"].is_number();
        assert_eq!(has_logins, trial["case"]["name"] == "logins", "{trial}");
    }
    for ratio in &answer["details"]["ratios"].as_array().unwrap()[..3] {
        assert!(ratio["ratio"].as_f64() > Some(0.0), "{ratio}");
        assert_ne!(ratio["verdict"], "met", "one trial proves nothing");
    }
    let kept = fs::read_dir(dir.path()).unwrap().next().unwrap().unwrap().path();
    let servers = (0..5).map(|number| kept.join(format!("server-{number}")));
    let is_secured =
        |dir: &Path| dir.join("ringlog-access.toml").exists() && dir.with_extension("crt").exists();
    assert_eq!(servers.filter(|dir| is_secured(dir)).count(), 2);
}

/// Starts a server with TLS and two shards, whose user alice has the password in the file `right`.
/// Returns it with the port of each protocol.
fn secured_server(dir: &Path) -> (Server, [String; 2]) {
    let made = rcgen::generate_simple_self_signed(["localhost".to_string()]).unwrap();
    fs::write(dir.join("cert"), made.cert.pem()).unwrap();
    fs::write(dir.join("key"), made.signing_key.serialize_pem()).unwrap();
    fs::create_dir(dir.join("data")).unwrap();
    let add = "user add alice --admin --data-dir data".split(' ');
    let added = Command::new(BENCH).arg0("__ringlog").current_dir(dir).args(add).output().unwrap();
    assert!(added.status.success(), "{added:?}");
    fs::write(dir.join("right"), added.stdout).unwrap();
    let serve = "__serve --shards 2 --listen 127.0.0.1:0 --kafka 127.0.0.1:0 --flush os \
                 --fetch-path send --data-dir data --tls-cert cert --tls-key key --login required";
    let mut command = Command::new(BENCH);
    command.current_dir(dir).args(serve.split(' '));
    let mut server = Server::spawn_command(command, &dir.join("server.log"), |_| {});
    let ports =
        ["listening on 127.0.0.1:", "kafka on 127.0.0.1:"].map(|label| server.printed_after(label));
    (server, ports)
}

#[test]
fn a_running_server_is_measured_with_a_login_and_the_password_is_never_shown() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let (dir, (_server, [native, kafka])) = (dir.path(), secured_server(dir.path()));
    fs::write(dir.join("wrong"), "not-her-password").unwrap();
    let password = fs::read_to_string(dir.join("right")).unwrap();
    let shows = |output: &Output, secret: &str| {
        let streams = [&output.stdout, &output.stderr];
        streams.iter().any(|bytes| String::from_utf8_lossy(bytes).contains(secret.trim()))
    };
    // The certificate has no IP address, so each shard must be checked against the host name.
    for server in [format!("--server localhost:{native}"), format!("--kafka localhost:{kafka}")] {
        let load = format!("produce {server} --partitions 2 --connections 2");
        let load = format!("{load} --tls-ca cert --user alice --password-file");
        let admitted = bench(dir, &format!("{load} right"));
        answer(&admitted);
        assert!(!shows(&admitted, &password));
        let refused = bench(dir, &format!("{load} wrong"));
        assert!(!refused.status.success() && shows(&refused, "password"), "{refused:?}");
        assert!(!shows(&refused, "not-her-password"));
    }
}

#[test]
fn the_variables_of_the_command_line_apply_to_a_running_server_and_to_no_other() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let (dir, (_server, [native, _])) = (dir.path(), secured_server(dir.path()));
    for name in ["cert", "right"] {
        let text = format!("\u{feff}{}", fs::read_to_string(dir.join(name)).unwrap());
        let utf_16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        fs::write(dir.join(format!("{name}-16")), utf_16).unwrap();
    }
    let variables = [
        ("RINGLOG_TLS_CA", "cert-16"),
        ("RINGLOG_USER", "alice"),
        ("RINGLOG_PASSWORD_FILE", "right-16"),
    ];
    let is_secured = |words: &str| {
        let answer = answer(&command(dir, words).envs(variables).output().unwrap());
        answer["rows"][0].to_string().contains(", TLS, login")
    };
    assert!(is_secured(&format!("produce --server localhost:{native}")));
    assert!(!is_secured("produce"));
}
