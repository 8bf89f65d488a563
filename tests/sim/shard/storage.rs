//! Fault isolation between partitions: damaged or unreadable files, full disks, failed flushes.

use ringlog_engine::io::Errno;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::{FaultEffect, On, Order};
use ringlog_engine::messages::{ToControl, ToDispatcher, ToShard};
use ringlog_engine::metadata::catalogue;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::api::Message as _;
use ringlog_wire::protocol::fetch::{FetchPart, FetchResponse, PartHead};
use ringlog_wire::protocol::offsets::DeleteRecordsRequest;
use ringlog_wire::types::{AckLevel, Handle, Offset};

use super::harness::{ID, Setup, SimShard, Wire, batch, partition_dir};
use super::{SEED, ask, log_capture, part};

fn log_of(index: u32) -> std::path::PathBuf {
    partition_dir(index).join("00000000000000000000.log")
}

fn read(server: &mut SimShard, wire: &mut Wire, handle: Handle) -> (PartHead, usize) {
    let parts = [part(handle, 0, 1 << 20)];
    let response = server.call(wire, &ask(&parts, 1 << 20, 0, 0));
    let parsed = FetchResponse::parse(&response.body).unwrap();
    (parsed.parts[0].head, parsed.parts[0].bytes.len())
}

fn produce_error(server: &mut SimShard, wire: &mut Wire, handle: Handle) -> i16 {
    wire.produce(handle, AckLevel::Policy, &batch(&[b"more"]));
    server.response(wire).header.error
}

/// Among a hundred partitions, one log ends in an absurd batch and one has an unreadable file. The
/// first is cut and served, the second refuses its own requests, and all others are as before.
#[test]
fn one_bad_partition_does_not_stop_the_server() {
    const CUT: usize = 17;
    const OFFLINE: usize = 42;
    let setup = Setup { partitions: 100, ..Setup::default() };
    let mut server = SimShard::create(SEED, &setup);
    server.turns(100);
    let mut wire = server.connect();
    let one = batch(&[b"kept"]);
    for handle in server.handles.clone() {
        server.produce(&mut wire, handle, &one);
    }
    let world = server.world.clone();
    world.kill();
    drop(server);
    let mut torn = world.read_file(log_of(CUT as u32)).unwrap();
    let mut absurd = batch(&[b"absurd"]);
    absurd[8..12].copy_from_slice(&0x7fff_ffff_u32.to_be_bytes());
    torn.extend_from_slice(&absurd);
    world.write_file_durably(log_of(CUT as u32), torn);
    world.faults(|faults| faults.deny(log_of(OFFLINE as u32).to_str().unwrap()));

    let mut server = SimShard::serve(world, &setup, false);
    server.turns(100);
    let mut wire = server.connect();
    for (at, handle) in server.handles.clone().into_iter().enumerate() {
        let (head, bytes) = read(&mut server, &mut wire, handle);
        wire.produce(handle, AckLevel::Policy, &batch(&[b"more"]));
        let response = server.response(&mut wire);
        let error = response.header.error;
        if at == OFFLINE {
            let storage = ErrorCode::KafkaStorageError.code();
            assert_eq!((head.error, error), (storage, storage), "its own requests");
            let why = response.message();
            assert!(why.contains("Permission denied") && why.contains("t-42"), "{why}");
            continue;
        }
        assert_eq!((head.error, bytes, head.high_watermark), (0, one.len(), 1), "{at}");
        assert_eq!(error, 0, "partition {at}");
    }
}

/// The server starts on a full disk after a crash. Records can be read, and appends get a storage
/// error. Once there is space again, appends work without a restart.
#[test]
fn started_on_a_full_disk_appends_wait_for_space_and_reads_work() {
    let setup = Setup { partitions: 2, ..Setup::default() };
    let mut server = SimShard::create(SEED, &setup);
    let mut wire = server.connect();
    let one = batch(&[b"kept"]);
    for handle in server.handles.clone() {
        server.produce(&mut wire, handle, &one);
    }
    let world = server.world.clone();
    world.kill();
    drop(server);
    let mut torn = world.read_file(log_of(0)).unwrap();
    torn.extend_from_slice(&one[..40]);
    world.write_file_durably(log_of(0), torn);
    world.faults(|faults| faults.space_bytes = Some(0));

    let mut server = SimShard::serve(world, &setup, false);
    let mut wire = server.connect();
    let handle = server.handles[0];
    for _ in 0..3 {
        assert_eq!(read(&mut server, &mut wire, handle).1, one.len(), "fetch works");
        let error = produce_error(&mut server, &mut wire, handle);
        assert_eq!(error, ErrorCode::KafkaStorageError.code());
        // The shard tries again occasionally. Finding the disk still full must not stop it from
        // trying.
        server.run_us(3_000_000);
    }
    server.world.faults(|faults| faults.space_bytes = None);
    let mut error = -1;
    for _ in 0..20 {
        server.run_us(500_000);
        error = produce_error(&mut server, &mut wire, handle);
        if error == 0 {
            break;
        }
    }
    assert_eq!(error, 0, "space is back, appends are not");
    let (head, bytes) = read(&mut server, &mut wire, handle);
    assert_eq!(head.high_watermark, 2);
    assert_eq!(bytes, one.len() + batch(&[b"more"]).len());
}

/// Retention deletes segments on a full disk, also in a partition that waits for space. Appends
/// then work again by themselves.
#[test]
fn retention_frees_the_space_that_appends_wait_for() {
    for torn_index in [0, 1] {
        let setup = Setup { partitions: 2, ..Setup::default() }.log(|log| {
            (log.segment_bytes, log.file_delete_delay_ms) = (1_000, 0);
        });
        let mut server = SimShard::create(SEED, &setup);
        let mut wire = server.connect();
        let one = batch(&[&[b'v'; 400]]);
        for handle in server.handles.clone() {
            for _ in 0..8 {
                server.produce(&mut wire, handle, &one);
            }
        }
        server.run_us(100_000);
        let world = server.world.clone();
        let last = world.list(partition_dir(torn_index));
        let last = last.iter().filter(|name| name.ends_with(".log")).max().unwrap();
        let last = partition_dir(torn_index).join(last);
        world.kill();
        drop(server);
        let torn = [&world.read_file(&last).unwrap()[..], &one[..one.len() - 1]].concat();
        world.write_file_durably(&last, torn);
        world.faults(|faults| faults.space_bytes = Some(0));

        // The recovery point is 8, as if a server had flushed and recorded everything before the
        // last segment.
        let mut server = SimShard::serve_from(world, &setup, false, 8);
        let mut wire = server.connect();
        let waiting = server.handles[torn_index as usize];
        let error = produce_error(&mut server, &mut wire, waiting);
        assert_eq!(error, ErrorCode::KafkaStorageError.code());
        server.run_us(10_000_000);
        let error = produce_error(&mut server, &mut wire, waiting);
        assert_eq!(error, ErrorCode::KafkaStorageError.code(), "there is no room to cut");
        let logs = |world: &ringlog_engine::io::sim::World| {
            let names = world.list(partition_dir(0));
            names.iter().filter(|name| name.ends_with(".log")).count()
        };
        let before = logs(&server.world);
        // Partition 0 deletes segments. It is the waiting one in the first round, and the other one
        // in the second.
        let mut settings = setup.settings.clone();
        settings.log.retention_bytes = 500;
        server.mail.send(ToShard::Alter(server.handles[0], Box::new(settings)));
        let writable = (0..400).any(|_| {
            server.run_us(1_000_000);
            produce_error(&mut server, &mut wire, waiting) == 0
        });
        assert!(writable, "partition {torn_index} never takes appends again");
        assert!(logs(&server.world) < before, "partition 0 deleted");
    }
}

/// A disk becomes full in the middle of an append, after 3,000 bytes. The log on it is cut back to
/// the acked records and refuses appends until there is space. A log on another disk notices
/// nothing. The server's log has one line when the trouble begins and one when it ends.
#[test]
fn a_full_disk_stops_appends_to_its_own_logs_only() {
    let setup = Setup::default().flush("group");
    let mut server = SimShard::create(SEED, &setup);
    let world = server.world.clone();
    world.make_dir_durably("/other");
    let dir = std::path::Path::new("/other/t-1");
    let mut io = world.engine();
    ringlog_engine::log::create(&mut BlockingFs::new(&mut io, Pool::new(1 << 20)), dir, ID, 0)
        .unwrap();
    let other = catalogue::handle(1, 1);
    server.open_in(&setup, other, dir);
    let full = server.handles[0];
    let mut wire = server.connect();
    let batch_of = |byte: u8| batch(&[&[byte; 9_930]]);
    let mut acked = 0;
    for at in 0..5 {
        server.produce(&mut wire, full, &batch_of(at));
        acked += batch_of(at).len();
    }
    world.faults(|faults| {
        faults.script_writes("/data/", &[3_000]);
        (0..50).for_each(|_| faults.fail_write("/data/", 1, Errno::ENOSPC));
    });
    let ((), told) = log_capture::capture(tracing::Level::INFO, || {
        for round in 0..4 {
            wire.produce(full, AckLevel::Policy, &batch_of(9));
            let response = server.response(&mut wire);
            let storage = ErrorCode::KafkaStorageError.code();
            assert_eq!(response.header.error, storage, "{}", response.message());
            server.produce(&mut wire, other, &batch_of(round));
            assert_eq!(world.read_file(log_of(0)).unwrap().len(), acked, "torn bytes are cut");
            assert_eq!(read(&mut server, &mut wire, full).1, acked, "what was acked is readable");
            assert_eq!(read(&mut server, &mut wire, other).1, (round + 1) as usize * acked / 5);
            server.run_us(700_000);
        }
        world.faults(|faults| faults.forget_plans());
        server.run_us(3_000_000);
        assert_eq!(server.produce(&mut wire, full, &batch_of(7)).base.get(), 5, "no gap");
    });
    assert_eq!(log_capture::with(&told, "no space: appends are refused").len(), 1, "{told:#?}");
    assert_eq!(
        log_capture::with(&told, "space is available: appends resume").len(),
        1,
        "{told:#?}"
    );
}

/// A fetch may name up to 65,535 parts. The work must grow with their number, not with its square,
/// because all other connections of the shard wait meanwhile.
#[test]
fn the_widest_fetch_is_answered() {
    let mut server = SimShard::create(SEED, &Setup::default());
    let mut wire = server.connect();
    let handle = server.handles[0];
    let parts: Vec<FetchPart> = vec![part(handle, 0, 100); usize::from(u16::MAX)];
    let response = server.call(&mut wire, &ask(&parts, 1 << 20, 1, 5));
    assert_eq!(FetchResponse::parse(&response.body).unwrap().parts.len(), parts.len());
}

/// Produces one record to each partition at once. Returns the indexes of the partitions that
/// refused theirs.
fn produce_to_all(server: &mut SimShard, wire: &mut Wire, one: &[u8]) -> Vec<usize> {
    for handle in server.handles.clone() {
        wire.produce(handle, AckLevel::Policy, one);
    }
    let answers = (0..server.handles.len()).map(|at| (at, server.response(wire).header.error));
    answers.filter(|(_, error)| *error != 0).map(|(at, _)| at).collect()
}

/// One syncfs serves many logs. If it fails, each log falls back to fdatasync, and only the one
/// that lost bytes refuses appends. A power cut then loses nothing that was acked.
#[test]
fn many_logs_are_flushed_at_once_and_only_the_one_that_failed_refuses() {
    const FAILED: usize = 42;
    let setup = Setup { partitions: 150, in_flight_max: 200, ..Setup::default() }.flush("group");
    let mut server = SimShard::create(SEED, &setup);
    // The device handles one operation after the other, so each flush waits for the one before it.
    server.world.faults(|faults| faults.order = Order::Fifo);
    server.turns(100);
    let (mut wire, one) = (server.connect(), batch(&[b"kept"]));
    let mut rounds = 0;
    while server.counters().flushes_together <= 150 {
        assert!(produce_to_all(&mut server, &mut wire, &one).is_empty());
        rounds += 1;
        assert!(rounds < 20, "{} together", server.counters().flushes_together);
    }
    server.world.fail_writeback(log_of(FAILED as u32));
    assert_eq!(produce_to_all(&mut server, &mut wire, &one), [FAILED]);
    assert_eq!(produce_to_all(&mut server, &mut wire, &one), [FAILED]);

    let world = server.world.clone();
    world.power_cut();
    drop(server);
    let mut server = SimShard::serve(world, &setup, false);
    server.turns(200);
    let mut wire = server.connect();
    for (at, handle) in server.handles.clone().into_iter().enumerate() {
        let (head, _) = read(&mut server, &mut wire, handle);
        let acked = if at == FAILED { rounds } else { rounds + 2 };
        assert!(head.high_watermark >= acked, "{at}: {} of {acked}", head.high_watermark);
    }
}

#[test]
fn a_syncfs_acks_no_write_to_a_directory_whose_drive_is_unknown() {
    let setup = Setup { partitions: 150, probed_dir: "/other", ..Setup::default() }.flush("group");
    let mut server = SimShard::create(SEED, &setup);
    server.world.faults(|faults| faults.order = Order::Fifo);
    server.turns(100);
    let (mut wire, one) = (server.connect(), batch(&[b"kept"]));
    for _ in 0..20 {
        assert!(produce_to_all(&mut server, &mut wire, &one).is_empty());
    }
    assert_eq!(server.counters().flushes_together, 0);
}

#[test]
fn a_syncfs_acks_no_write_that_has_completed_after_its_start() {
    const LOGS: usize = 200;
    let setup = Setup { partitions: LOGS as u32, in_flight_max: LOGS, ..Setup::default() };
    let setup = setup.flush("group");
    let mut server = SimShard::create(SEED, &setup);
    server.world.faults(|faults| faults.order = Order::Fifo);
    server.turns(100);
    let (mut wire, one) = (server.connect(), batch(&[b"kept"]));
    let (mut rounds, mut together) = (0, 0);
    while together == 0 {
        assert!(produce_to_all(&mut server, &mut wire, &one).is_empty());
        (rounds, together) = (rounds + 1, server.counters().flushes_together);
    }
    // The last logs are written while the syncfs for the others is in flight.
    server.world.faults(|faults| faults.plan(On::SyncFs, "", 1, FaultEffect::DelayUs(200_000)));
    let handles = server.handles.clone();
    for some in handles.chunks(LOGS * 3 / 4) {
        for handle in some {
            wire.produce(*handle, AckLevel::Policy, &one);
        }
        server.run_us(50_000);
        assert!(server.counters().flushes_together > together, "no syncfs is in flight");
    }
    assert!(handles.iter().all(|_| server.response(&mut wire).header.error == 0));

    let world = server.world.clone();
    world.power_cut();
    drop(server);
    let mut server = SimShard::serve(world, &setup, false);
    server.turns(200);
    let mut wire = server.connect();
    for (at, handle) in server.handles.clone().into_iter().enumerate() {
        assert_eq!(read(&mut server, &mut wire, handle).0.high_watermark, rounds + 1, "log {at}");
    }
}

/// syncfs reports an error only once. So a log whose bytes were lost during a syncfs for other logs
/// must still fail its own flush, although a second syncfs would succeed.
#[test]
fn a_log_that_lost_bytes_before_it_asked_for_a_flush_refuses_them() {
    const LOGS: usize = 300;
    let setup = Setup { partitions: LOGS as u32, in_flight_max: LOGS, ..Setup::default() };
    let mut server = SimShard::create(SEED, &setup.flush("group:200ms"));
    server.world.faults(|faults| faults.order = Order::Fifo);
    server.turns(100);
    let (mut wire, one) = (server.connect(), batch(&[b"kept"]));
    let mut together = 0;
    while together == 0 {
        assert!(produce_to_all(&mut server, &mut wire, &one).is_empty());
        together = server.counters().flushes_together;
    }
    // One half of the logs is written earlier, so its shared flush runs first. It fails because of
    // a log of the other half.
    let handles = server.handles.clone();
    for half in handles.chunks(LOGS / 2) {
        for handle in half {
            wire.produce(*handle, AckLevel::Policy, &one);
        }
        server.run_us(90_000);
    }
    server.world.fail_writeback(log_of(LOGS as u32 - 1));
    let errors = handles.iter().map(|_| server.response(&mut wire).header.error);
    let refused: Vec<usize> = (0..).zip(errors).filter(|one| one.1 != 0).map(|one| one.0).collect();
    assert_eq!(refused, [LOGS - 1]);
    let failed = server.counters().flushes_together;
    assert!(failed > together, "no flush for many was tried");
    // Once every log has had its own fdatasync, syncfs may be used again.
    while server.counters().flushes_together == failed {
        assert_eq!(produce_to_all(&mut server, &mut wire, &one), [LOGS - 1]);
    }
}

/// By default, the files of deleted segments stay for a minute. On a full disk they are removed at
/// once.
#[test]
fn files_of_deleted_segments_go_at_once_when_a_disk_is_full() {
    let setup = Setup::default().log(|log| log.segment_bytes = 1_000);
    let mut server = SimShard::create(SEED, &setup);
    let mut wire = server.connect();
    let (handle, one) = (server.handles[0], batch(&[&[b'v'; 400]]));
    for _ in 0..8 {
        server.produce(&mut wire, handle, &one);
    }
    let mut settings = setup.settings.clone();
    settings.log.retention_bytes = 500;
    server.mail.send(ToShard::Alter(handle, Box::new(settings)));
    server.run_us(2_000_000);
    let deleted = |server: &SimShard| {
        let names = server.world.list(partition_dir(0));
        names.iter().filter(|name| name.ends_with(".deleted")).count()
    };
    server.mail.send(ToShard::RemoveNow);
    server.run_us(100_000);
    assert_eq!(deleted(&server), 0);
}

/// Deleted records are acked once the control thread has persisted the new start of the log. If it
/// could not, the shard asks it again after a second, although the log has nothing else to do.
#[test]
fn a_log_start_that_could_not_be_written_is_written_later() {
    let mut server = SimShard::create(SEED, &Setup::default());
    let mut wire = server.connect();
    let handle = server.handles[0];
    for _ in 0..3 {
        server.produce(&mut wire, handle, &batch(&[b"old"]));
    }
    server.run_us(100_000);
    let asked = |server: &SimShard| {
        let asks =
            |one: &&ToDispatcher| matches!(one, ToDispatcher::Control(ToControl::SaveStart { .. }));
        server.heard.iter().filter(asks).count()
    };
    wire.send(&DeleteRecordsRequest { handle, before: 1 });
    server.run_us(1_000);
    assert_eq!(asked(&server), 1);
    server.mail.send(ToShard::StartSaved(handle, None));
    let error = server.response(&mut wire).header.error;
    assert_eq!(error, ErrorCode::KafkaStorageError.code());

    wire.send(&DeleteRecordsRequest { handle, before: 2 });
    server.run_us(900_000);
    assert_eq!(asked(&server), 1, "not at once");
    server.run_us(200_000);
    assert_eq!(asked(&server), 2, "the request would wait until the log has other work");
    server.mail.send(ToShard::StartSaved(handle, Offset::new(2)));
    assert_eq!(server.response(&mut wire).header.error, 0);
}
