//! `read_committed` readers get the complete list of aborted transactions, or an error.

use std::path::PathBuf;

use crate::support::written::Written;
use crate::support::{Driver, log_dir, offset, params, world};
use ringlog_engine::format::batch::scan;
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::format::txn_index::{self, AbortedTxn};
use ringlog_engine::io::Io;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::{Prng, World};
use ringlog_engine::log::{AbortedLookup, LogConfig, LookupStep, LostIndex, OpenParams};
use ringlog_wire::types::{Micros, Offset};

/// The most transactions in one answer.
const LISTED_MAX: usize = 1024;
/// Producers of the random log.
const PRODUCERS: u64 = 4;
/// A producer whose transaction spans almost all of the random log, and is aborted.
const LONG: i64 = 70;
/// A producer whose transaction never ends.
const ENDLESS: i64 = 80;

fn index(base: i64) -> PathBuf {
    log_dir().join(file_name(base, FileKind::TxnIndex))
}

fn open(world: &World) -> Driver {
    let config = LogConfig { file_delete_delay_ms: 0, ..LogConfig::default() };
    Driver::open_with(world, world.engine(), params(config)).unwrap()
}

/// Plants a log in which producers begin, commit and abort transactions at random. It has more
/// aborted ones than an answer may have. Gives the base offsets of its segments.
fn plant(world: &World, seed: u64) -> Vec<i64> {
    let (mut prng, mut log) = (Prng::new(seed), Written::default());
    let mut open = [false; PRODUCERS as usize];
    let mut bases = Vec::new();
    log.data(Some((LONG, 0)), 1);
    for step in 0..14_000 {
        match step {
            13_000 => log.marker(LONG, false),
            13_500 => log.data(Some((ENDLESS, 0)), 1),
            _ => {}
        }
        let producer = prng.below(PRODUCERS);
        let is_open = &mut open[producer as usize];
        match prng.below(4) {
            0 if *is_open => {
                log.marker(producer as i64, true);
                *is_open = false;
            }
            1 | 2 if *is_open => {
                log.marker(producer as i64, false);
                *is_open = false;
            }
            _ => {
                log.data(Some((producer as i64, 0)), 1 + prng.below(3) as i64);
                *is_open = true;
            }
        }
        // The first segment has more than half of all transactions, the others have a few each.
        if step % 1_000 == 999 && step > 8_000 {
            let base = bases.last().map_or(0, |(next, _)| *next);
            let path = log_dir().join(file_name(base, FileKind::Log));
            world.write_file_durably(path, std::mem::take(&mut log.bytes));
            bases.push((log.next, base));
        }
    }
    bases.into_iter().map(|(_, base)| base).collect()
}

/// Everything that the index files list.
fn listed(world: &World, bases: &[i64]) -> Vec<AbortedTxn> {
    let files = bases.iter().filter_map(|base| world.read_file(index(*base)));
    files
        .flat_map(|bytes| txn_index::entries(&bytes).map(Result::unwrap).collect::<Vec<_>>())
        .collect()
}

/// From any offset on, the answers together have every aborted transaction that ends there or
/// later. What each says about its completeness is true.
#[test]
fn every_aborted_transaction_is_listed_from_any_offset() {
    let world = world(1);
    let bases = plant(&world, 5);
    let mut driver = open(&world);
    let all = listed(&world, &bases);
    assert!(all.len() > 3 * LISTED_MAX && bases.len() > 4, "{} {}", all.len(), bases.len());
    let (stable, end) = (driver.log.last_stable(), driver.log.high_watermark().get());
    assert!(stable.get() < end, "a transaction is open");
    let mut prng = Prng::new(6);
    let any = (0..40).map(|_| prng.below(end as u64) as i64);
    for from in any.chain([0, stable.get(), end, end + 1]).collect::<Vec<_>>() {
        let wanted: Vec<_> = all.iter().filter(|one| one.last_offset >= from).copied().collect();
        let (mut found, mut next) = (Vec::new(), offset(from));
        loop {
            let list = driver.aborted(next).unwrap().unwrap();
            let count = list.transactions.len();
            found.extend(list.transactions);
            let behind = wanted[found.len()..].iter().map(|one| one.first_offset).min();
            assert!(behind.is_none_or(|first| first >= list.known_to.get()), "from {from}");
            if count < LISTED_MAX {
                assert_eq!(list.known_to, stable);
                break;
            }
            assert!(count == LISTED_MAX && list.next > next, "{count}");
            next = list.next;
        }
        assert_eq!(found, wanted, "from {from}");
    }
}

/// The entry of a long transaction follows those of all that were aborted while it was open.
#[test]
fn a_fetch_inside_a_long_transaction_gets_a_bounded_and_complete_list() {
    let world = world(4);
    let bases = plant(&world, 5);
    let mut driver = open(&world);
    let all = listed(&world, &bases);
    for (from, bytes_max) in [(0, 1), (0, 8_000), (3_000, 8_000), (9_000, 8_000)] {
        let (bytes, found) = driver.fetch_committed(offset(from), bytes_max).unwrap();
        let end = scan(&bytes).last().unwrap().header.next_offset();
        let mut among = all.iter().filter(|one| one.last_offset >= from && one.first_offset < end);
        assert!(among.all(|one| found.contains(one)), "from {from}");
        assert!(found.len() <= LISTED_MAX, "from {from}: {}", found.len());
    }
}

/// The first batch has more offsets than a list is meant to cover, and the later ones are so dense
/// that the range must end early.
#[test]
fn a_fetch_inside_a_long_transaction_ends_where_its_list_does() {
    let (world, mut log) = (world(5), Written::default());
    log.data(Some((LONG, 0)), 3_000);
    for _ in 0..1_100 {
        log.data(Some((1, 0)), 20);
        log.marker(1, false);
    }
    log.marker(LONG, false);
    world.write_file_durably(log_dir().join(file_name(0, FileKind::Log)), log.bytes);
    let (bytes, found) = open(&world).fetch_committed(Offset::ZERO, 70_000).unwrap();
    assert!(scan(&bytes).count() > 1 && bytes.len() < 70_000, "{}", bytes.len());
    for header in scan(&bytes).map(|batch| batch.header).filter(|header| !header.is_control()) {
        assert!(found.iter().any(|one| one.first_offset == header.base_offset), "{header:?}");
    }
}

fn remove(world: &World, path: &std::path::Path) {
    let mut io = world.engine();
    BlockingFs::new(&mut io, Pool::new(1 << 20)).unlink(path).unwrap();
}

/// If an index file is gone or damaged, nothing is listed: a list with holes would make readers
/// take aborted records for committed ones.
#[test]
fn a_lost_index_is_named_and_nothing_is_invented() {
    let world = world(2);
    let bases = plant(&world, 7);
    let path = index(bases[1]);
    open(&world).stop().unwrap();
    let sound = world.read_file(&path).unwrap();
    let harm: [&dyn Fn(); 5] = [
        &|| remove(&world, &path),
        &|| world.write_file_durably(&path, Vec::new()),
        &|| world.write_file_durably(&path, sound[..sound.len() - 1].to_vec()),
        &|| world.write_file_durably(&path, vec![9; sound.len()]),
        &|| world.write_file_durably(&path, [&sound[34..68], &sound[..34], &sound[68..]].concat()),
    ];
    for (number, harm) in harm.iter().enumerate() {
        world.write_file_durably(&path, sound.clone());
        let mut driver = open(&world);
        // Only a sealed segment's entries are read from its file.
        driver.settle().unwrap();
        let from = offset(bases[1]);
        assert!(driver.aborted(from).unwrap().is_ok());
        harm();
        assert_eq!(
            driver.aborted(from).unwrap(),
            Err(LostIndex { path: path.clone() }),
            "{number}"
        );
        assert!(driver.aborted(offset(bases[2])).unwrap().is_ok(), "the next one is sound");
    }
}

/// Retention removes the segment whose index a lookup is about to open or has open. The lookup
/// continues with the segments that are left.
#[test]
fn a_lookup_goes_on_when_its_segment_is_deleted() {
    for is_open in [false, true] {
        let world = world(3);
        let bases = plant(&world, 9);
        let mut driver = open(&world);
        driver.settle().unwrap();
        let all = listed(&world, &bases);
        let mut lookup = AbortedLookup::new(Offset::ZERO);
        let LookupStep::Open { path, .. } = lookup.step(&mut driver.log, None) else {
            panic!("closed")
        };
        assert_eq!(path, index(0));
        if is_open {
            let opened = driver.open_to_read(&path).unwrap();
            lookup.opened(&mut driver.log, opened);
            assert!(matches!(lookup.step(&mut driver.log, None), LookupStep::Read { .. }));
        }
        driver.log.set_config(LogConfig {
            retention_bytes: driver.log.size_bytes() as i64 / 4,
            ..driver.log.config().clone()
        });
        driver.log.retain(driver.io.wall_ms());
        driver.settle().unwrap();
        world.advance(Micros::from_ms(10));
        driver.settle().unwrap();
        let start = driver.log.log_start().get();
        assert!(start >= bases[1], "the first segment is gone");
        let opened = driver.open_to_read(&path).unwrap();
        assert!(opened.is_err(), "the file is gone");
        if !is_open {
            lookup.opened(&mut driver.log, opened);
        }
        let found = driver.finish_aborted(lookup).unwrap().unwrap();
        let left = all.iter().skip_while(|one| one.last_offset < start).copied();
        assert_eq!(found.transactions, left.take(LISTED_MAX).collect::<Vec<_>>());
        assert!(!found.transactions.is_empty());
    }
}

const CHECKSUMS: &str = "ringlog-txnindex-crcs";

/// Plants three segments and stops their log cleanly. The first has only a commit, and the others
/// abort two transactions each, one of which begins in the segment before.
fn stopped_with_aborts(world: &World) -> Vec<i64> {
    let (mut log, mut bases) = (Written::default(), Vec::new());
    for segment in 0..3 {
        bases.push(log.next);
        if segment > 0 {
            log.marker(LONG, false);
        }
        log.data(Some((1, 0)), 2);
        log.marker(1, segment == 0);
        (0..50).for_each(|_| log.data(None, 100));
        log.data(Some((LONG, 0)), 1);
        let path = log_dir().join(file_name(bases[segment], FileKind::Log));
        world.write_file_durably(path, std::mem::take(&mut log.bytes));
    }
    open(world).stop().unwrap();
    bases
}

fn open_clean(world: &World) -> Driver {
    let params = OpenParams { clean: true, ..params(LogConfig::default()) };
    Driver::open_with(world, world.engine(), params).unwrap()
}

/// A broker and older versions leave no checksums, and a partial copy may lack the snapshots too.
#[test]
fn a_start_rebuilds_an_index_that_has_lost_entries() {
    let harms: [fn(&World, &std::path::Path, &[u8]); 5] = [
        |world, path, _| remove(world, path),
        |world, path, _| world.write_file_durably(path, Vec::new()),
        |world, path, valid| world.write_file_durably(path, valid[..34].to_vec()),
        |world, path, valid| world.write_file_durably(path, valid[34..].to_vec()),
        |world, path, valid| {
            world.write_file_durably(path, [&valid[..9], &[9], &valid[10..]].concat());
        },
    ];
    for also_lost in [&[][..], &[CHECKSUMS], &[CHECKSUMS, ".snapshot"]] {
        for (number, harm) in harms.iter().enumerate() {
            let world = world(1);
            let bases = stopped_with_aborts(&world);
            let all = listed(&world, &bases);
            assert_eq!(all.len(), 4);
            for path in [index(bases[1]), index(bases[2])] {
                harm(&world, &path, &world.read_file(&path).unwrap());
            }
            let mut names = world.list(log_dir());
            names.retain(|name| also_lost.iter().any(|end| name.ends_with(end)));
            names.iter().for_each(|name| remove(&world, &log_dir().join(name)));
            let mut driver = open_clean(&world);
            let found = driver.aborted(Offset::ZERO).unwrap().unwrap().transactions;
            assert_eq!(found, all, "harm {number}, also lost: {also_lost:?}");
            driver.stop().unwrap();
            assert_eq!(listed(&world, &bases), all);
        }
    }
}

/// The copy in a bucket knows the number of entries, and the deleted segment may be an evicted one.
#[test]
fn a_scan_keeps_the_entry_of_a_transaction_whose_start_it_cannot_see() {
    let world = world(1);
    let bases = stopped_with_aborts(&world);
    let all = listed(&world, &bases);
    let lost = [(0, FileKind::Log), (1, FileKind::Snapshot), (1, FileKind::OffsetIndex)];
    for (segment, kind) in lost {
        remove(&world, &log_dir().join(file_name(bases[segment], kind)));
    }
    let log_start = Some(offset(bases[1]));
    let params = OpenParams { clean: true, log_start, ..params(LogConfig::default()) };
    let driver = Driver::open_with(&world, world.engine(), params).unwrap();
    assert_eq!(driver.report.rebuilt, 1);
    assert_eq!(listed(&world, &bases), all);
}

/// The test turns the commit in the first segment into an abort, which only a start that reads that
/// segment can notice.
#[test]
fn a_start_reads_no_segment_to_check_an_index_that_has_a_checksum() {
    for (is_lost_once, is_lost_again) in [(false, false), (true, false), (false, true)] {
        let world = world(1);
        stopped_with_aborts(&world);
        if is_lost_once {
            remove(&world, &log_dir().join(CHECKSUMS));
        }
        let driver = open_clean(&world);
        assert_eq!(driver.report.rebuilt, 0);
        driver.stop().unwrap();
        let path = log_dir().join(file_name(0, FileKind::Log));
        let mut bytes = world.read_file(&path).unwrap();
        let marker = scan(&bytes).find(|batch| batch.header.is_control()).unwrap().pos;
        bytes[marker + 69] = 0;
        world.write_file_durably(&path, bytes);
        if is_lost_again {
            remove(&world, &log_dir().join(CHECKSUMS));
        }
        assert_eq!(open_clean(&world).report.rebuilt, usize::from(is_lost_again));
    }
}
