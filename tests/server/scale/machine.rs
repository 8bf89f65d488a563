//! The server's use of cores, ports and descriptors, and the partitions' places on its shards.

use std::collections::BTreeSet;
use std::process::Command;

use ringlog_engine::io::process::affinity::allowed_cores;
use ringlog_kafka::messages::*;
use ringlog_wire::types::ShardId;

use super::{create, in_memory, threads};
use crate::support::needs;
use crate::support::ports::ReservedPorts;
use crate::support::process::{Server, output_of, ringlog};

#[test]
fn no_other_thread_runs_on_the_core_of_a_shard() {
    let (cores, dir) = (allowed_cores().unwrap(), tempfile::tempdir().unwrap());
    let own = cores[cores.len() - 1].to_string();
    let args = ["--cores", &own, "--metrics=127.0.0.1:0", "--kafka=127.0.0.1:0", "--autotune=off"];
    let server = Server::start(&dir.path().join("data"), 1, &args, |_| ());
    assert_eq!(server.lines(&format!("1 shard (--shards) on CPU {own}")).len(), 1);
    let has_two_cores = needs::has_two_cores();
    let mut names = BTreeSet::new();
    for (name, dir) in threads(&server) {
        let Ok(status) = std::fs::read_to_string(dir.join("status")) else { continue };
        let cpus = status.lines().find_map(|it| it.strip_prefix("Cpus_allowed_list:\t")).unwrap();
        let last = cpus.rsplit([',', '-']).next().unwrap();
        if name == "shard-0" {
            assert_eq!(cpus, own);
        } else if ["control", "dispatcher", "metrics"].contains(&&*name) && has_two_cores {
            assert_ne!(last, own, "{name} may run on {cpus}");
        }
        names.insert(name);
    }
    assert!(["shard-0", "control", "dispatcher", "metrics"].iter().all(|it| names.contains(*it)));
}

fn partitions_by_shard(server: &Server) -> Vec<u64> {
    let client = server.client();
    let of_shard = |shard| {
        let counters = client.stats_of(ShardId(shard)).unwrap().counters;
        counters.iter().find(|(name, _)| name == "partitions_open").unwrap().1
    };
    (0..server.addresses.len() as u16).map(of_shard).collect()
}

#[test]
fn shards_have_equally_many_partitions_also_after_deletions_and_a_restart() {
    let mut served = in_memory(&[], |_| ());
    create(&served, "t", 9);
    assert_eq!(partitions_by_shard(&served.server), [5, 4]);
    let is_on_first =
        |name: &String| served.server.client().partition(name, 0).unwrap().shard.0 == 0;
    let topic_names = (0..9).map(|at| format!("t{at}")).filter(is_on_first).take(4).collect();
    served.connect(0).ask(5, DeleteTopicsRequest { topic_names, ..Default::default() });
    served.server.client().create_topic("spread", 2, &[]).unwrap();
    assert_eq!(partitions_by_shard(&served.server), [2, 5]);
    create(&served, "u", 2);
    assert_eq!(partitions_by_shard(&served.server), [4, 5]);
    assert!(served.server.stop().success());
    let server = Server::start(&served.dir.path().join("data"), 3, &[], |_| ());
    assert_eq!(partitions_by_shard(&server), [3, 3, 3]);
}

#[test]
fn a_partition_on_a_file_system_of_its_own_is_not_left_to_a_syncfs() {
    let dir = tempfile::tempdir().unwrap();
    if !needs::has_mounts() {
        return;
    }
    let script = r#"
        "$0" serve --data-dir "$1/d" --shards=1 --listen=127.0.0.1:0 >"$1/out" &
        until grep -qs listening "$1/out"; do kill -0 $! || exit; sleep 0.1; done
        mkdir "$1/d/t-3" && mount -t tmpfs none "$1/d/t-3"
        "$0" topic create t --partitions=9 --server "$(cut -d' ' -f3 "$1/out")"
        kill $! && wait $!"#;
    let mut command = Command::new("unshare");
    command.args(["-rm", "sh", "-c", script, env!("CARGO_BIN_EXE_ringlog")]).arg(dir.path());
    let ended = command.output().unwrap();
    let is_noticed = output_of(&ended).contains("t-3 is a mount point");
    assert!(ended.status.success() && is_noticed, "{ended:?}");
}

#[test]
fn a_taken_port_is_reported_with_the_range_that_the_shards_need() {
    let (ports, dir) = (ReservedPorts::reserve(), tempfile::tempdir().unwrap());
    let first: u16 = ports.address.rsplit(':').next().unwrap().parse().unwrap();
    let second = format!("127.0.0.1:{}", first + 1);
    let serve = |more: &[&str]| {
        let mut command = ringlog(&["serve", "--shards=2", "--listen", &ports.address]);
        let ended = command.args(more).arg("--data-dir").arg(dir.path()).output().unwrap();
        let range = format!("--listen takes {first} to {}", first + 1);
        assert!(!ended.status.success() && output_of(&ended).contains(&range), "{ended:?}");
    };
    serve(&["--check", "--metrics", &second]);
    let _taken = std::net::TcpListener::bind(&second).unwrap();
    serve(&[]);
}

#[test]
fn the_limit_on_open_files_that_a_refusal_names_is_enough() {
    let dir = tempfile::tempdir().unwrap();
    let check = |limit: &str| {
        let script = r#"ulimit -n $0 && exec "$@""#;
        let mut command = Command::new("sh");
        command.args(["-c", script, limit, env!("CARGO_BIN_EXE_ringlog"), "serve", "--check"]);
        command.args([
            "--shards=2",
            "--metrics=127.0.0.1:0",
            "--connections-max=100",
            "--data-dir",
        ]);
        let ended = command.arg(dir.path()).output().unwrap();
        (ended.status.success(), output_of(&ended))
    };
    let (passes, refusal) = check("100");
    assert!(!passes, "{refusal}");
    let after = |words| refusal.split_once(words).unwrap().1.split([',', ' ']).next().unwrap();
    let (passes, warning) = check(after("need at least "));
    assert!(passes && warning.contains(&format!("to {} or more", after("-n` to "))), "{warning}");
    let (passes, said) = check(after("-n` to "));
    assert!(passes && !said.contains("open files"), "{said}");
}

#[test]
fn a_printed_settings_file_leaves_what_follows_from_the_shards_to_the_defaults() {
    let set = |args: &[&str]| {
        let printed = ringlog(&["serve", "--print-config"]).args(args).output().unwrap();
        let text = String::from_utf8(printed.stdout).unwrap();
        let keys = text.lines().filter_map(|line| line.split_once(" = ")).map(|(key, _)| key);
        keys.filter(|key| !key.starts_with('#')).collect::<Vec<_>>().join(" ")
    };
    let first = allowed_cores().unwrap()[0].to_string();
    assert_eq!(set(&[]), "data-dir");
    assert_eq!(set(&["--shards", "8"]), "data-dir shards");
    assert_eq!(set(&["--shards", "1", "--cores", &first]), "data-dir shards cores");
}
