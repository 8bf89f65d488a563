//! The main loop of a fetch: looks up each part in its log, then responds or long-polls.

use std::iter::once_with;
use std::task::{Poll, ready};

use super::Fetches;
use super::lookup::{lost_index_error, poll_lookup_unless, read_error};
use super::part::{PartResult, Source};
use super::remote::by_offset::{RemoteLookup, RemoteQuery};
use super::remote::cache::{ChunkCache, ChunkReader, Unavailable};
use super::remote::cursor::RemoteAccess;
use super::request::{Fetch, NextPart, PartLookup, Phase};
use crate::access::Operation::Read;
use crate::errors::ErrorCode;
use crate::io::{Completion, Io};
use crate::log::{CommittedLookup, DivergingEpoch, Located, OffsetLookup, Partition, View};
use crate::metrics::histograms::Stage;
use crate::protocol::error::Detail;
use crate::protocol::fetch::FetchPart;
use crate::request_error::RequestError;
use crate::shard::cold_reads::loads::DiskReads;
use crate::shard::context::Context;
use crate::shard::partitions::Partitions;
use crate::shard::partitions::watchers::LogOffsets;
use crate::shard::refs::ShardRefs;
use crate::shard::response::Response;
use crate::shard::work::cost;
use crate::throttle::log_seldom;
use crate::types::{Micros, Offset};

/// A part waits this long for the bucket's confirmation or for an inspection, and then fails.
pub(super) const HOLD_TIMEOUT: Micros = Micros(10_000_000);
const HOLD_POLL_INTERVAL: Micros = Micros(20_000);

impl Fetches {
    pub(super) fn poll_fetch<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        fetch: &mut Fetch,
        mut done: Option<Completion>,
    ) -> Poll<Response> {
        if fetch.awaited.is_some() {
            return Poll::Pending;
        }
        fetch.rights = refs.rights(fetch.request.conn);
        match fetch.phase {
            Phase::New => {
                fetch.phase = Phase::Locating;
                if let Some(error) = self.open_session(refs, fetch) {
                    return Poll::Ready(error);
                }
            }
            Phase::Reading { .. } => {
                return done.map_or(Poll::Pending, |done| self.on_read(refs, fetch, done));
            }
            Phase::AwaitingReadBudget { at, have } => return self.read_part(refs, fetch, at, have),
            Phase::Checking { at, has_head } => {
                return self.resume_check(refs, fetch, at, has_head, done);
            }
            Phase::AwaitingMemory | Phase::AwaitingLoads => {
                return self.begin_response(refs, fetch);
            }
            Phase::Locating | Phase::Probing | Phase::LongPolling => {
                if done.is_none() && matches!(fetch.lookup, PartLookup::None) {
                    ready!(fetch.spend(refs.cx.work, cost::FETCH_WAKE_UP));
                }
            }
        }
        // The first lookup is paid for, so each poll makes progress.
        let (now, mut is_paid) = (refs.cx.events.now(), true);
        loop {
            if fetch.phase != Phase::Locating {
                ready!(self.poll_probes(refs, fetch, done.take()));
                fetch.restart(now);
            }
            while fetch.results.len() < fetch.spec.parts.len() || self.add_session_part(refs, fetch)
            {
                if pass_idle_parts(refs, fetch) {
                    continue;
                }
                if !std::mem::take(&mut is_paid) && !fetch.is_full() {
                    ready!(fetch.spend(refs.cx.work, cost::LOOKUP));
                }
                let (chunks, reads) = (self.chunks.as_deref_mut(), &mut self.disk_reads);
                let result = ready!(poll_part(refs, chunks, reads, fetch, done.take()));
                fetch.push(result, refs.cx.pool);
            }
            if fetch.is_due(now) {
                break;
            }
            self.park(refs, fetch);
        }
        if fetch.spec.max_wait == Micros(0) && fetch.total_bytes() > 0 {
            refs.connections.end_overdraft_pause(fetch.request.conn);
        }
        fetch.located = now;
        refs.cx.metrics.record_latency(Stage::Lookup, now.since(fetch.began));
        self.begin_response(refs, fetch)
    }
}

/// Passes the next parts, as long as their readers are at the end of their logs. Most parts of a
/// large fetch are. Returns true if none is left.
fn pass_idle_parts<I: Io>(refs: &mut ShardRefs<'_, I>, fetch: &mut Fetch) -> bool {
    if !matches!(fetch.lookup, PartLookup::None) {
        return false;
    }
    let (first, view) = (fetch.results.len(), fetch.spec.view);
    for part in &fetch.spec.parts[first..] {
        let Some(offsets) = refs.partitions.offsets(part.handle) else { break };
        if part.offset < offsets.end(view) || !is_valid_position(refs.partitions, part, offsets) {
            break;
        }
        if !fetch.rights.is_unrestricted()
            && fetch.rights.check_handle(Read, refs.cx.catalogue, part.handle).is_err()
        {
            break;
        }
        // `push` would build the result on the stack, and stall on reading it back.
        fetch.results.extend(once_with(|| PartResult::Empty { offsets, limited: false }));
    }
    let passed = (fetch.results.len() - first) as u64;
    refs.cx.metrics.count(|sum| sum.fetch_lookups += passed);
    refs.cx.work.charge(passed * cost::IDLE_PART);
    fetch.results.len() == fetch.spec.parts.len()
}

/// Looks up the next part of a fetch.
#[inline]
pub(super) fn poll_part<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    chunks: Option<&mut ChunkCache>,
    reads: &mut DiskReads,
    fetch: &mut Fetch,
    mut done: Option<Completion>,
) -> Poll<PartResult> {
    let next = fetch.next_part().expect("a part is left to look up");
    let (cx, handle) = (&mut refs.cx, next.part.handle);
    if matches!(fetch.lookup, PartLookup::None) {
        cx.metrics.count(|sum| sum.fetch_lookups += 1);
        if let Err(error) = fetch.rights.check_handle(Read, cx.catalogue, handle) {
            return Poll::Ready(PartResult::error(error, LogOffsets::UNKNOWN));
        }
        if let Some(result) = without_records(refs.partitions, next, fetch.spec.view) {
            return Poll::Ready(result);
        }
    }
    let polled = refs.partitions.with(handle, |open| {
        let log = open.log_mut();
        let outcome = match chunks {
            _ if fetch.unreadable.contains(&handle) => PartOutcome::Finished(Err(read_error(log))),
            Some(cache) => ready!(poll_remote(cx, cache, fetch, next, log, &mut done)),
            None => PartOutcome::IsLocal,
        };
        let outcome = match outcome {
            PartOutcome::IsLocal => ready!(poll_local(cx, reads, fetch, next, log, done)),
            outcome => outcome,
        };
        Poll::Ready(match outcome {
            PartOutcome::IsLocal => unreachable!("the log has answered"),
            PartOutcome::Finished(located) => {
                part_result(located, next.part, log, fetch.envelope.kafka().is_some())
            }
            PartOutcome::Held { retry_at } => {
                fetch.await_download(retry_at, cx.events.now());
                PartResult::Empty { offsets: LogOffsets::of(log), limited: false }
            }
        })
    });
    if let Some(Poll::Ready(PartResult::Error { error, .. })) = &polled {
        log_wrong_position(refs, fetch, next.part, error);
    }
    polled.unwrap_or_else(|| {
        let error = refs.partitions.not_open_error(&refs.cx, handle);
        Poll::Ready(PartResult::error(error, LogOffsets::UNKNOWN))
    })
}

/// Logs a consumer whose position is not in the log, because it is about to skip or repeat records.
#[cold]
fn log_wrong_position<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    fetch: &Fetch,
    part: FetchPart,
    error: &RequestError,
) {
    let Some((topic, index)) = refs.partitions.topic_and_index(part.handle) else { return };
    let mut line = || {
        let peer = refs.connections.peer(fetch.request.conn);
        format!("fetch of {topic}-{index} by {peer}: {}", error.message)
    };
    // Each call has a rate limit of its own, so the common case does not hide the rare one.
    match error.detail {
        Detail::Range { .. } => log_seldom!(info, "{}", line()),
        Detail::Diverged { .. } => log_seldom!(info, "{}", line()),
        _ => {}
    }
}

/// The fast path for a part that gets neither records nor an error, without a lookup.
#[inline]
fn without_records(partitions: &Partitions, next: NextPart, view: View) -> Option<PartResult> {
    let NextPart { part, max_bytes, whole_first } = next;
    let offsets = partitions.offsets(part.handle)?;
    let has_records = part.offset < offsets.end(view);
    let is_empty = (!has_records || (max_bytes == 0 && !whole_first))
        && is_valid_position(partitions, &part, offsets);
    is_empty.then_some(PartResult::Empty { offsets, limited: has_records })
}

/// Returns true if a reader's offset and epoch are in the log.
#[inline(always)]
fn is_valid_position(partitions: &Partitions, part: &FetchPart, offsets: LogOffsets) -> bool {
    (offsets.start..=offsets.high_watermark).contains(&part.offset)
        && partitions.has_history(part.handle, part.offset, part.last_epoch)
}

enum PartOutcome {
    /// The offset is not in a remote segment.
    IsLocal,
    Finished(Result<Located, RequestError>),
    /// The part stays empty for now, so that it delays no other part.
    Held {
        retry_at: Micros,
    },
}

/// Looks up a part in the remote segments. Eviction and retention may overtake a local or a remote
/// lookup, which is then dropped with `done`.
fn poll_remote<I: Io>(
    cx: &mut Context<'_, I>,
    cache: &mut ChunkCache,
    fetch: &mut Fetch,
    NextPart { part, max_bytes, whole_first }: NextPart,
    log: &mut Partition,
    done: &mut Option<Completion>,
) -> Poll<PartOutcome> {
    if log.is_unconfirmed() && matches!(fetch.lookup, PartLookup::None) {
        return Poll::Ready(await_confirmation(fetch.arrived, cx.events.now()));
    }
    let offset = Offset::new(part.offset).filter(|at| log.diverged(*at, part.last_epoch).is_none());
    let is_remote = |at: &Offset| (log.log_start()..log.local_start()).contains(at);
    let Some(offset) = fetch.after_gap.or(offset).filter(is_remote) else {
        if matches!(fetch.lookup, PartLookup::Remote(_)) {
            (fetch.lookup, *done) = (PartLookup::None, None);
        }
        return Poll::Ready(PartOutcome::IsLocal);
    };
    let view = fetch.spec.view;
    if offset >= log.end_for(view) {
        return Poll::Ready(PartOutcome::Finished(Ok(Located::AtEnd)));
    }
    let kafka = fetch.envelope.kafka_mut().filter(|_| view == View::Committed);
    if !matches!(fetch.lookup, PartLookup::Remote(_)) {
        let lists_aborted = kafka.is_some();
        let query = RemoteQuery { offset, max_bytes, whole_first, view, lists_aborted };
        (fetch.lookup, *done) = (PartLookup::Remote(Box::new(RemoteLookup::new(query))), None);
    }
    let PartLookup::Remote(lookup) = &mut fetch.lookup else { unreachable!("it was just set") };
    let reader = ChunkReader { task: fetch.id, handle: part.handle, since: fetch.arrived };
    let access = &mut RemoteAccess { cx, cache, reader };
    Poll::Ready(match ready!(lookup.poll(access, log, done.take())) {
        Ok(Some(located)) => {
            if let Some(kafka) = kafka.filter(|_| fetch.phase == Phase::Locating) {
                kafka.add_aborted(fetch.results.len(), lookup.aborted());
            }
            PartOutcome::Finished(Ok(located))
        }
        Ok(None) => {
            (fetch.lookup, fetch.after_gap) = (PartLookup::None, Some(log.local_start()));
            PartOutcome::IsLocal
        }
        Err(Unavailable::Pending(retry_at)) => PartOutcome::Held { retry_at },
        Err(Unavailable::Failed(error)) => PartOutcome::Finished(Err(error)),
    })
}

/// After a start, a log with `remote.acks` is read only once the bucket has all its records: a
/// standby may have taken over without some of them.
fn await_confirmation(since: Micros, now: Micros) -> PartOutcome {
    if now.since(since) < HOLD_TIMEOUT {
        return PartOutcome::Held { retry_at: now.plus(HOLD_POLL_INTERVAL) };
    }
    let why = "the topic has remote.acks, and the bucket has not confirmed its records since the \
               server's start: see `ringlog remote status`";
    PartOutcome::Finished(Err(RequestError::storage(why)))
}

/// Looks up a part in the local segments. It is held while bytes that it may need are suspect: the
/// inspection tells which of them may be served.
#[inline]
fn poll_local<I: Io>(
    cx: &mut Context<'_, I>,
    reads: &mut DiskReads,
    fetch: &mut Fetch,
    next: NextPart,
    log: &mut Partition,
    done: Option<Completion>,
) -> Poll<PartOutcome> {
    if !matches!(fetch.lookup, PartLookup::None) || !log.is_suspect_from(next.part.offset) {
        let located = ready!(poll_log(cx, reads, fetch, next, log, done));
        if located.is_ok() || !log.is_suspect_from(next.part.offset) {
            return Poll::Ready(PartOutcome::Finished(located));
        }
    }
    let now = cx.events.now();
    Poll::Ready(if now.since(fetch.arrived) < HOLD_TIMEOUT {
        PartOutcome::Held { retry_at: now.plus(HOLD_POLL_INTERVAL) }
    } else {
        PartOutcome::Finished(Err(read_error(log)))
    })
}

fn poll_log<I: Io>(
    cx: &mut Context<'_, I>,
    reads: &mut DiskReads,
    fetch: &mut Fetch,
    NextPart { part, max_bytes, whole_first }: NextPart,
    log: &mut Partition,
    done: Option<Completion>,
) -> Poll<Result<Located, RequestError>> {
    let offset = Offset::new(part.offset).ok_or_else(|| out_of_range(part, LogOffsets::of(log)))?;
    if let Some(diverged) = log.diverged(offset, part.last_epoch) {
        return Poll::Ready(Err(diverged_error(part, &diverged)));
    }
    let (offset, view) = (fetch.after_gap.unwrap_or(offset), fetch.spec.view);
    let (id, awaited) = (fetch.id, &mut fetch.awaited);
    // A read of its own would queue behind the read-ahead that has the same bytes.
    let waits = |file, range| {
        let Some(load) = reads.first_load(file, &range).cloned() else { return false };
        reads.prioritize(&load);
        load.wake_on_end(id);
        *awaited = Some(load);
        true
    };
    let kafka = fetch.envelope.kafka_mut().filter(|_| view == View::Committed);
    if matches!(fetch.lookup, PartLookup::None) {
        fetch.lookup = if kafka.is_some() {
            PartLookup::Committed(Box::new(CommittedLookup::new(offset, max_bytes, whole_first)))
        } else {
            PartLookup::Local(OffsetLookup::new(offset, max_bytes, whole_first).with_view(view))
        };
    }
    let lookup = match &mut fetch.lookup {
        PartLookup::Local(lookup) => return poll_lookup_unless(cx, id, lookup, log, done, waits),
        PartLookup::Committed(lookup) => &mut **lookup,
        PartLookup::None | PartLookup::Remote(_) => unreachable!("the part is local"),
    };
    let located =
        ready!(poll_lookup_unless(cx, id, lookup, log, done, waits))?.map_err(lost_index_error)?;
    if let Some(kafka) = kafka.filter(|_| fetch.phase == Phase::Locating) {
        kafka.add_aborted(fetch.results.len(), lookup.aborted());
    }
    Poll::Ready(Ok(located))
}

fn part_result(
    located: Result<Located, RequestError>,
    part: FetchPart,
    log: &Partition,
    is_kafka: bool,
) -> PartResult {
    let offsets = LogOffsets::of(log);
    match located {
        Ok(Located::Range(range)) => {
            let (limited, source) = (!range.at_end, Source::CopyFromCache);
            PartResult::Range { range, offsets, limited, source, unwritten_bytes: 0 }
        }
        Ok(Located::AtEnd) => PartResult::Empty { offsets, limited: false },
        Ok(Located::NoRoom) => PartResult::Empty { offsets, limited: true },
        Ok(Located::OutOfRange { .. }) => PartResult::error(out_of_range(part, offsets), offsets),
        Ok(Located::Corrupt { path, pos, first, next }) => {
            let is_unreadable = log.is_unreadable_at(first);
            let state = if is_unreadable { "unreadable" } else { "lost" };
            let message = format!(
                "{}: damaged at byte {pos}: offsets {first} to {next} (exclusive) are {state}; \
                 `ringlog verify` says more, reading can continue at {next}",
                path.display()
            );
            // The error may pass, and CORRUPT_MESSAGE would end a Java consumer's other partitions.
            if is_unreadable && is_kafka {
                return PartResult::error(RequestError::storage(message), offsets);
            }
            let detail = Detail::Damage { first: first.get(), next: next.get() };
            let error = RequestError::new(ErrorCode::CorruptMessage, message);
            PartResult::error(error.with_detail(detail), offsets)
        }
        Err(error) => PartResult::error(error, offsets),
    }
}

fn out_of_range(part: FetchPart, offsets: LogOffsets) -> RequestError {
    let LogOffsets { start, high_watermark, .. } = offsets;
    let message = format!("offset {} is outside {start}..={high_watermark}", part.offset);
    let detail = Detail::Range { start, high_watermark };
    RequestError::new(ErrorCode::OffsetOutOfRange, message).with_detail(detail)
}

/// The error for a consumer that has read past a truncation: its offsets may hold other records.
fn diverged_error(part: FetchPart, diverged: &DivergingEpoch) -> RequestError {
    let DivergingEpoch { epoch, end, unknown } = *diverged;
    let (code, why) = if unknown {
        (ErrorCode::UnknownLeaderEpoch, "this log never had that epoch")
    } else {
        (ErrorCode::FencedLeaderEpoch, "the log was truncated")
    };
    let message = format!(
        "the consumer reached offset {} in leader epoch {}, but {why}: the records that it read \
         from offset {end} on are lost",
        part.offset, part.last_epoch
    );
    RequestError::new(code, message).with_detail(Detail::Diverged { epoch, end: end.get() })
}
