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
use super::request::{Fetch, NextPart, PartResult, PartSpec, Phase};
use super::{Came, Fetches};
use crate::errors::ErrorCode;
use crate::io::{Io, Op};
use crate::log::{
    AbortedList, AbortedLookup, CommittedLookup, Diverged, Located, LostIndex, OffsetLookup,
    Partition, Step, TimeLookup, Timed, View,
};
use crate::protocol::error::Detail;
use crate::shard::ColdReads;
use crate::shard::context::{Context, ShardRefs};
use crate::shard::histograms::Stage;
use crate::shard::label::Label;
use crate::shard::partitions::watchers::LogOffsets;
use crate::shard::response::Answer;
use crate::types::Offset;

/// Reads from the page cache that a lookup may do before other requests are served. Each costs less
/// than another turn of the shard.
const READS_AT_ONCE_MAX: usize = 8;

impl Fetches {
    pub(super) fn step_fetch<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        id: u32,
        fetch: &mut Fetch,
        came: Option<Came>,
    ) -> Option<Answer> {
        match fetch.phase {
            Phase::New => {
                if let Some(refusal) = self.begin(refs, id, fetch) {
                    return Some(refusal);
                }
            }
            Phase::Reading { .. } => return self.on_read(refs, id, fetch, came?),
            Phase::AwaitingReadBudget { at, have } => {
                return self.read_part(refs, id, fetch, at, have);
            }
            Phase::AwaitingMemory => return self.reply(refs, id, fetch),
            Phase::Locating | Phase::Probing | Phase::LongPolling => {}
        }
        let (now, mut came) = (refs.cx.events.now(), came);
        loop {
            if !matches!(fetch.phase, Phase::Locating) {
                if !self.probe(refs, id, fetch, came.take()) {
                    return None;
                }
                fetch.restart(now);
            }
            while self.has_next_part(refs, fetch) {
                let found = locate(refs, id, fetch, came.take())?;
                fetch.push(found);
            }
            if fetch.is_enough(now) {
                break;
            }
            self.park(refs, id, fetch);
        }
        fetch.located = now;
        refs.cx.metrics.record_latency(Stage::Lookup, now.since(fetch.began));
        self.reply(refs, id, fetch)
    }

    /// A session supplies its parts one by one, so that a full reply can leave the rest alone.
    fn has_next_part<I: Io>(&mut self, refs: &ShardRefs<'_, I>, fetch: &mut Fetch) -> bool {
        if fetch.parts_found() < fetch.spec.parts.len() {
            return true;
        }
        let is_full = fetch.is_full();
        let Some(envelope) = &mut fetch.spec.kafka else { return false };
        let part = envelope.next_session_part(&refs.cx, &mut self.sessions, is_full);
        fetch.spec.parts.extend(part);
        part.is_some()
    }
}

/// Looks up the next part of a fetch. `None`: the lookup waits for what it asked for.
#[inline]
pub(super) fn locate<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    id: u32,
    fetch: &mut Fetch,
    came: Option<Came>,
) -> Option<PartResult> {
    let next = fetch.next_part().expect("a part is left to look up");
    if fetch.lookup.is_none() && fetch.committed.is_none() {
        refs.cx.metrics.count(|sum| sum.fetch_lookups += 1);
        let log = refs.partitions.log(next.part.handle);
        if let Some(found) = log.and_then(|log| without_records(log, next, fetch.spec.view)) {
            return Some(found);
        }
    }
    search(refs, id, fetch, next, came)
}

/// The result for a part that gets neither records nor an error, which the log's offsets decide.
/// This is the case for most parts of a large fetch.
#[inline]
fn without_records(log: &Partition, next: NextPart, view: View) -> Option<PartResult> {
    let NextPart { part, max_bytes, whole_first } = next;
    let offsets = LogOffsets::of(log);
    let has_records = part.offset < offsets.end(view);
    let is_empty = (!has_records || (max_bytes == 0 && !whole_first))
        && (offsets.start..=offsets.high_watermark).contains(&part.offset)
        && log.diverged(Offset::new(part.offset)?, part.last_epoch).is_none();
    is_empty.then_some(PartResult::Empty { offsets, limited: has_records })
}

fn search<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    id: u32,
    fetch: &mut Fetch,
    next: NextPart,
    came: Option<Came>,
) -> Option<PartResult> {
    let (cx, part) = (&mut refs.cx, next.part);
    let looked = refs.partitions.with(part.handle, |partition| {
        let log = partition.log();
        let (at, step) = (fetch.parts_found(), next_step(cx, fetch, next, log, came));
        if let (Some(envelope), Some(lookup), Ok(Step::Ready(_)), Phase::Locating) =
            (&mut fetch.spec.kafka, &fetch.committed, &step, &fetch.phase)
        {
            envelope.add_aborted(at, lookup.aborted());
        }
        (step, LogOffsets::of(log))
    });
    let Some((step, offsets)) = looked else {
        let (code, message, detail) =
            refs.partitions.not_open_error(part.handle, cx.catalogue, cx.config.id);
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
            PartResult::Range { range, offsets, limited, source, unwritten: Box::default() }
        }
        Located::AtEnd => PartResult::Empty { offsets, limited: false },
        Located::NoRoom => PartResult::Empty { offsets, limited: true },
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
) -> Result<Step<Located>, PartResult> {
    let offsets = LogOffsets::of(log);
    let Some(offset) = Offset::new(part.offset) else {
        return Err(out_of_range(part.offset, offsets));
    };
    if let Some(cut) = log.diverged(offset, part.last_epoch) {
        return Err(cut_off(part, &cut, offsets));
    }
    let (spec, lookup) = (&fetch.spec, &mut fetch.lookup);
    let of_storage = |why| failed(ErrorCode::KafkaStorageError, why, Detail::None, offsets);
    if spec.kafka.is_some() && spec.view == View::Committed {
        let asked = || Box::new(CommittedLookup::new(offset, max, whole_first));
        let step = advance(cx, &mut **fetch.committed.get_or_insert_with(asked), log, came);
        return match step.map_err(of_storage)?.ready() {
            Ok(found) => found.map(Step::Ready).map_err(|lost| of_storage(why_lost(&lost))),
            Err(step) => Ok(step),
        };
    }
    let asked = || OffsetLookup::new(offset, max, whole_first).with_view(spec.view);
    advance(cx, lookup.get_or_insert_with(asked), log, came).map_err(of_storage)
}

fn failed(code: ErrorCode, message: String, detail: Detail, offsets: LogOffsets) -> PartResult {
    PartResult::Error { code, message, detail, offsets }
}

fn out_of_range(offset: i64, offsets: LogOffsets) -> PartResult {
    let LogOffsets { start, high_watermark, .. } = offsets;
    let message = format!("offset {offset} is outside {start}..={high_watermark}");
    tracing::info!("fetch: {message}");
    let detail = Detail::Range { start, high_watermark };
    failed(ErrorCode::OffsetOutOfRange, message, detail, offsets)
}

/// The log was cut where this reader has been: other records may have its offsets now, and it has
/// to be told.
fn cut_off(part: PartSpec, cut: &Diverged, offsets: LogOffsets) -> PartResult {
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
    type PartResult;
    fn step(&mut self, partition: &mut Partition, bytes: Option<&[u8]>) -> Step<Self::PartResult>;
}

impl Lookup for OffsetLookup {
    type PartResult = Located;

    fn step(&mut self, partition: &mut Partition, bytes: Option<&[u8]>) -> Step<Located> {
        OffsetLookup::step(self, partition, bytes)
    }
}

impl Lookup for TimeLookup {
    type PartResult = Option<Timed>;

    fn step(&mut self, partition: &mut Partition, bytes: Option<&[u8]>) -> Step<Self::PartResult> {
        TimeLookup::step(self, partition, bytes)
    }
}

impl Lookup for CommittedLookup {
    type PartResult = Result<Located, LostIndex>;

    fn step(&mut self, partition: &mut Partition, bytes: Option<&[u8]>) -> Step<Self::PartResult> {
        CommittedLookup::step(self, partition, bytes)
    }
}

impl Lookup for AbortedLookup {
    type PartResult = Result<AbortedList, LostIndex>;

    fn step(&mut self, partition: &mut Partition, bytes: Option<&[u8]>) -> Step<Self::PartResult> {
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
) -> Result<Step<L::PartResult>, String> {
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
