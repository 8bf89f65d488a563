//! Models the buffer of Kafka's Java producer, to tell when a record would have entered it.
//!
//! That producer takes a record as soon as it is due, unless `buffer.memory` is full of records
//! without an ack. The OpenMessaging Benchmark reports this wait apart from the latencies.

use std::collections::VecDeque;

/// The default of `buffer.memory`.
const BUFFER_BYTES: usize = 32 << 20;
/// The times of the acks are kept for this many parts of the buffer.
const PARTS: u64 = 256;

pub(super) struct SendBuffer {
    /// These three count records.
    capacity: u64,
    entered: u64,
    acked: u64,
    /// Earlier values of `acked`, each with the time at which it was reached.
    freed: VecDeque<(u64, u64)>,
}

impl SendBuffer {
    pub fn new(record_bytes: usize) -> Self {
        let capacity = (BUFFER_BYTES / record_bytes.max(1)).max(1) as u64;
        Self { capacity, entered: 0, acked: 0, freed: VecDeque::from([(0, 0)]) }
    }

    /// Returns the time since which there has been space for the next `records`.
    pub fn enter(&mut self, records: usize, now: u64) -> u64 {
        self.entered += records as u64;
        let needed = self.entered.saturating_sub(self.capacity);
        while self.freed.pop_front_if(|(acked, _)| *acked < needed).is_some() {}
        self.freed.front().map_or(now, |(_, at)| *at)
    }

    pub fn free(&mut self, records: u64, now: u64) {
        self.acked += records;
        if self.freed.back().is_none_or(|(acked, _)| self.acked - acked > self.capacity / PARTS) {
            self.freed.push_back((self.acked, now));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_has_space_since_the_ack_of_the_one_a_buffer_before_it() {
        let mut buffer = SendBuffer::new(BUFFER_BYTES / 4);
        let mut request = |now| {
            let since = buffer.enter(2, now);
            buffer.free(2, now + 5);
            since
        };
        assert_eq!([10, 20, 30, 40].map(&mut request), [0, 0, 15, 25]);
        assert_eq!(buffer.enter(5, 50), 50, "there is no space yet");
    }
}
