//! Thin, stateless wrappers around system calls. They return an [`Errno`] on failure.

use std::ffi::CString;
use std::mem::MaybeUninit;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6, TcpListener};
use std::ops::Range;
use std::os::fd::{AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::sync::LazyLock;

use rustix::fs::{self, FileType, OFlags};
use rustix::net::{self, sockopt};
use rustix::pipe::{self, PipeFlags};

use super::buffers::BufList;
use super::host::kernel;
use super::op::{Errno, OpenHow, WriteHow};
use crate::types::{Micros, WallMs};

/// Maximum number of iovecs per call (UIO_MAXIOV).
pub(crate) const IOV_MAX: usize = 1024;

const BACKLOG: i32 = 1024;

/// The mode of new files, before the umask.
pub(crate) const FILE_MODE: libc::mode_t = 0o644;

/// The mode of new directories, before the umask. `std::fs::create_dir` uses the same.
pub(crate) const DIR_MODE: libc::mode_t = 0o777;

/// Converts a return value: if it is negative, errno holds the error.
fn check_call<T: TryInto<u64>>(returned: T) -> Result<u64, Errno> {
    returned.try_into().map_err(|_| Errno::last())
}

/// Takes ownership of a descriptor that a call returned.
fn check_fd(returned: libc::c_int) -> Result<OwnedFd, Errno> {
    check_call(returned)?;
    // SAFETY: the kernel returned this descriptor just now, so nothing else owns it.
    Ok(unsafe { OwnedFd::from_raw_fd(returned) })
}

/// Takes ownership of a descriptor returned in a CQE.
pub(crate) fn own_fd(fd: u32) -> OwnedFd {
    // SAFETY: callers pass a descriptor that the kernel installed for them and nothing else owns.
    unsafe { OwnedFd::from_raw_fd(fd as RawFd) }
}

/// Borrows a descriptor for one call.
fn borrow<'a>(fd: RawFd) -> BorrowedFd<'a> {
    // SAFETY: the engines keep a descriptor open for as long as an op uses it.
    unsafe { BorrowedFd::borrow_raw(fd) }
}

pub(crate) fn errno_of(error: impl Into<std::io::Error>) -> Errno {
    Errno(error.into().raw_os_error().unwrap_or(libc::EINVAL))
}

/// The path as a C string. EINVAL if it contains a NUL byte.
pub(crate) fn c_path(path: &Path) -> Result<CString, Errno> {
    CString::new(path.as_os_str().as_bytes()).map_err(|_| Errno::EINVAL)
}

/// The open(2) flags for `how`. O_NONBLOCK prevents a hang on a FIFO; [`as_file`] clears it.
pub(crate) fn open_flags(how: OpenHow) -> libc::c_int {
    let mut flags = libc::O_CLOEXEC | libc::O_NONBLOCK;
    flags |= if how.write { libc::O_RDWR } else { libc::O_RDONLY };
    for (wanted, flag) in [
        (how.create, libc::O_CREAT),
        (how.create && how.exclusive, libc::O_EXCL),
        (how.truncate, libc::O_TRUNC),
        (how.direct, libc::O_DIRECT),
    ] {
        if wanted {
            flags |= flag;
        }
    }
    flags
}

pub(crate) fn open(path: &Path, how: OpenHow) -> Result<OwnedFd, Errno> {
    open_raw(path, open_flags(how)).and_then(as_file)
}

/// Checks that a file opened with [`open_flags`] is regular: EISDIR for a directory, else ENXIO.
pub(crate) fn as_file(fd: OwnedFd) -> Result<OwnedFd, Errno> {
    match FileType::from_raw_mode(fs::fstat(&fd).map_err(errno_of)?.st_mode) {
        FileType::RegularFile => {}
        FileType::Directory => return Err(Errno(libc::EISDIR)),
        _ => return Err(Errno::ENXIO),
    }
    // With O_NONBLOCK, io_uring returns EAGAIN instead of waiting for the device.
    let flags = fs::fcntl_getfl(&fd).map_err(errno_of)? - OFlags::NONBLOCK;
    fs::fcntl_setfl(&fd, flags).map_err(errno_of)?;
    Ok(fd)
}

pub(crate) fn open_dir(path: &Path) -> Result<OwnedFd, Errno> {
    open_raw(path, libc::O_RDONLY | libc::O_DIRECTORY | libc::O_CLOEXEC)
}

pub(crate) fn open_raw(path: &Path, flags: libc::c_int) -> Result<OwnedFd, Errno> {
    let path = c_path(path)?;
    // SAFETY: `path` is a NUL-terminated string that lives past the call.
    check_fd(unsafe { libc::open(path.as_ptr(), flags, FILE_MODE) })
}

pub(crate) fn read_at(fd: RawFd, buf: &mut [u8], pos: u64) -> Result<u32, Errno> {
    let len = buf.len().min(i32::MAX as usize);
    // SAFETY: `buf` is writable for `len` bytes and borrowed for the whole call.
    let n = unsafe { libc::pread64(fd, buf.as_mut_ptr().cast(), len, pos as i64) };
    check_call(n).map(|n| n as u32)
}

/// preadv2(2) with RWF_* flags.
pub(crate) fn read_flagged(fd: RawFd, buf: &mut [u8], pos: u64, flags: i32) -> Result<u32, Errno> {
    // SAFETY: `buf` is writable for its length and borrowed for the whole call.
    unsafe { read_raw(fd, buf.as_mut_ptr(), buf.len(), pos, flags) }
}

/// Like [`read_flagged`], for a raw buffer.
///
/// # Safety
/// `len` bytes at `at` must be writable and not accessed otherwise during the call.
pub(crate) unsafe fn read_raw(
    fd: RawFd,
    at: *mut u8,
    len: usize,
    pos: u64,
    flags: i32,
) -> Result<u32, Errno> {
    let spare = libc::iovec { iov_base: at.cast(), iov_len: len.min(i32::MAX as usize) };
    // SAFETY: the iovec is a local, and the caller guarantees exclusive access to its memory.
    let n = unsafe { libc::preadv2(fd, &spare, 1, pos as i64, flags) };
    check_call(n).map(|n| n as u32)
}

/// The kernel's `struct cachestat`, in pages.
#[repr(C)]
#[derive(Default)]
pub(crate) struct CacheStat {
    pub cached: u64,
    pub dirty: u64,
    pub writeback: u64,
    evicted: u64,
    recently_evicted: u64,
}

/// cachestat(2), which exists since Linux 6.5.
pub(crate) fn cachestat(fd: RawFd, pos: u64, len: u64) -> Result<CacheStat, Errno> {
    // The number is the same on every architecture, but `libc` does not define it on all.
    const SYS_CACHESTAT: libc::c_long = 451;
    let (range, mut stat) = ([pos, len], CacheStat::default());
    // SAFETY: `range` and `stat` are locals with the layouts of `cachestat_range` and `cachestat`.
    check_call(unsafe { libc::syscall(SYS_CACHESTAT, fd, range.as_ptr(), &raw mut stat, 0) })?;
    Ok(stat)
}

/// The size of a base page: 4 KiB on x86-64, and 4, 16 or 64 KiB on Arm.
pub fn page_bytes() -> u64 {
    // SAFETY: sysconf(3) takes no pointers.
    static BYTES: LazyLock<u64> =
        LazyLock::new(|| unsafe { libc::sysconf(libc::_SC_PAGESIZE) } as u64);
    *BYTES
}

/// Lists the rest of `bufs` as at most [`IOV_MAX`] iovecs, valid until `bufs` is dropped or
/// cleared.
pub(crate) fn gather(bufs: &BufList, into: &mut Vec<libc::iovec>) {
    into.clear();
    into.extend(bufs.remaining().take(IOV_MAX).map(|slice| libc::iovec {
        iov_base: slice.as_ptr().cast_mut().cast(),
        iov_len: slice.len(),
    }));
}

/// Writes the rest of `bufs` at `pos`. `scratch` saves an allocation.
pub(crate) fn write_at(
    fd: RawFd,
    bufs: &BufList,
    pos: u64,
    scratch: &mut Vec<libc::iovec>,
) -> Result<u32, Errno> {
    gather(bufs, scratch);
    // SAFETY: the iovecs point into `bufs`, which is borrowed for the whole call.
    let written = unsafe { write_iovecs(fd, scratch, pos, WriteHow::Plain) };
    scratch.clear();
    written
}

/// The RWF_* flags for `how`, for pwritev2(2) and write SQEs.
pub(crate) fn write_flags(how: WriteHow) -> libc::c_int {
    if how == WriteHow::Durable { libc::RWF_DSYNC } else { 0 }
}

/// pwritev2(2).
///
/// # Safety
/// The iovecs must point to readable memory that is not modified during the call.
pub(crate) unsafe fn write_iovecs(
    fd: RawFd,
    iovecs: &[libc::iovec],
    pos: u64,
    how: WriteHow,
) -> Result<u32, Errno> {
    let (at, count, flags) = (iovecs.as_ptr(), iovecs.len() as libc::c_int, write_flags(how));
    // SAFETY: the caller guarantees that the memory is readable and unchanged.
    let n = unsafe { libc::pwritev2(fd, at, count, pos as i64, flags) };
    let end = || pos + iovecs.iter().map(|one| one.iov_len as u64).sum::<u64>();
    check_call(n).map(|n| n as u32).map_err(|errno| write_error(errno, end()))
}

/// The cause of a failed write that ends at `end`. The kernel shortens an O_DIRECT write to
/// RLIMIT_FSIZE, and then refuses it as unaligned if that limit lies inside a sector.
pub(crate) fn write_error(errno: Errno, end: u64) -> Errno {
    let is_too_long = || kernel::limit(libc::RLIMIT_FSIZE).soft.is_some_and(|limit| end > limit);
    if errno == Errno::EINVAL && is_too_long() { Errno::EFBIG } else { errno }
}

/// fallocate(2) in mode 0, which extends a shorter file.
pub(crate) fn allocate(fd: RawFd, pos: u64, len: u64) -> Result<(), Errno> {
    // SAFETY: fallocate(2) takes no pointers.
    check_call(unsafe { libc::fallocate64(fd, 0, pos as i64, len as i64) }).map(drop)
}

pub(crate) fn recv(fd: RawFd, buf: &mut [u8]) -> Result<u32, Errno> {
    let len = buf.len().min(i32::MAX as usize);
    // SAFETY: `buf` is writable for `len` bytes and borrowed for the whole call.
    let n = unsafe { libc::recv(fd, buf.as_mut_ptr().cast(), len, libc::MSG_DONTWAIT) };
    check_call(n).map(|n| n as u32)
}

/// The flags of every send. A broken connection gives EPIPE, not SIGPIPE.
pub(crate) fn send_flags(more: bool) -> libc::c_int {
    libc::MSG_NOSIGNAL | if more { libc::MSG_MORE } else { 0 }
}

/// A msghdr with only `iovecs`.
pub(crate) fn message_of(iovecs: &mut [libc::iovec]) -> libc::msghdr {
    // SAFETY: all-zero is a valid msghdr: null pointers with zero lengths.
    let mut message: libc::msghdr = unsafe { MaybeUninit::zeroed().assume_init() };
    message.msg_iov = iovecs.as_mut_ptr();
    message.msg_iovlen = iovecs.len() as _;
    message
}

/// Sends the rest of `bufs` without blocking.
pub(crate) fn send(
    fd: RawFd,
    bufs: &BufList,
    more: bool,
    scratch: &mut Vec<libc::iovec>,
) -> Result<u32, Errno> {
    gather(bufs, scratch);
    let message = message_of(scratch);
    // SAFETY: `message` points to the iovecs in `scratch`, and those into `bufs`, which is borrowed
    // for the whole call.
    let n = unsafe { libc::sendmsg(fd, &message, send_flags(more) | libc::MSG_DONTWAIT) };
    scratch.clear();
    check_call(n).map(|n| n as u32)
}

/// sendfile(2). The socket must be non-blocking.
pub(crate) fn sendfile(socket: RawFd, file: RawFd, pos: u64, len: u32) -> Result<u32, Errno> {
    let mut at = pos as i64;
    // SAFETY: `at` is a local that outlives the call; the kernel reads and writes it only.
    let n = unsafe { libc::sendfile64(socket, file, &mut at, len as usize) };
    check_call(n).map(|n| n as u32)
}

/// Non-blocking splice(2). `pos` is required if `from` is a file.
pub(crate) fn splice(from: RawFd, pos: Option<u64>, to: RawFd, len: u32) -> Result<u32, Errno> {
    let mut at = pos.unwrap_or(0) as i64;
    let at: *mut i64 = if pos.is_some() { &mut at } else { std::ptr::null_mut() };
    let flags = libc::SPLICE_F_NONBLOCK;
    // SAFETY: `at` is null or points at a local that outlives the call.
    let n = unsafe { libc::splice(from, at, to, std::ptr::null_mut(), len as usize, flags) };
    check_call(n).map(|n| n as u32)
}

/// Creates a pipe. Returns its read end, its write end and the capacity that the kernel granted.
pub(crate) fn pipe(wanted: u32) -> Result<(OwnedFd, OwnedFd, u32), Errno> {
    let (read_end, write_end) =
        pipe::pipe_with(PipeFlags::CLOEXEC | PipeFlags::NONBLOCK).map_err(errno_of)?;
    let _ = pipe::fcntl_setpipe_size(&write_end, wanted as usize);
    let capacity = pipe::fcntl_getpipe_size(&write_end).map_err(errno_of)?;
    Ok((read_end, write_end, capacity as u32))
}

/// Decodes an IPv4 or IPv6 socket address.
pub(crate) fn socket_address(storage: &libc::sockaddr_storage) -> Option<SocketAddr> {
    let at: *const libc::sockaddr_storage = storage;
    match i32::from(storage.ss_family) {
        libc::AF_INET => {
            // SAFETY: the storage fits any address, and its family says it is a sockaddr_in.
            let v4 = unsafe { at.cast::<libc::sockaddr_in>().read() };
            let ip = Ipv4Addr::from(u32::from_be(v4.sin_addr.s_addr));
            Some(SocketAddr::V4(SocketAddrV4::new(ip, u16::from_be(v4.sin_port))))
        }
        libc::AF_INET6 => {
            // SAFETY: the storage fits any address, and its family says it is a sockaddr_in6.
            let v6 = unsafe { at.cast::<libc::sockaddr_in6>().read() };
            let ip = Ipv6Addr::from(v6.sin6_addr.s6_addr);
            let port = u16::from_be(v6.sin6_port);
            Some(SocketAddr::V6(SocketAddrV6::new(ip, port, v6.sin6_flowinfo, v6.sin6_scope_id)))
        }
        _ => None,
    }
}

pub(crate) fn empty_address() -> libc::sockaddr_storage {
    // SAFETY: all-zero is a valid sockaddr_storage of family AF_UNSPEC.
    unsafe { MaybeUninit::zeroed().assume_init() }
}

pub(crate) fn empty_statx() -> libc::statx {
    // SAFETY: statx is plain integers: all-zero is a valid one.
    unsafe { MaybeUninit::zeroed().assume_init() }
}

pub(crate) const ACCEPT_FLAGS: libc::c_int = libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC;

/// Accepts one connection from a non-blocking listener.
pub(crate) fn accept(listener: RawFd) -> Result<(OwnedFd, Option<SocketAddr>), Errno> {
    let flags = net::SocketFlags::NONBLOCK | net::SocketFlags::CLOEXEC;
    let (socket, peer) = net::acceptfrom_with(borrow(listener), flags).map_err(errno_of)?;
    Ok((socket, peer.and_then(|peer| peer.try_into().ok())))
}

/// Sets the options of a new connection, ignoring failures. Returns true if the peer is local: it
/// has a loopback address or the same address as this end.
///
/// Local connections use `reno`, because BBR, a common default, throttles even loopback.
pub(crate) fn set_up_connection(socket: RawFd, peer: Option<SocketAddr>) -> bool {
    let on: libc::c_int = 1;
    set_tcp_option(socket, libc::TCP_NODELAY, &on.to_ne_bytes());
    let is_here = |peer: SocketAddr| {
        peer.ip().to_canonical().is_loopback()
            || own_address(socket).is_some_and(|own| own.ip() == peer.ip())
    };
    let is_near = peer.is_none_or(is_here);
    if is_near {
        set_tcp_option(socket, libc::TCP_CONGESTION, b"reno");
    }
    is_near
}

/// Enables TCP keepalive, which accepted sockets inherit. Dead peers are dropped after two minutes.
fn enable_keepalive(listener: RawFd) {
    let on: libc::c_int = 1;
    set_option(listener, libc::SOL_SOCKET, libc::SO_KEEPALIVE, &on.to_ne_bytes());
    let (idle_s, interval_s, probes): (libc::c_int, libc::c_int, libc::c_int) = (60, 10, 6);
    set_tcp_option(listener, libc::TCP_KEEPIDLE, &idle_s.to_ne_bytes());
    set_tcp_option(listener, libc::TCP_KEEPINTVL, &interval_s.to_ne_bytes());
    set_tcp_option(listener, libc::TCP_KEEPCNT, &probes.to_ne_bytes());
}

/// Fixes the buffer sizes of a listener's future connections. This must precede the handshake: if a
/// receive buffer shrinks below the advertised window, the peer backs off for seconds.
pub(crate) fn restrict_socket_buffers(listener: RawFd, bytes: usize) {
    // Loopback's MSS is 64 KiB, and TCP stalls if a buffer holds only one or two segments.
    let ethernet_segment_bytes: libc::c_int = 1460;
    set_tcp_option(listener, libc::TCP_MAXSEG, &ethernet_segment_bytes.to_ne_bytes());
    set_socket_buffers(listener, bytes);
}

/// The receive window grows to 64 KiB at most, because the handshake chose no window scaling.
pub(crate) fn enlarge_socket_buffers(socket: RawFd, bytes: usize) {
    set_socket_buffers(socket, bytes);
    let window_bytes = libc::c_int::try_from(bytes / 2).unwrap_or(libc::c_int::MAX);
    set_tcp_option(socket, libc::TCP_WINDOW_CLAMP, &window_bytes.to_ne_bytes());
}

/// Sets SO_SNDBUF and SO_RCVBUF so that each buffer takes at most `bytes` of kernel memory.
fn set_socket_buffers(socket: RawFd, bytes: usize) {
    // The kernel doubles the value to allow for its own overhead.
    let value = libc::c_int::try_from(bytes / 2).unwrap_or(libc::c_int::MAX).to_ne_bytes();
    set_option(socket, libc::SOL_SOCKET, libc::SO_SNDBUF, &value);
    set_option(socket, libc::SOL_SOCKET, libc::SO_RCVBUF, &value);
}

fn set_tcp_option(socket: RawFd, option: libc::c_int, value: &[u8]) {
    set_option(socket, libc::IPPROTO_TCP, option, value);
}

fn set_option(socket: RawFd, level: libc::c_int, option: libc::c_int, value: &[u8]) {
    let len = value.len() as libc::socklen_t;
    // SAFETY: `value` is borrowed for the call, which reads `len` bytes of it.
    unsafe { libc::setsockopt(socket, level, option, value.as_ptr().cast(), len) };
}

pub(crate) fn own_address(socket: RawFd) -> Option<SocketAddr> {
    net::getsockname(borrow(socket)).ok()?.try_into().ok()
}

/// Creates a listening TCP socket and returns it with its bound address.
pub(crate) fn listen(addr: SocketAddr, nonblocking: bool) -> Result<(OwnedFd, SocketAddr), Errno> {
    let listener = TcpListener::bind(addr).map_err(errno_of)?;
    listener.set_nonblocking(nonblocking).map_err(errno_of)?;
    enable_keepalive(listener.as_raw_fd());
    // A connection that has begun with BBR is still paced after its switch to reno.
    if addr.ip().to_canonical().is_loopback() {
        set_tcp_option(listener.as_raw_fd(), libc::TCP_CONGESTION, b"reno");
    }
    let bound = listener.local_addr().map_err(errno_of)?;
    net::listen(&listener, BACKLOG).map_err(errno_of)?;
    Ok((listener.into(), bound))
}

/// Sends as much of `bytes` as the socket takes without blocking, which may be nothing.
pub(crate) fn try_send(socket: RawFd, bytes: &[u8]) {
    let _ = net::send(borrow(socket), bytes, net::SendFlags::DONTWAIT | net::SendFlags::NOSIGNAL);
}

pub(crate) fn shutdown(socket: RawFd) -> Result<(), Errno> {
    net::shutdown(borrow(socket), net::Shutdown::Both).map_err(errno_of)
}

/// Prepares to close a socket with zero-copy sends outstanding: sends FIN after the pending data,
/// and lets the kernel abort the connection after `timeout` (TCP_USER_TIMEOUT).
pub(crate) fn shutdown_with_timeout(socket: RawFd, timeout: std::time::Duration) {
    let _ = sockopt::set_tcp_user_timeout(borrow(socket), timeout.as_millis() as u32);
    let _ = net::shutdown(borrow(socket), net::Shutdown::Write);
}

/// Aborts a TCP connection. Unsent data is dropped and its buffers are released.
pub(crate) fn abort_connection(socket: RawFd) {
    let _ = net::connect_unspec(borrow(socket));
}

pub(crate) fn fdatasync(fd: RawFd) -> Result<(), Errno> {
    // SAFETY: fdatasync(2) takes no pointers.
    check_call(unsafe { libc::fdatasync(fd) }).map(drop)
}

pub(crate) fn fsync(fd: RawFd) -> Result<(), Errno> {
    // SAFETY: fsync(2) takes no pointers.
    check_call(unsafe { libc::fsync(fd) }).map(drop)
}

/// syncfs(2), then fdatasync(2). If an error has made an ext4 read-only, syncfs on older kernels
/// finds nothing to write and reports success, but fdatasync fails.
pub(crate) fn sync_fs(fd: RawFd) -> Result<(), Errno> {
    // SAFETY: syncfs(2) takes no pointers.
    check_call(unsafe { libc::syncfs(fd) })?;
    fdatasync(fd)
}

/// Starts write-back of a range without waiting.
pub(crate) fn sync_range(fd: RawFd, pos: u64, len: u64) -> Result<(), Errno> {
    // SAFETY: sync_file_range(2) takes no pointers.
    check_call(unsafe {
        libc::sync_file_range(fd, pos as i64, len as i64, libc::SYNC_FILE_RANGE_WRITE)
    })
    .map(drop)
}

/// posix_fadvise(2). A length of 0 extends to the end of the file.
pub(crate) fn advise(fd: RawFd, pos: u64, len: u64, advice: i32) -> Result<(), Errno> {
    // SAFETY: posix_fadvise(2) takes no pointers. It returns the error number itself.
    match unsafe { libc::posix_fadvise64(fd, pos as i64, len as i64, advice) } {
        0 => Ok(()),
        errno => Err(Errno(errno)),
    }
}

/// Drops the file's clean pages from the page cache.
pub(crate) fn drop_cache(fd: RawFd) -> Result<(), Errno> {
    advise(fd, 0, 0, libc::POSIX_FADV_DONTNEED)
}

/// Finds the first extent that ends after `from` and awaits delayed allocation, with FIEMAP.
pub(crate) fn delayed_extent(fd: RawFd, mut from: u64) -> Option<Range<u64>> {
    const FS_IOC_FIEMAP: u32 = 0xc020_660b;
    const FIEMAP_EXTENT_DELALLOC: u32 = 4;
    const EXTENTS: usize = 32;
    /// The kernel's `struct fiemap_extent`.
    #[derive(Clone, Copy, Default)]
    #[repr(C)]
    struct FiemapExtent {
        logical: u64,
        physical: u64,
        length: u64,
        reserved64: [u64; 2],
        flags: u32,
        reserved: [u32; 3],
    }
    /// The kernel's `struct fiemap`.
    #[derive(Default)]
    #[repr(C)]
    struct Fiemap {
        start: u64,
        length: u64,
        flags: u32,
        mapped_extents: u32,
        extent_count: u32,
        reserved: u32,
        extents: [FiemapExtent; EXTENTS],
    }
    loop {
        let (length, extent_count) = (u64::MAX - from, EXTENTS as u32);
        let mut map = Fiemap { start: from, length, extent_count, ..Fiemap::default() };
        // SAFETY: `map` has the kernel's layout and space for `extent_count` extents.
        check_call(unsafe { libc::ioctl(fd, FS_IOC_FIEMAP as _, &raw mut map) }).ok()?;
        let range = |one: &FiemapExtent| one.logical..one.logical.saturating_add(one.length);
        let extents = map.extents.get(..map.mapped_extents as usize)?;
        if let Some(found) = extents.iter().find(|one| one.flags & FIEMAP_EXTENT_DELALLOC != 0) {
            return Some(range(found)).filter(|found| found.end > from);
        }
        from = Some(range(extents.get(EXTENTS - 1)?).end).filter(|end| *end > from)?;
    }
}

/// Disables or restores read-ahead for a descriptor.
pub(crate) fn disable_read_ahead(fd: RawFd, disable: bool) {
    let advice = if disable { libc::POSIX_FADV_RANDOM } else { libc::POSIX_FADV_NORMAL };
    let _ = advise(fd, 0, 0, advice);
}

pub(crate) fn truncate(fd: RawFd, len: u64) -> Result<(), Errno> {
    let len = i64::try_from(len).map_err(|_| Errno(libc::EFBIG))?;
    // SAFETY: ftruncate(2) takes no pointers.
    check_call(unsafe { libc::ftruncate64(fd, len) }).map(drop)
}

pub(crate) fn file_len(fd: RawFd) -> Result<u64, Errno> {
    fs::fstat(borrow(fd)).map(|stat| stat.st_size as u64).map_err(errno_of)
}

pub(crate) fn is_unlinked(fd: RawFd) -> bool {
    fs::fstat(borrow(fd)).is_ok_and(|stat| stat.st_nlink == 0)
}

/// Closes a descriptor and returns the error of close(2). The descriptor is closed either way.
pub(crate) fn close(fd: OwnedFd) -> Result<(), Errno> {
    use std::os::fd::IntoRawFd;
    // SAFETY: ownership of the descriptor was taken from `fd`, so it is closed once.
    check_call(unsafe { libc::close(fd.into_raw_fd()) }).map(drop)
}

pub(crate) fn eventfd(nonblocking: bool) -> Result<OwnedFd, Errno> {
    let flags = libc::EFD_CLOEXEC | if nonblocking { libc::EFD_NONBLOCK } else { 0 };
    // SAFETY: eventfd(2) takes no pointers.
    check_fd(unsafe { libc::eventfd(0, flags) })
}

/// Adds 1 to an eventfd. Async-signal-safe.
pub(crate) fn eventfd_add(fd: RawFd) {
    let one = 1u64.to_ne_bytes();
    // SAFETY: `one` is a local of eight bytes. The only failure, EAGAIN on overflow, leaves the
    // eventfd readable.
    unsafe { libc::write(fd, one.as_ptr().cast(), one.len()) };
}

/// Reads and resets an eventfd's counter.
pub(crate) fn eventfd_take(fd: RawFd) -> Result<u64, Errno> {
    let mut count = [0u8; 8];
    // SAFETY: `count` is a local of eight writable bytes.
    check_call(unsafe { libc::read(fd, count.as_mut_ptr().cast(), count.len()) })?;
    Ok(u64::from_ne_bytes(count))
}

/// Reads the monotonic clock.
pub fn now() -> Micros {
    clock(libc::CLOCK_MONOTONIC)
}

/// Unlike [`now`], this also advances while the machine is suspended.
pub fn boot_time() -> Micros {
    clock(libc::CLOCK_BOOTTIME)
}

/// CPU time of the calling thread.
pub fn thread_time() -> Micros {
    clock(libc::CLOCK_THREAD_CPUTIME_ID)
}

fn clock(which: libc::clockid_t) -> Micros {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: `time` is a local of the type the call fills. These clocks always exist.
    unsafe { libc::clock_gettime(which, &mut time) };
    Micros(time.tv_sec as u64 * 1_000_000 + time.tv_nsec as u64 / 1000)
}

/// The timeout until `at`, capped at an hour: some kernels overflow when adding it to their clock.
pub(crate) fn until(at: Micros, now: Micros) -> std::time::Duration {
    const SLEEP_MAX: Micros = Micros(3_600_000_000);
    std::time::Duration::from_micros(at.since(now).min(SLEEP_MAX).0)
}

/// Reads the wall clock, in milliseconds since 1970. Earlier times count as 0.
pub(crate) fn wall_ms() -> WallMs {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    since.map_or(0, |d| d.as_millis() as WallMs)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_to_a_loopback_listener_begin_without_pacing() {
        let (listener, at) = listen((Ipv4Addr::LOCALHOST, 0).into(), false).unwrap();
        let _client = std::net::TcpStream::connect(at).unwrap();
        let (accepted, _) = accept(listener.as_raw_fd()).unwrap();
        assert_eq!(sockopt::tcp_congestion(&accepted).unwrap(), "reno");
    }
}
