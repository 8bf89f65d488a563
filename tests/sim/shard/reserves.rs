//! Preallocated space gives way before an append is refused.

use ringlog_engine::io::Errno;
use ringlog_engine::io::sim::{FaultEffect, On};
use ringlog_engine::messages::{ToControl, ToDispatcher, ToShard};
use ringlog_engine::policy::prealloc::Prealloc;
use ringlog_engine::shard::JournalConfig;

use super::SEED;
use super::harness::{Setup, SimShard, batch, partition_dir};

const PARTITIONS: u32 = 20;
const RECORD_BYTES: usize = 100_000;

fn setups() -> impl Iterator<Item = Setup> {
    let methods = [(true, Prealloc::Fallocate), (true, Prealloc::Zero), (false, Prealloc::Zero)];
    methods.into_iter().map(|(direct, prealloc)| {
        let journal = (prealloc == Prealloc::Fallocate).then(JournalConfig::default);
        let setup = Setup { partitions: PARTITIONS, journal, ..Setup::default() };
        setup.log(|log| (log.direct, log.prealloc) = (direct, prealloc))
    })
}

/// Appends two records to each partition. The harness fails the test if one is refused.
fn append_to_all(server: &mut SimShard) {
    let (mut wire, batch) = (server.connect(), batch(&[&[7; RECORD_BYTES]]));
    for handle in server.handles.clone() {
        server.produce(&mut wire, handle, &batch);
        server.produce(&mut wire, handle, &batch);
    }
    server.run_us(10_000);
}

fn segment_bytes(server: &SimShard) -> usize {
    let path = |index| partition_dir(index).join("00000000000000000000.log");
    (0..PARTITIONS).map(|index| server.world.read_file(path(index)).unwrap().len()).sum()
}

const ROUND_BYTES_MAX: usize = PARTITIONS as usize * (2 * RECORD_BYTES + 4096);

#[test]
fn a_small_disk_takes_as_many_records_as_it_has_space_for() {
    for setup in setups() {
        let mut server = SimShard::create(SEED, &setup);
        server.world.faults(|faults| faults.space_bytes = Some(ROUND_BYTES_MAX as u64));
        server.run_us(100_000);
        append_to_all(&mut server);
    }
}

#[test]
fn idle_partitions_return_their_reserves_when_the_disk_fills_and_get_new_ones_later() {
    for setup in setups() {
        let mut server = SimShard::create(SEED, &setup);
        append_to_all(&mut server);
        assert!(segment_bytes(&server) > ROUND_BYTES_MAX * 5 / 4, "nothing was preallocated");
        // Another shard has filled the disk, and the control thread passes its report on.
        server.world.faults(|faults| faults.space_bytes = Some(500 << 20));
        server.mail.send(ToShard::RemoveNow);
        server.run_us(10_000);
        assert!(segment_bytes(&server) <= ROUND_BYTES_MAX);
        assert!(
            server
                .heard
                .iter()
                .any(|message| matches!(message, ToDispatcher::Control(ToControl::LacksSpace)))
        );
        append_to_all(&mut server);
        assert!(segment_bytes(&server) <= 2 * ROUND_BYTES_MAX);

        server.world.faults(|faults| faults.space_bytes = None);
        server.run_us(100_000);
        append_to_all(&mut server);
        assert!(segment_bytes(&server) > 3 * ROUND_BYTES_MAX, "preallocation stays off");
    }
}

#[test]
fn a_partition_that_cannot_return_its_reserve_still_takes_appends() {
    for setup in setups() {
        let mut server = SimShard::create(SEED, &setup);
        append_to_all(&mut server);
        server.world.faults(|faults| {
            faults.space_bytes = Some(500 << 20);
            faults.plan(On::Truncate, "t-0/", 1, FaultEffect::Fail(Errno::ENOSPC));
        });
        server.mail.send(ToShard::RemoveNow);
        server.run_us(10_000);
        append_to_all(&mut server);
    }
}
