//! A consumer's state in one partition, and the step from fetched batches to records.

use std::collections::VecDeque;

use bytes::Bytes;

use super::inbox::{Read, owned};
use crate::core::batches::Decoder;
use crate::core::error::Error as Cause;
use crate::core::reading::Place;
use crate::record::Position;
use ringlog_wire::format::stored;
use ringlog_wire::protocol::fetch::{PartData, PartHead};
use ringlog_wire::types::{Handle, ShardId};

/// The batches of one partition from a fetch response, as they are stored.
pub(super) struct Fetched {
    head: PartHead,
    /// The batches that have not become records yet.
    bytes: Bytes,
}

/// The records that go to the reader together.
#[derive(Default)]
pub(super) struct Decoded {
    pub(super) records: VecDeque<Read>,
    /// The memory that the records take, roughly.
    pub(super) bytes: usize,
}

/// The result of a step in a partition.
pub(super) struct Step {
    /// The batches that are left for another step.
    pub(super) rest: Option<Fetched>,
    /// Damaged offsets that were skipped: the first, and the first one after them.
    pub(super) skipped: Option<(i64, i64)>,
}

/// A partition that is read.
pub struct Reading {
    pub(super) place: Place,
    /// The offset at which to stop: the end that the log had at the beginning.
    pub(super) end: Option<i64>,
    /// Leader epoch of the last record before `end`; -1 if there was none.
    epoch: i32,
    /// The log still holds what was read before this place: the server has answered a fetch from
    /// here, or nothing was read.
    is_confirmed: bool,
    /// The owner of the partition; `None` if it has to be asked for.
    pub(super) owner: Option<(ShardId, Handle)>,
    /// A fetch lists its partitions by rising rank. The server fills the response in that order.
    pub(super) rank: u64,
}

impl Reading {
    pub fn new(place: Place, end: Option<i64>) -> Reading {
        let epoch = place.epoch();
        let is_confirmed = epoch < 0 && end.is_none_or(|end| place.position() <= end);
        Reading { place, end, epoch, is_confirmed, owner: None, rank: 0 }
    }

    pub(super) fn is_over(&self) -> bool {
        self.is_confirmed && self.end.is_some_and(|end| self.place.position() >= end)
    }

    pub fn position(&self) -> Position {
        let (partition, offset) = (self.place.partition(), self.place.position());
        match self.end {
            // Records behind the end may have been read, but were not handed out.
            Some(end) if offset > end => Position { partition, offset: end, epoch: self.epoch },
            _ => Position { partition, offset, epoch: self.place.epoch() },
        }
    }

    /// True if the log has records to read, but the response had no room for a whole batch of them.
    pub(super) fn is_starved(&self, part: &PartData<'_>) -> bool {
        part.head.error == 0
            && self.place.position() < part.head.high_watermark
            && stored::scan(part.bytes).next().is_none()
    }

    /// Takes the partition's part of an answer. `is_first` says that it was the first in the fetch:
    /// only that one always gets a whole batch. `server` has the server's name and features.
    pub(super) fn take(
        &mut self,
        part: &PartData<'_>,
        is_first: bool,
        server: (&str, u64),
    ) -> Result<Step, Cause> {
        if part.head.error != 0 {
            return Ok(Step { rest: None, skipped: self.place.refused(part)?.skipped });
        }
        self.is_confirmed = true;
        if is_first {
            self.place.look_ahead(part)?;
        }
        // If it is not settled, the server is asked for more, then these records are fetched again.
        let is_settled = self.place.is_settled(part, server)?;
        let fetched = || Fetched { head: part.head, bytes: Bytes::copy_from_slice(part.bytes) };
        Ok(Step { rest: is_settled.then(fetched), skipped: None })
    }

    /// Turns batches into records, up to and including the first compressed one.
    pub(super) fn decode(
        &mut self,
        decoder: &mut Decoder,
        fetched: &Fetched,
        into: &mut Decoded,
    ) -> Result<Step, Cause> {
        let mut part = PartData { head: fetched.head, bytes: &fetched.bytes };
        let (partition, end) = (self.place.partition(), self.end.unwrap_or(i64::MAX));
        let last_epoch = &mut self.epoch;
        let polled = self.place.hand_out(decoder, &mut part, &mut |record, epoch| {
            if record.offset < end {
                *last_epoch = epoch;
                into.push(Read { record: owned(record, partition, &fetched.bytes), epoch });
            }
        })?;
        if polled.at_end() && polled.position < end && self.end.is_some() {
            // The log has become shorter, for example by a crash.
            self.end = Some(polled.position);
        }
        let has_more = !part.bytes.is_empty() && !self.is_over();
        let rest = || Fetched { head: part.head, bytes: fetched.bytes.slice_ref(part.bytes) };
        Ok(Step { rest: has_more.then(rest), skipped: polled.skipped })
    }
}

impl Decoded {
    fn push(&mut self, read: Read) {
        let len = |field: &Option<Bytes>| field.as_ref().map_or(0, Bytes::len);
        let record = &read.record;
        let headers = record.headers.iter().map(|one| size_of_val(one) + one.0.len() + len(&one.1));
        self.bytes += size_of::<Read>() + len(&record.key) + len(&record.value);
        self.bytes += headers.sum::<usize>();
        self.records.push_back(read);
    }
}
