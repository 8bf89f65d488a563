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

use self::controls::{EscapingFormatter, escape_controls};
use super::Failure;
use crate::format::record::Record;
use crate::io::process::hangup;

/// Large, because the output may be gigabytes.
const BUFFER_BYTES: usize = 256 << 10;

/// Buffered standard output. The first error is deferred to [`StdoutWriter::finish`], so loops
/// need not check for it.
pub struct StdoutWriter {
    to: BufWriter<File>,
    error: Option<io::Error>,
    is_terminal: bool,
}

impl StdoutWriter {
    /// Bypasses `std::io::stdout`, whose line buffering costs one `write` per line.
    pub fn stdout() -> Result<StdoutWriter, Failure> {
        let descriptor = io::stdout().as_fd().try_clone_to_owned();
        let file = File::from(descriptor.map_err(|e| Failure(format!("standard output: {e}")))?);
        let is_terminal = file.is_terminal();
        Ok(StdoutWriter {
            to: BufWriter::with_capacity(BUFFER_BYTES, file),
            error: None,
            is_terminal,
        })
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

/// Runs `before` and exits with code 0 as soon as standard output loses its reader. Commands that
/// print until interrupted need this: their next `write`, and so `EPIPE`, may be hours away.
pub fn exit_on_hangup(before: impl FnOnce() + Send + 'static) -> Result<(), Failure> {
    let watched = io::stdout().as_fd().try_clone_to_owned()?;
    std::thread::Builder::new().name("reader".to_owned()).spawn(move || {
        if hangup::wait(watched.as_fd()).is_ok() {
            before();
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
