//! The chunk cache: its bound, prefetching, and files that are lost.

use ringlog_engine::messages::downloads::Download;

use super::tiered::{Layout, Tiered, deferrable, offsets, stored};
use crate::shard::harness::Wire;
use crate::shard::part;

fn with_room_for(chunks: u64) -> Tiered {
    let cache_bytes = chunks * 2 * stored(0, &[0]).len() as u64;
    Tiered::start(&Layout { cache_bytes, ..Layout::plain() })
}

fn read_chunk(tiered: &mut Tiered, offset: i64) {
    let response = tiered.call(&deferrable(&[part(tiered.tiered, offset, 1 << 20)]));
    assert_eq!(offsets(&response), [Ok(vec![offset, offset + 1])]);
}

#[test]
fn a_sequential_reader_is_prefetched_for_across_segments_even_in_a_full_cache() {
    let mut tiered = with_room_for(6);
    read_chunk(&mut tiered, 0);
    assert_eq!(tiered.ordered, 2, "a single read prefetches nothing");
    for offset in (2..32).step_by(2) {
        read_chunk(&mut tiered, offset);
    }
    let counters = tiered.server.counters();
    assert_eq!((tiered.ordered, counters.remote_cache_misses), (4 + 16, 2));
    assert_eq!(counters.remote_downloaded_bytes, counters.remote_fetch_bytes);
}

#[test]
fn a_cached_chunk_is_not_downloaded_again_and_the_least_recently_used_one_goes() {
    let mut tiered = with_room_for(2);
    for offset in [0, 4, 0, 12, 0] {
        read_chunk(&mut tiered, offset);
    }
    let counters = tiered.server.counters();
    assert_eq!((counters.remote_cache_misses, counters.remote_cache_hits), (3, 2));
}

#[test]
fn more_readers_than_room_take_turns_within_the_limit() {
    let mut tiered = with_room_for(2);
    let mut readers: Vec<(i64, Wire)> =
        (0..8).map(|at| (at * 4, tiered.server.connect())).collect();
    for (offset, wire) in &mut readers {
        wire.send(&deferrable(&[part(tiered.tiered, *offset, 1)]));
    }
    for round in 0..20 {
        tiered.run_ms(if round < 8 { 10 } else { 300 });
        assert!(round >= 8 || tiered.ordered <= 4 + 2, "a reader has no time to finish its chunk");
        let chunks =
            tiered.in_flight.iter().filter(|(one, _)| matches!(one, Download::Chunk { .. }));
        assert!(chunks.count() + tiered.cached().len() <= 2);
        tiered.deliver();
    }
    for (offset, wire) in &mut readers {
        assert_eq!(offsets(&wire.poll().unwrap()), [Ok(vec![*offset])]);
    }
    assert_eq!(tiered.ordered, 4 + 8, "no chunk was evicted before it was read");
}

#[test]
fn a_cached_file_that_is_lost_or_truncated_is_downloaded_again() {
    let mut tiered = with_room_for(9);
    let parts = [part(tiered.tiered, 0, 1 << 20), part(tiered.twin, 39, 1 << 20)];
    for _ in 0..2 {
        tiered.call(&deferrable(&parts));
    }
    tiered.deliver();
    assert_eq!(tiered.cached().len(), 1);
    tiered.lose_cache();
    read_chunk(&mut tiered, 0);

    tiered.truncate_cache();
    let (_, message) = offsets(&tiered.call(&deferrable(&parts[..1]))).remove(0).unwrap_err();
    assert!(message.contains("unreadable"), "{message}");
    read_chunk(&mut tiered, 0);
}

#[test]
fn a_slow_reader_loses_no_prefetched_chunk() {
    let mut tiered = with_room_for(6);
    for offset in (0..32).step_by(2) {
        read_chunk(&mut tiered, offset);
        tiered.deliver();
        tiered.run_ms(20_000);
    }
    let counters = tiered.server.counters();
    assert_eq!(counters.remote_downloaded_bytes, counters.remote_fetch_bytes);
}

#[test]
fn on_a_slow_line_a_chunk_shares_it_with_at_most_one_other() {
    let mut tiered = with_room_for(100);
    for offset in (0..32).step_by(2) {
        tiered.wire.send(&deferrable(&[part(tiered.tiered, offset, 1 << 20)]));
        while tiered.wire.poll().is_none() {
            tiered.run_ms(0);
            tiered.run_ms(3000);
            assert!(tiered.in_flight.len() <= 2, "{} at offset {offset}", tiered.in_flight.len());
            tiered.deliver();
        }
    }
}

#[test]
fn a_chunk_that_nobody_reads_leaves_the_drive_of_an_idle_server() {
    let mut tiered = with_room_for(100);
    (0..32).step_by(2).for_each(|offset| read_chunk(&mut tiered, offset));
    tiered.run_ms(400_000);
    read_chunk(&mut tiered, 0);
    assert_eq!(tiered.cached().len(), 16);
    tiered.run_ms(201_000);
    assert_eq!(tiered.cached().len(), 1);
    tiered.run_ms(400_000);
    assert_eq!(tiered.cached().len(), 0);
    read_chunk(&mut tiered, 0);
}

#[test]
fn the_cache_gives_way_when_the_disk_fills_up() {
    let mut tiered = with_room_for(100);
    (0..32).step_by(2).for_each(|offset| read_chunk(&mut tiered, offset));
    assert_eq!(tiered.cached().len(), 16);
    tiered.server.world.faults(|faults| faults.space_bytes = Some(0));
    (0..5).for_each(|_| tiered.run_ms(2000));
    assert!(tiered.cached().len() <= 4, "{:?}", tiered.cached());
    read_chunk(&mut tiered, 0);
}
