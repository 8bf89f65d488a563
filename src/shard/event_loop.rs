//! The engine of a shard and its clock: operations go in with a label, and come out when they have
//! ended.
//!
//! The clock is read when completions are fetched, once for all that happens in a turn. Whoever
//! leaves work behind that no completion will bring back asks for another turn at once, with
//! [`EventLoop::turn_again`]; else the shard sleeps in the kernel.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::path::Path;

use super::label::Label;
use crate::io::blocking::Blocking;
use crate::io::buffers::{Pool, Window};
use crate::io::op::IoCounters;
use crate::io::{Done, Errno, FileId, Io, Op, Tag, Wait};
use crate::types::{Micros, WallMs};

pub struct EventLoop<I: Io> {
    io: I,
    /// Operations that the engine had no room for, in order.
    backlog: VecDeque<(Op, Tag)>,
    /// Completions that were fetched and not handled yet. The vector is used again in each turn.
    done: Vec<Done>,
    now: Micros,
    wall: WallMs,
    /// Something is left that needs another turn at once.
    needs_turn: bool,
    /// Somebody was refused buffer memory in this turn.
    memory_refused: bool,
}

impl<I: Io> EventLoop<I> {
    pub fn new(io: I) -> EventLoop<I> {
        EventLoop {
            now: io.now(),
            wall: io.wall_ms(),
            io,
            backlog: VecDeque::new(),
            done: Vec::new(),
            needs_turn: false,
            memory_refused: false,
        }
    }

    /// The time at which this turn began, by the monotonic clock.
    #[inline]
    pub fn now(&self) -> Micros {
        self.now
    }

    /// The same by the wall clock.
    #[inline]
    pub fn wall(&self) -> WallMs {
        self.wall
    }

    /// Reads the clock. Only for what is measured within a turn.
    pub fn read_clock(&self) -> Micros {
        self.io.now()
    }

    /// Processor time that this thread has taken.
    pub fn thread_time(&self) -> Micros {
        self.io.thread_time()
    }

    /// Hands an operation to the engine. One that the engine has no room for is kept, in order, for
    /// the next turn.
    pub fn submit(&mut self, op: Op, label: Label) {
        let tag = label.to_tag();
        if !self.backlog.is_empty() {
            self.backlog.push_back((op, tag));
            return;
        }
        if let Err(refused) = self.io.submit(op, tag) {
            self.backlog.push_back((refused.op, tag));
        }
    }

    fn submit_backlog(&mut self) {
        while let Some((op, tag)) = self.backlog.pop_front() {
            if let Err(refused) = self.io.submit(op, tag) {
                self.backlog.push_front((refused.op, tag));
                break;
            }
        }
    }

    /// Begins a turn: submits what is queued, sleeps until something has ended or `wait` is over,
    /// and reads the clock. Gives the time asleep.
    pub fn reap(&mut self, wait: Wait) -> Result<Micros, Errno> {
        self.submit_backlog();
        self.io.do_postponed()?;
        self.needs_turn = false;
        // A busy turn reads the clock once; one that sleeps can afford to read it twice.
        let asleep_since = (!matches!(wait, Wait::No)).then(|| self.io.now());
        self.io.reap(wait, &mut self.done)?;
        self.now = self.io.now();
        self.wall = self.io.wall_ms();
        Ok(asleep_since.map_or(Micros(0), |since| self.now.since(since)))
    }

    /// The operations that have ended. Give the vector back with [`EventLoop::reuse`].
    pub fn take_done(&mut self) -> Vec<Done> {
        std::mem::take(&mut self.done)
    }

    pub fn reuse(&mut self, done: Vec<Done>) {
        assert!(done.is_empty() && self.done.is_empty(), "a completion would be lost");
        self.done = done;
    }

    /// Something is left to do: the next turn doesn't sleep.
    pub fn turn_again(&mut self) {
        self.needs_turn = true;
    }

    pub fn needs_turn(&self) -> bool {
        self.needs_turn
    }

    /// Somebody got no buffer memory and has to try again.
    pub fn memory_was_refused(&mut self) {
        self.memory_refused = true;
    }

    /// True if somebody got no buffer memory since this was asked last.
    pub fn take_memory_refused(&mut self) -> bool {
        std::mem::take(&mut self.memory_refused)
    }

    /// Nothing waits for room in the engine.
    pub fn has_no_backlog(&self) -> bool {
        self.backlog.is_empty()
    }

    /// Operations are under way.
    pub fn is_busy(&self) -> bool {
        self.io.in_flight() > 0
    }

    /// True if the page cache has all of a range of a file. Doesn't wait to find out.
    pub fn is_resident(&mut self, file: FileId, pos: u64, len: u32) -> bool {
        self.io.is_resident(file, pos, len)
    }

    /// Reads from a file at once if the page cache has all that is asked for; else reads nothing.
    pub fn read_cached(&mut self, file: FileId, pos: u64, max: u32, into: &mut Window) -> bool {
        self.io.read_cached(file, pos, max, into)
    }

    /// Bytes that may still be written on the file system of `dir`, if that can be told.
    pub fn usable_bytes(&self, dir: &Path) -> Option<u64> {
        self.io.usable_bytes(dir)
    }

    /// The address that a socket's peer has connected to.
    pub fn own_address(&self, socket: FileId) -> Option<SocketAddr> {
        self.io.own_address(socket)
    }

    pub fn enlarge_socket_buffers(&self, socket: FileId, bytes: usize) {
        self.io.enlarge_socket_buffers(socket, bytes);
    }

    /// Number of times that this thread went to sleep.
    pub fn sleeps(&self) -> u64 {
        self.io.sleeps()
    }

    pub fn io_counters(&self) -> IoCounters {
        self.io.counters()
    }

    /// Does work that waits for its files, such as opening a log. What ends meanwhile and belongs
    /// to others is handled in the next turn, which comes at once: the wait may also have taken the
    /// wake-up of a message.
    pub fn wait_for<R>(&mut self, pool: &Pool, work: impl FnOnce(&mut Blocking<'_, I>) -> R) -> R {
        let mut blocking = Blocking::new(&mut self.io, pool.clone());
        let result = work(&mut blocking);
        let of_others = std::mem::take(&mut blocking.foreign);
        self.done.extend(of_others);
        self.needs_turn = true;
        result
    }
}
