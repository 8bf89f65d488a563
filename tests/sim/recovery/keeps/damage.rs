//! Damage costs only the batches that it hit. It is reported at every start and to every reader
//! that asks for their offsets.

use ringlog_engine::format::batch::{Codec, assign};
use ringlog_engine::format::damage;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::log::{Located, LogConfig, OpenParams};
use ringlog_wire::types::AckLevel;

use super::{
    at_point, clean, config, damaged, driver_batches, file, lost, open, plant, stored, values,
};
use crate::support::log_capture::{warnings, with};
use crate::support::{Driver, batch, log_dir, offset, params, world};

/// Damage is found once and remembered. Later starts report it without reading the segment again.
#[test]
fn damage_is_reported_after_every_restart() {
    let world = world(1);
    let (sound, broken) = damaged(&world);
    let mut driver = open(&world, at_point(5));
    assert_eq!(lost(&mut driver), [2, 3]);
    assert_eq!(driver.log.damage(), (1, offset(2)));
    driver.settle().unwrap();
    driver.stop().unwrap();
    for params in [clean(), at_point(11), clean()] {
        let (mut driver, said) = warnings(|| open(&world, params));
        assert!(driver.report.scanned_bytes < 200, "the damaged segment is not scanned");
        assert_eq!(lost(&mut driver), [2, 3]);
        let told = with(&said, "damage: these offsets are not served");
        assert_eq!(told.len(), 1, "said at each start: {said:#?}");
        assert!(told[0].contains("`ringlog repair`"), "{}", told[0]);
        driver.settle().unwrap();
        driver.stop().unwrap();
    }
    assert_eq!(world.read_file(file(0, "log")).unwrap(), broken, "never touched");
    // The file is restored from a copy, so the damage is gone, and the list of damage with it.
    world.write_file_durably(file(0, "log"), sound);
    let mut driver = open(&world, clean());
    assert!(lost(&mut driver).is_empty());
    assert!(world.read_file(log_dir().join(damage::FILE_NAME)).is_none());
}

/// A record without headers ends in a zero, so the last batch reaches into the trailing zeros.
#[test]
fn preallocated_space_behind_damage_is_not_taken_for_a_torn_tail() {
    let world = world(1);
    let mut batches: Vec<_> = (0..6).map(|i| stored(i * 2, 0, &[b"one", b"two"])).collect();
    *batches[1].last_mut().unwrap() ^= 4;
    let mut log = batches.concat();
    log.resize(4096, 0);
    plant(&world, 0, log);
    let params = OpenParams { unflushed_max: Some(1 << 20), ..at_point(12) };
    let (mut driver, said) = warnings(|| open(&world, params));
    assert_eq!(lost(&mut driver), [2, 3]);
    assert!(with(&said, " cut ").is_empty(), "{said:#?}");
}

/// Without a recovery point, the whole log looks unflushed. Damage that was listed before must not
/// be taken for a torn tail then.
#[test]
fn listed_damage_stays_damage_without_a_recovery_point() {
    for bad in 0..5 {
        let world = world(1);
        let mut batches: Vec<_> = (0..5).map(|i| stored(i * 2, 0, &[b"one", b"two"])).collect();
        *batches[bad].last_mut().unwrap() ^= 4;
        // Bytes between two batches belong to no offset. The list has them all the same.
        batches.insert(2, vec![7, 7]);
        plant(&world, 0, batches.concat());
        world.write_file_durably(file(10, "log"), stored(10, 0, &[b"last"]));
        let mut driver = open(&world, at_point(11));
        let found = driver.log.damage().0;
        let read = |driver: &mut Driver| -> Vec<bool> {
            let at = |at| driver.locate(offset(at), 1_000).unwrap();
            (0..11).map(at).map(|located| matches!(located, Located::Range(_))).collect()
        };
        let readable = read(&mut driver);
        assert_eq!(readable.iter().filter(|readable| **readable).count(), 9, "{bad}");
        driver.stop().unwrap();
        let mut driver = open(&world, params(config()));
        assert_eq!(driver.report.cuts, [], "{bad}");
        assert_eq!(driver.log.damage().0, found, "{bad}");
        assert_eq!(read(&mut driver), readable, "{bad}");
    }
}

/// Damage at the end of a segment ends where the next segment begins, however much of the log was
/// flushed.
#[test]
fn damage_does_not_reach_into_the_next_segment() {
    let world = world(1);
    let mut last = stored(2, 0, &[b"one", b"two"]);
    *last.last_mut().unwrap() ^= 4;
    plant(&world, 0, [stored(0, 0, &[b"one", b"two"]), last].concat());
    plant(&world, 4, stored(4, 0, &[b"one", b"two"]));
    plant(&world, 6, stored(6, 0, &[b"one", b"two"]));
    for params in [at_point(7), params(config())] {
        let mut driver = open(&world, params);
        assert_eq!(driver.report.cuts, []);
        for at in [0, 1, 4, 5, 6, 7] {
            assert!(matches!(driver.locate(offset(at), 99).unwrap(), Located::Range(_)), "{at}");
        }
        for at in [2, 3] {
            let Located::Corrupt { first, next, .. } = driver.locate(offset(at), 99).unwrap()
            else {
                panic!("{at}");
            };
            assert_eq!((first, next), (offset(2), offset(4)));
        }
        driver.stop().unwrap();
    }
}

/// The checksum of a batch does not cover its base offset. A batch with a wrong one stays damage at
/// the next start.
#[test]
fn a_wrong_base_offset_stays_damage() {
    for byte in [0x01, 0x7f, 0x80] {
        let world = world(1);
        let mut batches: Vec<_> = (0..5).map(|i| stored(i * 2, 0, &[b"one", b"two"])).collect();
        batches[1][0] = byte;
        plant(&world, 0, batches.concat());
        world.write_file_durably(file(10, "log"), stored(10, 0, &[b"last"]));
        for params in [at_point(11), clean(), at_point(11), clean()] {
            let mut driver = open(&world, params);
            assert_eq!(driver.log.damage(), (1, offset(2)), "{byte:#x}");
            assert_eq!(lost(&mut driver), [2, 3], "{byte:#x}");
            driver.stop().unwrap();
        }
    }
}

/// Gaps between offsets are allowed, so a base offset that is too high looks valid at first. The
/// batches after it show the mistake.
#[test]
fn a_base_offset_that_is_too_high_costs_one_batch() {
    for ahead in [3, 6, 9, 1 << 20] {
        let world = world(1);
        let mut batches: Vec<_> = (0..5).map(|i| stored(i * 2, 0, &[b"one", b"two"])).collect();
        assign(&mut batches[1], ahead, 0).unwrap();
        plant(&world, 0, batches.concat());
        world.write_file_durably(file(10, "log"), stored(10, 0, &[b"last"]));
        for params in [at_point(11), clean(), at_point(11), clean()] {
            let mut driver = open(&world, params);
            assert_eq!(driver.log.damage(), (1, offset(2)), "{ahead}");
            assert_eq!(lost(&mut driver), [2, 3], "{ahead}");
            driver.stop().unwrap();
        }
    }
}

/// A record may contain a whole batch of another log. If the batch around it is damaged, the inner
/// one must not be taken for the next batch: all offsets before it would then be lost.
#[test]
fn a_batch_inside_a_damaged_one_is_not_taken_for_the_next() {
    let world = world(1);
    let inner = stored(8, 0, &[b"of", b"another", b"log"]);
    let mut batches: Vec<_> = (0..5).map(|i| stored(i * 2, 0, &[b"one", b"two"])).collect();
    batches[1] = stored(2, 0, &[b"a copy:", &inner]);
    plant(&world, 0, batches.concat());
    world.write_file_durably(file(10, "log"), stored(10, 0, &[b"last"]));
    open(&world, at_point(5)).stop().unwrap();
    let mut log = world.read_file(file(0, "log")).unwrap();
    log[batches[0].len() + 8] = 0x7f; // damages the length of the second batch
    world.write_file_durably(file(0, "log"), log);
    for _ in 0..2 {
        let mut driver = open(&world, at_point(5));
        assert_eq!(driver.log.damage(), (1, offset(2)));
        assert_eq!(lost(&mut driver), [2, 3]);
        driver.stop().unwrap();
    }
}

/// A sealed segment's index and the base offsets in it may have become wrong, because no checksum
/// covers them. A reader still gets the right batches, or is told which offsets are lost and where
/// to continue.
#[test]
fn a_reader_never_gets_the_wrong_batch() {
    let world = world(1);
    let config = LogConfig { segment_bytes: 2000, tail_batches_max: 1, ..config() };
    let mut driver = Driver::fresh(&world, config.clone());
    for _ in 0..30 {
        driver.append_acked(&batch(&[&[b'v'; 60]], Codec::None, 1), AckLevel::Durable).unwrap();
    }
    driver.settle().unwrap();
    let end = driver.log.high_watermark();
    driver.stop().unwrap();
    let log = world.read_file(file(0, "log")).unwrap();
    let index = world.read_file(file(0, "index")).unwrap();
    let batch_len = log.len() / driver_batches(&log);
    let (in_first, fourth) = ((log.len() / batch_len) as i64, 3 * batch_len);
    assert!(index.len() > 24 && in_first > 8 && in_first < end.get());

    for shift in [1, 7, 61, -1] {
        let mut shifted = index.clone();
        for entry in shifted.chunks_mut(8) {
            let pos = i32::from_be_bytes(entry[4..].try_into().unwrap()) + shift;
            entry[4..].copy_from_slice(&pos.to_be_bytes());
        }
        world.write_file_durably(file(0, "index"), shifted);
        let params =
            OpenParams { clean: true, recovery_point: Some(end), ..params(config.clone()) };
        let mut driver = open(&world, params);
        for at in 0..end.get() {
            let located = driver.locate(offset(at), 99).unwrap();
            let Located::Range(range) = located else { panic!("{shift}, {at}: {located:?}") };
            let found = driver.read(range.file.id(), range.pos, range.len as u32).unwrap();
            assert_eq!(
                ringlog_engine::format::batch::parse_header(&found).unwrap().base_offset,
                at
            );
        }
        assert_eq!(driver.log.damage().0, 0, "{shift}");
        world.kill();
    }
    world.write_file_durably(file(0, "index"), index);
    for (byte, value) in [(0, 1), (7, 200), (6, 1), (8, 1)] {
        let mut bad = log.clone();
        bad[fourth + byte] = value;
        world.write_file_durably(file(0, "log"), bad);
        let params =
            OpenParams { clean: true, recovery_point: Some(end), ..params(config.clone()) };
        let mut driver = open(&world, params);
        let mut lost = Vec::new();
        for at in 0..end.get() {
            match driver.locate(offset(at), 99).unwrap() {
                Located::Range(_) => {}
                Located::Corrupt { pos, .. } => {
                    assert_eq!(pos, fourth as u64);
                    lost.push(at);
                }
                other => panic!("{byte}, {at}: {other:?}"),
            }
        }
        assert!(lost.contains(&3) && lost.len() <= 2, "{byte}: up to an indexed batch: {lost:?}");
        world.kill();
        world.write_file_durably(log_dir().join(damage::FILE_NAME), b"0\n0\n".to_vec());
    }
}

/// The file of a sealed segment is missing. Readers are told that its records are lost, instead of
/// being led past them. The segment's index proves that it existed, and stays.
#[test]
fn readers_are_told_of_a_missing_segment() {
    let world = world(1);
    let config = LogConfig { segment_bytes: 400, ..config() };
    let mut driver = Driver::fresh(&world, config.clone());
    for _ in 0..24 {
        driver.append_acked(&batch(&[&[b'v'; 60]], Codec::None, 1), AckLevel::Durable).unwrap();
    }
    driver.settle().unwrap();
    let end = driver.log.high_watermark();
    driver.stop().unwrap();
    let mut bases: Vec<i64> =
        (0..end.get()).filter(|b| world.read_file(file(*b, "log")).is_some()).collect();
    assert!(bases.len() > 4, "{bases:?}");
    let (gone, next) = (bases.remove(2), bases[2]);
    let kept = world.read_file(file(gone, "log")).unwrap();
    let mut io = world.engine();
    let mut fs = BlockingFs::new(&mut io, Pool::new(1 << 20));
    fs.unlink(&file(gone, "log")).unwrap();
    fs.sync_dir(&log_dir()).unwrap();
    for clean in [true, false, true] {
        let params = OpenParams { clean, recovery_point: Some(end), ..params(config.clone()) };
        let (mut driver, said) = warnings(|| open(&world, params));
        let name = format!("{gone:020}.log");
        assert!(said.iter().any(|line| line.contains(&name)), "{said:?}");
        assert_eq!(driver.log.damage(), (1, offset(gone)));
        for at in 0..end.get() {
            match driver.locate(offset(at), 99).unwrap() {
                Located::Corrupt { first, next: behind, path, .. } => {
                    assert!((gone..next).contains(&at), "{at}");
                    assert_eq!((first, behind), (offset(gone), offset(next)));
                    assert!(path.ends_with(&name), "{}", path.display());
                }
                Located::Range(_) => assert!(!(gone..next).contains(&at), "{at}"),
                other => panic!("{at}: {other:?}"),
            }
        }
        driver.stop().unwrap();
    }
    // Once the file is back, the segment is served as before.
    world.write_file_durably(file(gone, "log"), kept);
    let mut driver =
        open(&world, OpenParams { clean: true, recovery_point: Some(end), ..params(config) });
    assert_eq!(driver.log.damage().0, 0);
    assert_eq!(values(&mut driver).len(), 24);
}

#[test]
fn a_garbled_list_of_damage_is_made_anew() {
    let world = world(1);
    damaged(&world);
    let driver = open(&world, at_point(5));
    driver.stop().unwrap();
    let path = log_dir().join(damage::FILE_NAME);
    let list = world.durable_file(&path).expect("written, and synced");
    world.write_file_durably(&path, b"\xffnonsense".to_vec());
    let mut driver = open(&world, at_point(11));
    assert_eq!(lost(&mut driver), [2, 3]);
    assert_eq!(world.durable_file(&path).unwrap(), list);
}

/// When a segment is deleted, its entries in the list of damage go with it.
#[test]
fn damage_is_forgotten_with_its_segment() {
    let world = world(1);
    damaged(&world);
    let driver = open(&world, at_point(5));
    driver.stop().unwrap();
    for kind in ["log", "index", "timeindex"] {
        world.write_file_durably(file(0, kind), Vec::new());
    }
    let gone = OpenParams { log_start: Some(offset(10)), ..clean() };
    let driver = open(&world, gone);
    assert_eq!(driver.log.damage().0, 0);
    assert!(world.read_file(log_dir().join(damage::FILE_NAME)).is_none());
}

/// The header of a batch is damaged after the log was closed. The error covers the offsets up to
/// the next batch in the index, and reading continues there.
#[test]
fn a_damaged_header_costs_no_more_than_up_to_the_next_indexed_batch() {
    let world = world(1);
    let config = LogConfig { segment_bytes: 1_500, tail_batches_max: 1, ..config() };
    let mut driver = Driver::fresh(&world, config.clone());
    for _ in 0..24 {
        driver.append_acked(&batch(&[&[b'v'; 60]], Codec::None, 1), AckLevel::Durable).unwrap();
    }
    driver.settle().unwrap();
    driver.stop().unwrap();
    let mut log = world.read_file(file(0, "log")).unwrap();
    let batch_len = log.len() / driver_batches(&log);
    log[3 * batch_len + 16] = 9; // damages the magic byte of the fourth batch
    world.write_file_durably(file(0, "log"), log);
    let mut driver = Driver::start(&world, config).unwrap();
    let mut next = offset(3);
    let mut answers = 0;
    while let Located::Corrupt { first, next: behind, pos, .. } = driver.locate(next, 99).unwrap() {
        assert_eq!((first, pos), (next, 3 * batch_len as u64));
        (next, answers) = (behind, answers + 1);
    }
    assert_eq!(answers, 1, "one answer leads behind the damage");
    assert!(next <= offset(6), "not the whole segment is given up: {next}");
    assert!(matches!(driver.locate(offset(2), 99).unwrap(), Located::Range(_)));
}

/// A base offset is higher than those of the next segment. That batch is damaged, not the next
/// segment.
#[test]
fn a_base_offset_past_the_next_segment_costs_one_batch() {
    for clean in [true, false] {
        let world = world(1);
        let mut batches: Vec<_> = (0..5).map(|i| stored(i * 2, 0, &[b"one", b"two"])).collect();
        assign(&mut batches[4], 12, 0).unwrap();
        plant(&world, 0, batches.concat());
        plant(&world, 10, stored(10, 0, &[b"ten"]));
        plant(&world, 20, stored(20, 0, &[b"twenty"]));
        world.write_file_durably(file(15, "index"), vec![0; 8]);
        let mut driver = open(&world, OpenParams { clean, ..at_point(21) });
        assert_eq!(driver.report.cuts, []);
        for (at, is_lost) in [(7, false), (8, true), (9, true), (10, false), (20, false)] {
            let located = driver.locate(offset(at), 99).unwrap();
            assert_eq!(matches!(located, Located::Corrupt { .. }), is_lost, "{at}: {located:?}");
        }
    }
}

/// An index without its log file says that a segment is missing. If the log ends before it, new
/// records get those offsets, and readers get the new records.
#[test]
fn records_appended_at_the_offsets_of_a_missing_segment_are_served() {
    let world = world(1);
    plant(&world, 0, stored(0, 0, &[b"one", b"two"]));
    world.write_file_durably(file(2, "index"), vec![0; 8]);
    plant(&world, 40, stored(40, 0, &[b"behind a gap"]));
    let mut driver = open(&world, at_point(2));
    driver.append_acked(&batch(&[b"new"], Codec::None, 1), AckLevel::Durable).unwrap();
    let located = driver.locate(offset(2), 99).unwrap();
    assert!(matches!(located, Located::Range(_)), "{located:?}");
    driver.stop().unwrap();
    assert_eq!(values(&mut open(&world, clean())), ["one", "two", "new"]);
}

/// The list of damage must be readable at the next start, whatever offsets the damaged bytes claim.
#[test]
fn the_list_of_damage_stays_readable_whatever_offsets_batches_claim() {
    let world = world(1);
    let batches: Vec<_> = (10..15).map(|i| stored(i, 0, &[b"value"])).collect();
    plant(&world, 10, batches.concat());
    plant(&world, 15, stored(15, 0, &[b"last"]));
    open(&world, at_point(16)).stop().unwrap();
    let len = batches[0].len();
    let mut log = batches.concat();
    // This puts in a whole message of the oldest format with offset 0, and then bytes that are no
    // header.
    let mut old = [&[0; 8], &(len as u32 - 12).to_be_bytes()[..], &[0; 6], &[255; 4]].concat();
    old.extend((len as u32 - 26).to_be_bytes());
    log[len..len + old.len()].copy_from_slice(&old);
    log[2 * len..].fill(0);
    world.write_file_durably(file(10, "log"), log);
    let mut driver = open(&world, clean());
    for at in 10..16 {
        driver.locate(offset(at), 99).unwrap();
    }
    assert!(driver.log.damage().0 > 0);
    driver.settle().unwrap();
    driver.stop().unwrap();
    let list = world.read_file(log_dir().join(damage::FILE_NAME)).unwrap();
    assert!(damage::parse(&list).is_ok(), "{}", String::from_utf8_lossy(&list));
}

/// A garbled transaction index is rebuilt even if its segment is damaged. Otherwise every start
/// would read the whole segment.
#[test]
fn a_garbled_transaction_index_is_rebuilt_despite_damage() {
    let world = world(1);
    damaged(&world);
    world.write_file_durably(file(0, "txnindex"), vec![9; 68]);
    open(&world, at_point(5)).stop().unwrap();
    let mut driver = open(&world, clean());
    assert!(driver.report.scanned_bytes < 200, "{}", driver.report.scanned_bytes);
    assert_eq!(lost(&mut driver), [2, 3]);
}

/// No batch follows to contradict it, but the recovery point does. New records continue at the
/// right offset.
#[test]
fn a_last_base_offset_that_is_too_high_costs_one_batch() {
    for (ahead, clean) in [9, 100, 1 << 40].into_iter().flat_map(|it| [(it, true), (it, false)]) {
        let world = world(1);
        let mut batches: Vec<_> = (0..5).map(|i| stored(i * 2, 0, &[b"one", b"two"])).collect();
        plant(&world, 0, batches.concat());
        open(&world, at_point(10)).stop().unwrap();
        assign(&mut batches[4], ahead, 0).unwrap();
        world.write_file_durably(file(0, "log"), batches.concat());
        let mut driver = open(&world, OpenParams { clean, ..at_point(10) });
        assert_eq!(driver.log.damage(), (1, offset(8)), "{ahead}, {clean}");
        assert_eq!(driver.log.high_watermark(), offset(10));
        let new = batch(&[b"new"], Codec::None, 1);
        assert_eq!(driver.append(&new, AckLevel::Durable).unwrap().1.base_offset, offset(10));
    }
}

/// The next batch would end at the recovery point if it took the damaged one's place.
#[test]
fn a_batch_after_damage_is_not_taken_for_one_with_a_wrong_base_offset() {
    let world = world(1);
    let mut batches: Vec<_> = (0..6).map(|i| stored(i * 2, 0, &[b"one", b"two"])).collect();
    batches[1][70] ^= 4;
    plant(&world, 0, batches.concat());
    assert_eq!(lost(&mut open(&world, at_point(4))), [2, 3]);
}

/// Recovery does not read the second segment, so only the recovery point says that it was flushed.
#[test]
fn a_checkpoint_during_the_rebuild_of_an_old_index_does_not_make_damage_a_torn_tail() {
    let world = world(1);
    for base in [0, 20, 40] {
        let batches = (0..10).flat_map(|i| stored(base + i * 2, 0, &[b"one", b"two"]));
        plant(&world, base, batches.collect());
    }
    open(&world, params(config())).stop().unwrap();
    let mut broken = world.read_file(file(20, "log")).unwrap();
    broken[70] ^= 4;
    world.write_file_durably(file(20, "log"), broken);
    world.write_file_durably(file(0, "index"), b"short".to_vec());
    Driver::start(&world, config()).unwrap().checkpoint().unwrap();
    world.power_cut();
    let driver = Driver::start(&world, config()).unwrap();
    assert_eq!((&driver.report.cuts[..], driver.log.high_watermark()), (&[][..], offset(60)));
}
