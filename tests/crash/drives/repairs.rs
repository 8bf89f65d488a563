//! A repair gives up the damaged batches and no others, whenever the power is cut.

use std::collections::BTreeSet;
use std::rc::Rc;

use ringlog_engine::format::batch::scan;
use ringlog_engine::format::damage::Suspect;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::stats::{RemoteRequest, RemoteResponse};
use ringlog_wire::types::Micros;

use super::contents::{BatchName, Contents, batches_in};
use super::site::{Ending, Site, write};
use crate::support::simulated::Patience;

fn repair(site: &Site, partition: &str, accepts_loss: bool) -> Result<bool, String> {
    site.operator(accepts_loss).repair(&site.dir_of(partition), Some(partition))
}

#[test]
fn the_loss_of_any_batch_or_marker_changes_the_outcome_of_no_transaction() {
    let (site, before) = Site::filled(false, Ending::Stop);
    let all = site.segments("kept-0");
    for (path, content) in [&all[1], all.last().unwrap()] {
        for batch in scan(content) {
            let (site, pos) = (site.copy(0), batch.pos + batch.bytes.len() / 2);
            println!("{path:?}: {:?}", batch.header);
            // One wrong bit in a marker would be corrected.
            assert!(site.world.flip(path, pos as u64, 6));
            let damaged = site.world.read_file(path);
            assert_eq!(repair(&site, "kept-0", false), Err("a loss".into()));
            assert_eq!(site.world.read_file(path), damaged);
            assert_eq!(repair(&site, "kept-0", true), Ok(false));
            let kept = &damaged.unwrap()[batch.pos..][..batch.bytes.len()];
            assert!(site.files().values().any(|side_file| side_file == kept));
            site.healthy_contents().assert_keeps(&before, &batches_in(path, content, pos..pos + 1));
        }
    }
}

/// Flips a bit and spoils a sector in two segments. Returns the batches that this hits.
fn wear(site: &Site, partition: &str) -> BTreeSet<BatchName> {
    let [(first, flipped), (second, spoiled), _active] =
        &site.segments(partition)[..].last_chunk().unwrap().clone();
    assert!(site.world.flip(first, 100, 1) && site.world.spoil(second, 4096));
    &batches_in(first, flipped, 100..101) | &batches_in(second, spoiled, 4096..8192)
}

#[test]
fn a_repair_takes_the_copy_in_the_bucket_and_then_loses_nothing() {
    let (site, before) = Site::filled(true, Ending::Stop);
    let intact = site.segments("kept-0");
    wear(&site, "kept-0");
    assert_eq!(repair(&site, "kept-0", false), Ok(false));
    assert!(site.segments("kept-0") == intact);
    site.healthy_contents().assert_keeps(&before, &BTreeSet::new());
}

#[test]
fn a_cut_at_any_point_of_a_repair_loses_nothing_more() {
    for (has_bucket, ending, partition) in [
        (false, Ending::Stop, "kept-0"),
        (false, Ending::Kill, "t-1"),
        (true, Ending::Kill, "kept-0"),
    ] {
        let (site, before) = Site::filled(has_bucket, ending);
        let damaged = wear(&site, partition);
        for steps in 0.. {
            println!("{partition} after {ending:?}: cut after {steps}");
            let site = site.copy(steps);
            site.world.cut_after(steps);
            let is_done = repair(&site, partition, true).is_ok() && !site.world.stopped();
            site.world.power_cut();
            // A server may also be started on the unfinished repair.
            if steps % 2 == 1 {
                site.stop(site.start().unwrap());
            }
            // The first run may know only some of the damage, or have to wait for the journal.
            if repair(&site, partition, true).unwrap() {
                site.stop(site.start().unwrap());
            }
            repair(&site, partition, true).unwrap();
            let lost = if has_bucket { &BTreeSet::new() } else { &damaged };
            site.healthy_contents().assert_keeps(&before, lost);
            if is_done {
                assert!(steps > 10);
                break;
            }
        }
    }
}

#[test]
fn the_cleaner_lists_the_damage_that_it_meets_and_continues_after_the_repair() {
    let (site, _) = Site::filled(false, Ending::Stop);
    let (path, _) = site.segments("t-1").into_iter().nth_back(1).unwrap();
    let bytes = |site: &Site| site.segments("t-1").iter().map(|it| it.1.len()).sum::<usize>();
    let uncleaned = bytes(&site);
    assert!(site.world.flip(&path, 200, 1));
    let mut server = site.start().unwrap();
    site.clean(&mut server);
    let first: i64 = path.file_stem().unwrap().to_str().unwrap().parse().unwrap();
    let failures = Contents::read(&site, &mut server).failures();
    assert!(
        matches!(&failures[..], [(name, at)] if name == "t-1" && (first..first + 3).contains(at))
    );

    site.stop(server);
    assert_eq!(site.operator(true).repair(&site.dir_of("t-1"), None), Ok(false));
    let mut server = site.start().unwrap();
    site.clean(&mut server);
    assert_eq!(Contents::read(&site, &mut server).failures(), []);
    assert!(bytes(&site) < uncleaned * 2 / 3, "{} of {uncleaned}", bytes(&site));
}

#[test]
fn a_corrupt_segment_is_not_evicted_and_so_can_be_repaired() {
    let (site, _) = Site::filled(true, Ending::Stop);
    let (path, _) = site.segments("kept-0").remove(0);
    assert!(site.world.flip(&path, 100, 1));
    let report = Suspect::in_file(&path, 100..101).unwrap().file_name();
    site.world.write_file_durably(path.with_file_name(report), []);
    let mut server = site.start().unwrap();
    site.run(&mut server, write(Rc::clone(&site.network), 2, 30));
    site.wait(&mut server, Micros::from_ms(600));
    assert_eq!(site.segments("kept-0")[0].0, path);
    site.stop(server);
    assert_eq!(repair(&site, "kept-0", false), Ok(false));
    let mut server = site.start().unwrap();
    site.wait(&mut server, Micros::from_ms(600));
    assert_ne!(site.segments("kept-0")[0].0, path);
}

#[test]
fn damage_that_came_before_the_upload_leaves_no_trace_in_the_bucket_after_a_copy_from_a_backup() {
    [0, 1].into_iter().for_each(damage_before_the_upload);
}

fn damage_before_the_upload(segments_from_the_end: usize) {
    let site = Site::filled(true, Ending::Stop).0.copy(0);
    let (bucket, mut server) = (site.bucket.as_ref().unwrap(), site.start().unwrap());
    site.wait(&mut server, Micros::from_ms(300));
    bucket.refuse_writes(true);
    site.run(&mut server, write(Rc::clone(&site.network), 2, 30));
    site.wait(&mut server, Micros::from_ms(1000));
    let (path, _) = site.segments("kept-0").into_iter().nth_back(segments_from_the_end).unwrap();
    assert!(site.world.flip(&path, 200, 1));
    bucket.refuse_writes(false);
    site.wait(&mut server, Micros::from_ms(20_000));
    site.run(&mut server, write(Rc::clone(&site.network), 2, 30));
    site.stop(server);

    assert!(site.world.flip(&path, 200, 1));
    let mut server = site.start().unwrap();
    site.wait(&mut server, Micros::from_ms(5000));
    site.stop(server);
    assert_eq!(site.world.read_file(&path), None, "it is evicted");
    site.healthy_contents();
}

#[test]
fn a_repair_moves_no_batch_that_the_journal_of_another_directory_will_write() {
    let (site, _) = Site::filled(false, Ending::Kill);
    let site = site.copy(0);
    let to = site.dirs.iter().find(|dir| **dir != site.dir_of("t-0")).unwrap();
    let (mut io, from) = (site.world.engine(), site.dir_of("t-0").join("t-0"));
    BlockingFs::new(&mut io, Pool::new(1 << 20)).rename(&from, &to.join("t-0")).unwrap();
    let (path, intact) = site.segments("t-0").pop().unwrap();
    assert!(site.world.spoil(&path, 0));
    assert_eq!(repair(&site, "t-0", true), Ok(true));
    assert_eq!(site.world.read_file(&path).unwrap().len(), intact.len());
}

#[test]
fn an_unreadable_segment_does_not_stop_the_copy_of_other_partitions() {
    let site = Site::filled(true, Ending::Stop).0.copy(0);
    let (bucket, mut server) = (site.bucket.as_ref().unwrap(), site.start().unwrap());
    site.wait(&mut server, Micros::from_ms(300));
    bucket.refuse_writes(true);
    site.run(&mut server, write(Rc::clone(&site.network), 2, 30));
    site.wait(&mut server, Micros::from_ms(300));
    assert!(site.world.spoil(site.segments("kept-0").into_iter().nth_back(1).unwrap().0, 0));
    bucket.refuse_writes(false);
    let mut patience = Patience::default();
    loop {
        let body = server.call_control(&RemoteRequest { topic: "" }).unwrap().ok().unwrap();
        let rows = RemoteResponse::parse(&body).unwrap().partitions;
        if rows.iter().all(|row| (row.copied_end == row.end) == (row.topic != "kept")) {
            return assert!(rows.len() > 1);
        }
        patience.wait(&site.world);
    }
}
