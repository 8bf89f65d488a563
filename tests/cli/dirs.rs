//! `ringlog topic describe --dirs`, and `ringlog probe` over several directories.

use ringlog_client::blocking::Client;
use ringlog_client::{AckLevel, Record};
use serde_json::Value;

use super::server::TempServer;
use crate::support::needs;
use crate::support::process::Server;

#[test]
fn log_dirs_are_shown_within_80_columns_and_as_json() {
    let server = TempServer::start();
    server.ok(&["topic", "create", "events", "--partitions", "2"]);
    server.ok(&["topic", "create", "other"]);
    let (code, _, _) = server.fed(&["produce", "events"], b"one\ntwo\n");
    assert_eq!(code, 0);
    let text = server.ok(&["topic", "describe", "--dirs"]);
    assert!(text.starts_with("directory "), "{text}");
    let fits = |line: &str| line.len() <= 80 || line.starts_with("directory ");
    assert!(text.lines().all(fits), "{text}");
    assert!(text.contains(", online, ") && text.contains(" usable\n"), "{text}");
    for row in ["events", "other"] {
        assert!(text.lines().any(|line| line.starts_with(row)), "{text}");
    }
    let json: Value =
        serde_json::from_str(&server.ok(&["topic", "describe", "events", "--dirs", "--json"]))
            .expect("one object, for one directory");
    assert_eq!(json["state"], "online");
    assert!(json["total_bytes"].as_u64() >= json["usable_bytes"].as_u64());
    let partitions = json["partitions"].as_array().expect("a list");
    assert_eq!(partitions.len(), 2, "of the topic that was named: {json}");
    let bytes: u64 = partitions.iter().filter_map(|one| one["bytes"].as_u64()).sum();
    assert!(bytes > 0 && partitions.iter().all(|one| one["lag"] == 0), "{json}");
    let (code, _, told) = server.run(&["topic", "describe", "nothing", "--dirs"]);
    assert!(code == 1 && told.contains("nothing"), "{told}");
    let (code, _, told) = server.run(&["topic", "describe"]);
    assert!(code == 2 && told.contains("<NAME>"), "{told}");
}

#[test]
fn probe_takes_several_directories() {
    let server = TempServer::start();
    let (one, two) = (server.path("one"), server.path("two"));
    for dir in [&one, &two] {
        std::fs::create_dir(dir).expect("made");
    }
    let (one, two) = (one.to_str().expect("UTF-8"), two.to_str().expect("UTF-8"));
    let lines = server.ok(&["probe", "--dir", one, "--dir", two, "--json"]);
    let told: Vec<Value> =
        lines.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    assert_eq!(told.len(), 2);
    assert_ne!(told[0]["dir"]["path"], told[1]["dir"]["path"]);
}

#[test]
fn no_ack_from_a_tmpfs_is_called_durable() {
    let Some(memory) = needs::tmpfs_dir() else { return };
    let disk = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let mut command = crate::ringlog();
    command.args(["serve", "--listen=127.0.0.1:0", "--shards=1"]);
    command.arg("--data-dir").arg(disk.path().join("d")).arg("--data-dir").arg(memory.path());
    let mut server = Server::spawn_command(command, &disk.path().join("log"), |_| {});
    server.await_listening(1);
    let client = Client::connect(server.address()).unwrap();
    client.create_topic("t", 2, &[]).unwrap();
    let mut plain = client.producer("t").acks(AckLevel::Durable).open().unwrap();
    let mut transactional = client.producer("t").transactional_id("one").open().unwrap();
    for partition in 0..2 {
        let is_volatile = memory.path().join(format!("t-{partition}")).exists()
            || needs::file_system(disk.path()) == "tmpfs";
        for producer in [&mut plain, &mut transactional] {
            let level = producer.send(Record::new(b"tea").partition(partition)).unwrap().level;
            assert_eq!(level, if is_volatile { AckLevel::Written } else { AckLevel::Durable });
        }
    }
    transactional.commit().unwrap();
    assert_eq!(client.info().policy_level, AckLevel::Written);
}
