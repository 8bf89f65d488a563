//! Standard output and standard error. `EPIPE` is not a failure: the reader (`head`, say) is done.

pub(super) mod controls;
pub mod json;
pub mod latency;
pub mod progress;
pub mod render;
pub mod resume_hint;

use std::fs::File;
use std::io::{self, BufWriter, IsTerminal, Write};
use std::os::fd::AsFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use self::controls::{EscapingFormatter, escape_controls};
use super::Failure;
use crate::format::record::Record;
use crate::io::process::hangup::{self, PeerState};

/// Large, because the output may be gigabytes.
const BUFFER_BYTES: usize = 256 << 10;

/// Buffered standard output. The first error is deferred to [`StdoutWriter::finish`], so loops
/// need not check for it.
pub struct StdoutWriter {
    to: BufWriter<CountedFile>,
    error: Option<io::Error>,
    is_terminal: bool,
}

/// A file that counts the bytes which the kernel has accepted.
struct CountedFile {
    file: File,
    written_bytes: Arc<AtomicU64>,
    write_bytes_max: usize,
}

impl Write for CountedFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let len = self.file.write(&bytes[..bytes.len().min(self.write_bytes_max)])?;
        self.written_bytes.fetch_add(len as u64, Ordering::SeqCst);
        Ok(len)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl StdoutWriter {
    /// Bypasses `std::io::stdout`, whose line buffering costs one `write` per line.
    pub fn stdout() -> Result<StdoutWriter, Failure> {
        let descriptor = io::stdout().as_fd().try_clone_to_owned();
        let file = File::from(descriptor.map_err(|e| Failure(format!("standard output: {e}")))?);
        let is_terminal = file.is_terminal();
        let file = CountedFile { file, written_bytes: Arc::default(), write_bytes_max: usize::MAX };
        Ok(StdoutWriter {
            to: BufWriter::with_capacity(BUFFER_BYTES, file),
            error: None,
            is_terminal,
        })
    }

    /// Limits the size of each `write`.
    pub fn limit_writes(&mut self, bytes_max: usize) {
        self.to.get_mut().write_bytes_max = bytes_max;
    }

    /// The number of bytes that the kernel has accepted, for another thread.
    pub fn written_bytes(&self) -> Arc<AtomicU64> {
        Arc::clone(&self.to.get_ref().written_bytes)
    }

    /// The number of bytes that are written or buffered.
    pub fn printed_bytes(&self) -> u64 {
        self.to.get_ref().written_bytes.load(Ordering::SeqCst) + self.to.buffer().len() as u64
    }

    pub fn bytes(&mut self, bytes: &[u8]) {
        if self.error.is_none() {
            self.error = self.to.write_all(bytes).err();
        }
    }

    pub fn line(&mut self, line: &[u8]) {
        self.bytes(line);
        self.bytes(b"\n");
    }

    /// Writes a line that may quote records. Only a terminal gets its control characters escaped.
    pub(super) fn text_line(&mut self, line: &str) {
        if self.is_terminal {
            self.line(escape_controls(line).as_bytes());
        } else {
            self.line(line.as_bytes());
        }
    }

    /// Writes a value as single-line JSON, without a trailing newline.
    pub fn json(&mut self, value: &impl serde::Serialize) {
        if self.error.is_none() {
            let mut to = serde_json::Serializer::with_formatter(&mut self.to, EscapingFormatter);
            self.error = value.serialize(&mut to).err().map(io::Error::from);
        }
    }

    /// Writes a consumed record as single-line JSON, without a trailing newline.
    pub fn json_record(&mut self, partition: u32, record: &Record<'_>) {
        if self.error.is_none() {
            self.error = json::write_consumed(&mut self.to, partition, record).err();
        }
    }

    /// Call this before blocking, and before printing to standard error.
    pub fn flush(&mut self) {
        if self.error.is_none() {
            self.error = self.to.flush().err();
        }
    }

    /// True after a failed write. All later output is discarded.
    pub fn is_closed(&self) -> bool {
        self.error.is_some()
    }

    /// Flushes the buffer. Returns the first error other than `EPIPE`.
    pub fn finish(mut self) -> Result<(), Failure> {
        self.flush();
        let error = self.error.take();
        let (_, _unwritten) = self.to.into_parts(); // a mere drop would try to write it again
        match error {
            Some(error) if error.kind() != io::ErrorKind::BrokenPipe => {
                Err(Failure(format!("standard output: {error}")))
            }
            _ => Ok(()),
        }
    }
}

/// True if standard output is a pipe, socket or terminal whose other end is closed.
pub fn is_hung_up() -> bool {
    hangup::state(io::stdout().as_fd()) != PeerState::Open
}

/// Exits with code 0 as soon as standard output loses its reader. Commands that print
/// until interrupted need this: their next `write`, and so `EPIPE`, may be hours away.
pub fn exit_on_hangup() -> Result<(), Failure> {
    let watched = io::stdout().as_fd().try_clone_to_owned()?;
    std::thread::Builder::new().name("reader".to_owned()).spawn(move || {
        if hangup::wait(watched.as_fd()).is_ok() {
            std::process::exit(0);
        }
    })?;
    Ok(())
}

/// Writes `bytes` to standard output.
pub fn print(bytes: &[u8]) -> Result<(), Failure> {
    let mut out = StdoutWriter::stdout()?;
    out.bytes(bytes);
    out.finish()
}

/// Prints one unbuffered line of text or JSON to standard output, with control characters escaped.
pub fn print_line(line: &str) -> Result<(), Failure> {
    let (line, mut out) = (escape_controls(line), io::stdout().lock());
    match writeln!(out, "{line}").and_then(|()| out.flush()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            Err(Failure(format!("standard output: {error}")))
        }
        _ => Ok(()),
    }
}

/// Prints a line to standard error, with control characters escaped, ignoring errors.
pub fn eprint_line(line: &str) {
    let _unread = io::stderr().write_all(format!("{}\n", escape_controls(line)).as_bytes());
}
