//! The memory in which a shard encodes the responses of all its connections.

use crate::io::buffers::{CLASS_BYTES, Pool, Slice, Window};
use crate::shard::response::produce::SpareReplies;

/// Up to this size, the output of a connection shares a chunk with that of others.
const SHARED_BYTES_MAX: usize = CLASS_BYTES[0] / 4;

#[derive(Default)]
pub(super) struct Encoder {
    /// The responses of one connection, which leave as one slice.
    pub bytes: Vec<u8>,
    /// The chunk that this iteration's small slices share. Each would otherwise touch a page of its
    /// own. It is of the smallest class, so a peer that does not read pins no more memory for that.
    shared: Option<Window>,
    pub replies: SpareReplies,
}

impl Encoder {
    /// Moves the encoded bytes into the pool, even beyond its limit: responses must be sent, and
    /// `in_flight_max` bounds their number.
    #[inline]
    pub fn take(&mut self, pool: &Pool) -> Option<Slice> {
        let slice = match self.bytes.len() {
            0 => return None,
            len @ ..=SHARED_BYTES_MAX => {
                self.shared.take_if(|window| window.spare_len() < len);
                let window = self.shared.get_or_insert_with(|| pool.window_past_bound(len));
                window.extend_from_slice(&self.bytes);
                window.take(len)
            }
            _ => pool.copied_past_bound(&self.bytes),
        };
        self.bytes.clear();
        Some(slice)
    }

    /// Lets the shared chunk return to the pool once its slices are sent.
    pub fn end_iteration(&mut self) {
        self.shared = None;
    }
}
