//! Copies the small appends that write-behind gathers into a buffer of their log.
//!
//! Left in their receive buffers, they would be scattered over the shard's memory, and have left
//! the CPU's caches by the time of their write. Packed, they share one queue entry and one iovec,
//! and none of them keeps a large receive buffer from being reused.

use crate::io::buffers::{CLASS_BYTES, Pool, SharedSlice, Window};

/// Larger appends stay where they are, because their copy would cost more than it saves.
const APPEND_BYTES_MAX: usize = 2 << 10;
/// The sizes of the buffers. A log gets the large one only if its last write had that many bytes.
const SMALL_BUFFER_BYTES: usize = CLASS_BYTES[0];
const LARGE_BUFFER_BYTES: usize = CLASS_BYTES[1];
/// A log gets a buffer only if its last write had this many appends. Otherwise thousands of slow
/// logs would each hold a buffer that is nearly empty.
const APPENDS_MIN: u64 = 4;

#[derive(Debug, Default)]
pub(super) struct Packer {
    buffer: Option<Window>,
    /// The size of the next buffer, or 0 if appends are not packed.
    buffer_bytes: usize,
}

impl Packer {
    /// Replaces `bytes` with a copy that directly follows the previous one, if that pays.
    #[inline]
    pub fn pack(&mut self, bytes: &mut SharedSlice, pool: &Pool) {
        if self.buffer_bytes == 0 || bytes.len() > APPEND_BYTES_MAX {
            return;
        }
        if self.buffer.as_ref().is_none_or(|buffer| buffer.spare_len() < bytes.len()) {
            self.buffer = pool.window(self.buffer_bytes);
        }
        if let Some(buffer) = &mut self.buffer {
            buffer.extend_from_slice(bytes);
            *bytes = buffer.take(bytes.len()).into();
        }
    }

    /// Gives up the buffer, because the gathered `appends` leave. They predict the next ones.
    pub fn end_gathering(&mut self, appends: u64, bytes: u64) {
        self.buffer = None;
        self.buffer_bytes = match bytes as usize {
            _ if appends < APPENDS_MIN => 0,
            ..LARGE_BUFFER_BYTES => SMALL_BUFFER_BYTES,
            _ => LARGE_BUFFER_BYTES,
        };
    }
}
