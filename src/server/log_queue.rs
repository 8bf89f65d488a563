//! Passes the server's log lines to a thread that writes them to standard error, so that a pipe
//! which nobody reads, or a frozen file system, holds up no other thread.
//!
//! A shard never waits for its line. Other threads wait briefly, so that a line about a start or a
//! failure is written before what follows it. A full queue drops lines, and the log says how many.

use std::io::{self, Write};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

const QUEUED_BYTES_MAX: usize = 1 << 20;
const LINE_TIMEOUT: Duration = Duration::from_millis(250);
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);
const STACK_BYTES: usize = 64 << 10;
/// The names of the shards' threads begin with this.
pub(super) const SHARD_THREAD_PREFIX: &str = "shard-";

struct LogQueue {
    is_installed: bool,
    has_thread: bool,
    bytes: Vec<u8>,
    queued_lines: u64,
    written_lines: u64,
    dropped_lines: u64,
    /// A wait has timed out, so nobody waits again until the thread has caught up.
    is_behind: bool,
}

static QUEUE: Mutex<LogQueue> = Mutex::new(LogQueue {
    is_installed: false,
    has_thread: false,
    bytes: Vec::new(),
    queued_lines: 0,
    written_lines: 0,
    dropped_lines: 0,
    is_behind: false,
});
static CHANGED: Condvar = Condvar::new();

fn lock() -> MutexGuard<'static, LogQueue> {
    QUEUE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The writer for `tracing`, which passes each line in one call. It writes to standard error itself
/// until a server starts.
pub(crate) struct LogWriter;

pub(crate) fn install() -> fn() -> LogWriter {
    lock().is_installed = true;
    || LogWriter
}

impl Write for LogWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut queue = lock();
        if !queue.has_thread {
            drop(queue);
            io::stderr().write_all(line)?;
        } else if queue.bytes.len() >= QUEUED_BYTES_MAX {
            queue.dropped_lines += 1;
        } else {
            queue.bytes.extend_from_slice(line);
            queue.queued_lines += 1;
            CHANGED.notify_all();
            let thread = std::thread::current();
            let is_shard = thread.name().is_some_and(|name| name.starts_with(SHARD_THREAD_PREFIX));
            if !is_shard && !queue.is_behind {
                await_written(queue, LINE_TIMEOUT);
            }
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Starts the thread on the caller's CPUs, unless the program has a log of its own.
pub(super) fn start() {
    let mut queue = lock();
    if queue.is_installed && !queue.has_thread {
        let thread = std::thread::Builder::new().name("log".into()).stack_size(STACK_BYTES);
        queue.has_thread = thread.spawn(write_lines).is_ok();
    }
}

/// Waits for the queued lines, before the process exits.
pub(crate) fn drain() {
    await_written(lock(), EXIT_TIMEOUT);
}

fn await_written(queue: MutexGuard<'_, LogQueue>, timeout: Duration) {
    let lines = queue.queued_lines;
    let waited = CHANGED.wait_timeout_while(queue, timeout, |queue| queue.written_lines < lines);
    let (mut queue, result) = waited.unwrap_or_else(PoisonError::into_inner);
    queue.is_behind |= result.timed_out();
}

fn write_lines() {
    loop {
        let waited = CHANGED.wait_while(lock(), |queue| queue.written_lines == queue.queued_lines);
        let mut queue = waited.unwrap_or_else(PoisonError::into_inner);
        let (mut bytes, lines) = (std::mem::take(&mut queue.bytes), queue.queued_lines);
        let dropped = std::mem::take(&mut queue.dropped_lines);
        drop(queue);
        if dropped > 0 {
            let _ =
                writeln!(bytes, "{dropped} lines are missing here: standard error was too slow");
        }
        // A closed standard error must not end the server.
        let _ = io::stderr().write_all(&bytes);
        let mut queue = lock();
        queue.written_lines = lines;
        queue.is_behind &= queue.queued_lines > lines;
        CHANGED.notify_all();
    }
}
