//! `ringlog repair`, and the damage that `ringlog verify` and the cleaner report to a server.

use std::fs;
use std::path::Path;

use super::run;
use super::server::TempServer;
use crate::support::process::Server;
use crate::support::wait::wait_until;

/// Changes the first byte of `text` in a file.
pub fn corrupt(path: &Path, text: &str) {
    let mut bytes = fs::read(path).unwrap();
    let at = bytes.windows(text.len()).position(|it| it == text.as_bytes()).unwrap();
    bytes[at] ^= 1;
    fs::write(path, bytes).unwrap();
}

fn counter(server: &TempServer, name: &str) -> u64 {
    let stats = server.ok(&["stats", "--json"]);
    let key = format!("\"{name}\":");
    let values = stats.split(&key).skip(1);
    let number = |rest: &str| rest.split([',', '}']).next().unwrap().parse::<u64>().unwrap();
    values.map(number).max().unwrap_or_else(|| panic!("{stats}"))
}

#[test]
fn damage_that_verify_has_found_in_a_stopped_server_is_never_served() {
    let mut server = TempServer::start();
    server.ok(&["topic", "create", "t"]);
    for line in ["one\n", "two\n", "three\n"] {
        assert_eq!(server.fed(&["produce", "t"], line.as_bytes()).0, 0);
        server.ok(&["topic", "roll", "t"]);
    }
    server.stop();
    corrupt(&server.path("data/t-0/00000000000000000001.log"), "two");
    assert_eq!(run(&["verify", server.path("data").to_str().unwrap()]).0, 1);
    for _ in 0..2 {
        server.restart();
        assert_eq!(counter(&server, "damaged_ranges"), 1);
        let (code, out, error) = server.run(&["consume", "t"]);
        assert!(code == 1 && out == "one\n" && error.contains("CORRUPT_MESSAGE"), "{error}");
        server.kill();
    }
}

#[test]
fn a_repair_names_the_keys_that_it_would_lose_and_lets_the_cleaner_continue() {
    let mut server = TempServer::with(&["--compaction-interval", "1h"]);
    server.ok(&["topic", "create", "t", "--config", "cleanup.policy=compact"]);
    for lines in ["a:old\nb:old\n", "a:damaged\nb:last\n", "a:new\n"] {
        assert_eq!(server.fed(&["produce", "t", "-K", ":"], lines.as_bytes()).0, 0);
    }
    server.ok(&["topic", "roll", "t"]);
    server.stop();
    corrupt(&server.path("data/t-0/00000000000000000000.log"), "damaged");
    server.restart_with(&["--compaction-interval", "100ms"]);
    wait_until("the cleaner gives up", || counter(&server, "uncleanable_partitions") == 1);
    let dir = server.path("data").to_str().unwrap().to_owned();
    let (code, _, error) = run(&["repair", &dir, "--accept-loss"]);
    assert!(code == 1 && error.contains("stop the server first"), "{error}");
    server.stop();

    let (code, out, error) = run(&["repair", &dir]);
    assert!(code == 1 && error.contains("--accept-loss"), "{error}");
    assert!(out.contains("offsets 2 to 3") && out.contains("\"b\""), "{out}");
    assert!(!out.contains("\"a\""), "{out}");
    assert_eq!(run(&["repair", &dir, "--accept-loss"]).0, 0);
    assert_eq!(run(&["verify", &dir]).0, 0);
    server.restart();
    wait_until("it is compacted", || server.ok(&["consume", "t"]) == "old\nnew\n");
    assert_eq!(counter(&server, "uncleanable_partitions") + counter(&server, "damaged_ranges"), 0);
}

#[test]
fn verify_reports_damage_in_the_last_batch_to_a_running_server() {
    let server = TempServer::with(&["--flush-method", "fdatasync"]);
    server.ok(&["topic", "create", "t"]);
    assert_eq!(server.fed(&["produce", "t"], b"newest\n").0, 0);
    corrupt(&server.path("data/t-0/00000000000000000000.log"), "newest");
    let (code, out, _) = run(&["verify", server.path("data").to_str().unwrap()]);
    assert!(code == 1 && out.contains(".log: damage"), "{out}");
    assert_eq!(counter(&server, "damaged_ranges"), 1);
}

#[test]
fn users_outlast_a_flipped_bit_and_the_loss_of_the_first_directory() {
    let root = tempfile::tempdir().unwrap();
    let dirs = ["a", "b", "c"].map(|name| root.path().join(name).to_str().unwrap().to_owned());
    let [a, b, c] = dirs.each_ref().map(String::as_str);
    let serve = || Server::start(Path::new(b), 1, &["--data-dir", a], |_| {});
    let ok = |words: &[&[&str]]| assert_eq!(run(&words.concat()).0, 0, "{words:?}");
    let mut server = serve();
    ok(&[&["topic", "create", "t", "--server", server.address()]]);
    server.stop();
    ["alice", "eve"].iter().for_each(|user| ok(&[&["user", "add", user, "--data-dir", a]]));
    let file = root.path().join("a/ringlog-access.toml");
    let (intact, modified) = (fs::read(&file).unwrap(), fs::metadata(&file).unwrap().modified());
    corrupt(&file, "alice");
    fs::File::open(&file).unwrap().set_modified(modified.unwrap()).unwrap();
    serve().stop();
    assert_eq!(fs::read(&file).unwrap(), intact);

    // No start renews the copies after these two commands, and then one copy rots.
    let all = ["--data-dir", a, "--data-dir", b, "--data-dir", c];
    ok(&[&["user", "remove", "eve", "--data-dir", a]]);
    fs::create_dir(c).unwrap();
    ok(&[&["dirs", "move", "t-0", "--to", c], &all]);
    let intact = fs::read(&file).unwrap();
    for rotten in [b, c] {
        let copy = Path::new(rotten).join("ringlog-copy.access.toml");
        corrupt(&copy, "alice");
        fs::remove_dir_all(a).unwrap();
        fs::create_dir(a).unwrap();
        ok(&[&["dirs", "remove", a], &all]);
        assert_eq!(fs::read(&file).unwrap(), intact);
    }
}
