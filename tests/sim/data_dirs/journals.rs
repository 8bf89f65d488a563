//! A start replays whatever is valid in a journal, and never writes over other records.

use ringlog_engine::format::batch::{Codec, assign, scan};
use ringlog_engine::format::checkpoint::EpochCache;
use ringlog_engine::format::checksum::crc32c;
use ringlog_engine::format::cut_name::CutFile;
use ringlog_engine::io::sim::World;

use super::harness::Server;
use super::returning::{AB, mv, run_and_stop};
use crate::support::batch;
use crate::support::log_capture::{warnings, with};

const BLOCK: usize = 4096;
const SALT: u64 = 0x1234_5678_9abc_def0;

fn log(dir: &str, base: i64) -> String {
    format!("{dir}/t-1/{base:020}.log")
}

/// One batch for each offset, with a record of `len` times `byte`.
fn batches(offsets: std::ops::Range<i64>, byte: u8, len: usize) -> Vec<Vec<u8>> {
    let stored = |offset| {
        let mut bytes = batch(&[&vec![byte; len]], Codec::None, 1 << 50);
        assign(&mut bytes, offset, 0).unwrap();
        bytes
    };
    offsets.map(stored).collect()
}

/// A machine whose power has failed. `t-1` is in /b, and empty.
struct Crashed {
    world: World,
    topic_id: [u8; 16],
}

impl Crashed {
    fn new() -> Crashed {
        let world = World::new(1);
        let mut server = Server::start(&world, &AB).unwrap();
        server.create("t", 2, &[]).unwrap();
        let topic_id = server.topic("t").unwrap().id;
        drop(server);
        world.power_cut();
        Crashed { world, topic_id }
    }

    /// A journal file with a commit for each batch of the first segment from number `from` on.
    fn journal(&self, salt: u64, segment: &[Vec<u8>], from: usize) -> Vec<u8> {
        let mut file = [&b"ringlogJ\0\0\0\x01"[..], &salt.to_be_bytes()].concat();
        file.extend(crc32c(&file).to_be_bytes());
        for (at, batch) in segment.iter().enumerate().skip(from) {
            let checked = [
                &(48 + batch.len() as u32).to_be_bytes()[..],
                &[0; 16],
                &self.topic_id,
                &crc32c(b"t").to_be_bytes(),
                &1u32.to_be_bytes(),
                &0i64.to_be_bytes(),
                &(segment[..at].concat().len() as u32).to_be_bytes(),
                &scan(batch).next().unwrap().header.next_offset().to_be_bytes(),
                &(batch.len() as u32).to_be_bytes(),
                batch,
            ]
            .concat();
            file.resize(file.len().next_multiple_of(BLOCK), 0);
            file.extend(
                [&salt.to_be_bytes()[..], &crc32c(&checked).to_be_bytes(), &checked].concat(),
            );
        }
        file
    }

    fn put(&self, path: &str, bytes: impl Into<Vec<u8>>) {
        self.world.write_file_durably(path, bytes);
    }

    fn put_journal(&self, dir: &str, bytes: Vec<u8>) {
        self.put(&format!("{dir}/ringlog-journal/shard0-0.journal"), bytes);
    }

    /// Runs a server with both directories, and returns its warnings and errors.
    fn restart(&self) -> Vec<String> {
        let is_served = |server: &mut Server| assert_eq!(server.why_offline("t", 1), None);
        warnings(|| run_and_stop(&self.world, is_served)).1
    }

    fn read(&self, path: &str) -> Vec<u8> {
        self.world.durable_file(path).unwrap()
    }

    fn side_files(&self, dir: &str) -> Vec<Vec<u8>> {
        let names = self.world.list(format!("{dir}/t-1")).into_iter();
        let names = names.filter(|name| CutFile::parse(name).is_some());
        names.map(|name| self.read(&format!("{dir}/t-1/{name}"))).collect()
    }

    /// Moves `t-1` to /a, and serves it there without /b.
    fn move_and_start_without_b(&self) {
        mv(&self.world, "/b/t-1", "/a/t-1");
        drop(Server::start(&self.world, &["/a"]).unwrap());
        self.world.power_cut();
    }

    fn keeps_damaged_file(&self) -> bool {
        self.world.list("/b").iter().any(|name| name.ends_with(".journal.damaged"))
    }
}

/// An earlier start puts all entries that it cannot apply into one commit.
#[test]
fn a_commit_that_fills_its_file_is_replayed() {
    let (crashed, segment) = (Crashed::new(), batches(0..1, 1, 10 << 20));
    crashed.put("/b/ringlog-journal/unapplied-0.journal", crashed.journal(SALT, &segment, 0));
    crashed.restart();
    assert!(crashed.read(&log("/b", 0)) == segment[0]);
}

#[test]
fn a_damaged_header_loses_no_commit() {
    let segment = batches(0..3, 1, 100);
    for at in 0..24 {
        let crashed = Crashed::new();
        // The file was in use before, and has retired commits behind the live ones.
        let mut file = crashed.journal(SALT + 1, &batches(0..5, 2, 100), 0);
        let live = crashed.journal(SALT, &segment, 0);
        file[..live.len()].copy_from_slice(&live);
        file[at] ^= 1;
        crashed.put_journal("/b", file);
        let said = crashed.restart();
        assert_eq!(crashed.read(&log("/b", 0)), segment.concat(), "byte {at}");
        assert_eq!(with(&said, "journal is damaged at byte 0").len(), 1, "{said:#?}");
        assert!(crashed.keeps_damaged_file());
    }
}

#[test]
fn a_damaged_magic_brings_no_retired_commit_back() {
    let crashed = Crashed::new();
    let mut file = crashed.journal(SALT + 1, &batches(0..3, 1, 100), 0);
    file[..24].copy_from_slice(&crashed.journal(SALT, &[], 0));
    file[3] ^= 1;
    crashed.put_journal("/b", file);
    crashed.restart();
    assert_eq!(crashed.read(&log("/b", 0)), b"");
}

#[test]
fn a_zeroed_front_is_damage_and_the_commits_behind_it_are_replayed() {
    // Each commit takes two blocks, and the segment has the records of the first two.
    let segment = batches(0..4, 1, 5000);
    for (blocks, records) in [(1, 4), (2, 4), (3, 4), (5, 4), (8, 2)] {
        let crashed = Crashed::new();
        let mut file = crashed.journal(SALT, &segment, 0);
        file[..blocks * BLOCK].fill(0);
        crashed.put_journal("/b", file);
        crashed.put(&log("/b", 0), segment[..2].concat());
        let said = crashed.restart();
        assert!(crashed.read(&log("/b", 0)) == segment[..records].concat(), "{blocks} blocks");
        assert_eq!(with(&said, "journal is damaged").len(), 1, "{said:#?}");
        assert!(crashed.keeps_damaged_file());
    }
}

#[test]
fn a_file_whose_creation_was_interrupted_is_no_damage() {
    let crashed = Crashed::new();
    crashed.put_journal("/b", vec![0; 3 * BLOCK + 512]);
    assert_eq!(crashed.restart(), [""; 0]);
}

#[test]
fn the_journal_follows_a_partition_that_was_moved_after_a_crash() {
    let segment = batches(0..4, 1, 100);
    for has_started in [false, true] {
        let crashed = Crashed::new();
        crashed.put_journal("/b", crashed.journal(SALT, &segment, 1));
        crashed.put(&log("/b", 0), segment[..2].concat());
        match has_started {
            true => crashed.move_and_start_without_b(),
            false => mv(&crashed.world, "/b/t-1", "/a/t-1"),
        }
        assert_eq!(crashed.restart(), [""; 0]);
        assert_eq!(crashed.read(&log("/a", 0)), segment.concat());
        let epochs = EpochCache::parse(&crashed.read("/a/t-1/leader-epoch-checkpoint")).unwrap();
        assert_eq!(epochs.end_offset_for(0, 4), Some((0, 4)));
    }
}

#[test]
fn a_replay_leaves_a_log_alone_that_has_moved_on_and_saves_its_own_records() {
    let old = batches(0..6, 1, 100);
    let continued = |new: Vec<Vec<u8>>| [old[..2].concat(), new.concat()].concat();
    let later = || batches(6..7, 2, 100).concat();
    let cases = [
        ("as many appends", vec![(0, continued(batches(2..6, 2, 100)))]),
        ("one small append", vec![(0, continued(batches(2..3, 2, 1)))]),
        ("one large append", vec![(0, continued(batches(2..3, 2, 9000)))]),
        ("a roll", vec![(0, continued(Vec::new())), (2, batches(2..4, 2, 100).concat())]),
        ("a roll and retention", vec![(2, batches(2..4, 2, 100).concat())]),
        ("compacted", vec![(0, batches(5..6, 2, 9000).concat()), (6, later())]),
        ("compacted to little", vec![(0, batches(5..6, 2, 1).concat()), (6, later())]),
        ("its last batch compacted away", vec![(0, old[..5].concat()), (6, later())]),
    ];
    for ((case, segments), dir) in cases.iter().flat_map(|case| AB.map(|dir| (case, dir))) {
        let crashed = Crashed::new();
        crashed.put_journal("/b", crashed.journal(SALT, &old, 1));
        crashed.move_and_start_without_b();
        mv(&crashed.world, &log("/a", 0), "/deleted");
        for (base, bytes) in segments {
            crashed.put(&log("/a", *base), bytes.clone());
            crashed.put(&log("/a", *base).replace(".log", ".index"), []);
        }
        if dir == "/b" {
            mv(&crashed.world, "/a/t-1", "/b/t-1");
        }
        let said = crashed.restart();
        for (base, bytes) in segments {
            assert!(crashed.read(&log(dir, *base)) == *bytes, "{case} in {dir}");
        }
        assert_eq!(crashed.side_files(dir), [old[1..].concat()], "{case} in {dir}");
        assert_eq!(with(&said, "acked records up to offset 5").len(), 1, "{said:#?}");
        assert_eq!(crashed.restart(), [""; 0], "{case} in {dir}");
    }
}

#[test]
fn of_two_journals_the_one_that_was_written_last_wins() {
    let (old, new) = (batches(0..3, 1, 100), batches(0..3, 2, 100));
    for dir in AB {
        // The older journal is in the first directory.
        let crashed = Crashed::new();
        crashed.put_journal("/a", crashed.journal(SALT, &old, 0));
        crashed.put_journal("/b", crashed.journal(SALT + 1, &new, 0));
        if dir == "/a" {
            mv(&crashed.world, "/b/t-1", "/a/t-1");
        }
        crashed.restart();
        assert_eq!(crashed.read(&log(dir, 0)), new.concat());
        assert_eq!(crashed.side_files(dir), [old.concat()]);
    }
}

#[test]
fn a_replay_repairs_corrupt_bytes() {
    let segment = batches(0..4, 1, 100);
    // These bytes are in the second batch's base offset, length and record.
    for at in [7, 11, 100] {
        let crashed = Crashed::new();
        crashed.put_journal("/b", crashed.journal(SALT, &segment, 1));
        let mut bytes = segment.concat();
        bytes[segment[0].len() + at] ^= 0x10;
        crashed.put(&log("/b", 0), bytes);
        assert_eq!(crashed.restart(), [""; 0]);
        assert_eq!(crashed.read(&log("/b", 0)), segment.concat());
    }
}
