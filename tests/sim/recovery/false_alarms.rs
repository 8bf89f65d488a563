//! A start says nothing alarming or impossible about a valid log.

use ringlog_engine::format::batch::Codec;
use ringlog_engine::log::LogConfig;
use ringlog_wire::types::AckLevel;

use crate::support::log_capture::warnings;
use crate::support::{Driver, batch, offset, world};

/// A broker that restarts occasionally leaves such indexes, too: it counts the interval anew.
#[test]
fn indexes_from_other_settings_are_no_fault() {
    let today =
        LogConfig { segment_bytes: 8000, index_interval_bytes: 100, ..LogConfig::default() };
    for before in [
        LogConfig { index_interval_bytes: 1 << 20, ..today.clone() },
        LogConfig { index_interval_bytes: 0, ..today.clone() },
    ] {
        let world = world(1);
        let mut driver = Driver::fresh(&world, before);
        for time in 0..14 {
            driver
                .append_acked(&batch(&[&[b'v'; 900]], Codec::None, time), AckLevel::Durable)
                .unwrap();
        }
        driver.stop().unwrap();
        let (mut driver, said) = warnings(|| Driver::start(&world, today.clone()).unwrap());
        assert_eq!(said, Vec::<String>::new());
        assert_eq!(driver.report.epoch_rose, None);
        assert_eq!(driver.consume(offset(0), 10_000).unwrap().len(), 14);
        driver.stop().unwrap();
        assert_eq!(Driver::start(&world, today.clone()).unwrap().report.rebuilt, 0);
    }
}

#[test]
fn a_start_reports_no_more_bytes_read_than_the_log_has() {
    let world = world(1);
    let mut driver = Driver::fresh(&world, LogConfig::default());
    let large = batch(&[&vec![b'v'; 700_000]], Codec::None, 1);
    for _ in 0..4 {
        driver.append_acked(&large, AckLevel::Durable).unwrap();
    }
    world.kill();
    let report = Driver::start(&world, LogConfig::default()).unwrap().report;
    assert!(
        (4 * large.len() as u64..=report.log_bytes).contains(&report.scanned_bytes),
        "{report:?}"
    );
}
