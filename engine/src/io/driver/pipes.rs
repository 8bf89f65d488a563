//! A bounded pool of pipes for splice(2) from a file to a socket, created on demand.

use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use crate::io::op::Errno;
use crate::io::sys;

/// Requested pipe capacity: the default of fs.pipe-max-size. The kernel may grant less.
const PIPE_BYTES: u32 = 1 << 20;

struct Pipe {
    read_end: OwnedFd,
    write_end: OwnedFd,
    capacity: u32,
}

pub(crate) struct PipePool {
    spare: Vec<Pipe>,
    open: usize,
    open_max: usize,
    misses: u64,
}

/// A pipe in use by one splice.
pub(crate) struct SplicePipe {
    pipe: Pipe,
    /// Bytes that are in the pipe.
    buffered: u32,
    /// Bytes that reached the socket.
    sent: u32,
}

impl PipePool {
    pub fn new(open_max: usize) -> PipePool {
        PipePool { spare: Vec::with_capacity(open_max), open: 0, open_max, misses: 0 }
    }

    /// Returns a free pipe. On `None`, the engine falls back to sendfile(2).
    pub fn take(&mut self) -> Option<SplicePipe> {
        let pipe = self.spare.pop().or_else(|| self.open_one());
        self.misses += u64::from(pipe.is_none());
        pipe.map(|pipe| SplicePipe { pipe, buffered: 0, sent: 0 })
    }

    fn open_one(&mut self) -> Option<Pipe> {
        let (read_end, write_end, capacity) =
            (self.open < self.open_max).then(|| sys::pipe(PIPE_BYTES).ok())??;
        self.open += 1;
        Some(Pipe { read_end, write_end, capacity })
    }

    /// The number of times that no pipe was free.
    pub fn misses(&self) -> u64 {
        self.misses
    }

    /// Returns a pipe to the pool, or closes it if it still holds data.
    pub fn put(&mut self, splice_pipe: SplicePipe) {
        match splice_pipe.buffered {
            0 => self.spare.push(splice_pipe.pipe),
            _ => self.open -= 1,
        }
    }
}

impl SplicePipe {
    pub fn read_end(&self) -> RawFd {
        self.pipe.read_end.as_raw_fd()
    }

    pub fn write_end(&self) -> RawFd {
        self.pipe.write_end.as_raw_fd()
    }

    pub fn fit(&self, len: u32) -> u32 {
        len.min(self.pipe.capacity)
    }

    pub fn buffered(&self) -> u32 {
        self.buffered
    }

    pub fn sent(&self) -> u32 {
        self.sent
    }

    /// Counts a splice that somebody else has made: into the empty pipe, or else out of it.
    pub fn record(&mut self, bytes: u32) {
        if self.buffered == 0 { self.buffered = bytes } else { self.record_sent(bytes) }
    }

    fn record_sent(&mut self, bytes: u32) {
        assert!(bytes <= self.buffered, "{bytes} left a pipe that held {}", self.buffered);
        self.buffered -= bytes;
        self.sent += bytes;
    }

    /// The result of a failed splice: a short transfer if any bytes were sent, else the error.
    pub fn result_after(&self, errno: Errno) -> Result<u32, Errno> {
        if self.sent > 0 { Ok(self.sent) } else { Err(errno) }
    }

    /// Splices until the range is sent or the socket is full. On EAGAIN, the rest stays in the pipe
    /// for the next call.
    pub fn transfer(
        &mut self,
        socket: RawFd,
        file: RawFd,
        pos: u64,
        len: u32,
    ) -> Result<u32, Errno> {
        if self.buffered == 0 {
            self.buffered = sys::splice(file, Some(pos), self.write_end(), self.fit(len))?;
        }
        while self.buffered > 0 {
            match sys::splice(self.read_end(), None, socket, self.buffered) {
                Ok(0) => return self.result_after(Errno(libc::EPIPE)),
                Ok(bytes) => self.record_sent(bytes),
                Err(errno) if errno.is_transient() => return Err(errno),
                Err(errno) => return self.result_after(errno),
            }
        }
        Ok(self.sent)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pipes_are_bounded_kept_and_never_given_away_with_bytes_inside() {
        let mut pipes = PipePool::new(2);
        assert_eq!(pipes.open, 0, "none before the first splice");
        let (first, mut second) = (pipes.take().unwrap(), pipes.take().unwrap());
        assert!(pipes.take().is_none());
        assert_eq!(pipes.misses(), 1);
        let write_end = first.write_end();
        pipes.put(first);
        assert_eq!(pipes.take().unwrap().write_end(), write_end, "it was kept");
        second.buffered = 1;
        pipes.put(second);
        assert_eq!((pipes.spare.len(), pipes.open), (0, 1));
        assert_eq!(pipes.take().unwrap().buffered, 0, "a fresh one in its place");
    }
}
