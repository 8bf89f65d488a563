//! Both engines on real files and sockets, for behaviour that the simulator cannot show. Their
//! shared contract is tested in `tests/io/contract`.

use std::io::{Read, Write as _};
use std::net::{SocketAddr, TcpStream};

use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::{BufList, Pool, Window};
use ringlog_engine::io::engine::EngineKind;
use ringlog_engine::io::op::{IoCounters, OpenHow, Waker};
use ringlog_engine::io::probe::paths::{self, Path};
use ringlog_engine::io::probe::{DirFacts, Features};
use ringlog_engine::io::syscall::{SyscallIo, SyscallOptions};
use ringlog_engine::io::uring::{UringIo, UringOptions, WritePath};
use ringlog_engine::io::{
    Completion, Errno, FileId, Io, KernelEngine, Op, Outcome, QueueFull, Tag, Token, Wait, WriteHow,
};
use ringlog_wire::types::{Micros, WallMs};

use crate::needs;

const CREATE: OpenHow =
    OpenHow { write: true, create: true, exclusive: false, truncate: false, direct: false };

/// Any of the engines, as one type.
struct Boxed(Box<dyn Io>);

impl KernelEngine for Boxed {}

impl Io for Boxed {
    fn submit(&mut self, op: Op, tag: Tag) -> Result<Token, QueueFull> {
        self.0.submit(op, tag)
    }
    fn reap(&mut self, wait: Wait, done: &mut Vec<Completion>) -> Result<(), Errno> {
        self.0.reap(wait, done)
    }
    fn in_flight(&self) -> usize {
        self.0.in_flight()
    }
    fn now(&self) -> Micros {
        self.0.now()
    }
    fn wall_ms(&self) -> WallMs {
        self.0.wall_ms()
    }
    fn is_resident(&mut self, file: FileId, pos: u64, len: u32) -> bool {
        self.0.is_resident(file, pos, len)
    }
    fn read_cached(&mut self, file: FileId, pos: u64, max: u32, into: &mut Window) -> bool {
        self.0.read_cached(file, pos, max, into)
    }
    fn thread_time(&self) -> Micros {
        self.0.thread_time()
    }
    fn listen(&mut self, addr: SocketAddr) -> Result<(FileId, SocketAddr), Errno> {
        self.0.listen(addr)
    }
    fn drop_cached_range(&mut self, file: FileId, range: std::ops::Range<u64>) -> bool {
        self.0.drop_cached_range(file, range)
    }
    fn socket_fd(&self, socket: FileId) -> Option<std::os::fd::RawFd> {
        self.0.socket_fd(socket)
    }
    fn waker(&self) -> Waker {
        self.0.waker()
    }
    fn counters(&self) -> IoCounters {
        self.0.counters()
    }
    fn name(&self) -> &'static str {
        self.0.name()
    }
}

/// An engine under test, and the memory for its operations.
struct Rig {
    io: Boxed,
    pool: Pool,
}

fn rigs() -> Vec<Rig> {
    let pooled = SyscallIo::new(SyscallOptions::default()).unwrap();
    let inline = SyscallIo::new(SyscallOptions::inline()).unwrap();
    let mut engines = vec![Box::new(pooled) as Box<dyn Io>, Box::new(inline)];
    if needs::has_io_uring() {
        for (write_path, has_several_drives) in
            [(WritePath::Direct, false), (WritePath::Ring, false), (WritePath::Ring, true)]
        {
            let usual = UringOptions::default();
            let options = UringOptions { write_path, has_several_drives, entries: 64, ..usual };
            engines.push(Box::new(UringIo::new(options).unwrap()));
        }
    }
    engines.into_iter().map(|io| Rig { io: Boxed(io), pool: Pool::new(64 << 20) }).collect()
}

impl Rig {
    fn submit(&mut self, op: Op, tag: u64) -> Token {
        self.io.submit(op, Tag(tag)).expect("the queue has room")
    }

    /// The next `count` completions, sorted by tag.
    fn finish(&mut self, count: usize) -> Vec<Completion> {
        let mut done = Vec::new();
        while done.len() < count {
            self.io.reap(Wait::Forever, &mut done).unwrap();
        }
        done.sort_by_key(|one| one.tag.0);
        done
    }

    fn one(&mut self, op: Op) -> Completion {
        self.submit(op, 7);
        let mut done = self.finish(1);
        assert_eq!((done.len(), done[0].tag), (1, Tag(7)));
        done.remove(0)
    }

    fn open(&mut self, path: &std::path::Path, how: OpenHow) -> FileId {
        match self.one(Op::Open { path: path.to_path_buf(), how }).result {
            Ok(Outcome::File(file)) => file,
            other => panic!("open: {other:?}"),
        }
    }

    fn close(&mut self, file: FileId) {
        self.one(Op::Close { file }).result.unwrap();
    }

    /// A connection: the engine's end and the test's end.
    fn pair(&mut self, listener: FileId, addr: SocketAddr) -> (FileId, TcpStream) {
        self.submit(Op::Accept { listener }, 1);
        let peer = TcpStream::connect(addr).unwrap();
        match self.finish(1).remove(0).result {
            Ok(Outcome::Accepted { socket, peer: Some(from), is_near: true }) => {
                assert_eq!(from, peer.local_addr().unwrap());
                (socket, peer)
            }
            other => panic!("accept: {other:?}"),
        }
    }

    fn listen(&mut self) -> (FileId, SocketAddr) {
        self.io.listen("127.0.0.1:0".parse().unwrap()).unwrap()
    }
}

fn bytes_of(outcome: &Result<Outcome, Errno>) -> u32 {
    match outcome {
        Ok(Outcome::Bytes(n)) => *n,
        other => panic!("{other:?} instead of bytes"),
    }
}

/// Bytes that differ by position and by seed.
fn pattern(len: usize, seed: u8) -> Vec<u8> {
    (0..len).map(|i| (i as u8).wrapping_mul(31) ^ (i >> 8) as u8 ^ seed).collect()
}

/// The same operations leave the same bytes in the files on each engine, and have the same results.
#[test]
fn every_engine_leaves_the_same_bytes() {
    let mut results = Vec::new();
    for mut rig in rigs() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("f");
        let file = rig.open(&path, CREATE);
        let mut answers = Vec::new();
        // All of these writes are in flight together, in reverse order and without overlap.
        for index in (0..64u64).rev() {
            let data = pattern(5000, index as u8);
            let mut bufs = BufList::of(rig.pool.copied(&data[..1]).unwrap());
            bufs.push(rig.pool.copied(&data[1..]).unwrap());
            rig.submit(Op::Write { file, pos: index * 5000, bufs, how: WriteHow::Plain }, index);
        }
        answers.extend(rig.finish(64).iter().map(|one| bytes_of(&one.result)));
        rig.one(Op::Fdatasync { file }).result.unwrap();
        rig.one(Op::Truncate { file, len: 300_001 }).result.unwrap();
        let into = rig.pool.window(9000).unwrap();
        let done = rig.one(Op::Read { file, pos: 296_000, max: 9000, into });
        answers.push(bytes_of(&done.result));
        rig.close(file);
        results.push((rig.io.name(), answers, std::fs::read(&path).unwrap()));
    }
    for (name, answers, bytes) in &results[1..] {
        assert!((answers, bytes) == (&results[0].1, &results[0].2), "{name} differs");
    }
}

/// `ringlog probe` says how each operation reaches the kernel. The engines' counters must show the
/// same, and only those that the page cache serves may run on the engine's thread.
#[test]
fn ops_take_the_paths_that_the_probe_names() {
    let features = Features::probe();
    let dir = tempfile::tempdir().unwrap();
    let facts = DirFacts::probe(dir.path()).unwrap();
    let mut engines = vec![EngineKind::Syscall];
    if needs::has_io_uring() {
        engines.push(EngineKind::Uring);
    }
    for engine in engines {
        let table = paths::table(engine, &features, &facts);
        let mut rig = match engine {
            EngineKind::Syscall => rigs().remove(0),
            _ => {
                let write_path = facts.write_path();
                let options = UringOptions { write_path, ..UringOptions::default() };
                Rig { io: Boxed(Box::new(UringIo::new(options).unwrap())), pool: Pool::new(4096) }
            }
        };
        let seen = seen_paths(&mut rig, dir.path(), needs::has_direct_io(dir.path()));
        for (operation, seen) in seen {
            let row = table.iter().find(|row| row.operation.starts_with(operation));
            let row = row.unwrap_or_else(|| panic!("{operation} is not in the table"));
            let told = match row.path {
                Path::RingInline | Path::Epoll | Path::Timer => Seen::Neither,
                Path::Direct => Seen::Call,
                Path::RingWorker | Path::Pool => Seen::Punt,
            };
            assert_eq!(seen, told, "{operation} on {engine}: {}", row.why);
            let is_cached = ["write, buffered", "read"].contains(&operation);
            assert!(seen != Seen::Call || is_cached, "{operation} blocks {engine} on the disk");
        }
    }
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
enum Seen {
    Call,
    Punt,
    Neither,
}

/// Runs one operation of each kind, and returns what the engine counted for it.
fn seen_paths(
    rig: &mut Rig,
    dir: &std::path::Path,
    has_direct_io: bool,
) -> Vec<(&'static str, Seen)> {
    let path = dir.join("seen");
    let mut seen = Vec::new();
    let mut run = |rig: &mut Rig, name, op| {
        let before = rig.io.counters();
        let done = rig.one(op);
        let after = rig.io.counters();
        let kind = match (after.calls - before.calls, after.punted - before.punted) {
            (0, 0) => Seen::Neither,
            (_, 0) => Seen::Call,
            (0, _) => Seen::Punt,
            both => panic!("{name}: {both:?} calls and punts"),
        };
        seen.push((name, kind));
        done.result.unwrap_or_else(|errno| panic!("{name}: {errno:?}"))
    };
    let open = Op::Open { path: path.clone(), how: CREATE };
    let Outcome::File(file) = run(rig, "open, creating", open) else { panic!("no file") };
    let bufs = BufList::of(rig.pool.copied(b"some bytes").unwrap());
    run(rig, "write, buffered", Op::Write { file, pos: 0, bufs, how: WriteHow::Plain });
    let into = rig.pool.window(10).unwrap();
    run(rig, "read", Op::Read { file, pos: 0, max: 10, into });
    run(rig, "flush", Op::Fdatasync { file });
    run(rig, "start write-back", Op::SyncRange { file, pos: 0, len: 10 });
    run(rig, "drop cache", Op::DropCache { file });
    run(rig, "truncate", Op::Truncate { file, len: 3 });
    run(rig, "close, file", Op::Close { file });
    run(rig, "stat", Op::Stat { path: path.clone() });
    run(rig, "sync directory", Op::SyncDir { path: dir.to_path_buf() });
    let to = dir.join("moved");
    run(rig, "rename", Op::Rename { from: path, to: to.clone() });
    run(rig, "open, existing", Op::Open { path: to, how: OpenHow::default() });
    if has_direct_io {
        let open = Op::Open { path: dir.join("direct"), how: OpenHow { direct: true, ..CREATE } };
        let Outcome::File(file) = run(rig, "open, creating", open) else { panic!("no file") };
        let bufs = rig.pool.zeros_of(4096);
        run(rig, "write, direct", Op::Write { file, pos: 0, bufs, how: WriteHow::Plain });
    }
    run(rig, "timeout", Op::Timeout { at: Micros(0) });
    seen
}

#[test]
fn a_full_socket_parks_sends_and_sendfile_until_there_is_room() {
    for mut rig in rigs() {
        let dir = tempfile::tempdir().unwrap();
        let data = pattern(6 << 20, 3);
        std::fs::write(dir.path().join("f"), &data).unwrap();
        let file = rig.open(&dir.path().join("f"), OpenHow::default());
        let (listener, addr) = rig.listen();
        let (socket, mut peer) = rig.pair(listener, addr);
        let reader = std::thread::spawn(move || {
            std::thread::sleep(std::time::Duration::from_millis(30));
            let mut all = Vec::new();
            peer.read_to_end(&mut all).unwrap();
            all
        });
        let mut bufs = BufList::new();
        for piece in data.chunks(100_000) {
            bufs.push(rig.pool.copied(piece).unwrap());
        }
        while !bufs.is_empty() {
            let done = rig.one(Op::Send { socket, bufs, more: true });
            let Op::Send { bufs: back, .. } = done.op else { panic!("another op came back") };
            bufs = back;
            bufs.advance(bytes_of(&done.result) as usize);
        }
        let mut pos = 0;
        while pos < data.len() as u64 {
            let len = (data.len() as u64 - pos) as u32;
            let mut send = || rig.one(Op::Sendfile { socket, file, pos, len }).result;
            // A wait for room ends without a read of the file, and the next call has that room.
            let sent = bytes_of(&send().or_else(|errno| {
                assert_eq!(errno, Errno::EAGAIN);
                send()
            }));
            assert!(sent > 0, "no progress at {pos}");
            pos += u64::from(sent);
        }
        rig.one(Op::Shutdown { socket }).result.unwrap();
        let all = reader.join().unwrap();
        assert_eq!(all.len(), 2 * data.len());
        assert!(all[..data.len()] == data && all[data.len()..] == data);
    }
}

#[test]
fn timers_cancels_and_wakes() {
    for mut rig in rigs() {
        let now = rig.io.now();
        let late = rig.submit(Op::Timeout { at: now.plus(Micros(3_600_000_000)) }, 1);
        rig.submit(Op::Timeout { at: now.plus(Micros(2000)) }, 2);
        let done = rig.finish(1);
        assert_eq!(done[0].tag, Tag(2));
        assert!(rig.io.now() >= now.plus(Micros(2000)));
        rig.submit(Op::Cancel { token: late }, 3);
        let done = rig.finish(2);
        assert_eq!(done[0].result.as_ref().unwrap_err(), &Errno::ECANCELED);
        assert!(done[1].result.is_ok());
        rig.submit(Op::Cancel { token: late }, 4);
        assert_eq!(rig.finish(1)[0].result.as_ref().unwrap_err(), &Errno::ENOENT);
        let mut none = Vec::new();
        for wait in [Wait::Forever, Wait::Until(Micros::NEVER)] {
            let waker = rig.io.waker();
            let other = std::thread::spawn(move || {
                std::thread::sleep(std::time::Duration::from_millis(20));
                waker.wake();
            });
            let before = rig.io.counters().enters;
            rig.io.reap(wait, &mut none).unwrap();
            other.join().unwrap();
            assert!(none.is_empty());
            let entered = rig.io.counters().enters - before;
            assert!(entered < 10, "{wait:?}: {entered} turns instead of a sleep");
        }
        let at = rig.io.now().plus(Micros(1500));
        rig.io.reap(Wait::Until(at), &mut none).unwrap();
        assert_eq!(rig.io.in_flight(), 0);
    }
}

/// A single producer's append: an inline write, then the ack and the next receive in one
/// io_uring_enter.
#[test]
fn a_direct_write_costs_no_enter_of_its_own() {
    let Some(mut rig) = ring_with_direct_writes() else { return };
    let dir = tempfile::tempdir().unwrap();
    let (listener, addr) = rig.listen();
    let (socket, mut peer) = rig.pair(listener, addr);
    let file = rig.open(&dir.path().join("log"), CREATE);
    let enters = |rig: &Rig| rig.io.counters().enters;
    let bufs = |rig: &Rig| BufList::of(rig.pool.copied(b"batch").unwrap());
    for turn in 0..3 {
        let before = enters(&rig);
        let into = rig.pool.window(4096).unwrap();
        rig.submit(Op::Recv { socket, into }, 1);
        let write = Op::Write { file, pos: 5 * turn, bufs: bufs(&rig), how: WriteHow::Plain };
        rig.submit(write, 2);
        let mut done = Vec::new();
        rig.io.reap(Wait::Forever, &mut done).unwrap();
        assert_eq!(done.iter().map(|done| done.tag).collect::<Vec<_>>(), [Tag(2)]);
        assert_eq!(enters(&rig), before, "nothing hurries: the answer is about to be sent");
        let answer = Op::Send { socket, bufs: bufs(&rig), more: false };
        rig.submit(answer, 3);
        assert_eq!(rig.finish(1)[0].tag, Tag(3));
        assert_eq!(enters(&rig), before + 1);
        peer.read_exact(&mut [0; 5]).unwrap();
        peer.write_all(b"next").unwrap();
        assert_eq!(rig.finish(1)[0].tag, Tag(1));
    }
}

/// Creates a ring whose buffered writes are inline system calls. `None` without io_uring.
fn ring_with_direct_writes() -> Option<Rig> {
    let options = UringOptions { write_path: WritePath::Direct, ..UringOptions::default() };
    let ring = needs::has_io_uring().then(|| UringIo::new(options).unwrap())?;
    Some(Rig { io: Boxed(Box::new(ring)), pool: Pool::new(1 << 20) })
}

/// A shard queues receives, then writes, then sends. The engine submits them in reverse order.
#[test]
fn an_answer_waits_neither_for_the_writes_nor_for_the_receives_of_its_turn() {
    let Some(mut rig) = ring_with_direct_writes() else { return };
    let dir = tempfile::tempdir().unwrap();
    let (listener, addr) = rig.listen();
    let (socket, mut peer) = rig.pair(listener, addr);
    let path = dir.path().join("log");
    let file = rig.open(&path, CREATE);
    let bufs = |rig: &Rig| BufList::of(rig.pool.copied(b"batch").unwrap());
    peer.write_all(b"next").unwrap();
    rig.submit(Op::Recv { socket, into: rig.pool.window(4096).unwrap() }, 1);
    rig.submit(Op::Write { file, pos: 0, bufs: bufs(&rig), how: WriteHow::Plain }, 2);
    rig.submit(Op::Send { socket, bufs: bufs(&rig), more: false }, 3);
    assert_eq!(std::fs::read(&path).unwrap(), b"", "the write waits for the answer");
    let mut done = Vec::new();
    rig.io.reap(Wait::Forever, &mut done).unwrap();
    assert_eq!(done.iter().map(|done| done.tag).collect::<Vec<_>>(), [Tag(2), Tag(3)]);
    // A second write does not hold the receive back again. Its file is closed only after it.
    rig.submit(Op::Write { file, pos: 5, bufs: bufs(&rig), how: WriteHow::Plain }, 4);
    rig.submit(Op::Close { file }, 5);
    rig.io.reap(Wait::Forever, &mut done).unwrap();
    assert!(done.iter().any(|done| done.tag == Tag(1)), "receives starve");
    assert_eq!(std::fs::read(&path).unwrap(), b"batchbatch");
}

/// While the ring busy-polls, timers and wake-ups from other threads must still arrive.
#[test]
fn a_ring_that_polls_busily_misses_nothing() {
    if !needs::has_io_uring() {
        return;
    }
    let mut io = UringIo::new(UringOptions::default()).unwrap();
    io.enable_busy_poll();
    let waker = io.waker();
    let mut rig = Rig { io: Boxed(Box::new(io)), pool: Pool::new(1 << 20) };
    let (listener, addr) = rig.listen();
    let (socket, mut peer) = rig.pair(listener, addr);
    let echo = std::thread::spawn(move || {
        let mut byte = [0];
        for at in 0..3000 {
            peer.read_exact(&mut byte).unwrap();
            if at % 1000 == 999 {
                // For a while, the only event is a wake-up.
                std::thread::sleep(std::time::Duration::from_millis(5));
                waker.wake();
                std::thread::sleep(std::time::Duration::from_millis(5));
            }
            peer.write_all(&byte).unwrap();
        }
    });
    let mut empty_turns = 0;
    for _ in 0..3000 {
        let due = rig.io.now().plus(Micros(1_000_000));
        let timer = rig.submit(Op::Timeout { at: due }, 9);
        let bufs = BufList::of(rig.pool.copied(b"x").unwrap());
        rig.submit(Op::Send { socket, bufs, more: false }, 1);
        let into = rig.pool.window(16).unwrap();
        rig.submit(Op::Recv { socket, into }, 2);
        let mut done = Vec::new();
        while !done.iter().any(|done: &Completion| done.tag == Tag(2)) {
            let before = done.len();
            rig.io.reap(Wait::Forever, &mut done).unwrap();
            empty_turns += u32::from(done.len() == before);
        }
        rig.submit(Op::Cancel { token: timer }, 3);
        rig.finish(2);
    }
    echo.join().unwrap();
    assert!((3..100).contains(&empty_turns), "{empty_turns} turns without a result for 3 wake-ups");
    let at = rig.io.now().plus(Micros(2000));
    rig.submit(Op::Timeout { at }, 4);
    assert_eq!(rig.finish(1)[0].tag, Tag(4));
    assert!(rig.io.now() >= at);
}

/// Completions of inline system calls must not starve the submission queue.
#[test]
fn entries_leave_although_every_turn_has_results() {
    for mut rig in rigs() {
        let dir = tempfile::tempdir().unwrap();
        let (listener, addr) = rig.listen();
        let (socket, mut peer) = rig.pair(listener, addr);
        peer.set_read_timeout(Some(std::time::Duration::from_secs(20))).unwrap();
        let file = rig.open(&dir.path().join("log"), CREATE);
        let bufs = BufList::of(rig.pool.copied(b"sent").unwrap());
        rig.submit(Op::Send { socket, bufs, more: false }, 1);
        let mut done = Vec::new();
        for pos in 0..20 {
            let bufs = BufList::of(rig.pool.copied(b"w").unwrap());
            rig.submit(Op::Write { file, pos, bufs, how: WriteHow::Plain }, 2);
            rig.io.reap(Wait::No, &mut done).unwrap();
        }
        peer.read_exact(&mut [0; 4]).expect("sent although nobody slept");
    }
}

/// Opening a FIFO would wait until somebody writes to it. So everything but regular files is
/// refused at once.
#[test]
fn what_is_no_regular_file_is_refused_at_once() {
    let dir = tempfile::tempdir().unwrap();
    let (fifo, file) = (dir.path().join("fifo"), dir.path().join("file"));
    assert!(std::process::Command::new("mkfifo").arg(&fifo).status().unwrap().success());
    std::fs::write(&file, b"content").unwrap();
    for mut rig in rigs() {
        let mut blocking = BlockingFs::new(&mut rig.io, rig.pool.clone());
        for how in [OpenHow::default(), OpenHow { write: true, ..OpenHow::default() }, CREATE] {
            assert_eq!(blocking.open(&fifo, how), Err(Errno::ENXIO), "{how:?}");
            let opened = blocking.open(&file, how).unwrap();
            blocking.close(opened).unwrap();
        }
        let dir = blocking.open(dir.path(), OpenHow::default());
        assert_eq!(dir, Err(Errno(libc::EISDIR)));
        assert_eq!(blocking.read_file(&file, 99).unwrap().unwrap(), b"content");
    }
}

/// Recovery reads a delayed extent as zeros after EIO, so no flushed block may pass for one.
#[test]
fn only_unflushed_blocks_await_delayed_allocation() {
    // Another program's `syncfs` can allocate the block at any time.
    if !(0..20).any(|_| check_delayed_extents()) {
        needs::skip("delalloc", "this file system allocates blocks at once");
    }
}

/// Returns false if the kernel had allocated the unflushed block already.
fn check_delayed_extents() -> bool {
    const STRIDE: u64 = 1 << 20;
    let dir = tempfile::tempdir().unwrap();
    let mut io = SyscallIo::new(SyscallOptions::inline()).unwrap();
    let mut fs = BlockingFs::new(&mut io, Pool::new(4 << 20));
    let file = fs.open(&dir.path().join("f"), CREATE).unwrap();
    // There are more extents than one FIEMAP call returns.
    (0..40).for_each(|at| fs.write_at(file, at * STRIDE, &[1; 4096]).unwrap());
    fs.fdatasync(file).unwrap();
    fs.write_at(file, 40 * STRIDE, &[1; 4096]).unwrap();
    let start = fs.io.delayed_extent(file, 0).map(|extent| extent.start);
    let opened = std::fs::File::open(dir.path().join("f")).unwrap();
    let is_delayed = needs::is_delayed(&opened, 40 * STRIDE);
    if is_delayed || start.is_some() {
        assert_eq!(start, Some(40 * STRIDE));
    }
    fs.fdatasync(file).unwrap();
    assert_eq!(fs.io.delayed_extent(file, 0).filter(|extent| extent.start <= 40 * STRIDE), None);
    is_delayed
}
