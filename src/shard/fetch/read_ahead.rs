//! Read-ahead for lagging consumers: loads the next range into the page cache while the last
//! response is being sent. The kernel's read-ahead works per descriptor, which consumers share.

use std::ops::Range;

use crate::io::FileId;

/// The largest read-ahead window. A window starts at the size of the response and doubles.
const BYTES_MAX: u64 = 8 << 20;
/// The window is refilled once this many bytes, or half of it, are consumed. Always waiting for
/// half would leave the device idle a third of the time.
const STEP_BYTES: u64 = 1 << 20;
/// Most streams per connection: one for each partition that it reads.
const STREAMS_MAX: usize = 16;

#[derive(Copy, Clone, Debug)]
struct Stream {
    file: FileId,
    /// The file position at which the next sequential read starts.
    next: u64,
    /// The end of the range that was read ahead.
    until: u64,
    window: u64,
}

/// The read-ahead state of one connection.
#[derive(Debug, Default)]
pub(crate) struct ReadAheadState {
    /// The streams that have needed the disk, most recently used last.
    streams: Vec<Stream>,
    /// The last response was read from the disk.
    is_behind: bool,
}

impl ReadAheadState {
    pub fn is_behind(&self) -> bool {
        self.is_behind
    }

    pub fn set_behind(&mut self, disk: bool) {
        self.is_behind = disk;
    }

    /// Records that a response covers `range` of a file. Returns the position and length to read
    /// ahead now.
    pub fn advance(&mut self, file: FileId, range: Range<u64>, cold: bool) -> Option<(u64, u64)> {
        let (pos, end) = (range.start, range.end);
        let known =
            self.streams.iter().position(|stream| (stream.file, stream.next) == (file, pos));
        let mut stream = match known {
            Some(at) => self.streams.remove(at),
            None if cold => Stream { file, next: pos, until: end, window: 0 },
            None => return None,
        };
        if self.streams.len() == STREAMS_MAX {
            self.streams.remove(0);
        }
        (stream.next, stream.until) = (end, stream.until.max(end));
        let left = stream.until - end;
        if left > stream.window - STEP_BYTES.min(stream.window / 2) {
            self.streams.push(stream);
            return None;
        }
        stream.window = (2 * stream.window).max(end - pos).min(BYTES_MAX);
        let (from, len) = (stream.until, stream.window.saturating_sub(left));
        stream.until += len;
        self.streams.push(stream);
        (len > 0).then_some((from, len))
    }

    /// Undoes the last read-ahead, which did not fit the cold-read budget.
    pub fn undo(&mut self, from: u64) {
        if let Some(stream) = self.streams.last_mut() {
            stream.until = from;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: FileId = FileId { slot: 1, generation: 0 };

    #[test]
    fn a_reader_in_order_gets_further_and_further_ahead() {
        let (mut streams, mut until, reply) = (ReadAheadState::default(), 0, 1 << 20);
        assert_eq!(streams.advance(FILE, 0..reply, false), None, "what is hot stays so");
        for at in 0..20 {
            let (pos, end) = (at * reply, (at + 1) * reply);
            if let Some((from, len)) = streams.advance(FILE, pos..end, at == 0) {
                assert!(
                    from == until.max(end) && from + len - end <= BYTES_MAX,
                    "{at}: {from} {len}"
                );
                until = from + len;
            }
            assert!(until > end, "{at}: the next reply is under way");
        }
        assert!(until - 20 * reply > BYTES_MAX / 2 - reply);
    }

    #[test]
    fn readers_of_one_file_do_not_disturb_each_other_and_jumps_begin_anew() {
        let mut streams = ReadAheadState::default();
        for at in 0..5 {
            for base in [0, 1 << 30] {
                let pos = base + at * 1000;
                streams.advance(FILE, pos..pos + 1000, at == 0);
            }
        }
        assert_eq!(streams.streams.len(), 2);
        assert_eq!(streams.advance(FILE, 77..100, true), Some((100, 23)));
        for file in 0..100 {
            streams.advance(FileId { slot: file, generation: 1 }, 0..10, true);
        }
        assert_eq!(streams.streams.len(), STREAMS_MAX);
    }
}
