//! Finding what a fetch asks for: one lookup in the log of each of its partitions, in their order.
//!
//! A lookup never waits. It says what it wants to read or open next. This file submits that, and
//! the lookup goes on when it has completed.
//!
//! ```text
//! each part is looked up -> enough records? -> the reply
//!                           too few?        -> `wait.rs`
//! ```

use super::aborted::why_lost;
use super::reply::Source;
use super::request::{AskPart, Fetch, Found, NextPart, Phase};
use super::{Came, Fetches};
use crate::errors::ErrorCode;
use crate::io::{Io, Op};
use crate::log::{
    AbortedList, AbortedLookup, CommittedLookup, Diverged, Located, LostIndex, OffsetLookup,
    Partition, Step, TimeLookup, Timed, View,
};
use crate::protocol::error::Detail;
use crate::shard::ColdReads;
use crate::shard::answer::Answer;
use crate::shard::context::{Context, Lent};
use crate::shard::histograms::Stage;
use crate::shard::label::Label;
use crate::shard::partitions::watchers::LogOffsets;
use crate::types::Offset;

/// Reads from the page cache that a lookup may do before other requests are served. Each costs less
/// than another turn of the shard.
const READS_AT_ONCE_MAX: usize = 8;

impl Fetches {
    pub(super) fn step_fetch<I: Io>(
        &mut self,
        lent: &mut Lent<'_, I>,
        id: u32,
        fetch: &mut Fetch,
        came: Option<Came>,
    ) -> Option<Answer> {
        match fetch.phase {
            Phase::New => {
                if let Some(refusal) = self.begin(lent, id, fetch) {
                    return Some(refusal);
                }
            }
            Phase::Reading { .. } => return self.fill(lent, id, fetch, came?),
            Phase::WaitsForDisk { at, have } => return self.read_part(lent, id, fetch, at, have),
            Phase::WaitsForMemory => return self.reply(lent, id, fetch),
            Phase::Locating | Phase::Probing | Phase::WaitsForRecords => {}
        }
        let (now, mut came) = (lent.cx.events.now(), came);
        loop {
            if !matches!(fetch.phase, Phase::Locating) {
                if !self.probe(lent, id, fetch, came.take()) {
                    return None;
                }
                fetch.restart(now);
            }
            while self.has_next_part(lent, fetch) {
                let found = locate(lent, id, fetch, came.take())?;
                fetch.push(found);
            }
            if fetch.is_enough(now) {
                break;
            }
            self.park(lent, id, fetch);
        }
        fetch.located = now;
        lent.cx.figures.time(Stage::Lookup, now.since(fetch.began));
        self.reply(lent, id, fetch)
    }

    /// A session supplies its parts one by one, so that a full reply can leave the rest alone.
    fn has_next_part<I: Io>(&mut self, lent: &Lent<'_, I>, fetch: &mut Fetch) -> bool {
        if fetch.parts_found() < fetch.ask.parts.len() {
            return true;
        }
        let is_full = fetch.is_full();
        let Some(envelope) = &mut fetch.ask.kafka else { return false };
        let part = envelope.next_session_part(&lent.cx, &mut self.sessions, is_full);
        fetch.ask.parts.extend(part);
        part.is_some()
    }
}

/// Looks up the next part of a fetch. `None`: the lookup waits for what it asked for.
#[inline]
pub(super) fn locate<I: Io>(
    lent: &mut Lent<'_, I>,
    id: u32,
    fetch: &mut Fetch,
    came: Option<Came>,
) -> Option<Found> {
    let next = fetch.next_part().expect("a part is left to look up");
    if fetch.lookup.is_none() && fetch.committed.is_none() {
        lent.cx.figures.count(|sum| sum.fetch_lookups += 1);
        let log = lent.partitions.log(next.part.handle);
        if let Some(found) = log.and_then(|log| without_records(log, next, fetch.ask.view)) {
            return Some(found);
        }
    }
    search(lent, id, fetch, next, came)
}

/// The result for a part that gets neither records nor an error, which the log's offsets decide.
/// This is the case for most parts of a large fetch.
#[inline]
fn without_records(log: &Partition, next: NextPart, view: View) -> Option<Found> {
    let NextPart { part, max_bytes, whole_first } = next;
    let offsets = LogOffsets::of(log);
    let has_records = part.offset < offsets.end(view);
    let is_empty = (!has_records || (max_bytes == 0 && !whole_first))
        && (offsets.start..=offsets.high_watermark).contains(&part.offset)
        && log.diverged(Offset::new(part.offset)?, part.last_epoch).is_none();
    is_empty.then_some(Found::Empty { offsets, limited: has_records })
}

fn search<I: Io>(
    lent: &mut Lent<'_, I>,
    id: u32,
    fetch: &mut Fetch,
    next: NextPart,
    came: Option<Came>,
) -> Option<Found> {
    let (cx, part) = (&mut lent.cx, next.part);
    let looked = lent.partitions.with(part.handle, |partition| {
        let log = partition.log();
        let (at, step) = (fetch.parts_found(), next_step(cx, fetch, next, log, came));
        if let (Some(envelope), Some(lookup), Ok(Step::Ready(_)), Phase::Locating) =
            (&mut fetch.ask.kafka, &fetch.committed, &step, &fetch.phase)
        {
            envelope.add_aborted(at, lookup.aborted());
        }
        (step, LogOffsets::of(log))
    });
    let Some((step, offsets)) = looked else {
        let (code, message, detail) =
            lent.partitions.not_here(part.handle, cx.catalogue, cx.config.id);
        return Some(failed(code, message, detail, LogOffsets::UNKNOWN));
    };
    let step = match step {
        Ok(step) => step,
        Err(found) => return Some(found),
    };
    let located = match carry_out(cx, id, step)? {
        Ok(located) => located,
        Err(why) => return Some(failed(ErrorCode::KafkaStorageError, why, Detail::None, offsets)),
    };
    Some(match located {
        Located::Range(range) => {
            let limited = !range.at_end;
            let source = Source::default();
            Found::Range { range, offsets, limited, source, unwritten: Box::default() }
        }
        Located::AtEnd => Found::Empty { offsets, limited: false },
        Located::NoRoom => Found::Empty { offsets, limited: true },
        Located::OutOfRange { end, .. } => {
            out_of_range(part.offset, LogOffsets { high_watermark: end.get(), ..offsets })
        }
        Located::Corrupt { path, pos, first, next } => {
            let message = format!(
                "{}: damaged at byte {pos}: offsets {first} to {next} (exclusive) are lost; \
                 `ringlog verify` says more, reading goes on at {next}",
                path.display()
            );
            let detail = Detail::Damage { first: first.get(), next: next.get() };
            failed(ErrorCode::CorruptMessage, message, detail, offsets)
        }
    })
}

/// Takes the next step of a fetch's lookup in one partition. An error is what the reader is told.
fn next_step<I: Io>(
    cx: &mut Context<'_, I>,
    fetch: &mut Fetch,
    NextPart { part, max_bytes: max, whole_first }: NextPart,
    log: &mut Partition,
    came: Option<Came>,
) -> Result<Step<Located>, Found> {
    let offsets = LogOffsets::of(log);
    let Some(offset) = Offset::new(part.offset) else {
        return Err(out_of_range(part.offset, offsets));
    };
    if let Some(cut) = log.diverged(offset, part.last_epoch) {
        return Err(cut_off(part, &cut, offsets));
    }
    let (ask, lookup) = (&fetch.ask, &mut fetch.lookup);
    let of_storage = |why| failed(ErrorCode::KafkaStorageError, why, Detail::None, offsets);
    if ask.kafka.is_some() && ask.view == View::Committed {
        let asked = || Box::new(CommittedLookup::new(offset, max, whole_first));
        let step = advance(cx, &mut **fetch.committed.get_or_insert_with(asked), log, came);
        return match step.map_err(of_storage)?.ready() {
            Ok(found) => found.map(Step::Ready).map_err(|lost| of_storage(why_lost(&lost))),
            Err(step) => Ok(step),
        };
    }
    let asked = || OffsetLookup::new(offset, max, whole_first).with_view(ask.view);
    advance(cx, lookup.get_or_insert_with(asked), log, came).map_err(of_storage)
}

fn failed(code: ErrorCode, message: String, detail: Detail, offsets: LogOffsets) -> Found {
    Found::Error { code, message, detail, offsets }
}

fn out_of_range(offset: i64, offsets: LogOffsets) -> Found {
    let LogOffsets { start, high_watermark, .. } = offsets;
    let message = format!("offset {offset} is outside {start}..={high_watermark}");
    tracing::info!("fetch: {message}");
    let detail = Detail::Range { start, high_watermark };
    failed(ErrorCode::OffsetOutOfRange, message, detail, offsets)
}

/// The log was cut where this reader has been: other records may have its offsets now, and it has
/// to be told.
fn cut_off(part: AskPart, cut: &Diverged, offsets: LogOffsets) -> Found {
    let Diverged { epoch, end, unknown } = *cut;
    let (code, why) = match unknown {
        true => (ErrorCode::UnknownLeaderEpoch, "this log never had that epoch"),
        false => (ErrorCode::FencedLeaderEpoch, "the log was cut"),
    };
    let message = format!(
        "offset {} was read up to in leader epoch {}: {why}; what was read from offset {end} on \
         is lost",
        part.offset, part.last_epoch
    );
    tracing::info!("fetch of handle {:#x}: {message}", part.handle.0);
    let detail = Detail::Diverged { epoch, end: end.get() };
    failed(code, message, detail, offsets)
}

/// Submits the read or open that a lookup wants next; the lookup goes on when that has completed.
/// An error says which file failed, and why.
pub(super) fn carry_out<I: Io, T>(
    cx: &mut Context<'_, I>,
    id: u32,
    step: Step<T>,
) -> Option<Result<T, String>> {
    match step {
        Step::Ready(found) => return Some(Ok(found)),
        Step::Failed { path, errno } => return Some(Err(format!("{}: {errno}", path.display()))),
        Step::Read { file, pos, max } => {
            // Lookups read a few KiB: the reserve below the bound is for replies.
            let into = cx.pool.window_past_bound(max as usize);
            let op = match cx.config.fetch.cold_reads {
                ColdReads::Cached => Op::Read { file, pos, max, into },
                ColdReads::Dontcache => Op::ReadOnce { file, pos, max, into },
            };
            cx.events.submit(op, Label::Fetch(id));
        }
        Step::Open { path, how } => cx.events.submit(Op::Open { path, how }, Label::Fetch(id)),
    }
    None
}

/// A search in a log, whatever it looks for: all take the same steps.
pub(super) trait Lookup {
    type Found;
    fn step(&mut self, partition: &mut Partition, bytes: Option<&[u8]>) -> Step<Self::Found>;
}

impl Lookup for OffsetLookup {
    type Found = Located;

    fn step(&mut self, partition: &mut Partition, bytes: Option<&[u8]>) -> Step<Located> {
        OffsetLookup::step(self, partition, bytes)
    }
}

impl Lookup for TimeLookup {
    type Found = Option<Timed>;

    fn step(&mut self, partition: &mut Partition, bytes: Option<&[u8]>) -> Step<Self::Found> {
        TimeLookup::step(self, partition, bytes)
    }
}

impl Lookup for CommittedLookup {
    type Found = Result<Located, LostIndex>;

    fn step(&mut self, partition: &mut Partition, bytes: Option<&[u8]>) -> Step<Self::Found> {
        CommittedLookup::step(self, partition, bytes)
    }
}

impl Lookup for AbortedLookup {
    type Found = Result<AbortedList, LostIndex>;

    fn step(&mut self, partition: &mut Partition, bytes: Option<&[u8]>) -> Step<Self::Found> {
        AbortedLookup::step(self, partition, bytes)
    }
}

/// Gives a lookup what its last step asked for, and takes its steps up to the next one that has to
/// wait. An error says what failed.
pub(super) fn advance<I: Io, L: Lookup>(
    cx: &mut Context<'_, I>,
    lookup: &mut L,
    log: &mut Partition,
    came: Option<Came>,
) -> Result<Step<L::Found>, String> {
    let mut step = match came {
        None => lookup.step(log, None),
        Some((Op::Read { into, .. } | Op::ReadOnce { into, .. }, Ok(_))) => {
            lookup.step(log, Some(into.bytes()))
        }
        Some((Op::Read { .. } | Op::ReadOnce { .. }, Err(errno))) if errno.is_transient() => {
            lookup.step(log, None)
        }
        Some((op, result)) => return Err(format!("{op:?}: {result:?}")),
    };
    for _ in 0..READS_AT_ONCE_MAX {
        let Step::Read { file, pos, max } = step else { break };
        // A read of pages that are not cached makes the kernel fetch them, and they would stay in
        // the page cache.
        if cx.config.fetch.cold_reads == ColdReads::Dontcache
            && !cx.events.is_resident(file, pos, max)
        {
            break;
        }
        let mut into = cx.pool.window_past_bound(max as usize);
        if !cx.events.read_cached(file, pos, max, &mut into) {
            break;
        }
        step = lookup.step(log, Some(into.bytes()));
    }
    Ok(step)
}
