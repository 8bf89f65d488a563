//! Produce requests, built before the clock starts, and the addresses that they go to.

use std::sync::Arc;

use ringlog_wire::protocol::produce::request_head;
use ringlog_wire::types::{AckLevel, Handle};

use super::WireProtocol;
use super::address::ServerAddr;
use super::batches::BatchSet;

/// Prebuilt produce requests, contiguous in one buffer (`tape`). A client sends slices of it
/// cyclically, without copying. A frame's number is its correlation id.
pub struct ProduceFrames {
    tape: Vec<u8>,
    /// Position of each frame on the tape, and the end of the last one.
    starts: Vec<u64>,
    /// Bytes of record batches in each frame.
    payloads: Vec<u64>,
    /// Length of the longest frame in bytes. All are equal if the records are.
    pub frame_len: usize,
    pub records_each: u64,
    /// Mean size of a frame's batches in bytes.
    pub bytes_each: usize,
    /// Number of partitions that the frames go to.
    pub partitions: usize,
    pub protocol: WireProtocol,
}

/// The frames go to `partitions` round-robin, and each of those gets `rounds` distinct batches.
#[derive(Copy, Clone)]
pub struct Spread {
    partitions: usize,
    rounds: usize,
}

impl Spread {
    pub fn of(partitions: usize, topic_partitions: usize, batches: &BatchSet) -> Self {
        let for_all_batches = batches.all.len().div_ceil(partitions);
        Self { partitions, rounds: for_all_batches.max(batches.distinct_each(topic_partitions)) }
    }

    /// Each partition walks through the `batches` from a place of its own, so that neither its
    /// segment nor the journal has a batch twice within a short distance.
    fn batch_of(self, frame: usize, batches: usize) -> usize {
        let stride = (batches / self.partitions).max(1);
        (frame % self.partitions * stride + frame / self.partitions) % batches
    }
}

impl ProduceFrames {
    /// Frames for ringlog, which go to the partitions of `handles` round-robin.
    pub fn new(handles: &[Handle], batches: &BatchSet) -> Self {
        Self::for_shard(handles, handles.len(), batches)
    }

    /// The same for one shard's part of a topic that has `topic_partitions`.
    pub fn for_shard(handles: &[Handle], topic_partitions: usize, batches: &BatchSet) -> Self {
        let spread = Spread::of(handles.len(), topic_partitions, batches);
        Self::build(WireProtocol::Ringlog, spread, batches, |number, batch, out| {
            let handle = handles[number as usize % handles.len()];
            out.extend(request_head(handle, AckLevel::Policy, number, batch.len()));
            out.extend_from_slice(batch);
        })
    }

    /// `frame` appends a whole request, given its number and its batch.
    pub fn build(
        protocol: WireProtocol,
        spread: Spread,
        batches: &BatchSet,
        frame: impl Fn(u32, &[u8], &mut Vec<u8>),
    ) -> Self {
        let (partitions, count) = (spread.partitions, spread.partitions * spread.rounds);
        let mut frames = Self {
            tape: Vec::with_capacity(count * (batches.bytes_each + 64)),
            starts: vec![0],
            payloads: Vec::with_capacity(count),
            frame_len: 0,
            records_each: batches.records_each,
            bytes_each: batches.bytes_each,
            partitions,
            protocol,
        };
        for number in 0..count {
            let batch = &batches.all[spread.batch_of(number, batches.all.len())];
            let start = frames.tape.len();
            frame(number as u32, batch, &mut frames.tape);
            frames.payloads.push(batch.len() as u64);
            frames.frame_len = frames.frame_len.max(frames.tape.len() - start);
            frames.starts.push(frames.tape.len() as u64);
        }
        frames
    }

    /// Number of distinct frames. Higher frame numbers repeat them.
    pub fn count(&self) -> u64 {
        self.starts.len() as u64 - 1
    }

    /// Position of frame `number` in the cyclic stream of frames.
    pub fn start(&self, number: u64) -> u64 {
        let rounds = number / self.count() * self.tape.len() as u64;
        rounds + self.starts[(number % self.count()) as usize]
    }

    pub fn payload(&self, number: u64) -> u64 {
        self.payloads[(number % self.count()) as usize]
    }

    /// Up to `len` bytes at `pos` of the cyclic stream; fewer where the buffer wraps around.
    pub fn slice(&self, pos: u64, len: u64) -> &[u8] {
        let at = (pos % self.tape.len() as u64) as usize;
        let rest = &self.tape[at..];
        &rest[..rest.len().min(usize::try_from(len).unwrap_or(usize::MAX))]
    }
}

/// The address of a shard or broker, with the produce frames for its partitions.
#[derive(Clone)]
pub struct ProduceEndpoint {
    pub addr: ServerAddr,
    pub frames: Arc<ProduceFrames>,
}

/// Groups partitions by the address that serves them, in the order of each address's first one.
pub fn by_address<T>(
    partitions: impl Iterator<Item = (ServerAddr, T)>,
) -> Vec<(ServerAddr, Vec<T>)> {
    let mut groups: Vec<(ServerAddr, Vec<T>)> = Vec::new();
    for (addr, partition) in partitions {
        match groups.iter_mut().find(|(other, _)| *other == addr) {
            Some((_, group)) => group.push(partition),
            None => groups.push((addr, vec![partition])),
        }
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::batches;
    use crate::load::wire::{ANY_HANDLE, BATCH_AT, bare_ack, correlation, partition, response_len};
    use ringlog_engine::format::batch;

    #[test]
    fn frames_and_acks_agree_on_length_and_correlation() {
        let frames = ProduceFrames::new(&[ANY_HANDLE], &batches::build(1024));
        let len = frames.frame_len as u64;
        let frame = frames.slice(77 * len, len);
        assert_eq!(response_len(frame).unwrap(), Some(frame.len()));
        assert_eq!(frame.len(), BATCH_AT + frames.bytes_each);
        batch::verify(&frame[BATCH_AT..]).unwrap();
        let ack = bare_ack(frame);
        assert_eq!(correlation(&ack), 77);
        assert_eq!(response_len(&ack).unwrap(), Some(ack.len()));
    }

    #[test]
    fn random_values_do_not_repeat_within_what_a_file_system_compresses() {
        for (partitions, value_len) in [(1, 100), (100, 100), (100, 1024), (7, 60_000)] {
            let handles: Vec<Handle> = (1..=partitions).map(Handle).collect();
            let frames = ProduceFrames::new(&handles, &batches::of_one_record(value_len));
            let batch = |n| &frames.slice(frames.start(n), frames.frame_len as u64)[BATCH_AT..];
            let in_block = (128 << 10) / frames.bytes_each as u64 + 1;
            // A step of 1 is the journal's order, and the other that of a segment.
            for step in [1, u64::from(partitions)] {
                let block: std::collections::HashSet<_> =
                    (0..in_block).map(|n| batch(3 + n * step)).collect();
                assert_eq!(block.len() as u64, in_block, "{partitions} x {value_len}, {step}");
            }
        }
    }

    #[test]
    fn frames_go_to_all_partitions_in_turn_and_come_again() {
        let handles: Vec<Handle> = (1..=1000).map(Handle).collect();
        let frames = ProduceFrames::new(&handles, &batches::build(1024));
        assert_eq!((frames.count(), frames.partitions), (1000, 1000));
        let len = frames.frame_len as u64;
        for number in [0, 1, 999, 1000, 2500] {
            let frame = frames.slice(number * len, len);
            assert_eq!(u64::from(correlation(frame)), number % 1000);
            assert_eq!(partition(frame) as u64, number % 1000);
        }
        // The last frame ends the tape, so a stretch ends there too.
        assert_eq!(frames.slice(999 * len + 5, 2 * len).len() as u64, len - 5);
    }
}
