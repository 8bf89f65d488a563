//! Identifiers of connections and requests, packed into operation tags and [`Waiter`]s.

use crate::log::Waiter;

const SLOT_BITS: u32 = 20;
const GENERATION_BITS: u32 = 12;

/// Internal appends use the waiters from this one on. No connection has all these bits set.
pub(in crate::shard) const FIRST_INTERNAL_WAITER: u64 = (u32::MAX as u64) << 32;

/// The waiter of a marker. It lies behind those of internal appends, which are numbered by a `u16`.
pub(in crate::shard) fn marker_waiter(number: u64) -> Waiter {
    Waiter(FIRST_INTERNAL_WAITER + (1 << u16::BITS) + number % (1 << 31))
}

pub(in crate::shard) fn is_internal(waiter: Waiter) -> bool {
    waiter.0 >= FIRST_INTERNAL_WAITER
}

/// A connection. The generation tells it from earlier ones in the same slot, whose operations may
/// still complete.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(in crate::shard) struct ConnId {
    pub slot: u32,
    generation: u32,
}

impl ConnId {
    pub fn new(slot: usize, generation: u32) -> ConnId {
        assert!(slot < 1 << SLOT_BITS, "connection slot {slot} beyond its bits");
        ConnId { slot: slot as u32, generation: generation & ((1 << GENERATION_BITS) - 1) }
    }

    pub fn to_bits(self) -> u32 {
        self.generation << SLOT_BITS | self.slot
    }

    pub fn from_bits(bits: u32) -> ConnId {
        ConnId { slot: bits & ((1 << SLOT_BITS) - 1), generation: bits >> SLOT_BITS }
    }
}

/// An entry in a connection's request queue.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(in crate::shard) struct RequestId {
    pub conn: ConnId,
    pub sequence: u32,
}

impl RequestId {
    pub fn to_waiter(self) -> Waiter {
        Waiter(u64::from(self.conn.to_bits()) << 32 | u64::from(self.sequence))
    }

    pub fn of(waiter: Waiter) -> RequestId {
        RequestId { conn: ConnId::from_bits((waiter.0 >> 32) as u32), sequence: waiter.0 as u32 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waiters_find_their_connection_and_request_again() {
        let conn = ConnId::new(77, 4097);
        let request = RequestId { conn, sequence: u32::MAX };
        assert_eq!(RequestId::of(request.to_waiter()), request);
        assert_eq!(ConnId::from_bits(conn.to_bits()), conn);
        assert_eq!(conn.generation, 1, "generations wrap within their bits");
    }
}
