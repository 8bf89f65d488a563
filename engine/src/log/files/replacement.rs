//! Atomically replaces a small derived file: write a temporary file, `fdatasync`, close, rename. A
//! crash leaves either the old or the new file. The caller syncs the directory.

use std::path::PathBuf;

use crate::format::name::FileState;
use crate::io::buffers::BufList;
use crate::io::op::OpenHow;
use crate::io::{Errno, FileId, Op, Outcome, WriteHow};
use crate::log::context::Context;
use crate::log::op_sink::Task;
use crate::types::Micros;

/// The maximum size of one write.
const STEP_BYTES: usize = 128 << 10;
/// The retry delay when the buffer pool is exhausted.
pub(in crate::log) const POOL_RETRY_US: u64 = 1_000;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
enum Step {
    Open,
    Write(FileId),
    Sync(FileId),
    Close(FileId),
    Rename,
    Done,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(in crate::log) enum Status {
    /// An operation is in flight.
    Busy,
    /// The buffer pool is exhausted, and a retry is scheduled.
    PoolExhausted,
    Done,
    /// The file was not replaced, and the temporary file is closed.
    Failed(Errno),
}

#[derive(Debug)]
pub(in crate::log) struct FileReplacement {
    path: PathBuf,
    temp_path: PathBuf,
    bytes: Vec<u8>,
    written: usize,
    step: Step,
    in_flight: bool,
    failed: Option<Errno>,
}

impl FileReplacement {
    /// Replaces a segment's file. Recovery, Kafka's too, removes a leftover `.cleaned` file.
    pub fn new(path: PathBuf, bytes: Vec<u8>) -> FileReplacement {
        FileReplacement::with_suffix(path, FileState::Cleaned.suffix(), bytes)
    }

    /// Replaces a checkpoint, with Kafka's temporary name for checkpoints.
    pub fn checkpoint(path: PathBuf, bytes: Vec<u8>) -> FileReplacement {
        FileReplacement::with_suffix(path, ".tmp", bytes)
    }

    fn with_suffix(path: PathBuf, suffix: &str, bytes: Vec<u8>) -> FileReplacement {
        let mut temp_path = path.as_os_str().to_owned();
        temp_path.push(suffix);
        let temp_path = PathBuf::from(temp_path);
        FileReplacement {
            path,
            temp_path,
            bytes,
            written: 0,
            step: Step::Open,
            in_flight: false,
            failed: None,
        }
    }

    /// Submits the next step, unless one is in flight.
    pub fn plan(&mut self, task: Task, cx: &mut Context<'_>) -> Status {
        if self.in_flight {
            return Status::Busy;
        }
        let op = match self.step {
            Step::Done => return self.failed.map_or(Status::Done, Status::Failed),
            Step::Open => Op::Open {
                path: self.temp_path.clone(),
                how: OpenHow { write: true, create: true, truncate: true, ..OpenHow::default() },
            },
            Step::Write(file) => {
                let end = self.bytes.len().min(self.written + STEP_BYTES);
                let Some(slice) = cx.pool.copied(&self.bytes[self.written..end]) else {
                    cx.wake.at(cx.now.plus(Micros(POOL_RETRY_US)));
                    return Status::PoolExhausted;
                };
                let (pos, bufs) = (self.written as u64, BufList::of(slice));
                Op::Write { file, pos, bufs, how: WriteHow::Plain }
            }
            Step::Sync(file) => Op::Fdatasync { file },
            Step::Close(file) => Op::Close { file },
            Step::Rename => Op::Rename { from: self.temp_path.clone(), to: self.path.clone() },
        };
        cx.out.push(task, op);
        self.in_flight = true;
        Status::Busy
    }

    /// Advances the replacement in `slot`, if any, and empties the slot when it has ended.
    pub fn drive(slot: &mut Option<Self>, task: Task, cx: &mut Context<'_>) -> Result<(), Errno> {
        let result = match slot.as_mut().map(|file| file.plan(task, cx)) {
            None | Some(Status::Busy | Status::PoolExhausted) => return Ok(()),
            Some(Status::Done) => Ok(()),
            Some(Status::Failed(errno)) => Err(errno),
        };
        *slot = None;
        result
    }

    pub fn on_done(&mut self, result: Result<Outcome, Errno>) {
        assert!(self.in_flight, "a completion without an op");
        self.in_flight = false;
        self.step = match (self.step, result) {
            (step @ (Step::Open | Step::Write(_)), Err(errno)) if errno.is_transient() => step,
            (Step::Open, Ok(Outcome::File(file))) => self.after_write(file),
            (Step::Write(_), Ok(Outcome::Bytes(0))) => self.fail(Errno::EIO),
            (Step::Write(file), Ok(Outcome::Bytes(n))) => {
                self.written += n as usize;
                self.after_write(file)
            }
            (Step::Sync(file), Ok(_)) => Step::Close(file),
            (Step::Close(_), _) if self.failed.is_none() => Step::Rename,
            (Step::Close(_), _) | (Step::Rename, Ok(_)) => Step::Done,
            (_, Err(errno)) => self.fail(errno),
            (step, Ok(outcome)) => unreachable!("{step:?} gave {outcome:?}"),
        };
    }

    fn after_write(&self, file: FileId) -> Step {
        if self.written < self.bytes.len() { Step::Write(file) } else { Step::Sync(file) }
    }

    /// Closing the file without a flush is safe, because its contents can be rebuilt.
    fn fail(&mut self, errno: Errno) -> Step {
        self.failed = Some(errno);
        match self.step {
            Step::Write(file) | Step::Sync(file) => Step::Close(file),
            _ => Step::Done,
        }
    }
}
