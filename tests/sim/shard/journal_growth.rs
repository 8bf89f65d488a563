//! A journal starts with small files, and grows while it is in use.

use ringlog_engine::shard::JournalConfig;
use ringlog_wire::types::AckLevel;

use super::SEED;
use super::harness::{Setup, SimShard, batch};

#[test]
fn a_sudden_load_never_finds_the_journal_without_a_file() {
    let setup =
        Setup { journal: Some(JournalConfig::default()), partitions: 8, ..Setup::default() };
    let mut server = SimShard::create(SEED, &setup);
    let (mut wire, handles) = (server.connect(), server.handles.clone());
    for handle in handles.repeat(10) {
        server.produce(&mut wire, handle, &batch(&[b"first"]));
    }
    server.run_us(50_000);
    let (before, batch) = (server.counters(), batch(&[&[7; 7000]]));
    // A step of the next file's zero-fill takes as long as a commit.
    server.world.faults(|faults| faults.write_us = faults.fdatasync_us);
    for _ in 0..300 {
        for &handle in &handles {
            wire.produce(handle, AckLevel::Policy, &batch);
        }
        server.run_us(250);
        while wire.poll().is_some() {}
    }
    let after = server.counters();
    assert!(after.journal_bytes > 10 << 20, "{after:?}");
    assert_eq!(after.journal_fallbacks, before.journal_fallbacks);
}
