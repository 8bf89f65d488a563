//! A topic on two disks, one of them offline: commands continue with the available partitions, and
//! name the missing ones.

use std::io::{BufRead, BufReader, Write};
use std::path::PathBuf;
use std::process::Stdio;

use super::server::TempServer;

/// A server with two data directories, and a topic `t` whose four partitions are spread over both.
struct TwoDisks {
    server: TempServer,
    second: PathBuf,
    /// Numbers of the partitions on the second disk.
    away: Vec<u32>,
    _folder: tempfile::TempDir,
}

fn leaked(text: String) -> &'static str {
    Box::leak(text.into_boxed_str())
}

impl TwoDisks {
    /// Fills each partition with 100 lines that begin with its number, then takes the second disk
    /// away and restarts the server.
    fn without_the_second() -> TwoDisks {
        let folder = tempfile::tempdir().expect("a directory");
        let second = folder.path().join("second");
        let args = vec!["--data-dir", leaked(second.display().to_string())];
        let server = TempServer::with(Vec::leak(args));
        server.ok(&["topic", "create", "t", "--partitions", "4"]);
        for partition in ["0", "1", "2", "3"] {
            let lines: String = (0..100).map(|line| format!("{partition} {line:02}\n")).collect();
            server.fed(&["produce", "t", "--partition", partition], lines.as_bytes());
        }
        let away: Vec<u32> =
            (0..4).filter(|one| second.join(format!("t-{one}")).exists()).collect();
        assert_eq!(away.len(), 2, "new partitions go to both disks alike");
        let mut disks = TwoDisks { server, second, away, _folder: folder };
        disks.take_away();
        disks
    }

    fn take_away(&mut self) {
        self.server.stop();
        std::fs::rename(&self.second, self.elsewhere()).expect("moved");
        self.server.restart();
    }

    fn elsewhere(&self) -> PathBuf {
        self.second.with_extension("away")
    }

    fn bring_back(&mut self) {
        self.server.stop();
        let _ = std::fs::remove_dir_all(&self.second); // the server may have made it anew
        std::fs::rename(self.elsewhere(), &self.second).expect("moved");
        self.server.restart();
    }

    /// Checks that standard error says once which partitions are missing, and why.
    fn assert_named_once(&self, error: &str) {
        assert_eq!(error.matches("left out").count(), 1, "{error}");
        assert!(error.contains(&self.second.display().to_string()), "{error}");
        for partition in &self.away {
            assert!(error.contains(&partition.to_string()), "{error}");
        }
    }
}

#[test]
fn questions_and_orders_reach_the_partitions_that_are_there() {
    let disks = TwoDisks::without_the_second();
    for (args, lines) in [
        (&["offsets", "t"][..], 2),
        (&["offsets", "t", "--time", "earliest", "--json"], 2),
        (&["topic", "roll", "t"], 2),
        (&["consume", "t"], 200),
        (&["topic", "delete-records", "t", "--before", "50"], 2),
        (&["consume", "t"], 100),
    ] {
        let (code, told, error) = disks.server.run(args);
        assert_eq!(told.lines().count(), lines, "{args:?}: {told}{error}");
        assert_eq!(code, 1, "a script has to see that something is missing: {args:?}");
        disks.assert_named_once(&error);
    }
    let away = disks.away[0].to_string();
    let (code, told, error) = disks.server.run(&["consume", "t", "--partition", &away]);
    assert_eq!((code, told.as_str()), (1, ""));
    assert!(error.contains(&format!("partition {away} is left out")), "{error}");
}

#[test]
fn lines_without_a_key_go_to_the_partitions_that_take_them() {
    let disks = TwoDisks::without_the_second();
    let lines: String = (0..3000).map(|line| format!("{line}\n")).collect();
    let args = ["produce", "t", "--batch-bytes", "1000"];
    let (code, told, error) = disks.server.fed(&args, lines.as_bytes());
    assert_eq!(code, 0, "nothing is missing from the log: {error}");
    assert!(told.contains("records acked: 3000, "), "{told}");
    disks.assert_named_once(&error);
    let (_, read, _) = disks.server.run(&["consume", "t"]);
    assert_eq!(read.lines().count(), 3200);
}

/// Equal keys must stay in one partition. So the run stops at the first key whose partition is
/// offline, and prints the command to resume.
#[test]
fn a_key_whose_partition_is_away_ends_the_run_and_says_how_to_go_on() {
    let mut disks = TwoDisks::without_the_second();
    let partition =
        |key: u32| ringlog_client::internals::partition_for_key(key.to_string().as_bytes(), 4);
    let is_away = |key: &u32| disks.away.contains(&partition(*key));
    let here: Vec<u32> = (0..).filter(|key| !is_away(key)).take(5).collect();
    let away = (0..).find(is_away).expect("there is one");
    let lines: String =
        here.iter().chain([&away, &here[0]]).map(|key| format!("{key}:value\n")).collect();
    let path = disks.server.path("lines");
    std::fs::write(&path, lines).expect("written");
    let file = path.to_str().expect("UTF-8");
    let (code, told, error) =
        disks.server.run(&["produce", "t", "--key-separator", ":", "--file", file]);
    assert_eq!(code, 1);
    assert!(told.contains("records acked: 5, "), "{told}");
    assert!(error.contains("line 6 was not sent"), "{error}");
    assert!(error.contains(&format!("partition {}", partition(away))), "{error}");
    assert!(error.contains("5 records before it are in the log"), "{error}");
    disks.bring_back();
    let (code, told, error) = disks.server.run_suggested(&error);
    assert_eq!(code, 0, "{error}");
    assert!(told.contains("records acked: 2, "), "{told}");
}

#[test]
fn a_follower_reads_a_partition_as_soon_as_it_is_back() {
    let mut disks = TwoDisks::without_the_second();
    let mut follower = disks
        .server
        .command(&["consume", "t", "--follow", "--count", "400"])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("runs");
    let mut lines = BufReader::new(follower.stdout.take().expect("piped")).lines();
    let mut read: Vec<String> =
        (0..200).map(|_| lines.next().expect("a line").expect("text")).collect();
    disks.bring_back();
    read.extend(lines.map(|line| line.expect("text")));
    read.sort();
    let all = (0..4).flat_map(|partition| (0..100).map(move |l| format!("{partition} {l:02}")));
    assert!(read.into_iter().eq(all), "each line once");
    let output = follower.wait_with_output().expect("ends");
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(error.contains("is back, read from 0 on"), "{error}");
    assert_eq!(output.status.code(), Some(0), "nothing is missing at the end: {error}");
}

/// The server loses a disk while its partitions are followed, and gets it back.
#[test]
fn a_follower_goes_on_with_the_other_partitions() {
    let mut disks = TwoDisks::without_the_second();
    disks.bring_back();
    let mut follower = disks
        .server
        .command(&["consume", "t", "--follow", "--count", "500"])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("runs");
    let mut lines = BufReader::new(follower.stdout.take().expect("piped")).lines();
    let mut read = Vec::new();
    let mut take = |count| {
        let more = (0..count).map(|_| lines.next().expect("a line").expect("text"));
        read.extend(more);
    };
    let send = |disks: &TwoDisks, partition: u32| {
        let lines: String = (100..150).map(|line| format!("{partition} {line}\n")).collect();
        let args = ["produce", "t", "--partition", &partition.to_string()];
        assert_eq!(disks.server.fed(&args, lines.as_bytes()).0, 0);
    };
    take(400);
    disks.take_away();
    send(&disks, (0..4).find(|one| !disks.away.contains(one)).expect("two are here"));
    take(50);
    disks.bring_back();
    send(&disks, disks.away[0]);
    take(50);
    let output = follower.wait_with_output().expect("ends");
    let error = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(0), "{error}");
    read.sort();
    read.dedup();
    assert_eq!(read.len(), 500, "each line once");
    assert!(error.contains(&format!("partition {} is left out", disks.away[0])), "{error}");
    assert!(error.contains("is back, read from 100 on"), "{error}");
}

/// A disk goes away during a run: the rest of the lines go to the partitions on the other disk.
#[test]
fn a_run_outlives_a_disk_that_fails_under_it() {
    let folder = tempfile::tempdir().expect("a directory");
    let second = folder.path().join("second");
    let args = vec!["--data-dir", leaked(second.display().to_string())];
    let mut server = TempServer::with(Vec::leak(args));
    server.ok(&["topic", "create", "t", "--partitions", "4"]);
    let mut producer = server
        .command(&["produce", "t", "--batch-bytes", "1000"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("runs");
    let mut input = producer.stdin.take().expect("piped");
    let lines = |range: std::ops::Range<u32>| -> String {
        range.map(|line| format!("{line:05}\n")).collect()
    };
    // The server notices only when it needs a new file on that disk, and one may have been prepared
    // before. So several segments are rolled.
    let mut sent = 0;
    let mut send = |server: &TempServer| {
        input.write_all(lines(sent..sent + 1_000).as_bytes()).expect("it reads");
        sent += 1_000;
        server.run(&["topic", "roll", "t"]).0
    };
    assert_eq!(send(&server), 0);
    let elsewhere = folder.path().join("away");
    std::fs::rename(&second, &elsewhere).expect("moved");
    assert!((0..20).any(|_| send(&server) == 1), "no partition needs the disk");
    send(&server);
    drop(input);
    let output = producer.wait_with_output().expect("ends");
    let error = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(0), "{error}");
    let told = String::from_utf8_lossy(&output.stdout);
    assert!(told.contains(&format!("records acked: {sent}, ")), "{told}");
    assert!(error.contains("takes no more records"), "{error}");
    server.stop();
    let _ = std::fs::remove_dir_all(&second); // the server may have made it anew
    std::fs::rename(&elsewhere, &second).expect("moved");
    server.restart();
    let read = server.ok(&["consume", "t"]);
    let mut all: Vec<&str> = read.lines().collect();
    all.sort_unstable();
    all.dedup();
    assert!(all.into_iter().eq(lines(0..sent).lines()), "no line is missing");
}
