//! A straightforward append server on tokio-uring, as a baseline for ringlog: one task per
//! connection, one file, and group commit.

use std::cell::Cell;
use std::io::{self, Write};
use std::path::PathBuf;
use std::rc::Rc;

use tokio::sync::Notify;
use tokio_uring::fs::File;
use tokio_uring::net::{TcpListener, TcpStream};

use super::produce::{check, frame_len};
use crate::load::wire::{self, BATCH_AT};
use crate::sys;

const READ_BYTES: usize = 256 << 10;
/// The backlog of tokio-uring's own listeners.
const BACKLOG: i32 = 1024;

/// Arguments of the child process that runs this server.
#[derive(clap::Args)]
pub struct TokioServerArgs {
    /// The core to run on
    #[arg(long)]
    cpu: Option<usize>,
    /// The file to append to
    file: PathBuf,
}

pub fn serve(TokioServerArgs { cpu, file }: &TokioServerArgs) -> Result<(), String> {
    let why = |error: io::Error| error.to_string();
    sys::end_with_parent().map_err(why)?;
    cpu.map_or(Ok(()), sys::pin_to).map_err(why)?;
    tokio_uring::start(async {
        let log = Rc::new(Log::create(file).await?);
        let listener = sys::listen()?;
        rustix::net::listen(&listener, BACKLOG)?;
        let listener = TcpListener::from_std(listener);
        writeln!(io::stdout(), "listening on {}", listener.local_addr()?)?;
        accept(&listener, &log).await
    })
    .map_err(why)
}

/// Returns only if there is an error. Normally a signal ends the process.
async fn accept(listener: &TcpListener, log: &Rc<Log>) -> io::Result<()> {
    loop {
        let (stream, _) = listener.accept().await?;
        let log = Rc::clone(log);
        tokio_uring::spawn(async move {
            if let Err(error) = connection(stream, &log).await {
                note!("a connection ended: {error}");
            }
        });
    }
}

struct Log {
    file: File,
    end: Cell<u64>,
    written: Cell<u64>,
    /// Number of completed writes that an fdatasync has covered.
    flushed: Cell<u64>,
    is_flushing: Cell<bool>,
    changed: Notify,
}

impl Log {
    async fn create(path: &PathBuf) -> io::Result<Self> {
        Ok(Self {
            file: File::create(path).await?,
            end: Cell::new(0),
            written: Cell::new(0),
            flushed: Cell::new(0),
            is_flushing: Cell::new(false),
            changed: Notify::new(),
        })
    }

    /// Appends the batches, and returns when they are durable.
    async fn append(&self, batches: Vec<u8>) -> io::Result<()> {
        let pos = self.end.get();
        self.end.set(pos + batches.len() as u64);
        self.file.write_all_at(batches, pos).await.0?;
        self.written.set(self.written.get() + 1);
        let own = self.written.get();
        while self.flushed.get() < own {
            let changed = self.changed.notified();
            if self.is_flushing.replace(true) {
                changed.await;
                continue;
            }
            // An fdatasync covers only the writes that completed before it began.
            let covered = self.written.get();
            let flushed = self.file.sync_data().await;
            self.is_flushing.set(false);
            self.changed.notify_waiters();
            flushed?;
            self.flushed.set(covered);
        }
        Ok(())
    }
}

async fn connection(stream: TcpStream, log: &Log) -> io::Result<()> {
    let (mut inbox, mut buffer) = (Vec::new(), Vec::with_capacity(READ_BYTES));
    loop {
        let (read, filled) = stream.read(buffer).await;
        match read? {
            0 => return Ok(()),
            len => inbox.extend_from_slice(&filled[..len]),
        }
        buffer = filled;
        let (mut pos, mut batches, mut acks) = (0, Vec::new(), Vec::new());
        while let Some(len) = frame_len(&inbox[pos..])? {
            let frame = &inbox[pos..pos + len];
            check(&frame[BATCH_AT..])?;
            batches.extend_from_slice(&frame[BATCH_AT..]);
            acks.extend(wire::bare_ack(frame));
            pos += len;
        }
        inbox.drain(..pos);
        if !acks.is_empty() {
            log.append(batches).await?;
            stream.write_all(acks).await.0?;
        }
    }
}
