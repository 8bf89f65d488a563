//! The deterministic simulator: an engine with in-memory files, a virtual clock and seeded faults.
//!
//! [`World`] is the simulated machine that a test controls, and [`SimIo`] the engine of one thread
//! on it. It does whatever real disks and kernels are allowed to do, and nothing they rule out: see
//! `file.rs` for data, `tree.rs` for directory entries and `machine` for ordering and time. The
//! same seed and calls always give the same result.
#![forbid(unsafe_code)]

mod errors;
mod faults;
mod file;
mod machine;
mod net;
mod prng;
mod table;
mod tree;

use std::cell::RefCell;
use std::net::SocketAddr;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::Io;
use super::buffers::Window;
use super::op::{Completion, Errno, FileId, IoCounters, Op, QueueFull, Tag, Token, Wait, Waker};
use crate::types::{Micros, WallMs};
use machine::Machine;
use net::ConnId;
use table::Open;

pub use faults::{FaultEffect, Faults, On, Order};
pub use file::SECTOR_BYTES;
pub use net::SOCKET_BYTES;
pub use prng::Prng;

/// A handle to a simulated machine. Clones share the machine.
#[derive(Clone)]
pub struct World(Rc<RefCell<Machine>>);

impl World {
    pub fn new(seed: u64) -> World {
        World(Rc::new(RefCell::new(Machine::new(seed))))
    }

    /// Creates an engine in the running process. Several engines model its threads.
    pub fn engine(&self) -> SimIo {
        let engine = self.0.borrow_mut().new_engine();
        SimIo { machine: self.0.clone(), engine }
    }

    pub fn now(&self) -> Micros {
        self.0.borrow().now
    }

    /// Advances the clock and runs all events that are due.
    pub fn advance(&self, by: Micros) {
        let at = self.now().plus(by);
        self.0.borrow_mut().advance_to(at);
    }

    /// The wall clock, in milliseconds since 1970.
    pub fn wall_ms(&self) -> WallMs {
        self.0.borrow().wall_ms()
    }

    /// Sets the wall clock, which then advances with the virtual clock.
    pub fn set_wall_ms(&self, ms: WallMs) {
        let mut machine = self.0.borrow_mut();
        machine.wall_offset_ms += ms - machine.wall_ms();
    }

    /// Kills the process (kill -9); the page cache survives. Each op in flight takes effect fully,
    /// partly or not at all. The process's engines then reject all ops, and `reap` returns EBADF.
    pub fn kill(&self) {
        self.0.borrow_mut().kill();
    }

    /// Kills the process and cuts the power. Changes that are not durable survive at random.
    pub fn power_cut(&self) {
        self.0.borrow_mut().power_cut();
    }

    /// Exchanges the file systems of two machines whose processes have ended.
    pub fn swap_disks(&self, other: &World) {
        let (mut one, mut other) = (self.0.borrow_mut(), other.0.borrow_mut());
        std::mem::swap(&mut one.tree, &mut other.tree);
        std::mem::swap(&mut one.write_errors, &mut other.write_errors);
    }

    /// Returns another machine with this one's clock and files, all of them written back.
    pub fn copy(&self, seed: u64) -> World {
        let (copy, mut tree) = (World::new(seed), self.0.borrow().tree.clone());
        tree.sync_all(u64::MAX, &[]);
        copy.0.borrow_mut().tree = tree;
        copy.advance(self.now().since(copy.now()));
        copy.set_wall_ms(self.wall_ms());
        copy
    }

    /// Makes `dir` a mount point, whenever it exists: a `syncfs` misses the files in it.
    pub fn mount(&self, dir: impl AsRef<Path>) {
        self.0.borrow_mut().mount_points.push(dir.as_ref().to_path_buf());
    }

    /// Sets the dirty page cache of other programs, which a `syncfs` would have to write.
    pub fn set_foreign_dirty_bytes(&self, bytes: u64) {
        self.0.borrow_mut().foreign_dirty_bytes = bytes;
    }

    /// Number of completed steps: creates, writes, truncates, syncs, renames and unlinks. A crash
    /// test cuts the power after each one.
    pub fn ops(&self) -> u64 {
        self.0.borrow().steps
    }

    /// Has `observe` see each operation that an engine accepts from now on.
    pub fn observe_ops(&self, observe: impl FnMut(&Op) + 'static) {
        self.0.borrow_mut().observer = Box::new(observe);
    }

    /// Freezes the process after `n` more steps, until `kill` or `power_cut`. A frozen `reap` only
    /// advances the clock, and fails with ECANCELED if it would sleep forever.
    pub fn cut_after(&self, n: u64) {
        self.0.borrow_mut().stop_after(n);
    }

    pub fn stopped(&self) -> bool {
        self.0.borrow().stopped
    }

    pub fn faults(&self, configure: impl FnOnce(&mut Faults)) {
        configure(&mut self.0.borrow_mut().faults);
    }

    /// Fails the background write-back of a file: its dirty pages are lost but marked clean. Each
    /// open descriptor gets the error once, at its next sync. One opened later never does, which is
    /// why a descriptor must be synced before it is closed.
    ///
    /// # Panics
    /// When there is no such file.
    pub fn fail_writeback(&self, path: impl AsRef<Path>) {
        let mut machine = self.0.borrow_mut();
        let inode = machine.tree.lookup(path.as_ref()).expect("a file to fail");
        machine.fail_writeback(inode);
    }

    /// Makes the sector at `pos` unreadable. Returns false unless the disk has it for good.
    pub fn spoil(&self, path: impl AsRef<Path>, pos: u64) -> bool {
        let tree = &mut self.0.borrow_mut().tree;
        tree.lookup(path.as_ref()).is_ok_and(|inode| tree.file_mut(inode).spoil(pos))
    }

    /// Makes all sectors readable again, and returns true if one was not.
    pub fn heal(&self) -> bool {
        let tree = &mut self.0.borrow_mut().tree;
        tree.files().into_iter().filter(|inode| tree.file_mut(*inode).heal()).count() > 0
    }

    /// Flips bits of a byte, as rot does: the file keeps its modification time. Returns false
    /// unless the disk has the byte for good.
    pub fn flip(&self, path: impl AsRef<Path>, pos: u64, mask: u8) -> bool {
        let tree = &mut self.0.borrow_mut().tree;
        tree.lookup(path.as_ref()).is_ok_and(|inode| tree.file_mut(inode).flip(pos, mask))
    }

    /// The bytes of a file as a reader sees them now.
    pub fn read_file(&self, path: impl AsRef<Path>) -> Option<Vec<u8>> {
        let machine = self.0.borrow();
        let inode = machine.tree.lookup(path.as_ref()).ok()?;
        let is_dir = machine.tree.lookup_dir(path.as_ref()).is_ok();
        (!is_dir).then(|| machine.tree.file(inode).bytes().to_vec())
    }

    /// The content of a file that is certain to survive a power cut. `None` if its name may not.
    pub fn durable_file(&self, path: impl AsRef<Path>) -> Option<Vec<u8>> {
        self.0.borrow().tree.durable_file(path.as_ref())
    }

    /// Creates a file and its parent directories, durably and without an op.
    pub fn write_file_durably(&self, path: impl AsRef<Path>, bytes: impl Into<Vec<u8>>) {
        let mut machine = self.0.borrow_mut();
        let now = machine.wall_ms();
        machine.tree.add_durable_file(path.as_ref(), bytes.into(), now);
    }

    /// Creates a directory and its parents, durably and without an op.
    pub fn make_dir_durably(&self, path: impl AsRef<Path>) {
        let mut machine = self.0.borrow_mut();
        let now = machine.wall_ms();
        machine.tree.add_durable_dir(path.as_ref(), now);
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
        machine.wake_listener(listener);
        SimSocket { machine: self.0.clone(), conn }
    }

    /// The sorted names in a directory. Empty if the directory is missing.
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
    /// Sends all bytes. Those that do not fit the socket buffer follow as the process reads.
    pub fn send(&self, bytes: &[u8]) {
        self.act(|machine, conn| machine.net.peer_send(conn, bytes));
    }

    /// Number of bytes that do not fit the socket buffer yet.
    pub fn unsent(&self) -> usize {
        self.machine.borrow().net.peer_unsent(self.conn)
    }

    /// True if bytes have arrived. Polling this costs less than polling `recv`.
    pub fn is_readable(&self) -> bool {
        self.machine.borrow().net.peer_has_data(self.conn)
    }

    /// Returns all bytes that have arrived, which may be none.
    pub fn recv(&self) -> Vec<u8> {
        self.act(|machine, conn| machine.net.peer_recv(conn))
    }

    /// True if the process has closed its end and all its data was received.
    pub fn at_end(&self) -> bool {
        self.machine.borrow().net.peer_at_end(self.conn)
    }

    /// Closes the connection gracefully: the process reads the pending data, then end of stream.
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
        machine.wake_socket(self.conn);
        out
    }
}

impl Drop for SimSocket {
    fn drop(&mut self) {
        // The machine is still borrowed if it has panicked.
        if let Ok(mut machine) = self.machine.try_borrow_mut() {
            machine.net.peer_close(self.conn, false);
            machine.wake_socket(self.conn);
        }
    }
}

/// The engine of one thread of a simulated process. Dropping it ends its ops as a kill does.
pub struct SimIo {
    machine: Rc<RefCell<Machine>>,
    engine: usize,
}

impl SimIo {
    fn running(&self) -> Result<std::cell::RefMut<'_, Machine>, Errno> {
        let machine = self.machine.borrow_mut();
        let is_running = machine.is_alive(self.engine) && !machine.stopped;
        if is_running { Ok(machine) } else { Err(Errno::EBADF) }
    }

    /// Returns true if a completion or a wake-up would end a wait at once.
    pub fn has_news(&self) -> bool {
        self.machine.borrow_mut().has_news(self.engine)
    }
}

impl Drop for SimIo {
    fn drop(&mut self) {
        // The machine is still borrowed if it has panicked.
        if let Ok(mut machine) = self.machine.try_borrow_mut()
            && machine.is_alive(self.engine)
        {
            machine.retire(self.engine);
        }
    }
}

impl Io for SimIo {
    fn submit(&mut self, op: Op, tag: Tag) -> Result<Token, QueueFull> {
        self.machine.borrow_mut().submit(self.engine, op, tag)
    }

    fn reap(&mut self, wait: Wait, done: &mut Vec<Completion>) -> Result<(), Errno> {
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

    /// Only even positions count as cached, so that tests also cover the asynchronous read path.
    fn read_cached(&mut self, file: FileId, pos: u64, max: u32, into: &mut Window) -> bool {
        pos.is_multiple_of(2)
            && self.machine.borrow().read_cached(self.engine, file, pos, max, into)
    }

    fn is_unlinked(&self, file: FileId) -> bool {
        let machine = self.machine.borrow();
        let open = machine.engines[self.engine].table.get(file).ok().and_then(|open| open.file());
        open.is_some_and(|open| {
            machine.tree.lookup(&open.path) != Ok(open.inode)
                && !machine.tree.reachable().contains(&open.inode)
        })
    }

    fn delayed_extent(&self, file: FileId, from: u64) -> Option<std::ops::Range<u64>> {
        let machine = self.machine.borrow();
        let inode = machine.engines[self.engine].table.get(file).ok()?.file()?.inode;
        machine.tree.file(inode).delayed_extent(from)
    }

    fn thread_time(&self) -> Micros {
        self.now()
    }

    fn page_bytes(&self) -> u64 {
        file::PAGE_BYTES as u64
    }

    fn listen(&mut self, addr: SocketAddr) -> Result<(FileId, SocketAddr), Errno> {
        let mut machine = self.machine.borrow_mut();
        if !machine.is_alive(self.engine) {
            return Err(Errno::EBADF);
        }
        let files_max = machine.faults.files_max;
        machine.engines[self.engine].table.check_limit(files_max)?;
        let (listener, addr) = machine.net.listen(addr)?;
        let file = machine.engines[self.engine].table.insert(Open::Listener(listener));
        Ok((file, addr))
    }

    fn drop_cached_range(&mut self, _file: FileId, _range: std::ops::Range<u64>) -> bool {
        true
    }

    fn socket_fd(&self, _socket: FileId) -> Option<std::os::fd::RawFd> {
        None
    }

    fn waker(&self) -> Waker {
        let flag = self.machine.borrow().wake_flag(self.engine);
        Waker(Arc::new(move || flag.store(true, Ordering::Release)))
    }

    fn counters(&self) -> IoCounters {
        self.machine.borrow().counters(self.engine)
    }

    fn name(&self) -> &'static str {
        "sim"
    }
}

impl super::HostCalls for SimIo {
    fn boot_time(&self) -> Micros {
        self.now()
    }

    fn sleeps(&self) -> u64 {
        0
    }

    fn usable_bytes(&self, dir: &Path) -> Option<u64> {
        self.machine.borrow_mut().faults.space_at(dir).copied()
    }

    fn is_mount_point(&self, dir: &Path) -> bool {
        self.machine.borrow().mount_points.iter().any(|point| point == dir)
    }

    fn dirty_bytes(&self) -> u64 {
        self.machine.borrow().foreign_dirty_bytes
    }

    fn link(&mut self, from: &Path, to: &Path) -> Result<(), Errno> {
        self.running()?.tree.link(from, to)
    }

    fn set_modified(&mut self, path: &Path, ms: WallMs) -> Result<(), Errno> {
        self.running()?.tree.set_modified(path, ms)
    }

    fn make_private(&mut self, _path: &Path) -> Result<(), Errno> {
        Ok(())
    }
}
