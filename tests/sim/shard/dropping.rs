//! Partitions that go away while they are in use: their topic is deleted, or their data directory
//! fails.

use std::path::{Path, PathBuf};

use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::{FaultEffect, On, Prng};
use ringlog_engine::messages::{ToControl, ToDispatcher, ToShard};
use ringlog_engine::metadata::catalogue;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::fetch::{FetchResponse, Isolation};
use ringlog_wire::protocol::offsets::{FlushRequest, ListOffsetsRequest};
use ringlog_wire::types::{AckLevel, Handle};

use super::harness::{DATA_DIR, ID, Setup, SimShard, Wire, batch};
use super::{SEED, ask, part};

/// The simulated disk slows down with each removed directory, so a seed has few rounds.
const ROUNDS: u32 = 100;

fn open_one(server: &mut SimShard, setup: &Setup, round: u32) -> (Handle, PathBuf) {
    let dir = PathBuf::from(DATA_DIR).join(format!("gone-{round}"));
    let mut io = server.world.engine();
    let mut fs = BlockingFs::new(&mut io, Pool::new(1 << 20));
    ringlog_engine::log::create(&mut fs, &dir, ID, 0).unwrap();
    let handle = catalogue::handle(1, 2 + round);
    server.open_in(setup, handle, &dir);
    (handle, dir)
}

/// Removes a partition's directory as the control thread does after the shard has let go of it.
fn remove(server: &SimShard, dir: &Path) {
    let mut io = server.world.engine();
    let mut fs = BlockingFs::new(&mut io, Pool::new(1 << 20));
    let aside = dir.with_extension("0123456789abcdef0123456789abcdef-delete");
    fs.rename(dir, &aside).unwrap();
    for entry in fs.list(&aside).unwrap() {
        fs.unlink(&aside.join(entry.name)).unwrap();
    }
    fs.remove_dir(&aside).unwrap();
}

/// Produce, roll and flush requests wait for flushes while their topic is deleted. Each succeeds or
/// is told that the topic is gone. No partition fails because of it, and other topics notice
/// nothing.
#[test]
fn deleting_a_topic_during_its_flushes_fails_nobody() {
    (SEED..SEED + 10).for_each(delete_during_flushes);
}

fn delete_during_flushes(seed: u64) {
    let setup = Setup::default().flush("group").log(|log| log.segment_bytes = 300);
    let mut server = SimShard::create(seed, &setup);
    let mut wire = server.connect();
    let mut prng = Prng::new(seed);
    let steady = server.handles[0];
    for round in 0..ROUNDS {
        let (handle, dir) = open_one(&mut server, &setup, round);
        let sent = 2 + prng.below(4);
        for _ in 0..sent {
            wire.produce(handle, AckLevel::Durable, &batch(&[&[b'x'; 100]]));
        }
        wire.send(&FlushRequest { handle });
        for _ in 0..prng.below(8) {
            server.run_us(prng.below(120));
        }
        server.mail.send(ToShard::Drop(handle));
        for _ in 0..=sent {
            let header = server.response(&mut wire).header;
            let fine = [ErrorCode::None.code(), ErrorCode::StaleHandle.code()];
            assert!(fine.contains(&header.error), "seed {seed}, round {round}: {header:?}");
        }
        let gone = |one: &ToDispatcher| match one {
            ToDispatcher::Control(ToControl::Dropped(gone)) => *gone == handle,
            _ => false,
        };
        while !server.heard.iter().any(gone) {
            server.run_us(100);
        }
        remove(&server, &dir);
        if round % 50 == 0 {
            server.produce(&mut wire, steady, &batch(&[b"on"]));
        }
    }
    let poisoned =
        |one: &&ToDispatcher| matches!(one, ToDispatcher::Control(ToControl::Poisoned(_)));
    assert_eq!(server.heard.iter().filter(poisoned).count(), 0);
}

/// A lookup opens the first segment's file while the topic is deleted. Nobody needs the file then,
/// but as long as it is open the disk keeps its bytes. The shard may have few files here, so files
/// that stay open soon leave none for the next topic.
#[test]
fn a_file_that_a_lookup_opens_while_its_topic_is_deleted_is_closed() {
    const FILES_MAX: usize = 24;
    let setup = Setup::default().flush("group").log(|log| {
        (log.segment_bytes, log.sealed_files_max, log.tail_batches_max) = (300, 1, 1);
    });
    let mut server = SimShard::create(SEED, &setup);
    let mut wire = server.connect();
    server.world.faults(|faults| faults.files_max = FILES_MAX);
    let stale = ErrorCode::StaleHandle.code();
    for round in 0..2 * FILES_MAX as u32 {
        let (handle, dir) = open_one(&mut server, &setup, round);
        for _ in 0..5 {
            server.produce(&mut wire, handle, &batch(&[&[b'x'; 200]]));
        }
        // Full segments are sealed, and all but one of their files closed.
        server.run_us(50_000);
        let first = dir.join("00000000000000000000.log");
        let first = first.to_str().expect("a name of ours");
        server.world.faults(|faults| faults.plan(On::Open, first, 1, FaultEffect::DelayUs(3_000)));
        let is_fetch = round % 2 == 0;
        match is_fetch {
            true => wire.send(&ask(&[part(handle, 0, 1 << 20)], 1 << 20, 1, 0)),
            false => {
                let isolation = Isolation::ReadUncommitted;
                wire.send(&ListOffsetsRequest { handle, timestamp: 0, isolation })
            }
        };
        server.run_us(500);
        server.mail.send(ToShard::Drop(handle));
        let response = server.response(&mut wire);
        let error = match is_fetch {
            true => FetchResponse::parse(&response.body).unwrap().parts[0].head.error,
            false => response.header.error,
        };
        assert_eq!(error, stale, "round {round}: the topic went while the file was being opened");
        server.run_us(10_000);
        remove(&server, &dir);
    }
}

fn error_of(server: &mut SimShard, wire: &mut Wire) -> (i16, String) {
    let response = server.response(wire);
    (response.header.error, response.message())
}

/// The directory of one partition fails while requests wait for that partition. These and all later
/// requests are refused with the reason. The other partition continues.
#[test]
fn a_partition_of_a_failed_directory_answers_why_and_others_go_on() {
    let setup = Setup { partitions: 2, ..Setup::default() }.flush("group");
    let mut server = SimShard::create(SEED, &setup);
    let (mut wire, mut reader) = (server.connect(), server.connect());
    let [bad, good] = server.handles[..] else { panic!("two partitions") };
    server.produce(&mut wire, bad, &batch(&[b"before"]));
    server.world.faults(|faults| faults.stall_fdatasync("t-0", 1, 50_000));
    wire.produce(bad, AckLevel::Durable, &batch(&[b"waits"]));
    reader.send(&ask(&[part(bad, 1, 1 << 20)], 1 << 20, 1, 60_000));
    server.run_us(1_000);
    let why = "its data directory /data failed: EIO";
    server.mail.send(ToShard::Offline { handle: bad, why: why.into() });
    let storage = ErrorCode::KafkaStorageError.code();
    assert_eq!(error_of(&mut server, &mut wire).0, storage, "the waiting produce");
    server.response(&mut reader);
    wire.produce(bad, AckLevel::Policy, &batch(&[b"later"]));
    let (error, told) = error_of(&mut server, &mut wire);
    assert!(error == storage && told.contains(why), "{error} {told}");
    server.produce(&mut wire, good, &batch(&[b"on"]));
}
