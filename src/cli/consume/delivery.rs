//! Decides which of the records that `ringlog consume --group` has printed may be committed.
//!
//! A successful `write` says only that the kernel has the bytes. So each position waits here, with
//! the number of bytes printed before it, until those have arrived. A thread checks that, because
//! the main one may be blocked in a `write`.

use std::collections::VecDeque;
use std::fs::File;
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::FileTypeExt;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use ringlog_client::Position;
use ringlog_client::internals::GroupMember;

use crate::cli::output::StdoutWriter;
use crate::cli::{Failure, interrupt};
use crate::io::process::backlog;
use crate::io::process::hangup::{self, PeerState};

/// A reader must outlive its `read` by this time. `head` takes more than it prints, and exits.
const READER_LINGER: Duration = Duration::from_millis(50);
/// The interval between two `fdatasync` calls for a file, which is that of the commits.
const SYNC_INTERVAL: Duration = Duration::from_secs(1);
/// The polling interval of [`Delivery::settle`].
const SETTLE_INTERVAL: Duration = Duration::from_millis(5);
/// After a signal, a reader has this long to take the rest.
const SIGNAL_PATIENCE: Duration = Duration::from_secs(2);
/// A `write` counts only when it has returned, so a large one would hide a slow reader's progress.
const QUEUED_WRITE_BYTES_MAX: usize = 32 << 10;
/// While this many positions wait, only those at the end of a fetch are added.
const PENDING_MAX: usize = 64 << 10;

/// What standard output is, which decides when bytes have arrived.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Destination {
    /// They have arrived when the reader has taken them, here and in a socket.
    Pipe,
    Socket,
    /// They have arrived when they are durable, because the commit is.
    File,
    /// A terminal or `/dev/null` has them when they are written.
    Device,
}

pub(super) struct Delivery {
    member: Arc<GroupMember>,
    output: File,
    destination: Destination,
    /// The number of bytes that the kernel has accepted.
    written: Arc<AtomicU64>,
    /// The positions in the order of printing, each with the number of bytes before it.
    pending: Mutex<VecDeque<(u64, Position)>>,
    arrival: Mutex<Arrival>,
    /// The reader has gone, or `arrival` has an error.
    is_broken: AtomicBool,
    /// All records of `--count` are printed, so a reader that has taken them has reason to exit.
    is_count_reached: AtomicBool,
}

#[derive(Default)]
struct Arrival {
    /// The number of bytes that have arrived.
    bytes: u64,
    /// The number of bytes that a reader had taken at that time.
    sample: Option<(Instant, u64)>,
    /// Nothing arrives after an error, because a second `fdatasync` would succeed in vain.
    error: Option<io::Error>,
}

impl Delivery {
    /// Starts the thread, which ends when the result is dropped.
    pub(super) fn start(
        out: &mut StdoutWriter,
        member: Arc<GroupMember>,
    ) -> io::Result<Arc<Delivery>> {
        let output = File::from(io::stdout().as_fd().try_clone_to_owned()?);
        let destination = match output.metadata()?.file_type() {
            kind if kind.is_fifo() => Destination::Pipe,
            kind if kind.is_socket() => Destination::Socket,
            kind if kind.is_char_device() => Destination::Device,
            _ => Destination::File,
        };
        if matches!(destination, Destination::Pipe | Destination::Socket) {
            out.limit_writes(QUEUED_WRITE_BYTES_MAX);
        }
        let (written, (pending, arrival, is_broken, is_count_reached)) =
            (out.written_bytes(), Default::default());
        let delivery = Arc::new(Delivery {
            member,
            output,
            destination,
            written,
            pending,
            arrival,
            is_broken,
            is_count_reached,
        });
        let interval = if destination == Destination::File { SYNC_INTERVAL } else { READER_LINGER };
        let watched = Arc::downgrade(&delivery);
        thread::Builder::new().name("delivery".to_owned()).spawn(move || {
            while watched.upgrade().is_some_and(|delivery| delivery.watch()) {
                thread::sleep(interval);
            }
        })?;
        Ok(delivery)
    }

    pub(super) fn must_rejoin(&self) -> bool {
        self.member.must_rejoin()
    }

    /// True if nothing more can arrive.
    pub(super) fn is_broken(&self) -> bool {
        self.is_broken.load(Ordering::SeqCst)
    }

    /// Notes the record that was just printed to `out`. `is_last` says that it completes `--count`.
    pub(super) fn record_printed(&self, out: &StdoutWriter, next: Position, is_last: bool) {
        let mut pending = lock(&self.pending);
        if pending.len() < PENDING_MAX && !out.is_closed() {
            pending.push_back((out.printed_bytes(), next));
        }
        if is_last {
            self.is_count_reached.store(true, Ordering::SeqCst);
        }
    }

    /// Notes that `out` has got all records before these positions.
    pub(super) fn reached(&self, out: &StdoutWriter, positions: &[Position]) {
        let end = out.printed_bytes();
        lock(&self.pending).extend(positions.iter().map(|position| (end, *position)));
    }

    /// Waits until all that was printed has arrived, or cannot any more. Returns true if it has.
    /// The member must do this before it gives up its partitions.
    pub(super) fn settle(&self, out: &StdoutWriter) -> Result<bool, Failure> {
        let mut signalled_at = None;
        loop {
            let is_open = self.advance(!out.is_closed());
            if let Some(error) = &lock(&self.arrival).error {
                return Err(Failure(format!("standard output: {error}")));
            }
            let is_drained = lock(&self.pending).is_empty();
            let is_late = interrupt::is_requested()
                && signalled_at.get_or_insert_with(Instant::now).elapsed() > SIGNAL_PATIENCE;
            if is_drained || !is_open || is_late || out.is_closed() {
                return Ok(is_drained && !out.is_closed());
            }
            thread::sleep(SETTLE_INTERVAL);
        }
    }

    /// One step of the thread. Returns false after the last.
    fn watch(&self) -> bool {
        let is_open = self.advance(false);
        // The main thread may be waiting for a rebalance, or for the server.
        if !is_open && !self.is_count_reached.load(Ordering::SeqCst) {
            drop(self.member.leave());
        }
        is_open
    }

    /// Marks the positions whose bytes have arrived. Returns false if no more can.
    /// `is_flushed` says that all printed bytes were written without an error.
    fn advance(&self, is_flushed: bool) -> bool {
        let mut arrival = lock(&self.arrival);
        if arrival.error.is_none() {
            arrival.error = self.measure(&mut arrival, is_flushed).err();
        }
        let mut pending = lock(&self.pending);
        let arrived = pending.partition_point(|(end, _)| *end <= arrival.bytes);
        self.member.mark(pending.drain(..arrived).map(|(_, position)| position));
        self.is_broken.fetch_or(arrival.error.is_some(), Ordering::SeqCst);
        !self.is_broken()
    }

    /// Each value is read before the one that could invalidate it, so that none overstates.
    fn measure(&self, arrival: &mut Arrival, is_flushed: bool) -> io::Result<()> {
        let (written, output) = (self.written.load(Ordering::SeqCst), self.output.as_fd());
        let unread = match self.destination {
            Destination::Pipe => backlog::of_pipe(output),
            Destination::Socket => backlog::of_socket(output),
            Destination::File | Destination::Device => Ok(0),
        };
        let taken = written.saturating_sub(unread.map_err(io::Error::other)?);
        let peer = hangup::state(output);
        match (self.destination, peer) {
            (Destination::File, _) if taken > arrival.bytes => {
                self.output.sync_data()?;
                arrival.bytes = taken;
            }
            (Destination::File | Destination::Device, PeerState::Open) => arrival.bytes = taken,
            (_, PeerState::Open) => {
                let (at, earlier) = *arrival.sample.get_or_insert((Instant::now(), taken));
                if at.elapsed() >= READER_LINGER {
                    arrival.bytes = arrival.bytes.max(earlier);
                    arrival.sample = Some((Instant::now(), taken));
                }
            }
            _ => {
                self.is_broken.store(true, Ordering::SeqCst);
                // The reader may have taken its last bytes since they were counted.
                let has_all = match self.destination {
                    Destination::Pipe => backlog::of_pipe(output) == Ok(0),
                    _ => peer == PeerState::Closed,
                };
                if has_all && is_flushed && self.is_count_reached.load(Ordering::SeqCst) {
                    arrival.bytes = written;
                }
            }
        }
        Ok(())
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
