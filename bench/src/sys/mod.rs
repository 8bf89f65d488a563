//! System calls that the standard library lacks. Only this module and its children contain
//! `unsafe`.
#![allow(unsafe_code)]

mod process;
pub mod receive;

use std::alloc::{Layout, alloc_zeroed, dealloc};
use std::fs::{File, OpenOptions};
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::ops::{Deref, DerefMut};
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::time::{Duration, Instant};

use io_uring::{IoUring, opcode, types};
use ringlog::io::sim::Prng;

pub use process::*;

/// The alignment of positions, lengths and memory for `O_DIRECT`. It is a multiple of the logical
/// block size of all common devices.
pub const DIRECT_ALIGN: usize = 4096;

/// Zeroed memory whose address is a multiple of [`DIRECT_ALIGN`].
pub struct AlignedBuf {
    ptr: std::ptr::NonNull<u8>,
    layout: Layout,
}

// SAFETY: the buffer is plain memory with one owner; nothing in it is tied to a thread.
unsafe impl Send for AlignedBuf {}
// SAFETY: a shared reference only reads; writing takes `&mut`.
unsafe impl Sync for AlignedBuf {}

impl AlignedBuf {
    /// A buffer of random bytes, since some drives and hypervisors store zeros faster than data.
    pub fn random(len: usize) -> Self {
        let (mut buf, mut rng) = (Self::zeroed(len), Prng::new(len as u64));
        for word in buf.chunks_exact_mut(8) {
            word.copy_from_slice(&rng.draw().to_le_bytes());
        }
        buf
    }

    /// # Panics
    /// When `len` is zero or memory is exhausted.
    pub fn zeroed(len: usize) -> Self {
        assert!(len > 0, "an aligned buffer holds at least one byte");
        let layout = Layout::from_size_align(len, DIRECT_ALIGN).expect("a size below isize::MAX");
        // SAFETY: `layout` has a size above zero, asserted two lines up.
        let raw = unsafe { alloc_zeroed(layout) };
        let Some(ptr) = std::ptr::NonNull::new(raw) else { std::alloc::handle_alloc_error(layout) };
        Self { ptr, layout }
    }
}

impl Deref for AlignedBuf {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        // SAFETY: `ptr` holds `layout.size()` initialised (zeroed) bytes until `drop`.
        unsafe { std::slice::from_raw_parts(self.ptr.as_ptr(), self.layout.size()) }
    }
}

impl DerefMut for AlignedBuf {
    fn deref_mut(&mut self) -> &mut [u8] {
        // SAFETY: as in `deref`; `&mut self` makes this the only reference.
        unsafe { std::slice::from_raw_parts_mut(self.ptr.as_ptr(), self.layout.size()) }
    }
}

impl Drop for AlignedBuf {
    fn drop(&mut self) {
        // SAFETY: `ptr` came from `alloc_zeroed(layout)` in `zeroed` and is freed only here.
        unsafe { dealloc(self.ptr.as_ptr(), self.layout) }
    }
}

fn check(ret: libc::c_long) -> io::Result<usize> {
    usize::try_from(ret).map_err(|_| io::Error::last_os_error())
}

/// Opens a file with `O_DIRECT`, and creates it if `write` is set.
pub fn open_direct(path: &Path, write: bool) -> io::Result<File> {
    let mut how = OpenOptions::new();
    how.read(true).write(write).create(write).truncate(false).custom_flags(libc::O_DIRECT);
    how.open(path).map_err(|error| match error.raw_os_error() {
        Some(libc::EINVAL) => {
            io::Error::new(io::ErrorKind::Unsupported, "O_DIRECT is refused here")
        }
        _ => error,
    })
}

/// Allocates `len` bytes with `fallocate`, and extends the file to them.
pub fn reserve(file: &File, len: u64) -> io::Result<()> {
    let len = libc::off64_t::try_from(len).map_err(io::Error::other)?;
    // SAFETY: fallocate(2) takes no memory.
    check(unsafe { libc::fallocate64(file.as_raw_fd(), 0, 0, len) }.into()).map(drop)
}

pub fn connect(to: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(to)?;
    set_up_connection(&stream)?;
    Ok(stream)
}

/// Configures a socket as ringlog's server does: `TCP_NODELAY`, and on loopback the congestion
/// control `reno`, which does not pace packets.
pub fn set_up_connection(socket: &TcpStream) -> io::Result<()> {
    socket.set_nodelay(true)?;
    if socket.peer_addr()?.ip() == socket.local_addr()?.ip() {
        let name = b"reno";
        // SAFETY: `name` is a constant, and the call reads as many bytes of it as it is told.
        unsafe {
            let (at, len) = (name.as_ptr().cast(), name.len() as libc::socklen_t);
            libc::setsockopt(socket.as_raw_fd(), libc::IPPROTO_TCP, libc::TCP_CONGESTION, at, len);
        }
    }
    Ok(())
}

/// One `pwritev2` with RWF_DSYNC, which returns once the bytes are durable. It may write less.
pub fn pwrite_dsync(file: &File, bytes: &[u8], pos: u64) -> io::Result<usize> {
    let iov = libc::iovec { iov_base: bytes.as_ptr() as *mut _, iov_len: bytes.len() };
    // SAFETY: `iov` points at `bytes`, borrowed across this synchronous call; the kernel only
    // reads from it.
    let ret =
        unsafe { libc::pwritev2(file.as_raw_fd(), &iov, 1, pos as libc::off_t, libc::RWF_DSYNC) };
    check(ret as libc::c_long)
}

/// One `pwritev` of all `parts` at `pos`. It may write fewer bytes.
pub fn pwritev(file: &File, parts: &[io::IoSlice<'_>], pos: u64) -> io::Result<usize> {
    let count = libc::c_int::try_from(parts.len()).map_err(io::Error::other)?;
    // SAFETY: `IoSlice` has the layout of `iovec` (std guarantees it) and `parts` outlives the
    // synchronous call, which only reads.
    let ret = unsafe {
        libc::pwritev(file.as_raw_fd(), parts.as_ptr().cast(), count, pos as libc::off_t)
    };
    check(ret as libc::c_long)
}

/// Writes back everything dirty on the file system that holds `file`.
pub fn syncfs(file: &File) -> io::Result<()> {
    // SAFETY: takes a descriptor only, open for as long as `file` is borrowed.
    check(unsafe { libc::syncfs(file.as_raw_fd()) }.into()).map(|_| ())
}

/// Asks the kernel to drop the clean cached pages of the whole file.
pub fn drop_cache(file: &File) -> io::Result<()> {
    // SAFETY: takes a descriptor and numbers only.
    match unsafe { libc::posix_fadvise(file.as_raw_fd(), 0, 0, libc::POSIX_FADV_DONTNEED) } {
        0 => Ok(()),
        errno => Err(io::Error::from_raw_os_error(errno)),
    }
}

/// The number of a file's pages in the page cache.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct CachedPages {
    pub cached: u64,
    pub dirty: u64,
    pub writeback: u64,
}

/// `cachestat(2)` for the first `len` bytes. Fails with ENOSYS before Linux 6.5, and where a
/// sandbox forbids it.
pub fn residency(file: &File, len: u64) -> io::Result<CachedPages> {
    const SYS_CACHESTAT: libc::c_long = 451; // the same number on every architecture
    let range: [u64; 2] = [0, len];
    let mut stat = [0u64; 5];
    // SAFETY: the kernel reads struct cachestat_range (two u64) and fills struct cachestat (five
    // u64); both arrays have exactly that size and live across the call.
    let ret = unsafe {
        libc::syscall(SYS_CACHESTAT, file.as_raw_fd(), range.as_ptr(), stat.as_mut_ptr(), 0)
    };
    check(ret)?;
    Ok(CachedPages { cached: stat[0], dirty: stat[1], writeback: stat[2] })
}

/// Number of extents of a file (FIEMAP); `None` if the file system does not tell.
pub fn extents(file: &File) -> Option<u32> {
    const FS_IOC_FIEMAP: libc::c_ulong = 0xC020_660B;
    #[repr(C)]
    struct Fiemap {
        start: u64,
        length: u64,
        flags: u32,
        mapped_extents: u32,
        extent_count: u32,
        reserved: u32,
    }
    let mut map = Fiemap {
        start: 0,
        length: u64::MAX,
        flags: 0,
        mapped_extents: 0,
        extent_count: 0,
        reserved: 0,
    };
    // SAFETY: `map` has the layout of struct fiemap; with `extent_count` 0 the kernel writes the
    // header only, no extent array behind it.
    let ret = unsafe { libc::ioctl(file.as_raw_fd(), FS_IOC_FIEMAP as _, &mut map) };
    (ret == 0).then_some(map.mapped_extents)
}

/// Bytes that an unprivileged user may still write below `path`.
pub fn free_bytes(path: &Path) -> io::Result<u64> {
    let dir = File::open(path)?;
    // SAFETY: all-zero is a valid value of the plain C struct statvfs.
    let mut stat: libc::statvfs = unsafe { std::mem::zeroed() };
    // SAFETY: `stat` is a whole statvfs that outlives the call.
    check(unsafe { libc::fstatvfs(dir.as_raw_fd(), &mut stat) }.into())?;
    Ok(stat.f_bavail.saturating_mul(stat.f_frsize))
}

/// `sendfile(2)` from position `pos`. It may send fewer bytes.
pub fn sendfile(to: RawFd, from: &File, pos: u64, len: usize) -> io::Result<usize> {
    let mut at = pos as libc::off_t;
    // SAFETY: `at` outlives the call; the rest are descriptors and numbers.
    let ret = unsafe { libc::sendfile(to, from.as_raw_fd(), &mut at, len) };
    check(ret as libc::c_long)
}

/// A pipe through which `splice(2)` moves a file's pages to a socket.
pub struct SplicePipe {
    reader: io::PipeReader,
    writer: io::PipeWriter,
}

impl SplicePipe {
    /// A pipe with a capacity of `bytes`, or the default capacity if this user's limit is lower.
    pub fn new(bytes: usize) -> io::Result<Self> {
        let (reader, writer) = io::pipe()?;
        let capacity = libc::c_int::try_from(bytes).map_err(io::Error::other)?;
        // SAFETY: takes a descriptor and a number. A refusal leaves the pipe as it was.
        unsafe { libc::fcntl(writer.as_raw_fd(), libc::F_SETPIPE_SZ, capacity) };
        Ok(Self { reader, writer })
    }

    /// Moves bytes from the file into the pipe, which must be empty. It may move fewer.
    pub fn fill(&self, from: &File, pos: u64, len: usize) -> io::Result<usize> {
        let mut at = pos as libc::off64_t;
        let (from, to) = (from.as_raw_fd(), self.writer.as_raw_fd());
        let no_offset = std::ptr::null_mut();
        // SAFETY: `at` outlives the call; a pipe takes no offset; the rest are numbers.
        let ret = unsafe { libc::splice(from, &mut at, to, no_offset, len, libc::SPLICE_F_MOVE) };
        check(ret as libc::c_long)
    }

    /// Moves bytes from the pipe into a socket. It may move fewer.
    pub fn drain(&self, to: RawFd, len: usize) -> io::Result<usize> {
        let (from, none) = (self.reader.as_raw_fd(), std::ptr::null_mut());
        // SAFETY: neither a pipe nor a socket takes an offset; the rest are numbers.
        let ret = unsafe { libc::splice(from, none, to, none, len, libc::SPLICE_F_MOVE) };
        check(ret as libc::c_long)
    }
}

/// `send(2)` with MSG_MORE: the bytes are sent together with what follows. It may take less.
pub fn send_more(to: RawFd, bytes: &[u8]) -> io::Result<usize> {
    let flags = libc::MSG_MORE | libc::MSG_NOSIGNAL;
    // SAFETY: `bytes` is borrowed across this synchronous call, which only reads it.
    let ret = unsafe { libc::send(to, bytes.as_ptr().cast(), bytes.len(), flags) };
    check(ret as libc::c_long)
}

/// An edge-triggered epoll: a ready socket must be read and written until it would block, or it is
/// not reported again.
pub struct EdgePoller {
    fd: OwnedFd,
    events: Vec<libc::epoll_event>,
}

impl EdgePoller {
    pub fn new(capacity: usize) -> io::Result<Self> {
        // SAFETY: takes a flag only.
        let raw = check(unsafe { libc::epoll_create1(libc::EPOLL_CLOEXEC) }.into())?;
        // SAFETY: the kernel has just made this descriptor; nobody else owns it.
        let fd = unsafe { OwnedFd::from_raw_fd(raw as RawFd) };
        Ok(Self { fd, events: vec![libc::epoll_event { events: 0, u64: 0 }; capacity.max(1)] })
    }

    /// Watches `fd` for input and output. [`EdgePoller::wait`] reports it as `token`.
    pub fn add(&self, fd: RawFd, token: usize) -> io::Result<()> {
        let flags = libc::EPOLLIN | libc::EPOLLOUT | libc::EPOLLRDHUP | libc::EPOLLET;
        let mut event = libc::epoll_event { events: flags as u32, u64: token as u64 };
        // SAFETY: `event` is a whole epoll_event that outlives the call.
        let ret =
            unsafe { libc::epoll_ctl(self.fd.as_raw_fd(), libc::EPOLL_CTL_ADD, fd, &mut event) };
        check(ret.into()).map(|_| ())
    }

    /// Waits until a socket is ready, and fills `ready` with tokens. It stays empty after `timeout`
    /// or a signal.
    pub fn wait(&mut self, timeout: Duration, ready: &mut Vec<usize>) -> io::Result<()> {
        ready.clear();
        let max = self.events.len() as libc::c_int;
        let timeout = libc::timespec {
            tv_sec: timeout.as_secs() as libc::time_t,
            tv_nsec: timeout.subsec_nanos().into(),
        };
        // SAFETY: `events` holds `max` whole epoll_event for the kernel to fill, and the timeout is
        // a local; no signal mask is given. The call goes by number, because C libraries before
        // glibc 2.35 have no function for it.
        let ret = unsafe {
            let (fd, events) = (self.fd.as_raw_fd(), self.events.as_mut_ptr());
            let (timeout, no_mask) = (std::ptr::from_ref(&timeout), std::ptr::null::<u8>());
            libc::syscall(libc::SYS_epoll_pwait2, fd, events, max, timeout, no_mask, 0)
        };
        let count = match check(ret) {
            Ok(count) => count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => 0,
            Err(error) => return Err(error),
        };
        ready.extend(self.events.iter().take(count).map(|event| event.u64 as usize));
        Ok(())
    }
}

// Direct I/O with several operations in flight.

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum DirectOp {
    Read,
    /// A write that completes once its bytes are durable.
    WriteDsync,
}

/// A block-aligned range of a file.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct BlockRange {
    pub pos: u64,
    pub len: usize,
}

pub struct DirectRing {
    ring: IoUring,
    bufs: Vec<AlignedBuf>,
    op: DirectOp,
}

/// Returns the kernel's error if io_uring cannot be used here.
pub fn ring_available() -> io::Result<()> {
    IoUring::new(8).map(|_| ())
}

impl DirectRing {
    /// A ring with queue depth `depth`, for ranges of at most `len_max` bytes.
    pub fn new(op: DirectOp, len_max: usize, depth: usize) -> io::Result<Self> {
        let entries = u32::try_from(depth.max(1).next_power_of_two()).map_err(io::Error::other)?;
        let bufs = (0..depth.max(1)).map(|_| AlignedBuf::random(len_max)).collect();
        Ok(Self { ring: IoUring::new(entries)?, bufs, op })
    }

    /// Keeps the ring full with ranges from `next` until that returns `None`. Calls `done` with
    /// each latency, and returns when all operations have completed.
    pub fn run(
        &mut self,
        file: &File,
        mut next: impl FnMut() -> Option<BlockRange>,
        mut done: impl FnMut(Duration),
    ) -> io::Result<()> {
        let depth = self.bufs.len();
        let mut in_flight = vec![(Instant::now(), 0); depth];
        let mut free: Vec<usize> = (0..depth).collect();
        let mut failed: Option<io::Error> = None;
        let mut open = true;
        loop {
            while open && failed.is_none() {
                let Some(slot) = free.pop() else { break };
                let Some(range) = next() else {
                    free.push(slot);
                    open = false;
                    break;
                };
                in_flight[slot] = (Instant::now(), range.len);
                self.push(file, range, slot)?;
            }
            if free.len() == depth {
                return failed.map_or(Ok(()), Err);
            }
            match self.ring.submit_and_wait(1) {
                Err(error) if error.kind() != io::ErrorKind::Interrupted => return Err(error),
                _ => {}
            }
            for cqe in self.ring.completion() {
                let slot = cqe.user_data() as usize;
                let (started, want) = in_flight[slot];
                match usize::try_from(cqe.result()) {
                    Ok(n) if n == want => done(started.elapsed()),
                    Ok(n) => failed = Some(io::Error::other(format!("{n} of {want} bytes"))),
                    Err(_) => failed = Some(io::Error::from_raw_os_error(-cqe.result())),
                }
                free.push(slot);
            }
        }
    }

    fn push(&mut self, file: &File, range: BlockRange, slot: usize) -> io::Result<()> {
        let fd = types::Fd(file.as_raw_fd());
        let buf = &mut self.bufs[slot];
        assert!(range.len <= buf.len(), "a piece of {} bytes for {}", range.len, buf.len());
        let len = range.len as u32;
        let entry = match self.op {
            DirectOp::Read => {
                opcode::Read::new(fd, buf.as_mut_ptr(), len).offset(range.pos).build()
            }
            DirectOp::WriteDsync => opcode::Write::new(fd, buf.as_ptr(), len)
                .offset(range.pos)
                .rw_flags(libc::RWF_DSYNC)
                .build(),
        };
        // SAFETY: nobody touches `bufs[slot]` while the operation is in flight: `run` gives the
        // slot out again only after its completion, and waits for every completion while it borrows
        // `self` and `file`. If `submit_and_wait` itself fails, the kernel still has its own
        // references to the file and to the buffer's pages for each operation in flight.
        unsafe { self.ring.submission().push(&entry.user_data(slot as u64)) }
            .map_err(io::Error::other)
    }
}

pub struct SyncRing(IoUring);

impl SyncRing {
    const ENTRIES: u32 = 1024;

    pub fn new() -> io::Result<Self> {
        IoUring::new(Self::ENTRIES).map(Self)
    }

    /// Submits an fdatasync for each file, and returns when all have succeeded.
    pub fn fdatasync(&mut self, files: &[&File]) -> io::Result<()> {
        for some in files.chunks(Self::ENTRIES as usize) {
            for file in some {
                let flush = opcode::Fsync::new(types::Fd(file.as_raw_fd()))
                    .flags(types::FsyncFlags::DATASYNC)
                    .build();
                // SAFETY: the entry holds a descriptor and no memory; `files` keeps it open until
                // the completions below.
                unsafe { self.0.submission().push(&flush) }.map_err(io::Error::other)?;
            }
            let mut left = some.len();
            while left > 0 {
                match self.0.submit_and_wait(left) {
                    Err(error) if error.kind() != io::ErrorKind::Interrupted => return Err(error),
                    _ => {}
                }
                for cqe in self.0.completion() {
                    left -= 1;
                    if cqe.result() < 0 {
                        return Err(io::Error::from_raw_os_error(-cqe.result()));
                    }
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;

    #[test]
    fn aligned_memory_is_aligned_zeroed_and_writable() {
        let mut buf = AlignedBuf::zeroed(8192);
        assert_eq!(buf.as_ptr() as usize % DIRECT_ALIGN, 0);
        assert!(buf.iter().all(|&byte| byte == 0));
        buf[8191] = 7;
        assert_eq!(buf.len(), 8192);
        assert_eq!(buf[8191], 7);
    }

    #[test]
    fn a_vectored_write_lands_where_it_was_sent() {
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(b"........").unwrap();
        let parts = [io::IoSlice::new(b"ab"), io::IoSlice::new(b"cd")];
        assert_eq!(pwritev(&file, &parts, 2).unwrap(), 4);
        let mut back = [0; 8];
        std::os::unix::fs::FileExt::read_exact_at(&file, &mut back, 0).unwrap();
        assert_eq!(&back, b"..abcd..");
    }

    #[test]
    fn a_ring_reads_and_writes_whole_pieces_and_flushes_many_files() {
        let dir = tempfile::tempdir().unwrap();
        let Ok(file) = open_direct(&dir.path().join("x"), true) else { return };
        let pieces = [BlockRange { pos: 0, len: 4096 }, BlockRange { pos: 4096, len: 8192 }];
        for op in [DirectOp::WriteDsync, DirectOp::Read] {
            let Ok(mut ring) = DirectRing::new(op, 8192, 2) else { return };
            let (mut left, mut count) = (pieces.iter().copied(), 0);
            ring.run(&file, || left.next(), |_| count += 1).unwrap();
            assert_eq!((count, file.metadata().unwrap().len()), (2, 12_288));
        }
        let behind = BlockRange { pos: 12_288, len: 4096 };
        let mut once = Some(behind).into_iter();
        let mut ring = DirectRing::new(DirectOp::Read, 4096, 1).unwrap();
        assert!(ring.run(&file, || once.next(), |_| {}).is_err(), "nothing is there");
        SyncRing::new().unwrap().fdatasync(&[&file; 3]).unwrap();
    }

    #[test]
    fn a_pipe_carries_a_file_to_a_socket() {
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(b"0123456789").unwrap();
        let (to, mut from) = std::os::unix::net::UnixStream::pair().unwrap();
        let pipe = SplicePipe::new(1 << 20).unwrap();
        assert_eq!(pipe.fill(&file, 3, 5).unwrap(), 5);
        assert_eq!(pipe.drain(to.as_raw_fd(), 5).unwrap(), 5);
        let mut got = [0; 5];
        io::Read::read_exact(&mut from, &mut got).unwrap();
        assert_eq!(&got, b"34567");
    }
}
