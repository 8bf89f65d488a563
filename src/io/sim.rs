//! The simulator: an engine for tests, with files in memory, a virtual clock and random decisions
//! from a seed.
//!
//! [`World`] is a simulated machine that the test controls, and [`SimIo`] is the engine of one
//! thread on it. Everything happens that real disks and kernels may do, also the worst, but nothing
//! that they promise not to do: see `sim/file.rs` for data, `sim/tree.rs` for names, and
//! `sim/machine.rs` for order and time. The same seed and the same calls always give the same
//! result.
#![forbid(unsafe_code)]

mod errors;
mod faults;
mod file;
mod machine;
mod net;
mod perform;
mod prng;
mod table;
mod tree;

use std::cell::RefCell;
use std::net::SocketAddr;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::buffers::Window;
use super::op::{Done, Errno, FileId, Io, IoCounters, Op, Refused, Tag, Token, Wait, Waker};
use crate::types::{Micros, WallMs};
use machine::Machine;
use net::ConnId;
use table::Open;

pub use faults::{Effect, Faults, On, Order};
pub use file::SECTOR_BYTES;
pub use net::SOCKET_BYTES;
pub use prng::Prng;

/// A simulated machine. Its clones are the same machine.
#[derive(Clone)]
pub struct World(Rc<RefCell<Machine>>);

impl World {
    pub fn new(seed: u64) -> World {
        World(Rc::new(RefCell::new(Machine::new(seed))))
    }

    /// Makes an engine of the running process. If there are several, they are its threads.
    pub fn engine(&self) -> SimIo {
        let engine = self.0.borrow_mut().new_engine();
        SimIo { machine: self.0.clone(), engine }
    }

    pub fn now(&self) -> Micros {
        self.0.borrow().now
    }

    /// Moves the clock forward. Everything that is due by then happens.
    pub fn advance(&self, by: Micros) {
        let at = self.now().plus(by);
        self.0.borrow_mut().advance_to(at);
    }

    /// The wall clock, in milliseconds since 1970.
    pub fn wall_ms(&self) -> WallMs {
        self.0.borrow().wall_ms()
    }

    /// Sets the wall clock, which then goes on together with the virtual one.
    pub fn set_wall_ms(&self, ms: WallMs) {
        let mut machine = self.0.borrow_mut();
        machine.wall_offset_ms += ms - machine.wall_ms();
    }

    /// Kills the process (kill -9). Each op in flight has happened, or a part of it, or nothing.
    /// The page cache stays. The engines of the process are dead: they refuse every op, and `reap`
    /// gives EBADF.
    pub fn kill(&self) {
        self.0.borrow_mut().kill();
    }

    /// Kills the process and cuts the power. What was not durable is kept or lost at random.
    pub fn power_cut(&self) {
        self.0.borrow_mut().power_cut();
    }

    /// Number of steps that have completed so far: creates, writes, truncates, flushes and changes
    /// of names. A crash test goes through these numbers and cuts the power at each one.
    pub fn ops(&self) -> u64 {
        self.0.borrow().steps
    }

    /// Lets `n` more steps happen and hands out their completions. Then nothing of this process
    /// completes any more, until `kill` or `power_cut`. A `reap` gives nothing meanwhile. It moves
    /// the clock as far as it may, and fails with ECANCELED if it would sleep for ever.
    pub fn cut_after(&self, n: u64) {
        self.0.borrow_mut().stop_after(n);
    }

    pub fn stopped(&self) -> bool {
        self.0.borrow().stopped
    }

    pub fn faults(&self, configure: impl FnOnce(&mut Faults)) {
        configure(&mut self.0.borrow_mut().faults);
    }

    /// Lets the kernel's own write-back of a file fail now: its dirty pages are lost and count as
    /// clean. Each descriptor that is open gets the error once, at its next flush. One that is
    /// opened later never gets it, which is why a descriptor must be flushed before it is closed.
    ///
    /// # Panics
    /// When there is no such file.
    pub fn fail_writeback(&self, path: impl AsRef<Path>) {
        let mut machine = self.0.borrow_mut();
        let inode = machine.tree.lookup(path.as_ref()).expect("a file to fail");
        machine.fail_writeback(inode);
    }

    /// The bytes of a file as a reader sees them now.
    pub fn read_file(&self, path: impl AsRef<Path>) -> Option<Vec<u8>> {
        let machine = self.0.borrow();
        let inode = machine.tree.lookup(path.as_ref()).ok()?;
        let is_dir = machine.tree.lookup_dir(path.as_ref()).is_ok();
        (!is_dir).then(|| machine.tree.file(inode).bytes().to_vec())
    }

    /// The bytes of a file that are sure to be there after a power cut now. `None` if its name is
    /// not.
    pub fn durable_file(&self, path: impl AsRef<Path>) -> Option<Vec<u8>> {
        self.0.borrow().tree.durable_file(path.as_ref())
    }

    /// Adds a file, and the directories above it, as if it had always been there.
    pub fn write_file_durably(&self, path: impl AsRef<Path>, bytes: impl Into<Vec<u8>>) {
        let mut machine = self.0.borrow_mut();
        let now = machine.wall_ms();
        machine.tree.plant_file(path.as_ref(), bytes.into(), now);
    }

    /// Adds a directory, and those above it, as if it had always been there.
    pub fn make_dir_durably(&self, path: impl AsRef<Path>) {
        let mut machine = self.0.borrow_mut();
        let now = machine.wall_ms();
        machine.tree.plant_dir(path.as_ref(), now);
    }

    /// Connects a peer to a listener of the process.
    ///
    /// # Panics
    /// When nobody listens there.
    pub fn connect(&self, listener: SocketAddr) -> SimSocket {
        let mut machine = self.0.borrow_mut();
        let Some((listener, conn)) = machine.net.connect(listener) else {
            panic!("connection refused: nobody listens on {listener}");
        };
        machine.rouse_listener(listener);
        SimSocket { machine: self.0.clone(), conn }
    }

    /// The names that are in a directory now, sorted. None if the directory is missing.
    pub fn list(&self, dir: impl AsRef<Path>) -> Vec<String> {
        let entries = self.0.borrow().tree.list(dir.as_ref()).unwrap_or_default();
        entries.into_iter().map(|entry| entry.name).collect()
    }
}

/// A peer's end of a connection to the process. Dropping it closes the connection.
pub struct SimSocket {
    machine: Rc<RefCell<Machine>>,
    conn: ConnId,
}

impl SimSocket {
    /// Sends all bytes. If the connection has too little room, the rest follows as the process
    /// reads.
    pub fn send(&self, bytes: &[u8]) {
        self.act(|machine, conn| machine.net.peer_send(conn, bytes));
    }

    /// Number of bytes for which the connection has no room yet.
    pub fn unsent(&self) -> usize {
        self.machine.borrow().net.peer_unsent(self.conn)
    }

    /// Returns all bytes that have arrived, which may be none.
    pub fn recv(&self) -> Vec<u8> {
        self.act(|machine, conn| machine.net.peer_recv(conn))
    }

    /// True if the process has closed its end and everything that it sent was received.
    pub fn at_end(&self) -> bool {
        self.machine.borrow().net.peer_at_end(self.conn)
    }

    /// Closes the connection in the normal way: the process reads what was sent, and then the end.
    pub fn close(&self) {
        self.act(|machine, conn| machine.net.peer_close(conn, false));
    }

    /// Resets the connection: the process gets ECONNRESET.
    pub fn reset(&self) {
        self.act(|machine, conn| machine.net.peer_close(conn, true));
    }

    fn act<T>(&self, act: impl FnOnce(&mut Machine, ConnId) -> T) -> T {
        let mut machine = self.machine.borrow_mut();
        let out = act(&mut machine, self.conn);
        machine.rouse_socket(self.conn);
        out
    }
}

impl Drop for SimSocket {
    fn drop(&mut self) {
        // After a panic inside the machine, it is still borrowed here.
        if let Ok(mut machine) = self.machine.try_borrow_mut() {
            machine.net.peer_close(self.conn, false);
            machine.rouse_socket(self.conn);
        }
    }
}

/// The engine of one thread of a simulated process. Dropping it ends its ops as a kill does.
pub struct SimIo {
    machine: Rc<RefCell<Machine>>,
    engine: usize,
}

impl Drop for SimIo {
    fn drop(&mut self) {
        // After a panic inside the machine, it is still borrowed here.
        if let Ok(mut machine) = self.machine.try_borrow_mut()
            && machine.is_alive(self.engine)
        {
            machine.retire(self.engine);
        }
    }
}

impl Io for SimIo {
    fn submit(&mut self, op: Op, tag: Tag) -> Result<Token, Refused> {
        self.machine.borrow_mut().submit(self.engine, op, tag)
    }

    fn reap(&mut self, wait: Wait, done: &mut Vec<Done>) -> Result<(), Errno> {
        self.machine.borrow_mut().reap(self.engine, wait, done)
    }

    fn in_flight(&self) -> usize {
        self.machine.borrow().in_flight(self.engine)
    }

    fn now(&self) -> Micros {
        self.machine.borrow().now
    }

    fn wall_ms(&self) -> WallMs {
        self.machine.borrow().wall_ms()
    }

    fn is_resident(&mut self, file: FileId, _pos: u64, _len: u32) -> bool {
        let machine = self.machine.borrow();
        machine.faults.is_resident && machine.engines[self.engine].table.get(file).is_ok()
    }

    /// Only even positions count as cached, so that tests also read in the other way.
    fn read_cached(&mut self, file: FileId, pos: u64, max: u32, into: &mut Window) -> bool {
        pos.is_multiple_of(2)
            && self.machine.borrow().read_cached(self.engine, file, pos, max, into)
    }

    fn thread_time(&self) -> Micros {
        self.now()
    }

    fn listen(&mut self, addr: SocketAddr) -> Result<(FileId, SocketAddr), Errno> {
        let mut machine = self.machine.borrow_mut();
        if !machine.is_alive(self.engine) {
            return Err(Errno::EBADF);
        }
        let files_max = machine.faults.files_max;
        machine.engines[self.engine].table.check_room(files_max)?;
        let (listener, addr) = machine.net.listen(addr)?;
        let file = machine.engines[self.engine].table.insert(Open::Listener(listener));
        Ok((file, addr))
    }

    fn waker(&self) -> Waker {
        let flag = self.machine.borrow().wake_flag(self.engine);
        Waker(Arc::new(move || flag.store(true, Ordering::Release)))
    }

    fn counters(&self) -> IoCounters {
        self.machine.borrow().counters(self.engine)
    }

    fn usable_bytes(&self, _dir: &Path) -> Option<u64> {
        self.machine.borrow().faults.space_bytes
    }

    fn name(&self) -> &'static str {
        "sim"
    }
}
