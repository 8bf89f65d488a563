//! The simulated machine: clock, processes and ops in flight. This module schedules each op, and
//! `perform.rs` applies it.
//!
//! An op takes effect at one instant between submission and completion, chosen by the seed. A sync
//! has two instants: it covers the changes before its start, and they are durable at its end.

mod perform;

use std::collections::{BTreeMap, VecDeque};
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::errors::WriteErrors;
use super::faults::{FaultEffect, Faults, Order};
use super::file::sectors;
use super::net::{ConnId, ListenerId, Net};
use super::prng::Prng;
use super::table::{Open, Table};
use super::tree::{Inode, Tree};
use crate::io::op::{
    Completion, Errno, FileId, IoCounters, Op, QueueFull, Tag, Token, Wait, WriteHow,
};
use crate::types::{Micros, WallMs};
use perform::joined;

pub(super) struct Engine {
    process: u32,
    pub(super) table: Table,
    ready: VecDeque<Completion>,
    in_flight: usize,
    /// Completion time of the last op, in FIFO order.
    last_due: Micros,
    wake: Arc<AtomicBool>,
    counters: IoCounters,
}

/// An op in flight.
pub(super) struct Request {
    pub engine: usize,
    tag: Tag,
    pub op: Op,
    /// The op's file or socket, resolved at submission and held open.
    pub open: Option<Rc<Open>>,
    /// The file that a sendfile or splice reads.
    pub source: Option<Rc<Open>>,
    /// An error decided at submission: a stale id or an injected fault.
    pub failure: Option<Errno>,
    pub short: Option<u32>,
    /// A sync covers the changes with sequence numbers below this one.
    pub until: Option<u64>,
    /// True if the op is parked on its socket.
    pub waiting: bool,
    pub cancelled: bool,
}

#[derive(Copy, Clone)]
enum Phase {
    Start,
    Finish,
}

pub(super) struct Machine {
    pub now: Micros,
    pub wall_offset_ms: WallMs,
    pub prng: Prng,
    pub faults: Faults,
    pub tree: Tree,
    pub mount_points: Vec<std::path::PathBuf>,
    pub foreign_dirty_bytes: u64,
    pub observer: Box<dyn FnMut(&Op)>,
    pub net: Net,
    pub(super) write_errors: WriteErrors,
    pub steps: u64,
    pub stopped: bool,
    stop_at: Option<u64>,
    process: u32,
    pub(super) engines: Vec<Engine>,
    pub(super) requests: BTreeMap<u64, Request>,
    events: BTreeMap<(Micros, u64), (u64, Phase)>,
    next_token: u64,
    next_event: u64,
}

impl Machine {
    pub fn new(seed: u64) -> Machine {
        Machine {
            now: Micros(0),
            wall_offset_ms: 0,
            prng: Prng::new(seed),
            faults: Faults::default(),
            tree: Tree::new(),
            mount_points: Vec::new(),
            foreign_dirty_bytes: 0,
            observer: Box::new(|_| ()),
            net: Net::default(),
            write_errors: WriteErrors::default(),
            steps: 0,
            stopped: false,
            stop_at: None,
            process: 0,
            engines: Vec::new(),
            requests: BTreeMap::new(),
            events: BTreeMap::new(),
            next_token: 0,
            next_event: 0,
        }
    }

    pub fn wall_ms(&self) -> WallMs {
        self.wall_offset_ms + (self.now.0 / 1000) as i64
    }

    // Engines and processes.

    pub fn new_engine(&mut self) -> usize {
        self.engines.push(Engine {
            process: self.process,
            table: Table::default(),
            ready: VecDeque::new(),
            in_flight: 0,
            last_due: Micros(0),
            wake: Arc::default(),
            counters: IoCounters::default(),
        });
        self.engines.len() - 1
    }

    pub fn is_alive(&self, engine: usize) -> bool {
        self.engines[engine].process == self.process
    }

    pub fn in_flight(&self, engine: usize) -> usize {
        self.engines[engine].in_flight
    }

    pub fn counters(&self, engine: usize) -> IoCounters {
        self.engines[engine].counters
    }

    pub fn has_news(&mut self, engine: usize) -> bool {
        self.run_due();
        let engine = &self.engines[engine];
        !engine.ready.is_empty() || engine.wake.load(Ordering::Acquire)
    }

    pub fn wake_flag(&self, engine: usize) -> Arc<AtomicBool> {
        self.engines[engine].wake.clone()
    }

    /// Kills the process. Each op in flight takes effect fully, partly or not at all.
    pub fn kill(&mut self) {
        for engine in 0..self.engines.len() {
            if self.is_alive(engine) {
                self.retire(engine);
            }
        }
        self.events.clear();
        self.process += 1;
        self.stopped = false;
        self.stop_at = None;
    }

    pub fn power_cut(&mut self) {
        self.kill();
        self.tree.cut(&mut self.prng);
        self.write_errors = WriteErrors::default();
    }

    /// Fails the background write-back of a file's dirty pages.
    pub fn fail_writeback(&mut self, inode: Inode) {
        let until = self.tree.seq();
        self.tree.file_mut(inode).fail_flush(until, &mut self.prng);
        let tables = self.engines.iter().flat_map(|engine| engine.table.files());
        let in_flight = self.requests.values().filter_map(|request| request.open.as_ref()?.file());
        for file in tables.chain(in_flight).filter(|file| file.inode == inode) {
            file.write_error.set(true);
        }
        self.write_errors.add();
    }

    pub fn stop_after(&mut self, steps: u64) {
        self.stop_at = Some(self.steps + steps);
        self.stopped = steps == 0;
    }

    /// Shuts one engine down and abandons its ops.
    pub fn retire(&mut self, engine: usize) {
        let mut tokens: Vec<u64> = self.requests.keys().copied().collect();
        tokens.retain(|token| self.requests[token].engine == engine);
        self.prng.shuffle(&mut tokens);
        for token in tokens {
            let request = self.requests.remove(&token).expect("listed above");
            self.abandon(request);
        }
        let gone = &mut self.engines[engine];
        gone.ready.clear();
        gone.in_flight = 0;
        gone.table.drain().into_iter().for_each(|open| self.release(open));
    }

    /// Ends an op without a completion. The op takes effect fully, partly or not at all.
    fn abandon(&mut self, mut request: Request) {
        if is_step(&request.op) && self.prng.coin() {
            let file = request.open.as_ref().and_then(|open| open.file());
            match (&request.op, file) {
                (Op::Write { pos, bufs, .. }, Some(file)) if request.failure.is_none() => {
                    let (bytes, inode) = (joined(bufs.remaining(), usize::MAX), file.inode);
                    self.write_partly(inode, *pos, &bytes);
                }
                _ => drop(self.perform(&mut request)),
            }
        }
        self.release_all(request.open, request.source);
    }

    fn write_partly(&mut self, inode: Inode, pos: u64, bytes: &[u8]) {
        let (wall, survival) = (self.wall_ms(), self.prng.chance());
        for (pos, piece) in sectors(pos, bytes) {
            if self.prng.per_mille(survival) {
                self.tree.write(inode, pos, piece, wall);
            }
        }
    }

    fn release_all(&mut self, open: Option<Rc<Open>>, source: Option<Rc<Open>>) {
        open.into_iter().chain(source).for_each(|one| self.release(one));
    }

    // Submit and reap.

    pub fn submit(&mut self, engine: usize, op: Op, tag: Tag) -> Result<Token, QueueFull> {
        let full = self.engines[engine].in_flight >= self.faults.queue_max;
        if full || !self.is_alive(engine) {
            self.engines[engine].counters.refused += 1;
            return Err(QueueFull { op });
        }
        (self.observer)(&op);
        let token = self.next_token;
        self.next_token += 1;
        self.engines[engine].in_flight += 1;
        self.engines[engine].counters.submitted += 1;
        let mut request = self.prepare(engine, op, tag);
        let delay = self.draw_fault(&mut request);
        if !self.stopped {
            self.schedule(token, &request, delay);
            self.requests.insert(token, request);
        }
        Ok(Token(token))
    }

    fn prepare(&self, engine: usize, op: Op, tag: Tag) -> Request {
        let table = &self.engines[engine].table;
        let named = |id: Option<FileId>| id.map(|id| table.get(id).cloned()).transpose();
        let (open, source, failure) = match (named(op.file()), named(op.source())) {
            (Ok(open), Ok(source)) => (open, source, None),
            (Err(errno), _) | (_, Err(errno)) => (None, None, Some(errno)),
        };
        Request {
            engine,
            tag,
            op,
            open,
            source,
            failure,
            short: None,
            until: None,
            waiting: false,
            cancelled: false,
        }
    }

    /// Chooses a fault for the op, and returns the added delay in microseconds.
    fn draw_fault(&mut self, request: &mut Request) -> u64 {
        let file = request.open.as_ref().and_then(|open| open.file());
        let path = file.map(|file| file.path.as_path()).or(path_of(&request.op));
        let Some(path) = path else { return 0 };
        match self.faults.draw(&request.op, path, &mut self.prng) {
            Some(FaultEffect::Fail(errno)) => {
                request.failure = request.failure.or(Some(errno));
                0
            }
            Some(FaultEffect::Short(n)) => {
                request.short = Some(n);
                0
            }
            Some(FaultEffect::DelayUs(us)) => us,
            None => 0,
        }
    }

    fn schedule(&mut self, token: u64, request: &Request, delay_us: u64) {
        let now = self.now;
        let engine = &mut self.engines[request.engine];
        let usual = match request.op {
            Op::Write { how: WriteHow::Durable, .. } => self.faults.fdatasync_us,
            Op::Write { .. } => self.faults.write_us,
            Op::Fdatasync { .. } | Op::SyncFs { .. } | Op::SyncDir { .. } => {
                self.faults.fdatasync_us
            }
            _ => self.faults.other_us,
        };
        let (start, due) = match (&request.op, self.faults.order) {
            (Op::Timeout { at }, _) => (now, now.max(*at)),
            (_, Order::Fifo) => {
                let start = engine.last_due.max(now);
                engine.last_due = start.plus(Micros(usual));
                (start, engine.last_due.plus(Micros(delay_us)))
            }
            (_, Order::Shuffled) => {
                let took = usual / 4 + self.prng.below(usual * 4);
                let start = now.plus(Micros(self.prng.below(took + 1)));
                (start, now.plus(Micros(took + delay_us)))
            }
        };
        if matches!(request.op, Op::Fdatasync { .. } | Op::SyncFs { .. } | Op::SyncDir { .. }) {
            self.push_event(start, token, Phase::Start);
        }
        self.push_event(due, token, Phase::Finish);
    }

    fn push_event(&mut self, due: Micros, token: u64, phase: Phase) {
        self.events.insert((due, self.next_event), (token, phase));
        self.next_event += 1;
    }

    pub fn reap(
        &mut self,
        engine: usize,
        wait: Wait,
        done: &mut Vec<Completion>,
    ) -> Result<(), Errno> {
        if !self.is_alive(engine) {
            return Err(Errno::EBADF);
        }
        self.engines[engine].counters.enters += 1;
        self.run_due();
        let limit = match wait {
            Wait::No => self.now,
            Wait::Until(at) => at,
            Wait::Forever => Micros::NEVER,
        };
        loop {
            let woken = self.engines[engine].wake.swap(false, Ordering::AcqRel);
            if self.hand_out(engine, done) || woken || wait == Wait::No {
                return Ok(());
            }
            match self.events.first_key_value() {
                Some((&(due, _), _)) if due <= limit && !self.stopped => self.advance_to(due),
                _ if limit < Micros::NEVER => {
                    self.now = self.now.max(limit);
                    return Ok(());
                }
                _ if self.stopped => return Err(Errno::ECANCELED),
                _ => self.panic_deadlock(engine),
            }
        }
    }

    fn panic_deadlock(&self, engine: usize) -> ! {
        let waiting = self.requests.values().filter(|request| request.engine == engine);
        let waiting: Vec<_> = waiting.map(|request| &request.op).collect();
        panic!(
            "deadlock: a reap without end, and nothing that could end it; in flight: {waiting:?}"
        )
    }

    pub fn advance_to(&mut self, at: Micros) {
        self.now = self.now.max(at);
        self.run_due();
    }

    fn hand_out(&mut self, engine: usize, done: &mut Vec<Completion>) -> bool {
        let engine = &mut self.engines[engine];
        let some = !engine.ready.is_empty();
        engine.in_flight -= engine.ready.len();
        done.extend(engine.ready.drain(..));
        some
    }

    /// Runs all due events in time order.
    fn run_due(&mut self) {
        while let Some(event) = self.events.first_entry() {
            if event.key().0 > self.now || self.stopped {
                return;
            }
            let (token, phase) = event.remove();
            match phase {
                Phase::Start => {
                    let seq = self.tree.seq();
                    if let Some(request) = self.requests.get_mut(&token) {
                        request.until = Some(seq);
                    }
                }
                Phase::Finish => self.finish(token),
            }
        }
    }

    fn finish(&mut self, token: u64) {
        let Some(mut request) = self.requests.remove(&token) else { return };
        let result = if request.cancelled {
            Some(Err(Errno::ECANCELED))
        } else {
            self.perform(&mut request)
        };
        let Some(result) = result else {
            request.waiting = true;
            self.requests.insert(token, request);
            return;
        };
        self.steps += u64::from(is_step(&request.op));
        let done = Completion { tag: request.tag, op: request.op, result };
        self.engines[request.engine].ready.push_back(done);
        self.release_all(request.open, request.source);
        self.stopped |= self.stop_at == Some(self.steps);
    }

    pub(super) fn finish_at(&mut self, at: Micros, token: u64) {
        self.push_event(at, token, Phase::Finish);
    }

    /// Schedules a retry of the ops parked on this connection.
    pub fn wake_socket(&mut self, conn: ConnId) {
        self.wake_parked(|open| matches!(open, Open::Socket(other) if *other == conn));
    }

    pub fn wake_listener(&mut self, listener: ListenerId) {
        self.wake_parked(|open| matches!(open, Open::Listener(other) if *other == listener));
    }

    fn wake_parked(&mut self, concerns: impl Fn(&Open) -> bool) {
        let waits =
            |request: &Request| request.waiting && request.open.as_deref().is_some_and(&concerns);
        let tokens: Vec<u64> = self
            .requests
            .iter()
            .filter(|(_, request)| waits(request))
            .map(|(&token, _)| token)
            .collect();
        for token in tokens {
            let soon = match self.faults.order {
                Order::Fifo => self.faults.other_us,
                Order::Shuffled => self.prng.below(self.faults.other_us * 4),
            };
            self.finish_at(self.now.plus(Micros(soon)), token);
        }
    }
}

/// True for ops that can change the state after a power cut.
fn is_step(op: &Op) -> bool {
    match op {
        Op::Open { how, .. } => how.create || how.truncate,
        Op::Write { .. }
        | Op::Fdatasync { .. }
        | Op::SyncFs { .. }
        | Op::Truncate { .. }
        | Op::Allocate { .. }
        | Op::SyncDir { .. }
        | Op::Rename { .. }
        | Op::Unlink { .. }
        | Op::CreateDir { .. }
        | Op::RemoveDir { .. } => true,
        _ => false,
    }
}

fn path_of(op: &Op) -> Option<&Path> {
    match op {
        Op::Open { path, .. }
        | Op::SyncDir { path }
        | Op::Unlink { path }
        | Op::CreateDir { path }
        | Op::RemoveDir { path }
        | Op::List { path }
        | Op::Stat { path }
        | Op::Rename { from: path, .. } => Some(path),
        _ => None,
    }
}
