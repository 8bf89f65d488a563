//! Basic types that every layer uses: offsets, times, partition handles, shard numbers and ack
//! levels.

use std::fmt;

/// The number of a record in its partition, as in Kafka. Never negative.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Offset(i64);

impl Offset {
    pub const ZERO: Offset = Offset(0);

    /// Returns `None` for a negative number.
    #[inline]
    pub fn new(raw: i64) -> Option<Offset> {
        (raw >= 0).then_some(Offset(raw))
    }

    #[inline]
    pub fn get(self) -> i64 {
        self.0
    }

    /// The offset `count` records further on, or `None` past `i64::MAX`.
    #[inline]
    pub fn checked_add(self, count: i64) -> Option<Offset> {
        self.0.checked_add(count).and_then(Offset::new)
    }

    /// The next offset.
    ///
    /// # Panics
    /// Panics at `i64::MAX`, which no partition reaches.
    #[inline]
    pub fn next(self) -> Offset {
        assert!(self.0 < i64::MAX, "offset space exhausted");
        Offset(self.0 + 1)
    }

    /// Number of records from `start` up to this offset; negative if `start` is the greater one.
    #[inline]
    pub fn since(self, start: Offset) -> i64 {
        self.0 - start.0
    }
}

impl fmt::Display for Offset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Debug for Offset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "@{}", self.0)
    }
}

/// Microseconds on a monotonic clock with an arbitrary origin. The simulator's clock is virtual.
#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Micros(pub u64);

impl Micros {
    pub const NEVER: Micros = Micros(u64::MAX);

    /// Time from `earlier` until this time; zero if `earlier` is the later one.
    #[inline]
    pub fn since(self, earlier: Micros) -> Micros {
        Micros(self.0.saturating_sub(earlier.0))
    }

    #[inline]
    pub fn plus(self, more: Micros) -> Micros {
        Micros(self.0.saturating_add(more.0))
    }

    #[inline]
    pub fn from_ms(ms: u64) -> Micros {
        Micros(ms.saturating_mul(1000))
    }
}

/// Milliseconds since 1970, as in Kafka's records; -1 means "no timestamp".
pub type WallMs = i64;

/// A partition's id on the wire. The low bits index the server's catalogue. The high bits are a
/// generation, so that a stale handle is rejected after the index is reused.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Handle(pub u32);

/// A shard's number. A shard is one thread with its own core, engine and listening port.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ShardId(pub u16);

impl fmt::Display for ShardId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The durability that a produce request waits for. The response names the level reached.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum AckLevel {
    /// The server has accepted the batch and assigned its offsets.
    None,
    /// The write has completed: the records survive a process crash, but not a power loss.
    Written,
    /// The records are flushed to stable storage and survive a power loss.
    Durable,
    /// The level that the topic's flush policy guarantees. Valid only in requests.
    Policy,
}

impl AckLevel {
    #[inline]
    pub fn to_wire(self) -> u8 {
        match self {
            AckLevel::None => 0,
            AckLevel::Written => 1,
            AckLevel::Durable => 2,
            AckLevel::Policy => 3,
        }
    }

    #[inline]
    pub fn from_wire(raw: u8) -> Option<AckLevel> {
        [AckLevel::None, AckLevel::Written, AckLevel::Durable, AckLevel::Policy]
            .into_iter()
            .find(|level| level.to_wire() == raw)
    }

    #[inline]
    pub fn name(self) -> &'static str {
        match self {
            AckLevel::None => "none",
            AckLevel::Written => "written",
            AckLevel::Durable => "durable",
            AckLevel::Policy => "policy",
        }
    }
}
