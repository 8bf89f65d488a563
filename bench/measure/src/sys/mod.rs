//! System calls that the standard library lacks. Only this module and its children contain
//! `unsafe`.
#![allow(unsafe_code)]

pub mod codec_library;
mod process;
pub mod receive;

use std::fs::{File, OpenOptions};
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::time::{Duration, Instant};

use io_uring::{IoUring, opcode, types};
use memmap2::{MmapMut, MmapOptions};
use ringlog_engine::io::page_bytes;
use ringlog_engine::io::sim::Prng;
use rustix::event::epoll::{self, EventData, EventFlags};
use rustix::fs::{self, Advice, FallocateFlags};
use rustix::io::{ReadWriteFlags, pwritev2};
use rustix::net::{self, SendFlags};
use rustix::pipe::{SpliceFlags, fcntl_setpipe_size, splice};

pub use process::*;

/// The alignment of positions, lengths and memory for `O_DIRECT`. It is a multiple of the logical
/// block size of all common devices.
pub const DIRECT_ALIGN: usize = 4096;
const HUGE_PAGE_BYTES: usize = 2 << 20;

/// Anonymous memory, which is page-aligned and so suits `O_DIRECT`.
pub type AlignedBuf = MmapMut;

/// An aligned buffer of zeros. Its pages are faulted in now, and not during a trial.
pub fn zeroed_buf(len: usize) -> AlignedBuf {
    MmapOptions::new().len(len).populate().map_anon().expect("memory for an aligned buffer")
}

/// An aligned buffer that begins with `len` random bytes, since some drives and hypervisors store
/// zeros faster.
///
/// A large one lies in transparent huge pages. A request into scattered 4 KiB pages needs a segment
/// for each, which can cost a virtual disk three quarters of its throughput.
pub fn random_buf(len: usize) -> AlignedBuf {
    let mut buf = if len < HUGE_PAGE_BYTES / 8 {
        zeroed_buf(len)
    } else {
        let buf = MmapMut::map_anon(len.next_multiple_of(HUGE_PAGE_BYTES));
        let buf = buf.expect("memory for an aligned buffer");
        // A kernel without transparent huge pages refuses the advice.
        let _ = buf.advise(memmap2::Advice::HugePage);
        buf
    };
    let mut rng = Prng::new(len as u64);
    for word in buf[..len].chunks_exact_mut(8) {
        word.copy_from_slice(&rng.draw().to_le_bytes());
    }
    buf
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
    Ok(fs::fallocate(file, FallocateFlags::empty(), 0, len)?)
}

pub fn connect(to: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(to)?;
    set_up_connection(&stream)?;
    Ok(stream)
}

/// Listens on a free loopback port. As in ringlog's server, connections begin with `reno`.
pub fn listen() -> io::Result<TcpListener> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    // The default remains if the kernel refuses.
    let _ = net::sockopt::set_tcp_congestion(&listener, "reno");
    Ok(listener)
}

/// Configures a socket as ringlog's server does: `TCP_NODELAY`, and on loopback the congestion
/// control `reno`, which does not pace packets.
pub fn set_up_connection(socket: &TcpStream) -> io::Result<()> {
    socket.set_nodelay(true)?;
    if socket.peer_addr()?.ip() == socket.local_addr()?.ip() {
        // The default remains if the kernel refuses.
        let _ = net::sockopt::set_tcp_congestion(socket, "reno");
    }
    Ok(())
}

/// One `pwritev2` with RWF_DSYNC, which returns once the bytes are durable. It may write less.
pub fn pwrite_dsync(file: &File, bytes: &[u8], pos: u64) -> io::Result<usize> {
    Ok(pwritev2(file, &[io::IoSlice::new(bytes)], pos, ReadWriteFlags::DSYNC)?)
}

/// One `pwritev` of all `parts` at `pos`. It may write fewer bytes.
pub fn pwritev(file: &File, parts: &[io::IoSlice<'_>], pos: u64) -> io::Result<usize> {
    Ok(rustix::io::pwritev(file, parts, pos)?)
}

/// Asks the kernel to drop the clean cached pages of the whole file.
pub fn drop_cache(file: &File) -> io::Result<()> {
    Ok(fs::fadvise(file, 0, None, Advice::DontNeed)?)
}

/// Counts the cached pages of the first `len` bytes.
pub fn cached_pages(file: &File, len: u64) -> io::Result<u64> {
    cached_pages_from(file, 0, len)
}

/// Counts the cached pages of a range with `mincore(2)`. Every kernel has that call, whereas
/// `cachestat(2)` needs Linux 6.5.
pub fn cached_pages_from(file: &File, pos: u64, len: u64) -> io::Result<u64> {
    if len == 0 {
        return Ok(0);
    }
    let start = pos / page_bytes() * page_bytes();
    let map = MmapOptions::new().offset(start).len(len as usize).map_raw_read_only(file)?;
    let mut pages = vec![0u8; map.len().div_ceil(page_bytes() as usize)];
    // SAFETY: the range is the mapping, which is never accessed, and `pages` has a byte for each of
    // its pages.
    let ret = unsafe { libc::mincore(map.as_mut_ptr().cast(), map.len(), pages.as_mut_ptr()) };
    check(ret.into())?;
    Ok(pages.iter().filter(|page| *page & 1 != 0).count() as u64)
}

/// Number of extents of a file (FIEMAP); `None` if the file system does not tell.
pub fn extents(file: &File) -> Option<u32> {
    const FS_IOC_FIEMAP: libc::c_ulong = 0xC020_660B;
    #[derive(Default)]
    #[repr(C)]
    struct Fiemap {
        start: u64,
        length: u64,
        flags: u32,
        mapped_extents: u32,
        extent_count: u32,
        reserved: u32,
    }
    let mut map = Fiemap { length: u64::MAX, ..Fiemap::default() };
    // SAFETY: `map` has the layout of struct fiemap; with `extent_count` 0 the kernel writes the
    // header only, no extent array behind it.
    let ret = unsafe { libc::ioctl(file.as_raw_fd(), FS_IOC_FIEMAP as _, &mut map) };
    (ret == 0).then_some(map.mapped_extents)
}

/// Bytes that an unprivileged user may still write below `path`.
pub fn free_bytes(path: &Path) -> io::Result<u64> {
    let stat = fs::statvfs(path)?;
    Ok(stat.f_bavail.saturating_mul(stat.f_frsize))
}

/// `sendfile(2)` from position `pos`. It may send fewer bytes.
pub fn sendfile(to: &TcpStream, from: &File, mut pos: u64, len: usize) -> io::Result<usize> {
    Ok(fs::sendfile(to, from, Some(&mut pos), len)?)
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
        let _ = fcntl_setpipe_size(&writer, bytes);
        Ok(Self { reader, writer })
    }

    /// Moves bytes from the file into the pipe, which must be empty. It may move fewer.
    pub fn fill(&self, from: &File, mut pos: u64, len: usize) -> io::Result<usize> {
        Ok(splice(from, Some(&mut pos), &self.writer, None, len, SpliceFlags::MOVE)?)
    }

    /// Moves bytes from the pipe into a socket. It may move fewer.
    pub fn drain(&self, to: &impl AsFd, len: usize) -> io::Result<usize> {
        Ok(splice(&self.reader, None, to, None, len, SpliceFlags::MOVE)?)
    }
}

/// `send(2)` with MSG_MORE: the bytes are sent together with what follows. It may take less.
pub fn send_more(to: &TcpStream, bytes: &[u8]) -> io::Result<usize> {
    Ok(net::send(to, bytes, SendFlags::MORE | SendFlags::NOSIGNAL)?)
}

/// An edge-triggered epoll: a ready socket must be read and written until it would block, or it is
/// not reported again.
pub struct EdgePoller {
    fd: OwnedFd,
    events: Vec<libc::epoll_event>,
}

impl EdgePoller {
    pub fn new(capacity: usize) -> io::Result<Self> {
        let fd = epoll::create(epoll::CreateFlags::CLOEXEC)?;
        Ok(Self { fd, events: vec![libc::epoll_event { events: 0, u64: 0 }; capacity.max(1)] })
    }

    /// Watches `fd` for input and output. [`EdgePoller::wait`] reports it as `token`.
    pub fn add(&self, fd: impl AsFd, token: usize) -> io::Result<()> {
        let flags = EventFlags::IN | EventFlags::OUT | EventFlags::RDHUP | EventFlags::ET;
        Ok(epoll::add(&self.fd, fd, EventData::new_u64(token as u64), flags)?)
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
        // glibc 2.35 have no function for it, and rustix rounds the timeout up to milliseconds.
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
        let bufs = (0..depth.max(1)).map(|_| random_buf(len_max)).collect();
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
        assert!(range.len <= buf.len(), "a range of {} bytes for {}", range.len, buf.len());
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
    use crate::needs;
    use std::io::Write;

    #[test]
    fn aligned_memory_is_aligned_zeroed_and_writable() {
        let mut buf = zeroed_buf(8192);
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
        if !needs::has_direct_io(dir.path()) || !needs::has_io_uring() {
            return;
        }
        let file = open_direct(&dir.path().join("x"), true).unwrap();
        let pieces = [BlockRange { pos: 0, len: 4096 }, BlockRange { pos: 4096, len: 8192 }];
        for op in [DirectOp::WriteDsync, DirectOp::Read] {
            let mut ring = DirectRing::new(op, 8192, 2).unwrap();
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
        assert_eq!(pipe.drain(&to, 5).unwrap(), 5);
        let mut got = [0; 5];
        io::Read::read_exact(&mut from, &mut got).unwrap();
        assert_eq!(&got, b"34567");
    }
}
