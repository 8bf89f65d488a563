//! A connection's receive buffer: a window of the pool whose size follows the traffic. Requests are
//! cut off its front without a copy.

use crate::io::buffers::{CLASS_BYTES, Pool, Slice, Window};

/// The smallest and the largest chunk to receive into. The largest still fits the core's cache, so
/// that its bytes are hot when they are validated and written.
pub(crate) const CHUNK_BYTES_MIN: usize = CLASS_BYTES[0];
const CHUNK_BYTES_MAX: usize = CLASS_BYTES[3];
/// Large frames leave this much of the pool to fetch responses, or a quarter if that is less.
const RESPONSE_RESERVE_BYTES: usize = CLASS_BYTES[6];
/// A frame up to this size may use that reserve, so that it does not queue behind large ones.
const SMALL_FRAME_BYTES_MAX: usize = CLASS_BYTES[2];
/// While the pool is more than half full, a full window grows to this at once.
const SCARCE_STEP_BYTES: usize = CLASS_BYTES[4];
/// The chunk size halves after this many consecutive receives that used less than an eighth of it.
const SMALL_RECEIVES: u8 = 16;
/// A receive takes this much of a large frame that will not fit its window: enough for its length,
/// and for small requests in front of it.
const LOOKAHEAD_BYTES: usize = 4 << 10;

#[derive(Debug)]
pub(super) struct ReceiveBuffer {
    /// `None` while a receive owns it.
    window: Option<Window>,
    chunk_bytes: usize,
    last_frame_bytes: usize,
    small_receives: u8,
    /// The last receive was prepared for the rest of a frame.
    awaits_rest: bool,
}

impl Default for ReceiveBuffer {
    fn default() -> ReceiveBuffer {
        ReceiveBuffer {
            window: None,
            chunk_bytes: CHUNK_BYTES_MIN,
            last_frame_bytes: 0,
            small_receives: 0,
            awaits_rest: false,
        }
    }
}

impl ReceiveBuffer {
    pub fn window_mut(&mut self) -> Option<&mut Window> {
        self.window.as_mut()
    }

    pub fn has_bytes(&self) -> bool {
        self.window.as_ref().is_some_and(|window| !window.is_empty())
    }

    pub fn awaits_rest(&self) -> bool {
        self.awaits_rest
    }

    /// Notes that a receive begins in another buffer. This one keeps only a partial frame.
    pub fn await_ciphertext(&mut self) {
        self.free_if_empty();
        self.awaits_rest = self.has_bytes();
    }

    pub fn frame_is_complete(&mut self) {
        self.awaits_rest = false;
    }

    pub fn take_frame(&mut self, len: usize) -> Option<Slice> {
        self.last_frame_bytes = len;
        self.window.as_mut().map(|window| window.take(len))
    }

    pub fn free_if_empty(&mut self) {
        self.window.take_if(|window| window.is_empty());
    }

    /// Takes the window back after a receive of `bytes`, and adapts the chunk size.
    pub fn filled(&mut self, window: Window, bytes: usize) {
        if window.spare_len() == 0 {
            self.chunk_bytes = (self.chunk_bytes * 2).min(CHUNK_BYTES_MAX);
            self.small_receives = 0;
        } else if bytes < self.chunk_bytes / 8 {
            self.small_receives += 1;
            if self.small_receives >= SMALL_RECEIVES {
                self.chunk_bytes = (self.chunk_bytes / 2).max(CHUNK_BYTES_MIN);
                self.small_receives = 0;
            }
        } else {
            self.small_receives = 0;
        }
        self.window = Some(window);
    }

    /// Returns the window for the next receive, of a frame that lacks `missing` bytes (0: unknown).
    /// It grows with the bytes received, or to the length of an earlier frame, never by the length
    /// prefix alone. Returns `None` if the pool is exhausted and `past_bound` is not set.
    pub fn prepare(&mut self, pool: &Pool, missing: usize, past_bound: bool) -> Option<Window> {
        let fresh = |bytes| {
            if past_bound { Some(pool.window_past_bound(bytes)) } else { pool.window(bytes) }
        };
        // A receive may hold its chunk for hours. Once the pool is half full, it starts with the
        // smallest, so that idle connections cannot take the other half.
        let is_scarce = pool.in_use() > pool.bytes_max() / 2;
        let chunk_bytes = if is_scarce { CHUNK_BYTES_MIN } else { self.chunk_bytes };
        let mut window = match self.window.take() {
            Some(window)
                if is_scarce && window.is_empty() && window.chunk_len() > CHUNK_BYTES_MIN =>
            {
                drop(window);
                fresh(chunk_bytes)?
            }
            Some(window) => window,
            None => fresh(chunk_bytes)?,
        };
        self.awaits_rest = !window.is_empty();
        if window.is_empty() {
            // A rewound window is replaced too, if the connection fills larger chunks by now.
            let capacity_min = if window.rewind() { chunk_bytes } else { chunk_bytes / 2 };
            if window.spare_len() < capacity_min {
                window = fresh(chunk_bytes).unwrap_or(window);
            }
        } else if window.spare_len() < missing.max(1) {
            let have = window.len();
            // When memory is scarce, a few frames that can complete beat many halves.
            let proven = match window.spare_len() {
                _ if !is_scarce => self.last_frame_bytes,
                0 => SCARCE_STEP_BYTES,
                _ => 0,
            };
            let wanted = (have + missing).min((2 * have).max(self.chunk_bytes).max(proven));
            // Capacity for the frame alone would leave the following requests in the socket.
            let wanted = if past_bound { wanted } else { wanted.max(chunk_bytes) };
            let reserve = RESPONSE_RESERVE_BYTES.min(pool.bytes_max() / 4);
            let may_grow = past_bound
                || wanted <= SMALL_FRAME_BYTES_MAX
                || pool.in_use() + wanted + reserve <= pool.bytes_max();
            if (wanted > have + window.spare_len() || window.spare_len() == 0)
                && may_grow
                && let Some(mut larger) = fresh(wanted.max(have + 1))
            {
                larger.extend_from_slice(window.bytes());
                if past_bound {
                    // Bytes of the next frame would keep this chunk in use.
                    larger.limit_spare(missing.max(1));
                }
                window = larger;
            }
        }
        if window.spare_len() == 0 {
            self.window = Some(window);
            return None;
        }
        if self.last_frame_bytes > SMALL_FRAME_BYTES_MAX && !is_scarce {
            let frame_bytes =
                if window.is_empty() { self.last_frame_bytes } else { window.len() + missing };
            end_behind_whole_frames(&mut window, frame_bytes);
        }
        Some(window)
    }
}

/// Ends `window` shortly behind the last frame of this size that fits. The start of the next frame
/// has to be copied to another chunk, which costs more than to receive it there.
fn end_behind_whole_frames(window: &mut Window, frame_bytes: usize) {
    let whole_bytes = (window.len() + window.spare_len()) / frame_bytes * frame_bytes;
    if let Some(spare) = whole_bytes.checked_sub(window.len()) {
        window.limit_spare(spare + LOOKAHEAD_BYTES);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn receive(buffer: &mut ReceiveBuffer, pool: &Pool, missing: usize, bytes: usize) -> usize {
        let mut into = buffer.prepare(pool, missing, false).expect("a window");
        let capacity = into.spare_len();
        let got = bytes.min(capacity);
        into.grow(got);
        buffer.filled(into, got);
        capacity
    }

    #[test]
    fn a_window_grows_with_bytes_received_never_by_the_prefix() {
        let pool = Pool::new(64 << 20);
        let mut buffer = ReceiveBuffer::default();
        let first = receive(&mut buffer, &pool, 0, 100);
        assert_eq!(first, CHUNK_BYTES_MIN);
        let claimed = 8 << 20;
        let mut have = 100;
        while have < claimed {
            assert!(
                pool.in_use() <= (4 * have).max(2 * CHUNK_BYTES_MIN),
                "{} in use for {have} received",
                pool.in_use()
            );
            have += receive(&mut buffer, &pool, claimed - have, claimed - have);
        }
        assert_eq!(buffer.window.as_ref().map(Window::len), Some(claimed));
    }

    /// Takes requests of `frame` bytes from a peer that always has more to send, and holds them as
    /// writes do. Returns the receives per request, and the share of the bytes that were copied.
    fn receives_a_request(frame: usize) -> (f64, f64) {
        const REQUESTS: usize = 400;
        let pool = Pool::new(1 << 30);
        let (mut buffer, mut held) = (ReceiveBuffer::default(), Vec::new());
        let (mut receives, mut moved) = (0, 0);
        for at in 0..2 * REQUESTS {
            if at == REQUESTS {
                (receives, moved) = (0, 0);
            }
            while let have = buffer.window.as_ref().map_or(0, Window::len)
                && have < frame
            {
                let place =
                    |buffer: &ReceiveBuffer| buffer.window.as_ref()?.bytes().as_ptr().into();
                let before: Option<*const u8> = place(&buffer);
                receive(&mut buffer, &pool, if have == 0 { 0 } else { frame - have }, usize::MAX);
                moved += if have > 0 && place(&buffer) != before { have } else { 0 };
                receives += 1;
            }
            held.push(buffer.take_frame(frame));
            if held.len() > 16 {
                held.remove(0);
            }
        }
        (receives as f64 / REQUESTS as f64, moved as f64 / (REQUESTS * frame) as f64)
    }

    #[test]
    fn a_receive_takes_all_requests_that_fit_a_chunk() {
        for frame in [100, 1_100, 4_200, 16_500, 65_700] {
            let (receives, moved) = receives_a_request(frame);
            let least = frame as f64 / CHUNK_BYTES_MAX as f64;
            assert!(receives < 1.5 * least + 0.01, "{receives} a request of {frame} bytes");
            assert!(moved < 0.35, "{moved} of the bytes of a request of {frame} bytes");
        }
    }

    #[test]
    fn large_requests_are_not_moved_again_and_again() {
        for frame in [140_000, 300_000, 600_000, 1_050_000, 4_100_000] {
            let (receives, moved) = receives_a_request(frame);
            assert!(receives < 3.0 && moved < 0.05, "{receives}, {moved} for {frame} bytes");
        }
    }
}
