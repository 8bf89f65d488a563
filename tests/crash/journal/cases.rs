//! Targeted cases for the journal and its replay.

use ringlog::server::config::{Flags, IoFlag, PreallocFlag};
use ringlog_engine::format::checksum::crc32c;
use ringlog_engine::io::Errno;
use ringlog_engine::io::sim::{Prng, World};
use ringlog_engine::shard::JournalConfig;
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::fetch::Isolation;
use ringlog_wire::protocol::offsets::{ListOffsetsRequest, ListOffsetsResponse};
use ringlog_wire::protocol::topics::AlterRequest;
use ringlog_wire::types::{AckLevel, Micros};

use super::server::{JOURNAL_DIR, Server, tiny_journal};
use crate::support::log_capture::warnings;
use crate::support::simulated::{Options, files, on_ext4};

const LOG: &str = "/data/t-0/00000000000000000000.log";
const PARTITIONS: usize = 3;

fn journal() -> JournalConfig {
    JournalConfig {
        // The first files have 64 KiB.
        file_bytes: 1 << 20,
        checkpoint_interval: Micros::from_ms(100_000),
        ..tiny_journal(0)
    }
}

fn start(world: &World) -> Server {
    Server::start(world, 1, journal()).unwrap()
}

/// Appends a record to every partition, and returns how many were acked.
fn append(server: &mut Server, id: u64) -> usize {
    (0..PARTITIONS).for_each(|partition| server.append(partition, id, 100, AckLevel::Policy));
    server.drain().unwrap();
    server.answers.drain(..).filter(|answer| answer.ack.is_some()).count()
}

/// Each partition has the records 0 to 3, and only the journal has the last three.
fn loaded(world: &World) -> Server {
    load(start(world), world)
}

fn loaded_direct(world: &World, prealloc: Option<PreallocFlag>) -> Server {
    let storage = on_ext4(Flags { io: Some(IoFlag::Direct), prealloc, ..Flags::default() });
    let options = Options { journal: Some(journal()), storage, ..Options::default() };
    load(Server::with(world, &options).unwrap(), world)
}

fn load(mut server: Server, world: &World) -> Server {
    server.create(PARTITIONS as u32, "1000000").unwrap();
    assert_eq!(append(&mut server, 0), PARTITIONS);
    (0..50).for_each(|_| server.step().unwrap());
    let flushed = world.durable_file(LOG);
    (1..4).for_each(|id| assert_eq!(append(&mut server, id), PARTITIONS));
    assert_eq!(world.durable_file(LOG), flushed, "the journal was not used");
    server
}

/// Lets so much time pass without a commit that write-behind ends.
fn pause(server: &mut Server, world: &World) {
    world.advance(Micros::from_ms(10));
    (0..20).for_each(|_| server.step().unwrap());
}

fn ids(server: &mut Server, partition: usize) -> Option<Vec<u64>> {
    let contents = server.read(partition, 1 << 20).unwrap()?;
    assert!(!contents.has_failed, "{contents:?}");
    Some(contents.ids)
}

#[test]
fn a_clean_stop_leaves_only_files_that_a_broker_opens() {
    let world = World::new(1);
    let mut server = loaded(&world);
    assert!(world.list(JOURNAL_DIR).contains(&"partition.metadata".to_owned()));
    server.stop().unwrap();
    world.power_cut();
    let names = world.list("/data");
    assert!(names.contains(&".kafka_cleanshutdown".to_owned()), "{names:?}");
    assert!(!names.contains(&"ringlog-journal".to_owned()), "{names:?}");
    assert_eq!(ids(&mut start(&world), 0), Some(vec![0, 1, 2, 3]));
}

#[test]
fn the_journals_files_grow_with_the_traffic() {
    const LARGEST: usize = 1 << 20;
    let (world, checkpoint_interval) = (World::new(1), Micros::from_ms(2000));
    let config = JournalConfig { file_bytes: LARGEST as u64, checkpoint_interval, ..journal() };
    let mut server = load(Server::start(&world, 1, config).unwrap(), &world);
    let largest = || files(&world, JOURNAL_DIR.as_ref()).values().map(Vec::len).max().unwrap();
    for id in 4..60 {
        world.advance(Micros::from_ms(100));
        assert_eq!(append(&mut server, id), PARTITIONS);
    }
    assert_eq!(largest(), LARGEST / 16);
    (60..400).for_each(|id| assert_eq!(append(&mut server, id), PARTITIONS));
    assert_eq!(largest(), LARGEST);
    world.power_cut();
    assert_eq!(ids(&mut start(&world), 0), Some((0..400).collect()));
}

#[test]
fn commits_of_large_and_small_batches_are_replayed() {
    let world = World::new(1);
    let config = JournalConfig { in_place_bytes: 32 << 10, file_bytes: 4 << 20, ..journal() };
    let mut server = load(Server::start(&world, 1, config).unwrap(), &world);
    let flushed = world.durable_file(LOG);
    for (id, len) in (4..).zip([5000, 4096, 10, 9000, 20, 4000]) {
        (0..PARTITIONS).for_each(|partition| server.append(partition, id, len, AckLevel::Policy));
    }
    server.drain().unwrap();
    assert_eq!(world.durable_file(LOG), flushed, "the journal was not used");
    world.power_cut();
    assert_eq!(ids(&mut start(&world), 0), Some((0..10).collect()));
}

#[test]
fn an_idle_server_completes_its_segment_files() {
    let world = World::new(2);
    let mut server = loaded(&world);
    pause(&mut server, &world);
    let written = world.read_file(LOG).unwrap();
    assert_eq!(ringlog_engine::format::batch::scan(&written).count(), 4);
    world.advance(Micros::from_ms(130_000));
    (0..20).for_each(|_| server.step().unwrap());
    assert_eq!(world.durable_file(LOG), Some(written));
}

#[test]
fn acked_records_that_find_the_disk_full_are_served_and_written_later() {
    let world = World::new(3);
    let mut server = loaded(&world);
    world.faults(|faults| faults.fail_write(LOG, 1, Errno::ENOSPC));
    pause(&mut server, &world);
    assert_eq!(append(&mut server, 4), PARTITIONS - 1);
    assert_eq!(ids(&mut server, 0), Some(vec![0, 1, 2, 3]));
    world.advance(Micros::from_ms(1100));
    (0..20).for_each(|_| server.step().unwrap());
    assert_eq!(append(&mut server, 5), PARTITIONS);
    server.stop().unwrap();
    world.power_cut();
    assert_eq!(ids(&mut start(&world), 0), Some(vec![0, 1, 2, 3, 5]));
}

/// statvfs(3) does not show a quota, so only the first refusal tells of it.
#[test]
fn after_one_partition_has_met_a_quota_no_other_acks_ahead_of_its_write() {
    let world = World::new(3);
    let mut server = loaded(&world);
    world.faults(|faults| faults.fail_write(LOG, 1, Errno(libc::EDQUOT)));
    pause(&mut server, &world);
    world.faults(|faults| faults.fail_write("/t-1/", 1, Errno(libc::EDQUOT)));
    assert_eq!(append(&mut server, 4), PARTITIONS - 2);
}

/// The rollback truncates the file, and the second write pads it to a whole block again.
#[test]
fn direct_records_that_are_written_after_a_full_disk_leave_no_padding() {
    let world = World::new(3);
    let mut server = loaded_direct(&world, Some(PreallocFlag::None));
    world.faults(|faults| faults.fail_write(LOG, 1, Errno::ENOSPC));
    for _ in 0..3 {
        world.advance(Micros::from_ms(1100));
        (0..20).for_each(|_| server.step().unwrap());
    }
    server.stop().unwrap();
    let file = world.durable_file(LOG).unwrap();
    let mut batches = ringlog_engine::format::batch::scan(&file);
    assert_eq!((batches.by_ref().count(), batches.pos()), (4, file.len()));
}

/// The device may have dropped any write that the flush was to cover.
#[test]
fn direct_records_are_not_served_between_a_failed_flush_and_their_replay() {
    let world = World::new(3);
    let mut server = loaded_direct(&world, None);
    world.advance(Micros::from_ms(2));
    let last_ms = world.wall_ms();
    assert_eq!(append(&mut server, 4), PARTITIONS);
    world.faults(|faults| faults.fail_fdatasync(LOG, 1, Errno::EIO));
    for _ in 0..3 {
        world.advance(Micros::from_ms(100_000));
        (0..20).for_each(|_| server.step().unwrap());
    }
    let read = server.read(0, 1 << 20).unwrap().unwrap();
    assert_eq!((read.ids, read.has_failed), (vec![0], true));
    assert_eq!(ids(&mut server, 1), Some((0..5).collect()));
    for (partition, timestamp, is_found) in [(0, 0, true), (0, last_ms, false), (1, last_ms, true)]
    {
        let (handle, isolation) = (server.partitions[partition].0, Isolation::ReadUncommitted);
        let request = ListOffsetsRequest { handle, timestamp, isolation };
        assert_eq!(
            server.try_shard(partition, &request).unwrap().is_some(),
            is_found,
            "{request:?}"
        );
    }
    world.power_cut();
    assert_eq!(ids(&mut start(&world), 0), Some((0..5).collect()));
}

#[test]
fn packed_appends_are_found_by_their_time_after_a_refused_write() {
    let world = World::new(1);
    let mut server = loaded(&world);
    let mut last_ms = 0;
    for id in 4..16 {
        // The write that ends the pause has enough appends for the next ones to be packed.
        if id == 10 {
            pause(&mut server, &world);
        }
        world.advance(Micros::from_ms(1));
        last_ms = world.wall_ms();
        assert_eq!(append(&mut server, id), PARTITIONS);
    }
    world.faults(|faults| faults.fail_write(LOG, 1, Errno::ENOSPC));
    let (_, lines) = warnings(|| pause(&mut server, &world));
    assert!(!lines.is_empty(), "no write was refused");
    let (handle, isolation) = (server.partitions[0].0, Isolation::ReadUncommitted);
    let request = ListOffsetsRequest { handle, timestamp: last_ms, isolation };
    let found = server.call_shard(0, &request).unwrap();
    assert_eq!(ListOffsetsResponse::parse(&found).unwrap().offset, 15);
}

#[test]
fn a_failed_flush_of_a_commit_is_never_retried() {
    let world = World::new(4);
    let options = Options { journal: Some(journal()), flushes_commits: true, ..Options::default() };
    let mut server = load(Server::with(&world, &options).unwrap(), &world);
    world.faults(|faults| faults.fail_fdatasync(".journal", 1, Errno::EINTR));
    let (_, lines) = warnings(|| assert_eq!(append(&mut server, 4), PARTITIONS));
    assert_eq!(lines.iter().filter(|line| line.contains("has failed")).count(), 1, "{lines:?}");
    world.power_cut();
    assert_eq!(ids(&mut start(&world), 0), Some((0..5).collect()));
}

#[test]
fn a_failed_journal_refuses_no_append() {
    let world = World::new(4);
    let mut server = loaded(&world);
    world.faults(|faults| faults.fail_write(".journal", 1, Errno::EIO));
    let (_, lines) = warnings(|| (4..7).for_each(|id| assert_eq!(append(&mut server, id), 3)));
    assert_eq!(lines.iter().filter(|line| line.contains("has failed")).count(), 1, "{lines:?}");
    world.power_cut();
    assert_eq!(ids(&mut start(&world), 0), Some((0..7).collect()));
}

#[test]
fn after_a_failed_fdatasync_the_journal_outlives_a_stop() {
    let world = World::new(5);
    let mut server = loaded(&world);
    world.faults(|faults| faults.fail_fdatasync(LOG, 1, Errno::EIO));
    server.stop().unwrap();
    world.kill();
    drop(start(&world));
    world.power_cut();
    assert_eq!(ids(&mut start(&world), 0), Some(vec![0, 1, 2, 3]));
}

#[test]
fn entries_that_cannot_be_replayed_keep_only_their_partition_offline() {
    let world = World::new(6);
    let server = loaded(&world);
    world.power_cut();
    drop(server);
    world.faults(|faults| faults.fail_write(LOG, 1, Errno::ENOSPC));
    let mut server = start(&world);
    assert_eq!((ids(&mut server, 0), append(&mut server, 4)), (None, PARTITIONS - 1));
    server.stop().unwrap();
    world.power_cut();
    let mut server = start(&world);
    assert_eq!(ids(&mut server, 0), Some(vec![0, 1, 2, 3]));
    assert_eq!(ids(&mut server, 1), Some(vec![0, 1, 2, 3, 4]));
    assert_eq!(world.list(JOURNAL_DIR), [""; 0]);
}

#[test]
fn a_damaged_commit_is_reported_and_the_later_ones_are_replayed() {
    let world = World::new(7);
    let mut server = loaded(&world);
    pause(&mut server, &world);
    assert_eq!(append(&mut server, 4), PARTITIONS);
    world.kill();
    drop(server);
    for name in world.list(JOURNAL_DIR) {
        let path = format!("{JOURNAL_DIR}/{name}");
        let mut bytes = world.read_file(&path).unwrap();
        bytes.get_mut(4096 + 100).into_iter().for_each(|byte| *byte ^= 1);
        world.write_file_durably(&path, bytes);
    }
    let epochs = || world.read_file("/data/t-0/leader-epoch-checkpoint");
    let before = epochs();
    let (mut server, lines) = warnings(|| start(&world));
    assert!(lines.iter().any(|line| line.contains("damaged at byte 4096")), "{lines:?}");
    assert_eq!(ids(&mut server, 0), Some(vec![0, 1, 2, 3, 4]));
    assert_ne!(epochs(), before);
    assert!(world.list("/data").iter().any(|name| name.ends_with(".journal.damaged")));
}

#[test]
fn the_only_partition_with_appends_flushes_in_place() {
    let world = World::new(8);
    let journal = JournalConfig {
        sole_writer_after: Some(Micros::from_ms(1000)),
        checkpoint_interval: Micros::from_ms(100_000),
        ..tiny_journal(0)
    };
    let mut server = Server::start(&world, 1, journal).unwrap();
    server.create(2, "1000000").unwrap();
    let mut is_flushed_with_ack = |partitions: &[usize]| {
        for &partition in partitions {
            (0..30).for_each(|_| server.step().unwrap());
            server.append(partition, 0, 100, AckLevel::Policy);
            server.drain().unwrap();
        }
        let flushed = world.durable_file(LOG).unwrap();
        let acks = server.answers.iter().filter(|answer| answer.partition == 0).count();
        ringlog_engine::format::batch::scan(&flushed).count() == acks
    };
    assert!(is_flushed_with_ack(&[0, 0, 0]));
    assert_eq!(world.list(JOURNAL_DIR), [""; 0]);
    assert!(!is_flushed_with_ack(&[1, 0, 1, 0]));
    world.advance(Micros::from_ms(1001));
    assert!(is_flushed_with_ack(&[0]));
}

/// A stale commit would write into a segment that compaction has replaced since.
#[test]
fn a_retired_file_is_never_replayed() {
    let world = World::new(11);
    let mut server = loaded(&world);
    world.advance(Micros::from_ms(130_000));
    (0..40).for_each(|_| server.step().unwrap());
    world.power_cut();
    drop(server);
    world.write_file_durably(LOG, Vec::new());
    drop(start(&world));
    assert_eq!(world.read_file(LOG).unwrap_or_default(), [0; 0]);
}

#[test]
fn a_replay_does_not_bring_back_a_segment_that_retention_has_deleted() {
    let world = World::new(12);
    let mut server = start(&world);
    server.create(1, "4000").unwrap();
    for id in 0..6 {
        server.append(0, id, 900, AckLevel::Policy);
        (0..50).for_each(|_| server.step().unwrap());
    }
    let changes = vec![("retention.bytes", Some("1"))];
    server.call_control(&AlterRequest { name: "t", changes }).unwrap().unwrap();
    server.run_until(|_| world.read_file(LOG).is_none()).unwrap();
    (0..50).for_each(|_| server.step().unwrap());
    world.kill();
    drop(server);
    let (_, lines) = warnings(|| start(&world));
    assert!(lines.is_empty() && world.read_file(LOG).is_none(), "{lines:?}");
}

#[test]
fn damage_in_front_of_replayed_records_is_not_taken_for_a_torn_tail() {
    let world = World::new(13);
    let server = loaded(&world);
    world.power_cut();
    drop(server);
    let first = ringlog_engine::format::batch::scan(&world.read_file(LOG).unwrap())
        .next()
        .unwrap()
        .bytes
        .len();
    world.write_file_durably(LOG, vec![0; first]);
    drop(start(&world));
    let log = world.read_file(LOG).unwrap();
    assert_eq!(
        ringlog_engine::format::batch::scan(log.get(first..).unwrap_or_default()).count(),
        3
    );
}

/// The checksum of the changed commit is valid, so its entries reach the replay.
fn change_first_entry(world: &World, mut change: impl FnMut(&mut [u8])) {
    for name in world.list(JOURNAL_DIR) {
        let path = format!("{JOURNAL_DIR}/{name}");
        let mut bytes = world.read_file(&path).unwrap();
        let Some(commit) = bytes.get_mut(4096..).filter(|rest| rest.len() > 4096) else { continue };
        let end = 32 + u32::from_be_bytes(commit[12..16].try_into().unwrap()) as usize;
        if end > 32 {
            change(&mut commit[32..]);
            let crc = crc32c(&commit[12..end]);
            commit[8..12].copy_from_slice(&crc.to_be_bytes());
            world.write_file_durably(&path, bytes);
        }
    }
}

#[test]
fn an_entry_that_contradicts_its_batches_is_damage() {
    // These are the highest bytes of its position and of its next offset.
    for (at, byte) in [(32, 0x80), (36, 0x7f)] {
        let world = World::new(9);
        let server = loaded(&world);
        world.power_cut();
        drop(server);
        change_first_entry(&world, |entry| entry[at] = byte);
        let (mut server, lines) = warnings(|| start(&world));
        assert!(lines.iter().any(|line| line.contains("journal is damaged")), "{lines:?}");
        assert_eq!(append(&mut server, 4), PARTITIONS);
    }
}

#[test]
fn entries_of_a_partition_that_the_topic_file_disowns_are_kept() {
    const TOPICS: [&str; 2] = ["/data/ringlog-topics.toml", "/data/ringlog-topics.changes"];
    let world = World::new(10);
    let mut server = start(&world);
    server.create(PARTITIONS as u32, "1000000").unwrap();
    server.stop().unwrap();
    world.power_cut();
    let mut server = start(&world);
    assert_eq!(append(&mut server, 0), PARTITIONS);
    (0..50).for_each(|_| server.step().unwrap());
    (1..4).for_each(|id| assert_eq!(append(&mut server, id), PARTITIONS));
    world.power_cut();
    drop(server);
    let own = TOPICS.map(|path| world.read_file(path));
    let text = String::from_utf8(own[0].clone().unwrap()).unwrap();
    let id = text.lines().rev().find_map(|line| line.strip_prefix("id = ")).unwrap();
    world
        .write_file_durably(TOPICS[0], text.replace(id, "\"BGmD1o2jSE2aNzzNoyOx7A\"").into_bytes());
    assert_eq!(ids(&mut start(&world), 0), None);
    world.power_cut();
    for (path, bytes) in TOPICS.into_iter().zip(own) {
        bytes.into_iter().for_each(|bytes| world.write_file_durably(path, bytes));
    }
    assert_eq!(ids(&mut start(&world), 0), Some(vec![0, 1, 2, 3]));
}

#[test]
fn a_commit_with_arbitrary_fields_never_stops_a_start() {
    for seed in 0..100 {
        let (world, mut prng) = (World::new(seed), Prng::new(seed));
        let server = loaded(&world);
        world.power_cut();
        drop(server);
        change_first_entry(&world, |entry| {
            for _ in 0..=prng.below(3) {
                // These are its partition, segment, position, end, length and batch header. A
                // position of 2 GiB is valid, but the simulator has no sparse files.
                let at = [20..32, 34..109][prng.below(2) as usize].clone();
                entry[(at.start + prng.below(at.end - at.start)) as usize] = prng.below(256) as u8;
            }
        });
        let mut server = start(&world);
        assert!(append(&mut server, 4) >= PARTITIONS - 2, "seed {seed}");
    }
}
