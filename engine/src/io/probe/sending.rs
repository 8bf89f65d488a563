//! Benchmarks the CPU cost of each send path on this machine.
//!
//! Each path sends a cached file to a consumer over loopback. CPU time is measured rather than
//! elapsed time, because other load, including the server's, disturbs it less. The results do not
//! apply to remote peers.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;

use super::dir::trial_path;
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::io::buffers::{BufList, Pool, Slice};
use crate::io::engine::EngineKind;
use crate::io::op::{Errno, FileId, Op, OpenHow, Outcome};
use crate::io::process::affinity;
use crate::io::send_path::{SIZES, SendPath, SendRate, SendRates};
use crate::io::sys;
use crate::io::syscall::{SyscallIo, SyscallOptions};
use crate::io::uring::{UringIo, UringOptions};
use crate::types::Micros;

/// CPU time per path and response size.
const TRIAL_TIME: Micros = Micros(8_000);

/// Warm-up responses, which let the socket buffers autotune.
const WARM_UP_REPLIES: u32 = 60;
/// Maximum CPU time of the warm-up.
const WARM_UP_MAX: Micros = Micros(25_000);

/// The paths that are measured, in the order of [`SendRate`]'s fields.
const PATHS: [SendPath; 3] = [SendPath::Send, SendPath::Sendfile, SendPath::Splice];

#[derive(Copy, Clone, Default)]
struct Spent {
    bytes: u64,
    us: u64,
}

impl Spent {
    /// Megabytes per CPU second.
    fn rate(self) -> u32 {
        self.bytes.div_ceil(self.us.max(1)) as u32
    }
}

/// Length of the mock response header, which begins with the length of the body.
const HEAD_LEN: usize = 64;

/// Benchmarks the given engine in about 0.4 s, on a new thread, since a ring is tied to its thread.
pub fn measure(engine: EngineKind, dir: &Path) -> Result<SendRates, Errno> {
    let tried = std::thread::scope(|scope| scope.spawn(|| on_engine(engine, dir)).join());
    tried.unwrap_or(Err(Errno::EIO))
}

fn on_engine(engine: EngineKind, dir: &Path) -> Result<SendRates, Errno> {
    match engine {
        EngineKind::Syscall => on(&mut SyscallIo::new(SyscallOptions::default())?, dir),
        EngineKind::Auto | EngineKind::Uring => {
            let options = UringOptions { entries: 64, fixed_files_max: 16, ..Default::default() };
            on(&mut UringIo::new(options).map_err(|_| Errno(libc::ENOSYS))?, dir)
        }
    }
}

fn on<I: Io>(io: &mut I, dir: &Path) -> Result<SendRates, Errno> {
    let anywhere = SocketAddr::from(([127, 0, 0, 1], 0));
    let (listener, addr) = io.listen(anywhere)?;
    let stream = TcpStream::connect(addr).map_err(sys::errno_of)?;
    let cores = affinity::allowed_cores().unwrap_or_default();
    pin(cores.first().copied());
    let reader = std::thread::spawn(move || {
        pin(cores.last().copied());
        consume(stream);
    });
    let pool = Pool::new(16 << 20);
    let mut fs = BlockingFs::new(io, pool.clone());
    let (accepted, _) = fs.run(Op::Accept { listener })?;
    let Outcome::Accepted { socket, .. } = accepted else { unreachable!("accept gave a file") };
    let measured = trial_file(&mut fs, dir).and_then(|file| {
        let measured = Trial { fs: &mut fs, pool, socket, file }.run();
        fs.close(file)?;
        measured
    });
    fs.close(socket)?;
    fs.close(listener)?;
    // The consumer exits at end of stream.
    let _ = reader.join();
    measured
}

/// Pins the thread, so that sender and consumer use different cores if there are several.
fn pin(core: Option<usize>) {
    // If pinning is not allowed, the benchmark runs unpinned.
    let _ = core.map(affinity::pin);
}

/// Reads responses and requests each next one with a byte, as a consumer does. A socket that is
/// always full would behave differently.
fn consume(mut stream: TcpStream) {
    let most = SIZES.into_iter().max().unwrap_or_default() as usize;
    let (mut head, mut bytes) = ([0; HEAD_LEN], vec![0; most]);
    while stream.read_exact(&mut head).is_ok() {
        let mut left = u32::from_be_bytes([head[0], head[1], head[2], head[3]]) as usize;
        while left > 0 {
            match stream.read(&mut bytes[..left]) {
                Ok(got) if got > 0 => left -= got,
                _ => return,
            }
        }
        if stream.write_all(&[0]).is_err() {
            return;
        }
    }
}

/// Creates an unlinked, cached file of the largest response size.
fn trial_file<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> Result<FileId, Errno> {
    let path = trial_path(dir);
    let how = OpenHow { write: true, create: true, exclusive: true, ..OpenHow::default() };
    let file = fs.open(&path, how)?;
    fs.unlink(&path)?;
    let most = SIZES.into_iter().max().unwrap_or_default();
    fs.write_at(file, 0, &vec![7; most as usize])?;
    Ok(file)
}

struct Trial<'t, 'b, I: Io> {
    fs: &'t mut BlockingFs<'b, I>,
    pool: Pool,
    socket: FileId,
    file: FileId,
}

impl<I: Io> Trial<'_, '_, I> {
    fn run(mut self) -> Result<SendRates, Errno> {
        let mut spent = [[Spent::default(); PATHS.len()]; SIZES.len()];
        for (bytes, spent) in SIZES.into_iter().zip(&mut spent) {
            for (path, spent) in PATHS.into_iter().zip(spent) {
                *spent = self.measure_path(path, bytes)?;
            }
        }
        Ok(SendRates(std::array::from_fn(|at| {
            let [send, sendfile, splice] = spent[at].map(|spent| spent.rate());
            SendRate { bytes: SIZES[at], send, sendfile, splice }
        })))
    }

    /// Warms one path up, then sends until its CPU time is used.
    fn measure_path(&mut self, path: SendPath, len: u32) -> Result<Spent, Errno> {
        let began = sys::thread_time();
        for _ in 0..WARM_UP_REPLIES {
            self.reply(path, len)?;
            if sys::thread_time().since(began) >= WARM_UP_MAX {
                break;
            }
        }
        let began = sys::thread_time();
        let mut bytes = 0;
        loop {
            self.reply(path, len)?;
            bytes += u64::from(len);
            let own = sys::thread_time().since(began).0;
            if own >= TRIAL_TIME.0 {
                return Ok(Spent { bytes, us: own });
            }
        }
    }

    /// Sends a response as a shard does, and waits for the consumer's next request.
    fn reply(&mut self, path: SendPath, len: u32) -> Result<(), Errno> {
        self.send_reply(path, len)?;
        let into = self.pool.window(1).ok_or(Errno(libc::ENOMEM))?;
        let (asked, _) = self.fs.run(Op::Recv { socket: self.socket, into })?;
        moved(&asked).map(|_| ())
    }

    fn send_reply(&mut self, path: SendPath, len: u32) -> Result<(), Errno> {
        let mut head = [0; HEAD_LEN];
        head[..4].copy_from_slice(&len.to_be_bytes());
        let mut into = self.pool.window(HEAD_LEN + len as usize).ok_or(Errno(libc::ENOMEM))?;
        into.extend_from_slice(&head);
        if !path.uses_page_cache() {
            while into.len() < HEAD_LEN + len as usize {
                let have = (into.len() - HEAD_LEN) as u32;
                let (pos, max) = (u64::from(have), len - have);
                let (got, op) = self.fs.run(Op::Read { file: self.file, pos, max, into })?;
                let Op::Read { into: back, .. } = op else { unreachable!("the op comes back") };
                into = back;
                moved(&got)?;
            }
            return self.send(into.take(HEAD_LEN + len as usize), false);
        }
        self.send(into.take(HEAD_LEN), true)?;
        let (socket, file, mut pos) = (self.socket, self.file, 0);
        while pos < u64::from(len) {
            let left = len - pos as u32;
            let op = match path {
                SendPath::Splice => Op::Splice { socket, file, pos, len: left, is_on_ring: false },
                _ => Op::Sendfile { socket, file, pos, len: left },
            };
            match self.fs.run(op) {
                Err(Errno::EAGAIN) => {}
                sent => pos += u64::from(moved(&sent?.0)?),
            }
        }
        Ok(())
    }

    fn send(&mut self, bytes: Slice, more: bool) -> Result<(), Errno> {
        let mut bufs = BufList::of(bytes);
        while !bufs.is_empty() {
            let (sent, op) = self.fs.run(Op::Send { socket: self.socket, bufs, more })?;
            let Op::Send { bufs: back, .. } = op else { unreachable!("the op comes back") };
            bufs = back;
            bufs.advance(moved(&sent)? as usize);
        }
        Ok(())
    }
}

/// The number of bytes transferred. Zero is an error.
fn moved(outcome: &Outcome) -> Result<u32, Errno> {
    match outcome {
        Outcome::Bytes(0) => Err(Errno::EIO),
        Outcome::Bytes(bytes) => Ok(*bytes),
        other => unreachable!("a transfer gave {other:?}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_path_is_measured_and_no_file_stays() {
        let dir = tempfile::tempdir().unwrap();
        let rates = measure(EngineKind::Syscall, dir.path()).unwrap();
        for rate in rates.0 {
            assert!(rate.send > 0 && rate.sendfile > 0 && rate.splice > 0, "{rates}");
        }
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
        assert_eq!(measure(EngineKind::Syscall, &dir.path().join("no")), Err(Errno::ENOENT));
    }
}
