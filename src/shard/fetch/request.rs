//! One fetch: what is asked for, what was found, and how far it has come.
//!
//! A fetch names several partitions. Each is looked up in turn, and gets its share of the bytes
//! that the reply may have.

use crate::errors::ErrorCode;
use crate::io::buffers::{Shared, Window};
use crate::io::{Errno, FileId};
use crate::log::{CommittedLookup, FileRange, OffsetLookup, Partition, View};
use crate::protocol::api::Api;
use crate::protocol::error::{Detail, ErrorBody};
use crate::protocol::fetch::{
    FRAME_HEAD, FetchRequest, Isolation, PART_HEAD, PartHead, frame_head, part_head,
};
use crate::protocol::frame::FRAME_BYTES_CEILING;
use crate::shard::connections::connection::ConnId;
use crate::shard::fetch::reply::{Draft, Source};
use crate::shard::fetch::wait::Wait;
use crate::shard::kafka::fetch::KafkaEnvelope;
use crate::shard::kafka::session::Observation;
use crate::shard::partitions::watchers::LogOffsets;
use crate::shard::response::Answer;
use crate::types::{Handle, Micros};

/// A fetch request, checked against this server's limits.
#[derive(Debug)]
pub struct FetchSpec {
    pub max_bytes: u32,
    pub min_bytes: u32,
    pub max_wait: Micros,
    pub view: View,
    pub parts: Vec<PartSpec>,
    /// Present if a Kafka client asks: the reply has its bytes around the records.
    pub kafka: Option<Box<KafkaEnvelope>>,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct PartSpec {
    pub handle: Handle,
    pub offset: i64,
    pub last_epoch: i32,
    pub max_bytes: u32,
}

/// The part that a fetch looks up now, and its limits.
#[derive(Copy, Clone, Debug)]
pub(crate) struct NextPart {
    pub part: PartSpec,
    pub max_bytes: u32,
    /// True if its first batch comes whole, whatever the limits say.
    pub whole_first: bool,
}

/// A reply counts as full after this many lookups whose first batch did not fit. Each of them may
/// have read from the disk in vain.
const MISSES_MAX: u32 = 16;

/// Longest wait a client may ask for.
pub const WAIT_MAX: Micros = Micros(5 * 60 * 1_000_000);

/// All the bytes of a reply that are not record data fit a frame with room to spare.
const _: () = assert!(u16::MAX as usize * (PART_HEAD + 2048) < FRAME_BYTES_CEILING as usize);

/// The records that a reader may see at an isolation level.
pub fn view(isolation: Isolation) -> View {
    match isolation {
        Isolation::ReadUncommitted => View::Uncommitted,
        Isolation::ReadCommitted => View::Committed,
    }
}

impl FetchSpec {
    pub fn of(request: &FetchRequest<'_>, bytes_max: usize) -> FetchSpec {
        let bytes_max = bytes_max.min(u32::MAX as usize) as u32;
        let wait = Micros::from_ms(u64::from(request.max_wait_ms)).min(WAIT_MAX);
        let part = |part: crate::protocol::fetch::FetchPart| PartSpec {
            handle: part.handle,
            offset: part.offset,
            last_epoch: part.last_epoch,
            max_bytes: part.max_bytes,
        };
        let parts: Vec<PartSpec> = request.parts.iter().map(part).collect();
        FetchSpec {
            max_bytes: request.max_bytes.min(bytes_max),
            min_bytes: request.min_bytes,
            max_wait: if parts.is_empty() { Micros(0) } else { wait },
            view: view(request.isolation),
            parts,
            kafka: None,
        }
    }
}

/// The result of one part's lookup.
#[derive(Clone, Debug)]
pub enum PartResult {
    Error {
        code: ErrorCode,
        message: String,
        detail: Detail,
        offsets: LogOffsets,
    },
    /// There are no records. `limited`: the log has some, but the request's limits leave no room.
    Empty {
        offsets: LogOffsets,
        limited: bool,
    },
    /// Records were found. `limited`: there are more behind them.
    Range {
        range: FileRange,
        offsets: LogOffsets,
        limited: bool,
        /// Known when all parts are found.
        source: Source,
        /// Bytes behind `range` that are not in the file yet. They are split off with the source.
        unwritten: Box<[Shared]>,
    },
}

impl PartResult {
    pub fn bytes(&self) -> u32 {
        match self {
            PartResult::Range { range, unwritten, .. } => {
                range.len as u32 + unwritten.iter().map(|piece| piece.len() as u32).sum::<u32>()
            }
            _ => 0,
        }
    }

    pub fn offsets(&self) -> LogOffsets {
        let (PartResult::Error { offsets, .. }
        | PartResult::Empty { offsets, .. }
        | PartResult::Range { offsets, .. }) = self;
        *offsets
    }

    /// True if waiting would bring this part nothing, because it failed or has reached a limit.
    pub fn cannot_grow(&self) -> bool {
        match self {
            PartResult::Error { .. } => true,
            PartResult::Range { limited, .. } | PartResult::Empty { limited, .. } => *limited,
        }
    }

    pub fn observation(&self, slot: u32, handle: Handle) -> Observation {
        let is_error = matches!(self, PartResult::Error { .. });
        let offsets = if is_error { LogOffsets::UNKNOWN } else { self.offsets() };
        Observation { slot, handle, offsets, has_records: self.bytes() > 0 }
    }
}

#[derive(Debug)]
pub enum Phase {
    /// The fetch has not taken its first step.
    New,
    /// The part number `found.len()` is being looked up.
    Locating,
    /// There were too few records: the fetch waits for more in each of its partitions.
    LongPolling,
    /// The waiting fetch looks up the partitions that have changed.
    Probing,
    /// The reply is being filled. `at` is the part that is read, `have` the bytes read of it so
    /// far.
    Reading { at: usize, have: u32 },
    /// The next read of the reply waits for a share of the disks.
    AwaitingReadBudget { at: usize, have: u32 },
    /// There was no buffer memory for the reply.
    AwaitingMemory,
}

#[derive(Debug)]
pub struct Fetch {
    pub conn: ConnId,
    pub sequence: u32,
    pub correlation: u32,
    pub spec: Box<FetchSpec>,
    /// The reply leaves by then, whatever was found.
    pub deadline: Micros,
    pub began: Micros,
    pub located: Micros,
    found: Vec<PartResult>,
    /// Record bytes of `found`, summed as it grows: a request may name 65535 parts.
    found_bytes: u64,
    /// True if [`PartResult::cannot_grow`] holds for one of `found`.
    cannot_grow: bool,
    /// The number of parts that count towards [`MISSES_MAX`].
    misses: u32,
    pub wait: Wait,
    pub lookup: Option<OffsetLookup>,
    /// Takes the place of `lookup` for Kafka's readers of committed records.
    pub committed: Option<Box<CommittedLookup>>,
    pub phase: Phase,
    pub draft: Draft,
}

impl Fetch {
    pub fn new(
        conn: ConnId,
        sequence: u32,
        correlation: u32,
        spec: Box<FetchSpec>,
        now: Micros,
    ) -> Fetch {
        let deadline = now.plus(spec.max_wait);
        Fetch {
            conn,
            sequence,
            correlation,
            found: Vec::with_capacity(spec.parts.len()),
            found_bytes: 0,
            cannot_grow: false,
            misses: 0,
            wait: Wait::default(),
            spec,
            deadline,
            began: now,
            located: now,
            lookup: None,
            committed: None,
            phase: Phase::New,
            draft: Draft::default(),
        }
    }

    pub fn set_parts(&mut self, parts: Vec<PartSpec>) {
        self.found.reserve_exact(parts.len());
        self.spec.parts = parts;
    }

    /// The id of the Kafka fetch session that supplies the parts.
    pub fn session_id(&self) -> Option<i32> {
        self.spec.kafka.as_ref()?.session_id()
    }

    /// Returns the lookup result of part `at`.
    pub fn observation(&self, at: usize) -> Observation {
        let slot = self.spec.kafka.as_ref().and_then(|envelope| envelope.slot(at));
        self.found[at].observation(slot.unwrap_or(at as u32), self.spec.parts[at].handle)
    }

    /// Lets go of the files that were found: a wait may be long. A session supplies its parts again
    /// afterwards, so a small request does not hold the memory of many partitions meanwhile.
    pub fn forget_found(&mut self) {
        self.found.clear();
        if self.session_id().is_some() {
            (self.found, self.spec.parts) = Default::default();
        }
        if let Some(envelope) = &mut self.spec.kafka {
            envelope.forget_found();
        }
        (self.found_bytes, self.cannot_grow, self.misses) = (0, false, 0);
        self.draft = Draft::default();
    }

    /// Starts over after a wait.
    pub fn restart(&mut self, now: Micros) {
        self.began = now;
        self.phase = Phase::Locating;
    }

    /// True if no further part gets records.
    pub fn is_full(&self) -> bool {
        self.found_bytes >= u64::from(self.spec.max_bytes.max(1)) || self.misses >= MISSES_MAX
    }

    pub fn next_part(&self) -> Option<NextPart> {
        if let Some(part) = self.wait.probe() {
            let max_bytes = part.max_bytes.min(self.spec.max_bytes);
            return Some(NextPart { part, max_bytes, whole_first: false });
        }
        let part = *self.spec.parts.get(self.found.len())?;
        // The first batch of the reply comes whole even if it is larger than every limit: else a
        // reader could never get past it.
        let whole_first = self.found_bytes == 0;
        Some(NextPart { part, max_bytes: part.max_bytes.min(self.bytes_left()), whole_first })
    }

    fn bytes_left(&self) -> u32 {
        if self.is_full() { 0 } else { self.spec.max_bytes - self.found_bytes as u32 }
    }

    /// A file that the lookup asked for was opened, or not.
    pub fn opened(&mut self, partition: &mut Partition, result: Result<FileId, Errno>) {
        if let Some(lookup) = &mut self.committed {
            return lookup.opened(partition, result);
        }
        let lookup = self.lookup.as_mut().expect("only a lookup asks for files");
        lookup.opened(partition, result);
    }

    /// The next part is looked up.
    pub fn push(&mut self, found: PartResult) {
        if let PartResult::Empty { limited: true, .. } = found {
            // A batch above its partition's own limit says nothing about the room in the reply. It
            // counts only in a session, which gives the skipped partitions their turn later.
            let is_reply_limit = self.bytes_left() < self.spec.parts[self.found.len()].max_bytes;
            self.misses += u32::from(is_reply_limit || self.session_id().is_some());
        }
        self.found_bytes += u64::from(found.bytes());
        self.cannot_grow |= found.cannot_grow();
        self.found.push(found);
        self.end_lookup();
    }

    pub fn end_lookup(&mut self) {
        (self.lookup, self.committed) = (None, None);
    }

    pub fn parts_found(&self) -> usize {
        self.found.len()
    }

    pub fn total_bytes(&self) -> u64 {
        self.found_bytes
    }

    /// True if the fetch can be answered: there are as many bytes as it asked for at least, or its
    /// time is up, or waiting would bring nothing, because a limit was reached or a part failed.
    pub fn is_enough(&self, now: Micros) -> bool {
        self.cannot_grow
            || self.is_full()
            || self.total_bytes() >= u64::from(self.spec.min_bytes)
            || now >= self.deadline
            || self.spec.kafka.as_ref().is_some_and(|envelope| envelope.is_urgent())
    }

    fn error_body(found: &PartResult) -> Vec<u8> {
        let PartResult::Error { message, detail, .. } = found else { return Vec::new() };
        let mut body = Vec::new();
        ErrorBody { message, detail: *detail }.encode(&mut body);
        body
    }

    /// The answer when the storage of a partition has failed before any of the reply has left.
    pub fn failed(&self, handle: Handle, why: String) -> Answer {
        if let Some(envelope) = &self.spec.kafka {
            let has_failed = |part: usize| self.spec.parts[part].handle == handle;
            return Answer::Frame(envelope.failed(&self.found, has_failed));
        }
        let refused = (ErrorCode::KafkaStorageError, why, Detail::None);
        Answer::refusal(Api::Fetch.to_wire(), self.correlation, &refused)
    }

    /// The fetch will be answered with what was found. This comes before the functions below.
    pub fn seal(&mut self) {
        if let Some(envelope) = &mut self.spec.kafka {
            envelope.seal(&self.found);
        }
    }

    /// Bytes of the reply that are no records.
    pub fn heads_len(&self) -> usize {
        if let Some(envelope) = &self.spec.kafka {
            return envelope.len();
        }
        let head = |found| PART_HEAD + Self::error_body(found).len();
        FRAME_HEAD + self.found.iter().map(head).sum::<usize>()
    }

    /// Writes the bytes that stand before the first part.
    pub fn begin_frame(&self, out: &mut Window) {
        if self.spec.kafka.is_none() {
            let parts_len = self.heads_len() - FRAME_HEAD + self.found_bytes as usize;
            let parts = self.found.len() as u16;
            out.extend_from_slice(&frame_head(self.correlation, parts, parts_len));
        }
    }

    /// Writes the bytes that stand behind the last part.
    pub fn end_frame(&self, out: &mut Window) {
        if let Some(envelope) = &self.spec.kafka {
            out.extend_from_slice(envelope.tail());
        }
    }

    /// Part `at`'s head and, if it failed, its error body: all of it but the record bytes.
    pub fn part_bytes(&self, at: usize, out: &mut Vec<u8>) {
        if let Some(envelope) = &self.spec.kafka {
            return out.extend_from_slice(envelope.before(at));
        }
        let found = &self.found[at];
        let body = Self::error_body(found);
        let error = match found {
            PartResult::Error { code, .. } => code.code(),
            _ => ErrorCode::None.code(),
        };
        let LogOffsets { start, high_watermark, .. } = found.offsets();
        let handle = self.spec.parts[at].handle;
        let len = body.len() as u32 + found.bytes();
        out.extend_from_slice(&part_head(&PartHead { handle, error, start, high_watermark, len }));
        out.extend_from_slice(&body);
    }

    /// A part's records, if it has any, and where they come from.
    pub fn records(&self, at: usize) -> Option<(&FileRange, &Source)> {
        match self.found.get(at) {
            Some(PartResult::Range { range, source, .. }) => Some((range, source)),
            _ => None,
        }
    }

    /// Cuts the bytes off a part's range that write-behind holds in memory. Returns their number.
    pub fn split_unwritten(&mut self, at: usize, log: &Partition) -> u64 {
        let Some(PartResult::Range { range, unwritten, .. }) = self.found.get_mut(at) else {
            return 0;
        };
        let whole = range.len;
        *unwritten = log.split_unwritten(range).into();
        whole - range.len
    }

    pub fn unwritten(&self, at: usize) -> &[Shared] {
        match self.found.get(at) {
            Some(PartResult::Range { unwritten, .. }) => unwritten,
            _ => &[],
        }
    }

    pub fn set_source(&mut self, at: usize, from: Source) {
        if let Some(PartResult::Range { source, .. }) = self.found.get_mut(at) {
            *source = from;
        }
    }
}
