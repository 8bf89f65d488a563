//! Tells whether the disk requests that were in flight at some moment have all completed. A drive
//! that hangs neither completes nor fails them, and the shard iterates all the same.
//!
//! Each request carries the *generation* of its submission in its tag. Two are enough, because the
//! next one begins only when the older one has drained.

use crate::io::{Completion, Op, Tag};

/// A [`super::label::Label`] leaves these bits of a tag free.
const GENERATION_BITS: [u64; 2] = [1 << 62, 1 << 63];

#[derive(Default)]
pub(in crate::shard) struct DiskRequests {
    in_flight: [usize; 2],
    generation: usize,
    /// The roll call with which the current generation began.
    roll_call: u64,
}

impl DiskRequests {
    /// Returns the tag with which the operation is to be submitted.
    pub fn on_submit(&mut self, op: &Op, tag: Tag) -> Tag {
        match op {
            // These may wait for a peer or a timer.
            Op::Accept { .. }
            | Op::Recv { .. }
            | Op::Send { .. }
            | Op::SendZc { .. }
            | Op::Sendfile { .. }
            | Op::Splice { .. }
            | Op::Shutdown { .. }
            | Op::Close { .. }
            | Op::Timeout { .. }
            | Op::Cancel { .. } => tag,
            _ => {
                self.in_flight[self.generation] += 1;
                Tag(tag.0 | GENERATION_BITS[self.generation])
            }
        }
    }

    /// Gives the completion its original tag back.
    pub fn on_completion(&mut self, done: &mut Completion) {
        for (count, bit) in self.in_flight.iter_mut().zip(GENERATION_BITS) {
            *count -= usize::from(done.tag.0 & bit != 0);
            done.tag.0 &= !bit;
        }
    }

    /// Returns true if all requests have completed that preceded the first call with this number.
    /// The number must not change before that.
    pub fn are_done_before(&mut self, roll_call: u64) -> bool {
        if std::mem::replace(&mut self.roll_call, roll_call) != roll_call {
            self.generation ^= 1;
        }
        self.in_flight[self.generation ^ 1] == 0
    }
}
