//! Bounds the heap memory of requests that wait for their response. A decoded request is many times
//! as large as its frame, so the bound on the buffer pool does not bound it.
//!
//! Reads and writes are counted apart: a fetch may wait for minutes, and must not hold up appends.

use std::collections::VecDeque;

use ringlog_kafka::ApiKey;

use super::connection::Connection;
use crate::protocol::api::Api;
use crate::protocol::frame::PREFIX;
use crate::shard::ShardLimits;

/// Memory that one byte of a request with a list of partitions takes when it is decoded.
const EXPANSION: usize = 16;

/// A read up to this cost is always taken from a connection that has no other request, so that a
/// consumer of a few partitions never waits for the long polls of others.
const SMALL_BYTES_MAX: usize = 4 << 10;

/// The estimated memory of a request.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Cost {
    Read(usize),
    Write(usize),
    /// The request is answered at once, or the thread that it goes to bounds it. A join must not be
    /// counted: it waits for the joins of others.
    None,
}

impl Cost {
    /// The cost of one batch on its way to the disk.
    pub const APPEND: Cost = Cost::Write(ShardLimits::ITEM_BYTES);

    /// `frame` is a whole request with its length prefix.
    pub fn of(frame: &[u8], is_kafka: bool) -> Cost {
        let Some(&[first, second]) = frame[PREFIX..].first_chunk() else { return Cost::None };
        let decoded = ShardLimits::ITEM_BYTES + EXPANSION * frame.len();
        if !is_kafka {
            return match first {
                _ if first == Api::Produce.to_wire() => Cost::APPEND,
                _ if first == Api::Groups.to_wire() => Cost::None,
                _ if first == Api::Fetch.to_wire() => Cost::Read(decoded),
                _ => Cost::Write(decoded),
            };
        }
        match ApiKey::from_wire(i16::from_be_bytes([first, second])) {
            Some(ApiKey::Produce) => Cost::APPEND,
            Some(ApiKey::Fetch) => Cost::Read(decoded),
            Some(ApiKey::OffsetCommit | ApiKey::DeleteRecords | ApiKey::ListOffsets) => {
                Cost::Write(decoded)
            }
            _ => Cost::None,
        }
    }
}

/// The costs of one connection's requests, each with the sequence number of its first entry in the
/// connection's queue.
pub type Costs = VecDeque<(u32, Cost)>;

/// The sums over all connections of a shard.
#[derive(Debug, Default)]
pub struct DecodedBytes {
    reads: usize,
    writes: usize,
}

impl DecodedBytes {
    /// A request is taken while its sum is below the bound, so a sum exceeds it by one at most.
    pub fn admits(&self, cost: Cost, connection: &Connection, bytes_max: usize) -> bool {
        match cost {
            Cost::Read(bytes) if bytes <= SMALL_BYTES_MAX && connection.pending() == 0 => true,
            Cost::Read(_) => self.reads < bytes_max,
            Cost::Write(_) => self.writes < bytes_max,
            Cost::None => true,
        }
    }

    /// Counts the request whose entries are added to the connection's queue next.
    pub fn charge(&mut self, connection: &mut Connection, cost: Cost) {
        match cost {
            Cost::Read(bytes) => self.reads += bytes,
            Cost::Write(bytes) => self.writes += bytes,
            Cost::None => {}
        }
        connection.costs.push_back((connection.next_sequence(), cost));
    }

    /// Releases the requests whose entries have all left the connection's queue.
    pub fn release_answered(&mut self, connection: &mut Connection) {
        let front = connection.front_sequence();
        let is_idle = connection.pending() == 0 && connection.waiting_frame.is_none();
        let has_begun = |(first, _): &(u32, Cost)| front.wrapping_sub(*first) as i32 >= 0;
        while (is_idle || connection.costs.get(1).is_some_and(has_begun))
            && let Some((_, cost)) = connection.costs.pop_front()
        {
            self.release(cost);
        }
    }

    pub fn release_all(&mut self, connection: &Connection) {
        connection.costs.iter().for_each(|(_, cost)| self.release(*cost));
    }

    fn release(&mut self, cost: Cost) {
        match cost {
            Cost::Read(bytes) => self.reads -= bytes,
            Cost::Write(bytes) => self.writes -= bytes,
            Cost::None => {}
        }
    }
}
