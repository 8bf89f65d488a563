//! The batches and markers of a real broker's logs, appended again, give the broker's files.

use ringlog_engine::format::batch::scan;
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::format::snapshot;
use ringlog_engine::log::{LogConfig, Marker, OpenParams};
use ringlog_wire::types::AckLevel;

use crate::support::golden::golden;
use crate::support::{Driver, create_topic, log_dir, params, world};

/// Appends a segment's batches, and has the log make its markers.
fn append_again(driver: &mut Driver, segment: &[u8]) {
    for batch in scan(segment) {
        let header = batch.header;
        driver.world.set_wall_ms(header.max_timestamp);
        if let Some((marker, _)) = Marker::decode(&header, batch.payload()) {
            driver.append_marker(marker).unwrap();
            continue;
        }
        if header.is_transactional() {
            driver.log.grant(header.producer_id, header.producer_epoch);
        }
        driver.append(batch.bytes, AckLevel::Policy).unwrap();
    }
}

#[test]
fn segments_transaction_indexes_and_snapshots_equal_a_brokers() {
    for dir in ["clean/gold-transactions-0", "compaction/1-before/comp-transactions-0"] {
        let read = |name: &str| std::fs::read(golden(dir).join(name)).ok();
        let names = std::fs::read_dir(golden(dir)).unwrap();
        let mut names: Vec<_> =
            names.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        let world = world(1);
        let config = LogConfig { segment_ms: i64::MAX, ..LogConfig::default() };
        let mut io = world.engine();
        assert!(create_topic(&world, &mut io));
        // After a clean start, the log has the broker's leader epoch.
        let params = OpenParams { clean: true, ..params(config) };
        let mut driver = Driver::open_with(&world, io, params).unwrap();
        for name in names.iter().filter(|name| name.ends_with(".log")) {
            let base = driver.log.roll(world.wall_ms()).unwrap();
            assert_eq!(&file_name(base.get(), FileKind::Log), name);
            append_again(&mut driver, &read(name).unwrap());
        }
        driver.stop().unwrap();
        let is_compared = |name: &String| {
            [".log", ".txnindex", ".snapshot"].iter().any(|end| name.ends_with(end))
        };
        names.retain(is_compared);
        assert_eq!(
            names,
            world.list(log_dir()).into_iter().filter(is_compared).collect::<Vec<_>>()
        );
        for name in names {
            let mut wanted = read(&name).unwrap();
            if name.ends_with(".snapshot") {
                // A broker writes its producers in the order of a hash table.
                let mut entries = snapshot::parse(&wanted).unwrap();
                entries.sort_by_key(|entry| entry.producer_id);
                wanted = snapshot::render(&entries);
            }
            assert!(world.read_file(log_dir().join(&name)) == Some(wanted), "{dir}/{name}");
        }
    }
}
