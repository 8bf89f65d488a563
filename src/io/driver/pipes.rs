//! A bounded pool of pipes for splice(2) from a file to a socket, created on demand.

use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use crate::io::op::Errno;
use crate::io::sys;

/// Requested pipe capacity: the default of fs.pipe-max-size. The kernel may grant less.
const PIPE_BYTES: u32 = 1 << 20;

struct Pipe {
    exit: OwnedFd,
    entry: OwnedFd,
    room: u32,
}

pub struct Pipes {
    spare: Vec<Pipe>,
    made: usize,
    made_max: usize,
}

/// A pipe in use by one splice.
pub struct Passage {
    pipe: Pipe,
    /// Bytes that are in the pipe.
    inside: u32,
    /// Bytes that reached the socket.
    through: u32,
}

impl Pipes {
    pub fn new(made_max: usize) -> Pipes {
        Pipes { spare: Vec::with_capacity(made_max), made: 0, made_max }
    }

    /// Returns a free pipe. On `None`, the engine falls back to sendfile(2).
    pub fn take(&mut self) -> Option<Passage> {
        let pipe = match self.spare.pop() {
            Some(pipe) => pipe,
            None if self.made < self.made_max => {
                let (exit, entry, room) = sys::pipe(PIPE_BYTES).ok()?;
                self.made += 1;
                Pipe { exit, entry, room }
            }
            None => return None,
        };
        Some(Passage { pipe, inside: 0, through: 0 })
    }

    /// Returns a pipe to the pool, or closes it if it still holds data.
    pub fn put(&mut self, passage: Passage) {
        match passage.inside {
            0 => self.spare.push(passage.pipe),
            _ => self.made -= 1,
        }
    }
}

impl Passage {
    fn exit(&self) -> RawFd {
        self.pipe.exit.as_raw_fd()
    }

    fn entry(&self) -> RawFd {
        self.pipe.entry.as_raw_fd()
    }

    fn fit(&self, len: u32) -> u32 {
        len.min(self.pipe.room)
    }

    fn let_out(&mut self, bytes: u32) {
        assert!(bytes <= self.inside, "{bytes} left a pipe that held {}", self.inside);
        self.inside -= bytes;
        self.through += bytes;
    }

    /// The result of a failed splice: a short transfer if any bytes were sent, else the error.
    pub fn ended(&self, errno: Errno) -> Result<u32, Errno> {
        if self.through > 0 { Ok(self.through) } else { Err(errno) }
    }

    /// Splices until the range is sent or the socket is full. On EAGAIN, the rest stays in the pipe
    /// for the next call.
    pub fn carry(&mut self, socket: RawFd, file: RawFd, pos: u64, len: u32) -> Result<u32, Errno> {
        if self.inside == 0 {
            self.inside = sys::splice(file, Some(pos), self.entry(), self.fit(len))?;
        }
        while self.inside > 0 {
            match sys::splice(self.exit(), None, socket, self.inside) {
                Ok(0) => return self.ended(Errno(libc::EPIPE)),
                Ok(bytes) => self.let_out(bytes),
                Err(errno) if errno.is_transient() => return Err(errno),
                Err(errno) => return self.ended(errno),
            }
        }
        Ok(self.through)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pipes_are_bounded_kept_and_never_given_away_with_bytes_inside() {
        let mut pipes = Pipes::new(2);
        assert_eq!(pipes.made, 0, "none before the first splice");
        let (first, mut second) = (pipes.take().unwrap(), pipes.take().unwrap());
        assert!(pipes.take().is_none());
        let entry = first.entry();
        pipes.put(first);
        assert_eq!(pipes.take().unwrap().entry(), entry, "it was kept");
        second.inside = 1;
        pipes.put(second);
        assert_eq!((pipes.spare.len(), pipes.made), (0, 1));
        assert_eq!(pipes.take().unwrap().inside, 0, "a fresh one in its place");
    }
}
