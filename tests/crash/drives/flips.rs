//! Flips a bit in each field of a batch and of each kind of marker, and deletes and shortens
//! segments. No consumer gets a wrong record or misses one in silence, and a copy restores all.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;

use ringlog_engine::format::batch::{RECORDS, scan};
use ringlog_engine::format::marker::Marker;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;

use super::contents::{Contents, batches_in};
use super::site::{Ending, Site};

const PARTITION: &str = "kept-0";

/// The last byte of each field of a header, the first of those that no checksum covers, and a
/// marker's type, which in other batches is a byte of the first record.
const BYTES: [usize; 17] = [0, 7, 8, 11, 12, 15, 16, 20, 22, 26, 34, 42, 50, 52, 56, 60, 69];

#[derive(Copy, Clone, Debug, PartialEq)]
enum Remedy {
    CopyBack,
    Repair,
}

#[test]
fn after_a_stop_no_flipped_bit_reaches_a_consumer_and_a_copy_restores_the_log() {
    sweep(false, Ending::Stop);
}

#[test]
fn after_a_kill_no_flipped_bit_reaches_a_consumer_and_a_copy_restores_the_log() {
    sweep(false, Ending::Kill);
}

#[test]
fn with_a_bucket_no_flipped_bit_reaches_a_consumer_and_a_repair_restores_the_log() {
    sweep(true, Ending::Kill);
}

/// By default each flip gets one of the combinations of a start and a remedy, in turn.
/// `RINGLOG_SEEDS` gives it all, with that many of its byte's bits.
fn sweep(has_bucket: bool, ending: Ending) {
    let (site, before) = Site::filled(has_bucket, ending);
    let site = site.copy(0);
    if ending == Ending::Kill {
        // The journal would write the last batches again.
        site.operator(false).repair(&site.dir_of(PARTITION), None).unwrap();
    }
    let bits = std::env::var("RINGLOG_SEEDS").map_or(0, |bits| bits.parse().unwrap()).min(8);
    let (segments, mut turn) = (site.segments(PARTITION), 0);
    for (path, intact) in segments.last_chunk::<2>().unwrap() {
        for outcome in [None, Some(true), Some(false)] {
            let of_kind = |batch: &_| outcome_of(batch) == outcome;
            let batch = scan(intact).filter(|it| it.pos > 0).find(|it| of_kind(&it.bytes)).unwrap();
            for pos in BYTES.map(|byte| batch.pos + byte) {
                turn += 1;
                for case in if bits == 0 { turn..turn + 1 } else { 0..4 * bits } {
                    let (site, mask) = (site.copy(0), 1 << (case / 4 % 8));
                    println!("{path:?}: bit {mask} at {pos}, in {:?}", batch.header);
                    assert!(site.world.flip(path, pos as u64, mask));
                    let damage = batch.pos..batch.pos + batch.bytes.len();
                    undo(&site, &before, (path, intact), damage, case);
                }
            }
        }
    }
}

fn outcome_of(batch: &&[u8]) -> Option<bool> {
    let header = scan(batch).next()?.header;
    Some(Marker::decode(&header, &batch[RECORDS..])?.0.commit)
}

#[test]
fn no_deleted_or_shortened_segment_passes_for_a_gap_and_a_copy_restores_the_log() {
    for (has_bucket, ending) in [(false, Ending::Stop), (true, Ending::Stop), (false, Ending::Kill)]
    {
        let (site, before) = Site::filled(has_bucket, ending);
        let (path, intact) = site.segments(PARTITION).into_iter().nth_back(1).unwrap();
        let second = scan(&intact).nth(1).unwrap().pos;
        for len in [None, Some(0), Some(second), Some(second + 30), Some(intact.len() - 1)] {
            for case in 0..4 {
                println!("{len:?} of {path:?} after {ending:?}, case {case}");
                let site = site.copy(0);
                match len {
                    Some(len) => site.world.write_file_durably(&path, &intact[..len]),
                    None => BlockingFs::new(&mut site.world.engine(), Pool::new(1 << 20))
                        .unlink(&path)
                        .unwrap(),
                }
                undo(&site, &before, (&path, &intact), len.unwrap_or(0)..intact.len(), case);
            }
        }
    }
}

#[test]
fn a_segment_that_is_deleted_with_all_its_files_shows_no_aborted_record() {
    let (site, before) = Site::filled(false, Ending::Stop);
    let (path, intact) = site.segments(PARTITION).into_iter().nth_back(1).unwrap();
    let (mut io, pool) = (site.world.engine(), Pool::new(1 << 20));
    let mut fs = BlockingFs::new(&mut io, pool);
    for extension in ["log", "index", "timeindex", "txnindex", "snapshot"] {
        fs.unlink(&path.with_extension(extension)).unwrap();
    }
    undo(&site, &before, (&path, &intact), 0..intact.len(), 1);
}

#[test]
fn a_segment_with_listed_damage_that_is_emptied_loses_no_record_in_silence() {
    let (site, before) = Site::filled(true, Ending::Stop);
    let (path, intact) = site.segments(PARTITION).into_iter().nth_back(1).unwrap();
    assert!(site.world.flip(&path, 30, 1));
    let mut server = site.start().unwrap();
    assert_ne!(Contents::read(&site, &mut server).failures(), []);
    site.stop(server);
    site.world.write_file_durably(&path, []);
    undo(&site, &before, (&path, &intact), 0..intact.len(), 3);
}

#[test]
fn unused_space_behind_a_damaged_last_batch_is_no_damage_after_a_copy() {
    let site = Site::filled(false, Ending::Stop).0.copy(0);
    let before = site.copy(0).healthy_contents();
    let (path, intact) = site.segments(PARTITION).pop().unwrap();
    site.world.write_file_durably(&path, [&intact[..], &[0; 500]].concat());
    for _ in ["the damage", "the copy"] {
        assert!(site.world.flip(&path, intact.len() as u64 - 3, 6));
        site.stop(site.start().unwrap());
    }
    assert!(site.world.read_file(&path).unwrap() == intact);
    site.healthy_contents().assert_keeps(&before, &BTreeSet::new());
}

/// The `case` says whether a server runs first, and chooses the remedy.
fn undo(
    site: &Site,
    before: &Contents,
    (path, intact): (&Path, &[u8]),
    damage: Range<usize>,
    case: usize,
) {
    let (has_start, remedy) = (case % 2 == 1, [Remedy::CopyBack, Remedy::Repair][case / 2 % 2]);
    println!("a start: {has_start}, {remedy:?}");
    if has_start {
        let mut server = site.start().unwrap();
        let contents = Contents::read(site, &mut server);
        contents.assert_keeps(before, &BTreeSet::from_iter(contents.failures()));
        site.stop(server);
    }
    let repair =
        |accepts_loss| site.operator(accepts_loss).repair(&site.dir_of(PARTITION), Some(PARTITION));
    let mut lost = BTreeSet::new();
    if remedy == Remedy::CopyBack {
        site.world.write_file_durably(path, intact);
    } else if repair(false) != Ok(false) {
        assert!(site.bucket.is_none(), "the bucket has a copy");
        assert_eq!(repair(true), Ok(false));
        lost = batches_in(path, intact, damage);
    }
    site.healthy_contents().assert_keeps(before, &lost);
}
