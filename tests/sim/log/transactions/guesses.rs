//! Damage that no later snapshot bridges, so that recovery has to guess the producer state.

use ringlog_engine::format::batch::{Codec, RECORDS};
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::World;
use ringlog_wire::types::AckLevel;

use super::{begin, config, end, fresh, record, stored_aborts};
use crate::support::history::{Content, Entry};
use crate::support::{Driver, batch, log_dir};

fn remove(world: &World, is_chosen: impl Fn(&str) -> bool) {
    for name in world.list(log_dir()).iter().filter(|name| is_chosen(name)) {
        let mut io = world.engine();
        BlockingFs::new(&mut io, Pool::new(1 << 20)).unlink(&log_dir().join(name)).unwrap();
    }
}

/// Damages or repairs the first batch of a segment.
fn flip(world: &World, base: i64) {
    assert!(world.flip(log_dir().join(file_name(base, FileKind::Log)), RECORDS as u64 + 2, 1));
}

fn crash(world: &World, mut driver: Driver) {
    driver.rest().unwrap();
    driver.checkpoint().unwrap();
    drop(driver);
    world.kill();
}

#[test]
fn aborted_records_in_the_bucket_stay_hidden_when_later_damage_is_repaired() {
    let mut config = config("group");
    config.tiering.has_store = true;
    let (world, mut driver) = fresh(config.clone());
    begin(&mut driver, 7, 0);
    for _ in 0..3 {
        driver.log.roll(world.wall_ms()).unwrap();
        driver.append(&batch(&[b"plain"], Codec::None, 1), AckLevel::Durable).unwrap();
    }
    end(&mut driver, 7, 0, false);
    crash(&world, driver);
    // A crash may come before the snapshots are written.
    remove(&world, |name| name.ends_with(".snapshot"));
    flip(&world, 1);
    let driver = Driver::start(&world, config.clone()).unwrap();
    assert_eq!(driver.log.damage().0, 1);
    crash(&world, driver);
    // The first segment is evicted.
    remove(&world, |name| name.starts_with(&format!("{:020}.", 0)) || name.ends_with("-crcs"));
    flip(&world, 1);
    let driver = Driver::start(&world, config).unwrap();
    assert_eq!(driver.log.damage().0, 0);
    driver.stop().unwrap();
    let aborted = stored_aborts(&world).into_iter().map(|txn| (txn.first_offset, txn.last_offset));
    assert_eq!(Vec::from_iter(aborted), [(0, 4)]);
}

/// To take it for a duplicate would ack records that nobody can read.
#[test]
fn the_retry_of_a_batch_that_damage_hides_is_stored_again() {
    let (world, mut driver) = fresh(config("group"));
    let sent = Entry {
        base: 0,
        producer: 7,
        epoch: 0,
        content: Content::Data { id: 0, sequence: 0, records: 1, transactional: false },
    };
    for bytes in [sent.bytes(), record(-1, -1, -1)] {
        driver.append(&bytes, AckLevel::Durable).unwrap();
    }
    crash(&world, driver);
    flip(&world, 0);
    let mut driver = Driver::start(&world, config("group")).unwrap();
    driver.append_acked(&sent.bytes(), AckLevel::Durable).unwrap();
    assert_eq!((driver.log.damage().0, driver.log.high_watermark().get()), (1, 3));
}
