//! Receives small requests with io_uring, single-shot or multishot. `micro::receive` compares the
//! two.

use std::io;
use std::net::TcpStream;
use std::os::fd::AsRawFd;
use std::sync::atomic::{AtomicU16, Ordering};

use io_uring::types::BufRingEntry;
use io_uring::{IoUring, cqueue, opcode, squeue, types};

use super::{AlignedBuf, zeroed_buf};

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum ReceiveMode {
    /// A receive into the connection's own buffer, resubmitted after each completion.
    Single,
    /// One multishot receive per connection. The kernel fills provided buffers, from which the
    /// bytes are copied.
    Multishot,
}

const BUFFERS: u16 = 512;
/// Size of a buffer in bytes. A larger request arrives in several of them.
const BUFFER_BYTES: usize = 16 << 10;
const GROUP: u16 = 0;
/// The user data of the CQEs of replies.
const ACK: u64 = u64::MAX;

/// The provided buffers for [`ReceiveMode::Multishot`], and their ring.
struct Buffers {
    entries: AlignedBuf,
    bytes: AlignedBuf,
    tail: u16,
}

impl Buffers {
    fn register(ring: &IoUring) -> io::Result<Self> {
        let entries = zeroed_buf(usize::from(BUFFERS) * size_of::<BufRingEntry>());
        let bytes = zeroed_buf(usize::from(BUFFERS) * BUFFER_BYTES);
        let at = entries.as_ptr() as u64;
        // SAFETY: the memory has the size that the kernel is told, is aligned to a page, and
        // outlives the ring, which `serve` drops first.
        unsafe { ring.submitter().register_buf_ring_with_flags(at, BUFFERS, GROUP, 0) }?;
        let mut buffers = Self { entries, bytes, tail: 0 };
        (0..BUFFERS).for_each(|id| buffers.give(id));
        Ok(buffers)
    }

    fn get(&self, id: u16, len: usize) -> &[u8] {
        &self.bytes[usize::from(id) * BUFFER_BYTES..][..len]
    }

    /// Gives a buffer to the kernel, which may then fill it.
    fn give(&mut self, id: u16) {
        let at = self.bytes[usize::from(id) * BUFFER_BYTES..].as_ptr() as u64;
        let base: *mut BufRingEntry = self.entries.as_mut_ptr().cast();
        // SAFETY: the index is below the number of entries; the kernel reads one only after the
        // tail behind it was stored, and the tail lies in the first entry's unused field.
        unsafe {
            let entry = &mut *base.add(usize::from(self.tail % BUFFERS));
            entry.set_addr(at);
            entry.set_len(BUFFER_BYTES as u32);
            entry.set_bid(id);
            self.tail = self.tail.wrapping_add(1);
            let tail = BufRingEntry::tail(base).cast::<AtomicU16>();
            (*tail).store(self.tail, Ordering::Release);
        }
    }
}

/// Receives requests of `len` bytes and answers each with one byte, until all peers have closed
/// their connections. Returns the number of requests.
pub fn serve(sockets: &[TcpStream], len: usize, mode: ReceiveMode) -> io::Result<u64> {
    let entries = (2 * sockets.len()).next_power_of_two() as u32;
    let mut builder = IoUring::builder();
    builder.setup_single_issuer().setup_defer_taskrun().setup_cqsize(8 * entries);
    let mut ring = builder.build(entries)?;
    let mut buffers = match mode {
        ReceiveMode::Single => None,
        ReceiveMode::Multishot => Some(Buffers::register(&ring)?),
    };
    let mut requests = vec![Request { bytes: vec![0; len], filled: 0 }; sockets.len()];
    let (mut open, mut served) = (sockets.len(), 0);
    for (at, socket) in sockets.iter().enumerate() {
        push(&mut ring, &receive(socket, at, mode, &mut requests[at]))?;
    }
    while open > 0 {
        ring.submit_and_wait(1)?;
        let done: Vec<(u64, i32, u32)> =
            ring.completion().map(|cqe| (cqe.user_data(), cqe.result(), cqe.flags())).collect();
        for (token, result, flags) in done {
            if token == ACK {
                continue;
            }
            let at = token as usize;
            let Request { bytes: request, filled: have } = &mut requests[at];
            let Some(buffers) = &mut buffers else {
                if result <= 0 {
                    open -= 1;
                    continue;
                }
                *have += result as usize;
                served += answer(&mut ring, &sockets[at], len, have)?;
                push(&mut ring, &receive(&sockets[at], at, mode, &mut requests[at]))?;
                continue;
            };
            if let (Some(id), 1..) = (cqueue::buffer_select(flags), result) {
                let mut received = buffers.get(id, result as usize);
                while !received.is_empty() {
                    let some = received.len().min(len - *have);
                    request[*have..*have + some].copy_from_slice(&received[..some]);
                    (*have, received) = (*have + some, &received[some..]);
                    served += answer(&mut ring, &sockets[at], len, have)?;
                }
                buffers.give(id);
            }
            if !cqueue::more(flags) {
                // The multishot receive has ended, because the peer closed or no buffer was free.
                if result == 0 || (result < 0 && result != -libc::ENOBUFS) {
                    open -= 1;
                    continue;
                }
                push(&mut ring, &receive(&sockets[at], at, mode, &mut requests[at]))?;
            }
        }
    }
    drop(ring);
    Ok(served)
}

fn receive(
    socket: &TcpStream,
    at: usize,
    mode: ReceiveMode,
    request: &mut Request,
) -> squeue::Entry {
    let fd = types::Fd(socket.as_raw_fd());
    let entry = match mode {
        ReceiveMode::Single => {
            let space = &mut request.bytes[request.filled..];
            opcode::Recv::new(fd, space.as_mut_ptr(), space.len() as u32).build()
        }
        ReceiveMode::Multishot => opcode::RecvMulti::new(fd, GROUP).build(),
    };
    entry.user_data(at as u64)
}

/// Answers a request with one byte if it is whole. Returns the number of answers.
fn answer(ring: &mut IoUring, to: &TcpStream, len: usize, have: &mut usize) -> io::Result<u64> {
    static BYTE: u8 = 1;
    if *have < len {
        return Ok(0);
    }
    *have = 0;
    let send = opcode::Send::new(types::Fd(to.as_raw_fd()), &BYTE, 1).build();
    push(ring, &send.user_data(ACK))?;
    Ok(1)
}

fn push(ring: &mut IoUring, entry: &squeue::Entry) -> io::Result<()> {
    loop {
        // SAFETY: entries point at a constant, or into a request's own memory or the ring's
        // buffers, which `serve` keeps in place until the ring is gone.
        if unsafe { ring.submission().push(entry) }.is_ok() {
            return Ok(());
        }
        ring.submit()?;
    }
}

/// The buffer of a connection's request, and the bytes that have arrived.
#[derive(Clone)]
struct Request {
    bytes: Vec<u8>,
    filled: usize,
}
