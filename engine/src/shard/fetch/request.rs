//! The state of one fetch. Its partitions are looked up in order, each within the bytes that the
//! earlier ones have left. It moves through these [`Phase`]s:
//!
//! ```text
//!  New
//!   |          too few bytes            no change is left
//!   v        ---------------->          ----------------->
//! Locating                      Probing                     LongPolling
//!   |  ^     <----------------          <-----------------       |
//!   |  |        enough bytes             a watcher fires         |
//!   |  `----------------------- deadline ------------------------'
//!   | enough bytes, a limit, an error, or the deadline
//!   v
//! (assembling) <--> AwaitingMemory       the buffer pool is exhausted
//!   |    ^     <--> AwaitingLoads        cold records are read into a cache
//!   |    |     <--> Checking             batches from the drive are checked
//!   |    `--------> Reading <--> AwaitingReadBudget
//!   v
//! the response
//! ```
//!
//! A fetch that lacks a remote chunk waits like a long poll, but for its [`RemoteWait`] instead of
//! its deadline. So does one whose log is being inspected. After a read error or a failed check, a
//! fetch starts again with `Locating`.
//!
//! `locate.rs` runs `Locating`, `wait.rs` the long poll, and `reply.rs` the rest.

use std::collections::{HashMap, VecDeque};
use std::rc::Rc;
use std::task::Poll;

use super::envelope::Envelope;
use super::part::{Observation, PartCheck, PartResult, Source};
use super::remote::by_offset::RemoteLookup;
use crate::io::buffers::{Pool, SharedSlice, Window};
use crate::io::send_path::SendPath;
use crate::io::{Errno, FileId};
use crate::log::{CommittedLookup, FileRange, OffsetLookup, Partition};
use crate::metadata::rights::Rights;
use crate::protocol::fetch::FetchPart;
use crate::shard::cold_reads::loads::{Load, RangePart};
use crate::shard::connections::queued_fetch::{FetchSpec, QueuedFetch};
use crate::shard::event_loop::ids::RequestId;
use crate::shard::response::{Piece, Response};
use crate::shard::work::{Continuation, WorkBudget};
use crate::types::{Handle, Micros, Offset};

/// A response counts as full after this many lookups whose first batch did not fit. Each of them
/// may have wasted a disk read.
const MISSES_MAX: u32 = 16;

/// A direct load of a few bytes still takes a chunk of up to 16 KiB. So a response is full when it
/// has one uncached part for this many bytes of the pool.
const POOL_BYTES_PER_LOAD: usize = 64 << 10;

/// The part that a fetch looks up now, and its limits.
#[derive(Copy, Clone, Debug)]
pub(super) struct NextPart {
    pub part: FetchPart,
    pub max_bytes: u32,
    /// The first batch is returned even if it exceeds the limits.
    pub whole_first: bool,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    New,
    /// Part number `results.len()` is being looked up.
    Locating,
    /// The fetch watches its partitions for new records.
    LongPolling,
    /// The partitions that have changed are being looked up.
    Probing,
    /// A read for part `at` is in flight, after `have` bytes of it.
    Reading {
        at: usize,
        have: u32,
    },
    AwaitingReadBudget {
        at: usize,
        have: u32,
    },
    AwaitingMemory,
    AwaitingLoads,
    /// The batches of part `at` are being checked. With `has_head`, the response has all before
    /// them.
    Checking {
        at: usize,
        has_head: bool,
    },
}

/// The lookup that is running for the [`NextPart`].
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "an ordinary fetch must not allocate")]
pub(super) enum PartLookup {
    None,
    Local(OffsetLookup),
    /// A local lookup that also lists the aborted transactions, for Kafka's `read_committed`.
    Committed(Box<CommittedLookup>),
    Remote(Box<RemoteLookup>),
}

/// The state of a long poll. Partitions are identified by their [`Observation::slot`].
#[derive(Debug, Default)]
pub(super) struct LongPoll {
    /// The fetch has registered its deadline and its watchers.
    pub is_registered: bool,
    /// The partitions whose watcher has fired, and which were not probed since.
    pub changed: Vec<u32>,
    pub probe: Option<(u32, FetchPart)>,
    /// The bytes that the fetch would get from each partition that has any, and their sum.
    pub available: HashMap<u32, u32>,
    pub available_bytes: u64,
}

/// The wait of a fetch with parts whose chunks are not cached.
#[derive(Copy, Clone, Debug)]
pub(super) struct RemoteWait {
    /// The time at which all parts are looked up again. A finished download brings it forward.
    pub retry_at: Micros,
    /// The client needs the missing part, whatever the others have.
    pub is_blocking: bool,
}

/// A response that is being assembled.
#[derive(Debug, Default)]
pub(super) struct Draft {
    pub path: Option<SendPath>,
    /// The finished pieces, which precede the bytes in `window`.
    pub pieces: Vec<Piece>,
    /// The buffer for the envelope and for copied records. `None` while a read owns it.
    pub window: Option<Window>,
    /// The records that write-behind holds in memory, each piece with the number of its part.
    pub unwritten: VecDeque<(usize, SharedSlice)>,
    /// Some parts have [`Source::Cold`].
    pub has_cold_parts: bool,
    /// Their numbers and their loads, once these have started.
    pub cold_parts: Vec<(usize, Vec<RangePart>)>,
    /// The pool memory of the direct loads that this fetch has started.
    pub load_bytes: usize,
    pub check: PartCheck,
}

impl Draft {
    /// Turns the bytes in `window` into a piece.
    pub fn cut(&mut self, window: &mut Window) {
        if !window.is_empty() {
            self.pieces.push(Piece::Bytes(window.take(window.len()).into()));
        }
    }
}

#[derive(Debug)]
pub(super) struct Fetch {
    /// The task id.
    pub id: u32,
    pub request: RequestId,
    pub spec: FetchSpec,
    pub envelope: Envelope,
    /// Renewed at every poll, so that a revocation also stops a fetch that is waiting.
    pub rights: Rights,
    pub phase: Phase,
    /// The end of the long poll.
    pub deadline: Micros,
    /// The start of the fetch. Unlike `began`, it is not reset after a wait.
    pub arrived: Micros,
    pub began: Micros,
    pub located: Micros,
    pub results: Vec<PartResult>,
    /// The record bytes of `results`, summed incrementally: a request may name 65535 parts.
    total_bytes: u64,
    /// [`PartResult::cannot_grow`] holds for one of `results`.
    cannot_grow: bool,
    /// The number of parts that count towards [`MISSES_MAX`].
    misses: u32,
    /// The number of parts that need a direct load, and whether the pool allows no more.
    direct_loads: usize,
    has_loads_max: bool,
    pub lookup: PartLookup,
    /// The offset at which the part's lookup continues, if the remote segments end in a gap.
    pub after_gap: Option<Offset>,
    pub remote_wait: Option<RemoteWait>,
    /// The load whose end resumes the fetch. Nothing else does until then.
    pub awaited: Option<Rc<Load>>,
    pub read_errors: u32,
    /// The partitions whose reads keep failing. They get an error, and the others their records.
    pub unreadable: Vec<Handle>,
    /// The backlog will resume the fetch.
    pub is_suspended: bool,
    pub wait: LongPoll,
    pub draft: Draft,
}

impl Fetch {
    pub fn new(id: u32, request: RequestId, queued: QueuedFetch, now: Micros) -> Fetch {
        let QueuedFetch { spec, protocol } = queued;
        Fetch {
            id,
            request,
            rights: Rights::Nothing,
            phase: Phase::New,
            deadline: now.plus(spec.max_wait),
            arrived: now,
            began: now,
            located: now,
            results: Vec::with_capacity(spec.parts.len()),
            total_bytes: 0,
            cannot_grow: false,
            misses: 0,
            direct_loads: 0,
            has_loads_max: false,
            lookup: PartLookup::None,
            after_gap: None,
            remote_wait: None,
            awaited: None,
            read_errors: 0,
            unreadable: Vec::new(),
            is_suspended: false,
            wait: LongPoll::default(),
            draft: Draft::default(),
            envelope: Envelope::new(protocol, spec.view),
            spec,
        }
    }

    /// Charges the fetch's next step, or suspends the fetch.
    #[inline]
    pub fn spend(&mut self, work: &mut WorkBudget, cost: u64) -> Poll<()> {
        self.is_suspended = !work.spend(cost, Continuation::Task(self.request.conn, self.id));
        if self.is_suspended { Poll::Pending } else { Poll::Ready(()) }
    }

    /// The id of the fetch session that supplies the parts.
    pub fn session_id(&self) -> Option<i32> {
        self.envelope.kafka()?.session_id()
    }

    pub fn observation(&self, at: usize) -> Observation {
        let slot = self.envelope.kafka().and_then(|kafka| kafka.slot(at));
        self.results[at].observation(slot.unwrap_or(at as u32), self.spec.parts[at].handle)
    }

    /// Releases the files of the results before a long poll. A session supplies its parts again
    /// afterwards, so a small request does not hold the memory of many partitions meanwhile.
    pub fn clear_results(&mut self) {
        self.results.clear();
        if self.session_id().is_some() {
            (self.results, self.spec.parts) = Default::default();
        }
        if let Some(kafka) = self.envelope.kafka_mut() {
            kafka.clear_results();
        }
        (self.total_bytes, self.cannot_grow, self.misses) = (0, false, 0);
        (self.direct_loads, self.has_loads_max) = (0, false);
        self.draft = Draft::default();
    }

    /// Starts over after a long poll.
    pub fn restart(&mut self, now: Micros) {
        self.began = now;
        self.phase = Phase::Locating;
        self.remote_wait = None;
    }

    /// Notes that the part being looked up lacks a chunk, until `retry_at` at the latest.
    pub fn await_download(&mut self, retry_at: Micros, now: Micros) {
        if self.phase == Phase::Locating {
            let is_blocking = self.results.is_empty() && !self.spec.may_defer;
            let wait = self.remote_wait.get_or_insert(RemoteWait { retry_at, is_blocking });
            wait.retry_at = wait.retry_at.min(retry_at);
        } else if self.remote_wait.is_none() {
            // A probe has found that its records were evicted during the long poll.
            self.remote_wait = Some(RemoteWait { retry_at: now, is_blocking: false });
        }
    }

    /// The time at which a waiting fetch looks up all parts again.
    pub fn wakes_at(&self) -> Micros {
        self.remote_wait.map_or(self.deadline, |wait| wait.retry_at)
    }

    /// The bytes that end a wait. A part that is being downloaded delays no other.
    pub fn bytes_wanted(&self) -> u64 {
        if self.remote_wait.is_some() { 1 } else { u64::from(self.spec.min_bytes) }
    }

    /// Returns true if no further part gets records.
    pub fn is_full(&self) -> bool {
        self.total_bytes >= u64::from(self.spec.max_bytes.max(1))
            || self.misses >= MISSES_MAX
            || self.has_loads_max
    }

    pub fn next_part(&self) -> Option<NextPart> {
        if let Some((_, part)) = self.wait.probe {
            let max_bytes = part.max_bytes.min(self.spec.max_bytes);
            return Some(NextPart { part, max_bytes, whole_first: false });
        }
        let part = *self.spec.parts.get(self.results.len())?;
        // The first batch may exceed every limit, or a consumer could never get past it.
        let whole_first = self.total_bytes == 0;
        Some(NextPart { part, max_bytes: part.max_bytes.min(self.bytes_left()), whole_first })
    }

    fn bytes_left(&self) -> u32 {
        if self.is_full() { 0 } else { self.spec.max_bytes - self.total_bytes as u32 }
    }

    /// Passes the result of an open to the lookup that asked for it.
    pub fn opened(&mut self, log: &mut Partition, result: Result<FileId, Errno>) {
        match &mut self.lookup {
            PartLookup::None => unreachable!("only a lookup opens files"),
            PartLookup::Local(lookup) => lookup.opened(log, result),
            PartLookup::Committed(lookup) => lookup.opened(log, result),
            PartLookup::Remote(lookup) => lookup.opened(log, result),
        }
    }

    /// Adds the result of the next part.
    pub fn push(&mut self, result: PartResult, pool: &Pool) {
        if let Some((FileRange { file, pos, .. }, _)) = result.records()
            && file.is_direct()
            && pool.cache().get(file.cache_key(), *pos).is_err()
        {
            self.direct_loads += 1;
            self.has_loads_max = self.direct_loads * POOL_BYTES_PER_LOAD >= pool.bytes_max();
        }
        if let PartResult::Empty { limited: true, .. } = result {
            // A batch above its partition's limit does not show that the response is full. It
            // counts only in a session, which serves the skipped partitions later.
            let is_total_limit = self.bytes_left() < self.spec.parts[self.results.len()].max_bytes;
            self.misses += u32::from(is_total_limit || self.session_id().is_some());
        }
        self.total_bytes += u64::from(result.bytes());
        self.cannot_grow |= result.cannot_grow();
        self.results.push(result);
        self.end_lookup();
    }

    pub fn end_lookup(&mut self) {
        (self.lookup, self.after_gap) = (PartLookup::None, None);
    }

    pub fn total_bytes(&self) -> u64 {
        self.total_bytes
    }

    /// Returns true if the response is due: `min_bytes` or the deadline is reached, or waiting
    /// would add nothing. The deadline does not end the wait for a download.
    pub fn is_due(&self, now: Micros) -> bool {
        if self.remote_wait.is_some_and(|wait| wait.is_blocking) {
            return false;
        }
        self.cannot_grow
            || self.is_full()
            || self.total_bytes >= self.bytes_wanted()
            || now >= self.deadline && self.remote_wait.is_none()
            || self.envelope.kafka().is_some_and(|kafka| kafka.is_urgent())
    }

    /// The response after a storage error in the partition `handle`.
    pub fn failed(&self, handle: Handle, why: &str) -> Response {
        self.envelope.failed(&self.spec.parts, &self.results, handle, why)
    }

    /// The records of part `at`, which must have some.
    pub fn records(&self, at: usize) -> (&FileRange, &Source) {
        self.results[at].records().expect("the part has records")
    }

    pub fn set_source(&mut self, at: usize, new: Source) {
        if let PartResult::Range { source, .. } = &mut self.results[at] {
            *source = new;
        }
    }

    pub fn set_checked(&mut self, at: usize, is_checked: bool) {
        if let PartResult::Range { range, .. } = &mut self.results[at] {
            range.is_checked = is_checked;
        }
    }

    /// Drops the references to the block cache. Fetches that kept them while they wait for memory
    /// could hold all of it.
    pub fn release_cached_records(&mut self) {
        for result in &mut self.results {
            if let PartResult::Range { source, .. } = result
                && matches!(source, Source::Memory(held) if !held.is_empty())
            {
                (*source, self.draft.has_cold_parts) = (Source::Cold, true);
            }
        }
    }

    /// Splits the bytes that write-behind holds in memory off a part's range. Returns their number.
    pub fn split_unwritten(&mut self, at: usize, log: &Partition) -> u64 {
        let PartResult::Range { range, unwritten_bytes, .. } = &mut self.results[at] else {
            return 0;
        };
        let whole = range.len;
        self.draft.unwritten.extend(log.split_unwritten(range).map(|piece| (at, piece)));
        *unwritten_bytes = (whole - range.len) as u32;
        whole - range.len
    }
}
