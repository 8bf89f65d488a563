//! Thin wrappers around system calls, which return an [`Errno`] when a call fails. They keep no
//! state and decide nothing.

use std::ffi::CString;
use std::mem::MaybeUninit;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6, TcpListener};
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use super::buffers::Group;
use super::op::{Errno, OpenHow, WriteHow};
use crate::types::{Micros, WallMs};

/// Most slices that one vectored call takes (the kernel's UIO_MAXIOV).
pub const IOV_MAX: usize = 1024;

/// Connections that the kernel keeps for a listener until they are accepted.
const BACKLOG: i32 = 1024;

/// The mode of new files, before the umask.
pub const FILE_MODE: libc::mode_t = 0o644;

/// The mode of new directories, before the umask. `std::fs::create_dir` uses the same.
pub const DIR_MODE: libc::mode_t = 0o777;

/// Checks what a call returned: a negative number means that errno holds the error.
fn check_call<T: TryInto<u64>>(returned: T) -> Result<u64, Errno> {
    returned.try_into().map_err(|_| Errno::last())
}

/// Takes ownership of a descriptor that a call returned.
fn check_fd(returned: libc::c_int) -> Result<OwnedFd, Errno> {
    check_call(returned)?;
    // SAFETY: the kernel returned this descriptor just now, so nothing else owns it.
    Ok(unsafe { OwnedFd::from_raw_fd(returned) })
}

/// Turns an error of `std` into the kernel's error number.
pub fn errno_of(error: &std::io::Error) -> Errno {
    Errno(error.raw_os_error().unwrap_or(libc::EINVAL))
}

/// The path as a C string. EINVAL if it contains a NUL byte.
pub fn c_path(path: &Path) -> Result<CString, Errno> {
    CString::new(path.as_os_str().as_bytes()).map_err(|_| Errno::EINVAL)
}

/// The flags of open(2) for `how`. O_APPEND is never among them, because Linux would then ignore
/// the position of each write. O_NONBLOCK is set so that the call does not hang on a FIFO;
/// [`as_file`] takes it away again.
pub fn open_flags(how: OpenHow) -> libc::c_int {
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

pub fn open(path: &Path, how: OpenHow) -> Result<OwnedFd, Errno> {
    open_raw(path, open_flags(how)).and_then(as_file)
}

/// Checks that a file opened with [`open_flags`] is a regular one. A directory gives EISDIR.
/// Everything else gives ENXIO, the kernel's error for a FIFO that nobody reads.
pub fn as_file(fd: OwnedFd) -> Result<OwnedFd, Errno> {
    match stat(fd.as_raw_fd())?.st_mode & libc::S_IFMT {
        libc::S_IFREG => {}
        libc::S_IFDIR => return Err(Errno(libc::EISDIR)),
        _ => return Err(Errno::ENXIO),
    }
    // SAFETY: fcntl(2) with these two commands takes no memory.
    let flags = unsafe { libc::fcntl(fd.as_raw_fd(), libc::F_GETFL) };
    check_call(flags)?;
    // On a file with O_NONBLOCK, the ring gives EAGAIN instead of waiting for the device.
    let flags = flags & !libc::O_NONBLOCK;
    // SAFETY: as above.
    check_call(unsafe { libc::fcntl(fd.as_raw_fd(), libc::F_SETFL, flags) })?;
    Ok(fd)
}

pub fn open_dir(path: &Path) -> Result<OwnedFd, Errno> {
    open_raw(path, libc::O_RDONLY | libc::O_DIRECTORY | libc::O_CLOEXEC)
}

pub fn open_raw(path: &Path, flags: libc::c_int) -> Result<OwnedFd, Errno> {
    let path = c_path(path)?;
    // SAFETY: `path` is a NUL-terminated string that lives past the call.
    check_fd(unsafe { libc::open(path.as_ptr(), flags, FILE_MODE) })
}

pub fn read_at(fd: RawFd, buf: &mut [u8], pos: u64) -> Result<u32, Errno> {
    let len = buf.len().min(i32::MAX as usize);
    // SAFETY: `buf` is writable for `len` bytes and borrowed for the whole call.
    let n = unsafe { libc::pread64(fd, buf.as_mut_ptr().cast(), len, pos as i64) };
    check_call(n).map(|n| n as u32)
}

/// Reads with flags for this one call (preadv2(2)).
pub fn read_flagged(fd: RawFd, buf: &mut [u8], pos: u64, flags: i32) -> Result<u32, Errno> {
    // SAFETY: `buf` is writable for its length and borrowed for the whole call.
    unsafe { read_raw(fd, buf.as_mut_ptr(), buf.len(), pos, flags) }
}

/// Like [`read_flagged`], for memory that is given by its address.
///
/// # Safety
/// `len` bytes at `at` are writable, and nobody else uses them during the call.
pub unsafe fn read_raw(
    fd: RawFd,
    at: *mut u8,
    len: usize,
    pos: u64,
    flags: i32,
) -> Result<u32, Errno> {
    let room = libc::iovec { iov_base: at.cast(), iov_len: len.min(i32::MAX as usize) };
    // SAFETY: `room` is a local that outlives the call. The caller promises that its memory is
    // writable and not used by others.
    let n = unsafe { libc::preadv2(fd, &room, 1, pos as i64, flags) };
    check_call(n).map(|n| n as u32)
}

pub fn page_bytes() -> u64 {
    // SAFETY: sysconf(3) takes no memory.
    check_call(unsafe { libc::sysconf(libc::_SC_PAGESIZE) }).unwrap_or(4096)
}

/// Lists what is left of `bufs` as iovecs, at most [`IOV_MAX`] of them. They point into the group's
/// chunks, so they are valid until the group is dropped or cleared.
pub fn gather(bufs: &Group, into: &mut Vec<libc::iovec>) {
    into.clear();
    into.extend(bufs.remaining().take(IOV_MAX).map(|slice| libc::iovec {
        iov_base: slice.as_ptr().cast_mut().cast(),
        iov_len: slice.len(),
    }));
}

/// Writes what is left of `bufs` at `pos`. `scratch` is only there to save an allocation.
pub fn write_at(
    fd: RawFd,
    bufs: &Group,
    pos: u64,
    scratch: &mut Vec<libc::iovec>,
) -> Result<u32, Errno> {
    gather(bufs, scratch);
    // SAFETY: the iovecs in `scratch` were gathered from `bufs` above, which is borrowed, and so
    // unchanged, for the whole call.
    let written = unsafe { write_pieces(fd, scratch, pos, WriteHow::Plain) };
    scratch.clear();
    written
}

/// The flags for `how`, both of pwritev2(2) and of the ring's write entries.
pub fn write_flags(how: WriteHow) -> libc::c_int {
    if how == WriteHow::Durable { libc::RWF_DSYNC } else { 0 }
}

/// Writes `pieces` at `pos`, one behind the other.
///
/// # Safety
/// The iovecs point at memory that is readable and that nobody writes to during the call.
pub unsafe fn write_pieces(
    fd: RawFd,
    pieces: &[libc::iovec],
    pos: u64,
    how: WriteHow,
) -> Result<u32, Errno> {
    let (at, count, flags) = (pieces.as_ptr(), pieces.len() as libc::c_int, write_flags(how));
    // SAFETY: the caller promises that the memory is readable and unchanged, and a write only
    // reads.
    let n = unsafe { libc::pwritev2(fd, at, count, pos as i64, flags) };
    check_call(n).map(|n| n as u32)
}

/// Reserves disk blocks for the range, and makes a shorter file reach the range's end
/// (fallocate(2)).
pub fn allocate(fd: RawFd, pos: u64, len: u64) -> Result<(), Errno> {
    // SAFETY: fallocate(2) takes no memory.
    check_call(unsafe { libc::fallocate64(fd, 0, pos as i64, len as i64) }).map(drop)
}

pub fn recv(fd: RawFd, buf: &mut [u8]) -> Result<u32, Errno> {
    let len = buf.len().min(i32::MAX as usize);
    // SAFETY: `buf` is writable for `len` bytes and borrowed for the whole call.
    let n = unsafe { libc::recv(fd, buf.as_mut_ptr().cast(), len, libc::MSG_DONTWAIT) };
    check_call(n).map(|n| n as u32)
}

/// The flags of every send. A broken connection gives an error, not a signal.
pub fn send_flags(more: bool) -> libc::c_int {
    libc::MSG_NOSIGNAL | if more { libc::MSG_MORE } else { 0 }
}

/// A message header that names `iovecs` and nothing else.
pub fn message_of(iovecs: &mut [libc::iovec]) -> libc::msghdr {
    // SAFETY: all-zero is a valid msghdr: null pointers with zero lengths.
    let mut message: libc::msghdr = unsafe { MaybeUninit::zeroed().assume_init() };
    message.msg_iov = iovecs.as_mut_ptr();
    message.msg_iovlen = iovecs.len() as _;
    message
}

/// Sends what is left of `bufs` without waiting. EAGAIN if the socket is full.
pub fn send(
    fd: RawFd,
    bufs: &Group,
    more: bool,
    scratch: &mut Vec<libc::iovec>,
) -> Result<u32, Errno> {
    gather(bufs, scratch);
    let message = message_of(scratch);
    // SAFETY: `message` points at the iovecs in `scratch`, gathered above from `bufs`, which is
    // borrowed for the whole call; a send only reads them.
    let n = unsafe { libc::sendmsg(fd, &message, send_flags(more) | libc::MSG_DONTWAIT) };
    scratch.clear();
    check_call(n).map(|n| n as u32)
}

/// Sends a range of a file (sendfile(2)). EAGAIN if the socket, which must be non-blocking, is
/// full.
pub fn sendfile(socket: RawFd, file: RawFd, pos: u64, len: u32) -> Result<u32, Errno> {
    let mut at = pos as i64;
    // SAFETY: `at` is a local that outlives the call; the kernel reads and writes it only.
    let n = unsafe { libc::sendfile64(socket, file, &mut at, len as usize) };
    check_call(n).map(|n| n as u32)
}

/// Moves bytes into a pipe or out of one (splice(2)). `pos` is needed if they come from a file.
/// This does not wait for a socket: EAGAIN if it is full.
pub fn splice(from: RawFd, pos: Option<u64>, to: RawFd, len: u32) -> Result<u32, Errno> {
    let mut at = pos.unwrap_or(0) as i64;
    let at: *mut i64 = if pos.is_some() { &mut at } else { std::ptr::null_mut() };
    let flags = libc::SPLICE_F_NONBLOCK;
    // SAFETY: `at` is null or points at a local that outlives the call.
    let n = unsafe { libc::splice(from, at, to, std::ptr::null_mut(), len as usize, flags) };
    check_call(n).map(|n| n as u32)
}

/// Makes a pipe. Returns its reading end, its writing end and its size, which is `wanted` bytes or
/// what the kernel allowed.
pub fn pipe(wanted: u32) -> Result<(OwnedFd, OwnedFd, u32), Errno> {
    let mut ends = [0; 2];
    // SAFETY: `ends` is a local with room for the two descriptors.
    check_call(unsafe { libc::pipe2(ends.as_mut_ptr(), libc::O_CLOEXEC | libc::O_NONBLOCK) })?;
    let (exit, entry) = (check_fd(ends[0])?, check_fd(ends[1])?);
    // SAFETY: fcntl(2) with these two commands takes no memory. If it refuses, the size stays as it
    // was.
    let size = unsafe {
        libc::fcntl(entry.as_raw_fd(), libc::F_SETPIPE_SZ, wanted as libc::c_int);
        libc::fcntl(entry.as_raw_fd(), libc::F_GETPIPE_SZ)
    };
    Ok((exit, entry, check_call(size)? as u32))
}

/// Reads the address that the kernel wrote into a storage. `None` if it is neither IPv4 nor IPv6.
pub fn peer_of(storage: &libc::sockaddr_storage) -> Option<SocketAddr> {
    let at: *const libc::sockaddr_storage = storage;
    match i32::from(storage.ss_family) {
        libc::AF_INET => {
            // SAFETY: the family says the storage, large and aligned enough for any address,
            // holds a sockaddr_in.
            let v4 = unsafe { at.cast::<libc::sockaddr_in>().read() };
            let ip = Ipv4Addr::from(u32::from_be(v4.sin_addr.s_addr));
            Some(SocketAddr::V4(SocketAddrV4::new(ip, u16::from_be(v4.sin_port))))
        }
        libc::AF_INET6 => {
            // SAFETY: the family says the storage, large and aligned enough for any address,
            // holds a sockaddr_in6.
            let v6 = unsafe { at.cast::<libc::sockaddr_in6>().read() };
            let ip = Ipv6Addr::from(v6.sin6_addr.s6_addr);
            let port = u16::from_be(v6.sin6_port);
            Some(SocketAddr::V6(SocketAddrV6::new(ip, port, v6.sin6_flowinfo, v6.sin6_scope_id)))
        }
        _ => None,
    }
}

/// An empty storage for the address of an accepted peer.
pub fn empty_address() -> libc::sockaddr_storage {
    // SAFETY: all-zero is a valid sockaddr_storage of family AF_UNSPEC.
    unsafe { MaybeUninit::zeroed().assume_init() }
}

/// An empty buffer for the result of statx(2).
pub fn empty_statx() -> libc::statx {
    // SAFETY: statx is plain integers: all-zero is a valid one.
    unsafe { MaybeUninit::zeroed().assume_init() }
}

pub const ACCEPT_FLAGS: libc::c_int = libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC;

/// Accepts one connection from a non-blocking listener.
pub fn accept(listener: RawFd) -> Result<(OwnedFd, Option<SocketAddr>), Errno> {
    let mut storage = empty_address();
    let mut len = size_of::<libc::sockaddr_storage>() as libc::socklen_t;
    let address: *mut libc::sockaddr_storage = &mut storage;
    // SAFETY: `address` and `len` are locals that outlive the call, and `len` is the true size.
    let fd = unsafe { libc::accept4(listener, address.cast(), &mut len, ACCEPT_FLAGS) };
    let socket = check_fd(fd)?;
    Ok((socket, peer_of(&storage)))
}

/// Sets up a new connection. Returns true if its peer is on this machine, which means that the peer
/// has a loopback address or the same address as this end.
///
/// TCP_NODELAY lets a reply leave at once, without waiting until the peer has acknowledged the last
/// one. Within this machine the congestion control is `reno`, because BBR, a common default, slows
/// down even the loopback. If the kernel refuses an option, or the socket is not TCP (in tests),
/// nothing changes.
pub fn set_up_connection(socket: RawFd, peer: Option<SocketAddr>) -> bool {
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

/// Turns on TCP keepalive, which accepted sockets inherit from their listener. The kernel then ends
/// an idle connection two minutes after the last sign of its peer.
fn enable_keepalive(listener: RawFd) {
    let on: libc::c_int = 1;
    set_option(listener, libc::SOL_SOCKET, libc::SO_KEEPALIVE, &on.to_ne_bytes());
    let (idle_s, interval_s, probes): (libc::c_int, libc::c_int, libc::c_int) = (60, 10, 6);
    set_tcp_option(listener, libc::TCP_KEEPIDLE, &idle_s.to_ne_bytes());
    set_tcp_option(listener, libc::TCP_KEEPINTVL, &interval_s.to_ne_bytes());
    set_tcp_option(listener, libc::TCP_KEEPCNT, &probes.to_ne_bytes());
}

/// Fixes the buffers of a listener's future connections. A receive buffer must be small before the
/// handshake: if it shrinks below the advertised window, segments are dropped and the peer backs
/// off for seconds.
pub(crate) fn restrict_socket_buffers(listener: RawFd, bytes: usize) {
    // Loopback's segments have 64 KiB, and TCP stalls if a buffer holds only one or two segments.
    let ethernet_segment_bytes: libc::c_int = 1460;
    set_tcp_option(listener, libc::TCP_MAXSEG, &ethernet_segment_bytes.to_ne_bytes());
    set_socket_buffers(listener, bytes);
}

/// The receive window follows up to 64 KiB, because the handshake has chosen no window scaling.
pub(crate) fn enlarge_socket_buffers(socket: RawFd, bytes: usize) {
    set_socket_buffers(socket, bytes);
    let window_bytes = libc::c_int::try_from(bytes / 2).unwrap_or(libc::c_int::MAX);
    set_tcp_option(socket, libc::TCP_WINDOW_CLAMP, &window_bytes.to_ne_bytes());
}

/// Sets SO_SNDBUF and SO_RCVBUF so that each buffer takes at most `bytes` of kernel memory.
fn set_socket_buffers(socket: RawFd, bytes: usize) {
    // The kernel doubles the value, to allow for its own bookkeeping.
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

pub fn own_address(socket: RawFd) -> Option<SocketAddr> {
    let mut storage = empty_address();
    let mut len = size_of::<libc::sockaddr_storage>() as libc::socklen_t;
    let address: *mut libc::sockaddr_storage = &mut storage;
    // SAFETY: `address` and `len` are locals that outlive the call, and `len` is the true size.
    let told = unsafe { libc::getsockname(socket, address.cast(), &mut len) };
    check_call(told).ok().and_then(|_| peer_of(&storage))
}

/// Makes a listening TCP socket on `addr`, and returns it with the address that it got.
/// `nonblocking` is what the engine needs.
pub fn listen(addr: SocketAddr, nonblocking: bool) -> Result<(OwnedFd, SocketAddr), Errno> {
    let listener = TcpListener::bind(addr).map_err(|e| errno_of(&e))?;
    listener.set_nonblocking(nonblocking).map_err(|e| errno_of(&e))?;
    enable_keepalive(listener.as_raw_fd());
    let bound = listener.local_addr().map_err(|e| errno_of(&e))?;
    // SAFETY: listen(2) takes no memory; on a listening socket it only changes the backlog.
    check_call(unsafe { libc::listen(listener.as_raw_fd(), BACKLOG) })?;
    Ok((listener.into(), bound))
}

pub fn shutdown(socket: RawFd) -> Result<(), Errno> {
    // SAFETY: shutdown(2) takes no memory.
    check_call(unsafe { libc::shutdown(socket, libc::SHUT_RDWR) }).map(drop)
}

/// Prepares to close a socket while the kernel still sends from our memory. The peer gets all bytes
/// and then the end of the stream. If it does not take them within `patience`, the kernel ends the
/// connection.
pub fn part_from(socket: RawFd, patience: std::time::Duration) {
    let limit = patience.as_millis() as libc::c_uint;
    let value: *const libc::c_uint = &limit;
    let len = size_of::<libc::c_uint>() as libc::socklen_t;
    // SAFETY: `value` points at a local int of `len` bytes that outlives the call; shutdown(2)
    // takes no memory.
    unsafe {
        let (level, name) = (libc::IPPROTO_TCP, libc::TCP_USER_TIMEOUT);
        libc::setsockopt(socket, level, name, value.cast(), len);
        libc::shutdown(socket, libc::SHUT_WR);
    }
}

/// Ends a TCP connection at once. Bytes that were not sent are dropped, and their memory is free.
pub fn break_off(socket: RawFd) {
    let nobody = empty_address();
    let address: *const libc::sockaddr_storage = &nobody;
    let len = size_of::<libc::sockaddr>() as libc::socklen_t;
    // SAFETY: `address` points at a local of at least `len` bytes; its family is AF_UNSPEC, which
    // is zero and means "no peer any more".
    unsafe { libc::connect(socket, address.cast(), len) };
}

pub fn fdatasync(fd: RawFd) -> Result<(), Errno> {
    // SAFETY: fdatasync(2) takes no memory.
    check_call(unsafe { libc::fdatasync(fd) }).map(drop)
}

pub fn fsync(fd: RawFd) -> Result<(), Errno> {
    // SAFETY: fsync(2) takes no memory.
    check_call(unsafe { libc::fsync(fd) }).map(drop)
}

/// Writes back everything that is dirty on a file system, and waits for it.
///
/// A flush of the file follows, because syncfs(2) may miss a failure. If an error has made the file
/// system read-only, nothing is left to write back, and older kernels then report success (ext4).
/// The flush fails there.
pub fn sync_fs(fd: RawFd) -> Result<(), Errno> {
    // SAFETY: syncfs(2) takes no memory.
    check_call(unsafe { libc::syncfs(fd) })?;
    fdatasync(fd)
}

/// Starts to write a range back, and does not wait for it.
pub fn sync_range(fd: RawFd, pos: u64, len: u64) -> Result<(), Errno> {
    // SAFETY: sync_file_range(2) takes no memory.
    check_call(unsafe {
        libc::sync_file_range(fd, pos as i64, len as i64, libc::SYNC_FILE_RANGE_WRITE)
    })
    .map(drop)
}

/// Tells the kernel how a range of a file will be used. A length of 0 reaches to the end of the
/// file.
pub fn advise(fd: RawFd, pos: u64, len: u64, advice: i32) -> Result<(), Errno> {
    // SAFETY: posix_fadvise(2) takes no memory. It returns the error number itself.
    match unsafe { libc::posix_fadvise64(fd, pos as i64, len as i64, advice) } {
        0 => Ok(()),
        errno => Err(Errno(errno)),
    }
}

/// Drops the file's clean pages from the page cache.
pub fn drop_cache(fd: RawFd) -> Result<(), Errno> {
    advise(fd, 0, 0, libc::POSIX_FADV_DONTNEED)
}

/// With `exactly`, reads through this descriptor fetch only what they ask for. Without it, the
/// kernel reads ahead as usual.
pub fn read_exactly(fd: RawFd, exactly: bool) {
    let advice = if exactly { libc::POSIX_FADV_RANDOM } else { libc::POSIX_FADV_NORMAL };
    // A file system that ignores this advice reads ahead by its own rules.
    let _ = advise(fd, 0, 0, advice);
}

pub fn truncate(fd: RawFd, len: u64) -> Result<(), Errno> {
    let len = i64::try_from(len).map_err(|_| Errno(libc::EFBIG))?;
    // SAFETY: ftruncate(2) takes no memory.
    check_call(unsafe { libc::ftruncate64(fd, len) }).map(drop)
}

pub fn file_len(fd: RawFd) -> Result<u64, Errno> {
    stat(fd).map(|stat| stat.st_size as u64)
}

fn stat(fd: RawFd) -> Result<libc::stat64, Errno> {
    let mut stat = MaybeUninit::<libc::stat64>::uninit();
    // SAFETY: `stat` is a local of the type the call fills.
    check_call(unsafe { libc::fstat64(fd, stat.as_mut_ptr()) })?;
    // SAFETY: fstat64 succeeded, so it has filled all of `stat`.
    Ok(unsafe { stat.assume_init() })
}

/// Closes a descriptor and returns the error of close(2). The descriptor is gone even after an
/// error.
pub fn close(fd: OwnedFd) -> Result<(), Errno> {
    use std::os::fd::IntoRawFd;
    // SAFETY: ownership of the descriptor was taken from `fd`, so it is closed once.
    check_call(unsafe { libc::close(fd.into_raw_fd()) }).map(drop)
}

pub fn eventfd(nonblocking: bool) -> Result<OwnedFd, Errno> {
    let flags = libc::EFD_CLOEXEC | if nonblocking { libc::EFD_NONBLOCK } else { 0 };
    // SAFETY: eventfd(2) takes no memory.
    check_fd(unsafe { libc::eventfd(0, flags) })
}

/// Adds 1 to an eventfd, which wakes whoever reads or polls it. Signal handlers may call this.
pub fn eventfd_add(fd: RawFd) {
    let one = 1u64.to_ne_bytes();
    // SAFETY: `one` is a local of eight readable bytes. The only failure, EAGAIN at u64::MAX - 1,
    // leaves the descriptor readable, which is all that is wanted.
    unsafe { libc::write(fd, one.as_ptr().cast(), one.len()) };
}

/// Takes the count out of an eventfd. A non-blocking one gives EAGAIN if the count is 0.
pub fn eventfd_take(fd: RawFd) -> Result<u64, Errno> {
    let mut count = [0u8; 8];
    // SAFETY: `count` is a local of eight writable bytes.
    check_call(unsafe { libc::read(fd, count.as_mut_ptr().cast(), count.len()) })?;
    Ok(u64::from_ne_bytes(count))
}

/// Reads the monotonic clock.
pub fn now() -> Micros {
    clock(libc::CLOCK_MONOTONIC)
}

/// Processor time that the calling thread has used.
pub fn thread_time() -> Micros {
    clock(libc::CLOCK_THREAD_CPUTIME_ID)
}

fn clock(which: libc::clockid_t) -> Micros {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: `time` is a local of the type the call fills. These clocks always exist.
    unsafe { libc::clock_gettime(which, &mut time) };
    Micros(time.tv_sec as u64 * 1_000_000 + time.tv_nsec as u64 / 1000)
}

/// Time to sleep until `at`, at most an hour; after that, the sleeper looks again. Kernels add a
/// timeout to their clock, and some do not check that sum for overflow.
pub fn until(at: Micros, now: Micros) -> std::time::Duration {
    const SLEEP_MAX: Micros = Micros(3_600_000_000);
    std::time::Duration::from_micros(at.since(now).min(SLEEP_MAX).0)
}

/// Reads the wall clock, in milliseconds since 1970. Earlier times count as 0.
pub fn wall_ms() -> WallMs {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    since.map_or(0, |d| d.as_millis() as WallMs)
}
