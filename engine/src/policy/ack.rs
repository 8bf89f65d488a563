//! Decides what an append's ack waits for, and whether the ack may precede the flush.

use super::flush::FlushPolicy;
use crate::types::{AckLevel, Micros};

/// The event that the ack of an append waits for.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum AckCondition {
    /// Nothing: the ack is sent once the append is staged.
    Staged,
    /// The append's write.
    Written,
    /// The append's write, and the unflushed acks staying within the policy's bound.
    Bounded,
    /// A flush submitted after the append's write completed. An earlier one might not cover it.
    Durable,
}

pub fn answer(level: AckLevel, policy: FlushPolicy) -> AckCondition {
    match level {
        AckLevel::None => AckCondition::Staged,
        AckLevel::Written => AckCondition::Written,
        AckLevel::Durable => AckCondition::Durable,
        AckLevel::Policy if policy.promises_durable() => AckCondition::Durable,
        AckLevel::Policy if policy.is_bounded() => AckCondition::Bounded,
        AckLevel::Policy => AckCondition::Written,
    }
}

/// The acked data that a power cut could lose, counting the ack being decided.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct UnflushedAcks {
    pub bytes: u64,
    pub records: u64,
    /// Send time of the oldest ack that is not durable, or `now` if there is none.
    pub oldest_ack: Micros,
}

/// True if an ack may be sent before its flush.
pub fn within_bound(policy: FlushPolicy, exposure: &UnflushedAcks, now: Micros) -> bool {
    match policy {
        FlushPolicy::Os => true,
        FlushPolicy::Interval(time) => now.since(exposure.oldest_ack) < time,
        FlushPolicy::Bytes(bytes) => exposure.bytes <= bytes,
        FlushPolicy::Records(records) => exposure.records <= records,
        FlushPolicy::RecordsOrInterval { records, time } => {
            exposure.records <= records && now.since(exposure.oldest_ack) < time
        }
        FlushPolicy::Each | FlushPolicy::Group { .. } | FlushPolicy::Dsync => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_ack_waits_for_at_least_its_level() {
        let group = FlushPolicy::default();
        assert_eq!(answer(AckLevel::Durable, FlushPolicy::Os), AckCondition::Durable);
        assert_eq!(answer(AckLevel::Policy, group), AckCondition::Durable);
        assert_eq!(answer(AckLevel::Policy, FlushPolicy::Os), AckCondition::Written);
        assert_eq!(answer(AckLevel::Policy, FlushPolicy::Records(5)), AckCondition::Bounded);
        assert_eq!(answer(AckLevel::Written, group), AckCondition::Written);
        assert_eq!(answer(AckLevel::None, group), AckCondition::Staged);
    }

    #[test]
    fn acks_wait_exactly_past_the_bound() {
        let exposure = UnflushedAcks { bytes: 100, records: 10, oldest_ack: Micros(50) };
        assert!(within_bound(FlushPolicy::Bytes(100), &exposure, Micros(0)));
        assert!(!within_bound(FlushPolicy::Bytes(99), &exposure, Micros(0)));
        assert!(within_bound(FlushPolicy::Records(10), &exposure, Micros(0)));
        assert!(!within_bound(FlushPolicy::Records(9), &exposure, Micros(0)));
        assert!(within_bound(FlushPolicy::Interval(Micros(10)), &exposure, Micros(59)));
        assert!(!within_bound(FlushPolicy::Interval(Micros(10)), &exposure, Micros(60)));
        let both = |records| FlushPolicy::RecordsOrInterval { records, time: Micros(10) };
        assert!(within_bound(both(10), &exposure, Micros(59)));
        assert!(!within_bound(both(10), &exposure, Micros(60)));
        assert!(!within_bound(both(9), &exposure, Micros(59)));
    }
}
