//! Writes to standard output and standard error. A closed pipe is not a failure: its reader, `head`
//! for example, has enough.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::os::fd::AsFd;

use super::Failure;
use crate::io::hangup;

/// Size of the output buffer, in bytes. It is large because the output may be gigabytes.
const BUFFER_BYTES: usize = 256 << 10;

/// Standard output with a large buffer. The first error is kept until [`Output::finish`], so that
/// loops need not check for it.
pub struct Output {
    to: BufWriter<File>,
    error: Option<io::Error>,
}

impl Output {
    /// Opens standard output without the line buffer of `std::io::stdout`, which writes each line
    /// by itself.
    pub fn stdout() -> Result<Output, Failure> {
        let descriptor = io::stdout().as_fd().try_clone_to_owned();
        let file = File::from(descriptor.map_err(|e| Failure(format!("standard output: {e}")))?);
        Ok(Output { to: BufWriter::with_capacity(BUFFER_BYTES, file), error: None })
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

    /// Writes a value as JSON on one line, without a newline at its end.
    pub fn json(&mut self, value: &impl serde::Serialize) {
        if self.error.is_none() {
            self.error = serde_json::to_writer(&mut self.to, value).err().map(io::Error::from);
        }
    }

    /// Writes out the buffer. Call this before waiting, and before printing on standard error.
    pub fn flush(&mut self) {
        if self.error.is_none() {
            self.error = self.to.flush().err();
        }
    }

    /// True after a failed write: everything written from then on is lost.
    pub fn is_closed(&self) -> bool {
        self.error.is_some()
    }

    /// Writes the rest of the buffer. Returns the first error, unless it was a closed pipe.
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

/// Makes the command end with success as soon as nobody reads its standard output any more. This is
/// for commands that print until they are interrupted: they may wait for hours between two lines,
/// and would notice the closed pipe only at the next one. `before` runs first.
pub fn end_with_reader(before: impl FnOnce() + Send + 'static) -> Result<(), Failure> {
    let watched = io::stdout().as_fd().try_clone_to_owned()?;
    std::thread::Builder::new().name("reader".to_owned()).spawn(move || {
        if hangup::wait(watched.as_fd()).is_ok() {
            before();
            std::process::exit(0);
        }
    })?;
    Ok(())
}

/// Prints a line on standard output, for commands that print only a few.
pub fn print_line(line: &str) -> Result<(), Failure> {
    let mut out = io::stdout().lock();
    match writeln!(out, "{line}").and_then(|()| out.flush()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            Err(Failure(format!("standard output: {error}")))
        }
        _ => Ok(()),
    }
}

/// Prints a line on standard error. If that fails, the command goes on.
pub fn remark(line: &str) {
    let _unread = io::stderr().write_all(format!("{line}\n").as_bytes());
}
