//! The search for an offset: the start or end of a log, or the first record of a given time. Only a
//! time needs a lookup.

use std::rc::Rc;

use super::Came;
use super::locate::{advance, carry_out};
use super::request::view;
use crate::errors::ErrorCode;
use crate::io::{Errno, FileId, Io};
use crate::log::{Partition, Step, TimeLookup, Timed, View, When};
use crate::protocol::api::Api;
use crate::protocol::error::Detail;
use crate::protocol::offsets::{ListOffsetsRequest, ListOffsetsResponse, special};
use crate::shard::connections::connection::ConnId;
use crate::shard::context::{Context, ShardRefs};
use crate::shard::response::{Answer, Refused};
use crate::types::Handle;

/// A lookup by time holds a whole batch and an index, and one request may start a lookup in every
/// partition. So only one runs for each this many bytes of the shard's pool.
const POOL_BYTES_PER_LOOKUP: usize = 4 << 20;

#[derive(Debug)]
pub struct OffsetSearch {
    pub conn: ConnId,
    pub sequence: u32,
    pub correlation: u32,
    pub handle: Handle,
    timestamp: i64,
    view: View,
    lookup: Option<TimeLookup>,
    /// A search by time holds this while it runs, so that its shard can count them.
    permit: Option<Rc<()>>,
}

impl OffsetSearch {
    pub fn new(
        conn: ConnId,
        sequence: u32,
        correlation: u32,
        request: &ListOffsetsRequest,
    ) -> OffsetSearch {
        let (handle, timestamp) = (request.handle, request.timestamp);
        let view = view(request.isolation);
        OffsetSearch {
            conn,
            sequence,
            correlation,
            handle,
            timestamp,
            view,
            lookup: None,
            permit: None,
        }
    }

    /// True for a search by time that has not been allowed to begin yet.
    pub fn needs_permit(&self) -> bool {
        self.permit.is_none() && (self.timestamp >= 0 || self.timestamp == special::MAX_TIMESTAMP)
    }

    /// Takes a permit if the search needs one. Returns false if it has to wait.
    pub fn may_run(&mut self, permits: &Rc<()>, pool_bytes: usize) -> bool {
        let permits_max = (pool_bytes / POOL_BYTES_PER_LOOKUP).max(1);
        if self.needs_permit() && Rc::strong_count(permits) <= permits_max {
            self.permit = Some(Rc::clone(permits));
        }
        !self.needs_permit()
    }

    /// A file that the lookup asked for was opened, or not.
    pub fn opened(&mut self, partition: &mut Partition, result: Result<FileId, Errno>) {
        let lookup = self.lookup.as_mut().expect("only a lookup asks for files");
        lookup.opened(partition, result);
    }

    pub fn step<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        id: u32,
        came: Option<Came>,
    ) -> Option<Answer> {
        let cx = &mut refs.cx;
        let looked = refs.partitions.with(self.handle, |open| self.look(cx, open.log(), came));
        let looked = looked.unwrap_or_else(|| {
            let refused = refs.partitions.not_open_error(self.handle, cx.catalogue, cx.config.id);
            Looked::Refused(refused)
        });
        let step = match looked {
            Looked::Known(offset, timestamp, epoch) => return self.found(offset, timestamp, epoch),
            Looked::Refused(refused) => return self.failed(&refused),
            Looked::Step(step) => step,
        };
        match carry_out(cx, id, step)? {
            Ok(Some(Timed { offset, timestamp, leader_epoch })) => {
                self.found(offset.get(), timestamp, leader_epoch)
            }
            Ok(None) => self.found(-1, -1, -1),
            Err(why) => self.failed(&(ErrorCode::KafkaStorageError, why, Detail::None)),
        }
    }

    /// Answers from what the log has in memory, or takes the next step of the lookup.
    fn look<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        log: &mut Partition,
        came: Option<Came>,
    ) -> Looked {
        let when = match self.timestamp {
            special::LATEST => {
                return Looked::Known(log.end_for(self.view).get(), -1, log.leader_epoch());
            }
            special::EARLIEST | special::EARLIEST_LOCAL => {
                return Looked::Known(log.log_start().get(), -1, log.epoch_at_start());
            }
            special::LATEST_TIERED => return Looked::Known(-1, -1, -1),
            special::MAX_TIMESTAMP => When::Max,
            time if time >= 0 => When::AtOrAfter(time),
            other => {
                let message = format!("timestamp {other}: give -1 to -5, or milliseconds");
                return Looked::Refused((ErrorCode::UnsupportedVersion, message, Detail::None));
            }
        };
        let lookup = self.lookup.get_or_insert_with(|| TimeLookup::new(when, self.view));
        match advance(cx, lookup, log, came) {
            Ok(step) => Looked::Step(step),
            Err(why) => Looked::Refused((ErrorCode::KafkaStorageError, why, Detail::None)),
        }
    }

    fn found(&self, offset: i64, timestamp: i64, leader_epoch: i32) -> Option<Answer> {
        let response = ListOffsetsResponse { offset, timestamp, leader_epoch };
        Some(Answer::of(Api::ListOffsets, self.correlation, &response))
    }

    fn failed(&self, refused: &Refused) -> Option<Answer> {
        Some(Answer::refusal(Api::ListOffsets.to_wire(), self.correlation, refused))
    }
}

/// Result of one step of the search.
enum Looked {
    /// The log knows the answer without a lookup: offset, timestamp, leader epoch.
    Known(i64, i64, i32),
    Refused(Refused),
    Step(Step<Option<Timed>>),
}
