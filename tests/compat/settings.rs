//! The environment variables and the keys of the settings file have their documented effects.

use std::fs;
use std::path::Path;
use std::process::Command;

use ringlog_client::blocking::Client;
use ringlog_client::internals::Connection;
use ringlog_wire::protocol::hello::{HelloRequest, HelloResponse};
use serde_json::Value;

use crate::server::{Server, ringlog};

/// Each setting of `ringlog serve` with a value that can be told from the default, where it shows.
const SETTINGS: &[(&str, &str)] = &[
    ("listen", "127.0.0.1:0"),
    ("advertise", "localhost"),
    ("metrics", "127.0.0.1:0"),
    ("shards", "1"),
    ("engine", "syscall"),
    ("flush", "each"),
    ("io", "buffered"),
    ("prealloc", "none"),
    ("flush-method", "fdatasync"),
    ("fetch-path", "send"),
    ("cold-reads", "cached"),
    ("recalibrate", "false"),
    ("write-path", "auto"),
    ("validate", "records"),
    ("frame-max", "1MiB"),
    ("fetch-max", "2MiB"),
    ("in-flight-max", "7"),
    ("connections-max", "99"),
    ("shard-memory", "8MiB"),
    ("partitions-max", "50"),
    ("segment-bytes", "64KiB"),
    ("cut-bytes-max", "1MiB"),
    ("checkpoint-interval", "1s"),
    ("retention-check-interval", "1s"),
    ("producer-expiration", "1day"),
    ("producer-check-interval", "1min"),
    ("stop-timeout", "5s"),
    ("allow-unlocked", "false"),
    ("kafka", "127.0.0.1:0"),
    ("kafka-advertise", "localhost"),
    ("kafka-partitions", "3"),
    ("kafka-auto-create", "false"),
    ("group-retention", "1day"),
    ("group-join-delay", "1s"),
    ("busy-poll", "off"),
    ("compaction-interval", "1s"),
    ("compaction-memory", "4MiB"),
    ("compaction-rate", "9MiB"),
    ("autotune", "off"),
    ("kafka-any-replication", "true"),
    ("transaction-timeout-max", "1min"),
    ("transactional-id-retention", "1day"),
    ("group-session-timeout", "1min"),
    ("group-heartbeat-interval", "2s"),
];

/// Settings that need files, users or a bucket, or that have no effect without one. Their values
/// only pass `serve --check`.
const CHECKED: &[(&str, &str)] = &[
    ("login", "optional"),
    ("unsecured", "metrics"),
    ("remote", "s3://logs/prod"),
    ("remote-endpoint", "http://127.0.0.1:1"),
    ("remote-region", "eu-west-1"),
    ("remote-interval", "7s"),
    ("remote-lag-max", "1m"),
    ("remote-rate", "9MiB"),
    ("remote-cache", "9GiB"),
    ("standby", "true"),
    ("standby-after", "2m"),
];

/// Settings that name a file, and what stands before its path.
const FILES: &[(&str, &str)] =
    &[("tls-cert", ""), ("tls-key", ""), ("tls-client-ca", ""), ("remote-credentials", "file:")];

fn variable(name: &str) -> String {
    format!("RINGLOG_{}", name.replace('-', "_").to_uppercase())
}

/// Starts a server whose settings come from `command`, and looks at what clients see of them.
fn check(command: Command, home: &Path) {
    let mut server = Server::spawn_command(command, &home.join("server.log"), |_| {});
    server.await_listening(1);
    assert!(server.next_line().starts_with("kafka on 127.0.0.1:"), "kafka");
    assert!(server.next_line().starts_with("metrics on http://127.0.0.1:"), "metrics");
    let address = format!("127.0.0.1:{}", server.address().rsplit_once(':').expect("a port").1);
    let client = Client::connect(&address).unwrap();
    let info = client.info();
    assert_eq!(info.engine, "syscall", "engine");
    assert_eq!(info.flush_policy, "each", "flush");
    assert_eq!(info.limits.in_flight_max, 7, "in-flight-max");
    assert_eq!(info.limits.frame_bytes_max, 1 << 20, "frame-max");
    assert_eq!(info.limits.fetch_bytes_max, 2 << 20, "fetch-max");
    // A client keeps the address that it has dialled, so the server's own is read from its hello.
    let mut connection = Connection::open(&address).unwrap();
    connection.call(&HelloRequest { client: "test", token: None }).unwrap();
    let hello: HelloResponse = connection.response().unwrap();
    assert_eq!(hello.shards[0].host, "localhost", "advertise");
    server.ok(&["topic", "create", "t"]);
    let told = server.ok(&["topic", "describe", "t", "--json"]);
    let topic: Value = serde_json::from_str(&told).expect("JSON");
    let configs = topic["configs"].as_array().expect("settings");
    for (key, value) in [("segment.bytes", "65536"), ("segment.ms", "3600000")] {
        let found = configs.iter().find(|config| config["key"] == key).expect("a setting");
        assert_eq!((&found["value"], &found["source"]), (&value.into(), &"server".into()), "{key}");
    }
    assert!(home.join("data/ringlog-topics.toml").exists(), "data-dir");
}

#[test]
fn every_environment_variable_still_sets_what_it_set() {
    let home = tempfile::tempdir().expect("a directory");
    let mut command = ringlog();
    command.arg("serve").env("RINGLOG_DATA_DIR", home.path().join("data"));
    command.env("RINGLOG_TOPIC_DEFAULT", "segment.ms=1h;retention.ms=2days");
    command.envs(SETTINGS.iter().map(|(name, value)| (variable(name), value)));
    check(command, home.path());
}

/// No directory is named, so the server does not start in any case: it says which value is wrong,
/// or, if nobody reads the variable, something else.
#[test]
fn no_environment_variable_is_passed_over() {
    let free_text = ["advertise", "metrics", "kafka", "kafka-advertise"];
    for (name, _) in SETTINGS.iter().filter(|(name, _)| !free_text.contains(name)) {
        let variable = variable(name);
        let output = ringlog().arg("serve").env(&variable, "no-such").output().expect("runs");
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(
            !output.status.success() && errors.contains("no-such"),
            "{variable} is no longer read: services that set it run with the default\n{errors}"
        );
    }
}

#[test]
fn every_key_of_the_settings_file_is_still_taken() {
    let home = tempfile::tempdir().expect("a directory");
    let data = home.path().join("data");
    let mut file = format!("data-dir = [{data:?}]\n");
    for (name, value) in SETTINGS {
        let bare = value.parse::<u64>().is_ok() || ["true", "false"].contains(value);
        let value = if bare { value.to_string() } else { format!("{value:?}") };
        file += &format!("{name} = {value}\n");
    }
    file += "[topic-defaults]\nsegment.ms = \"1h\"\n\"retention.ms\" = 172800000\n";
    let path = home.path().join("ringlog.toml");
    fs::write(&path, file).expect("written");
    let mut command = ringlog();
    command.arg("serve").env("RINGLOG_CONFIG", &path);
    check(command, home.path());
}

#[test]
fn the_settings_of_security_and_tiering_are_taken_from_variables_and_from_the_file() {
    let home = tempfile::tempdir().expect("a directory");
    let issued = rcgen::generate_simple_self_signed(["localhost".to_owned()]).expect("generated");
    let (certificate, key) = (issued.cert.pem(), issued.signing_key.serialize_pem());
    let keys = "AWS_ACCESS_KEY_ID=dummykey\nAWS_SECRET_ACCESS_KEY=dummysecret\n";
    let files = FILES.iter().zip([&certificate, &key, &certificate, keys]).map(|(file, text)| {
        let path = home.path().join(file.0);
        fs::write(&path, text).expect("written");
        (file.0, format!("{}{}", file.1, path.display()))
    });
    let checked = CHECKED.iter().map(|(name, value)| (*name, value.to_string()));
    let settings: Vec<(&str, String)> = checked.chain(files).collect();
    let path = home.path().join("ringlog.toml");
    let lines = settings.iter().map(|(name, value)| format!("{name} = {value:?}\n"));
    fs::write(&path, lines.collect::<String>()).expect("written");
    let (mut by_variables, mut by_file) = (ringlog(), ringlog());
    by_variables.envs(settings.iter().map(|(name, value)| (variable(name), value)));
    by_file.env("RINGLOG_CONFIG", &path);
    for mut command in [by_variables, by_file] {
        command.args(["serve", "--check", "--metrics", "127.0.0.1:0", "--data-dir"]);
        let output = command.arg(home.path().join("data")).output().expect("runs");
        let printed = String::from_utf8_lossy(&output.stdout);
        for (name, value) in &settings {
            let value = if value == "true" { value.clone() } else { format!("{value:?}") };
            assert!(printed.contains(&format!("{name} = {value}")), "{name}: {output:?}");
        }
    }
}

#[test]
fn a_path_with_a_tilde_or_a_variable_is_taken_literally_if_it_exists() {
    let home = tempfile::tempdir().expect("a directory");
    let file = "data-dir = ['~/d', '$DISK/d']\nlisten = '127.0.0.1:0'\nshards = 1\n";
    fs::write(home.path().join("ringlog.toml"), file).expect("written");
    let serve = || {
        let mut command = ringlog();
        command.args(["serve", "--config=ringlog.toml"]).current_dir(&home);
        command
    };
    assert_eq!(serve().output().expect("runs").status.code(), Some(2));
    ["~", "$DISK"].iter().for_each(|dir| fs::create_dir(home.path().join(dir)).expect("created"));
    for flag in ["--check", "--print-config"] {
        let output = serve().arg(flag).output().expect("runs");
        assert!(String::from_utf8_lossy(&output.stdout).contains("$DISK/d"), "{output:?}");
    }
    let mut server = Server::spawn_command(serve(), &home.path().join("server.log"), |_| {});
    server.await_listening(1);
    assert!(["~/d", "$DISK/d"].iter().all(|dir| home.path().join(dir).is_dir()));
}

/// `--print-config` validates the addresses, and binds none.
#[test]
fn metrics_on_ipv6_may_have_the_port_of_an_ipv4_listener() {
    let line = "serve --print-config --listen=0.0.0.0:7440 --metrics=[::1]:7440";
    let output = ringlog().args(line.split(' ')).output().expect("runs");
    assert!(output.status.success(), "{output:?}");
}
