//! The table in `ringlog probe` that shows how each operation runs, and why. It only describes the
//! engines; a test compares the two.

use serde::Serialize;

use super::Features;
use super::commit::CommitMethod;
use super::dir::DirFacts;
use crate::io::engine::EngineKind;

const JOURNAL_COMMIT: &str = "journal commit";

/// The mechanism that runs an operation.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize)]
pub enum Path {
    #[serde(rename = "ring, inline")]
    RingInline,
    #[serde(rename = "ring, worker")]
    RingWorker,
    #[serde(rename = "system call")]
    Direct,
    #[serde(rename = "worker pool")]
    Pool,
    #[serde(rename = "epoll")]
    Epoll,
    #[serde(rename = "timer heap")]
    Timer,
}

impl Path {
    pub fn name(self) -> &'static str {
        match self {
            Path::RingInline => "ring, inline",
            Path::RingWorker => "ring, worker",
            Path::Direct => "system call",
            Path::Pool => "worker pool",
            Path::Epoll => "epoll",
            Path::Timer => "timer heap",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct OpPath {
    pub operation: &'static str,
    pub path: Path,
    pub why: String,
}

fn row(operation: &'static str, path: Path, why: impl Into<String>) -> OpPath {
    OpPath { operation, path, why: why.into() }
}

/// The table for an engine and a directory. `Auto` counts as io_uring.
pub fn table(engine: EngineKind, features: &Features, dir: &DirFacts) -> Vec<OpPath> {
    match engine {
        EngineKind::Syscall => on_system_calls(),
        EngineKind::Auto | EngineKind::Uring => on_ring(features, dir),
    }
}

/// Completes a table with the way in which this device commits.
pub(super) fn describe_commit(table: &mut [OpPath], method: CommitMethod) {
    for row in table.iter_mut().filter(|row| row.operation == JOURNAL_COMMIT) {
        row.why = method.to_string();
        if method.uses_fdatasync() && row.path == Path::RingInline {
            row.path = Path::RingWorker;
        }
    }
}

fn on_ring(features: &Features, dir: &DirFacts) -> Vec<OpPath> {
    let worker = "always runs on an io-wq worker";
    let write = if dir.inline_writes.inline {
        row("write, buffered", Path::RingInline, &dir.inline_writes.why)
    } else {
        row("write, buffered", Path::Direct, format!("{}: {}", dir.fs, dir.inline_writes.why))
    };
    let direct = if dir.direct.works {
        row("write, direct", Path::RingInline, "extending the file needs an io-wq worker")
    } else {
        row("write, direct", Path::Direct, format!("unavailable: {}", dir.direct.why))
    };
    let truncate = if features.has_opcode("FTRUNCATE") {
        row("truncate", Path::RingWorker, worker)
    } else {
        row("truncate", Path::Pool, "the opcode needs Linux 6.9")
    };
    vec![
        row("accept", Path::RingInline, "io_uring polls the listener"),
        row("receive, send", Path::RingInline, "io_uring polls the socket"),
        row("sendfile", Path::Direct, "io_uring only polls a full socket"),
        row("splice", Path::Direct, "the opcode would run on an io-wq worker"),
        row("read", Path::RingInline, "asynchronous on a page cache miss"),
        row("read ahead", Path::Pool, "page faults on a mapping, for large folios"),
        write,
        direct,
        row("flush (fdatasync)", Path::RingWorker, worker),
        row(JOURNAL_COMMIT, Path::RingInline, "an O_DIRECT overwrite with RWF_DSYNC"),
        row("flush of many (syncfs)", Path::Pool, "io_uring has no such opcode"),
        row("start write-back", Path::RingWorker, worker),
        row("open, existing", Path::RingInline, "on a dentry cache hit; otherwise an io-wq worker"),
        row("open, creating", Path::RingWorker, worker),
        row("close, file", Path::RingWorker, "closing a deleted file may take long"),
        row("close, socket", Path::Direct, "a short call"),
        truncate,
        row("drop cache", Path::RingWorker, worker),
        row("rename, unlink, mkdir", Path::RingWorker, worker),
        row("sync directory", Path::RingWorker, worker),
        row("stat", Path::RingWorker, worker),
        row("list", Path::Pool, "io_uring has no such opcode"),
        row("file length", Path::Direct, "a short call"),
        row("timeout", Path::Timer, "all timeouts share one wait"),
    ]
}

fn on_system_calls() -> Vec<OpPath> {
    let blocks = "may block, so a worker thread runs it";
    vec![
        row("accept", Path::Epoll, "tried at once, and again when the socket is ready"),
        row("receive, send", Path::Epoll, "tried at once, and again when the socket is ready"),
        row("sendfile", Path::Epoll, "tried at once, and again when the socket is ready"),
        row("splice", Path::Epoll, "two calls, tried again when the socket is ready"),
        row("read", Path::Direct, "a worker thread handles page cache misses"),
        row("read ahead", Path::Pool, blocks),
        row("write, buffered", Path::Direct, "may block on dirty page throttling"),
        row("write, direct", Path::Pool, blocks),
        row("flush (fdatasync)", Path::Pool, blocks),
        row(JOURNAL_COMMIT, Path::Pool, blocks),
        row("flush of many (syncfs)", Path::Pool, blocks),
        row("start write-back", Path::Pool, blocks),
        row("open, existing", Path::Pool, blocks),
        row("open, creating", Path::Pool, blocks),
        row("close, file", Path::Pool, "closing a deleted file may take long"),
        row("close, socket", Path::Direct, "a short call"),
        row("truncate", Path::Pool, blocks),
        row("drop cache", Path::Pool, blocks),
        row("rename, unlink, mkdir", Path::Pool, blocks),
        row("sync directory", Path::Pool, blocks),
        row("stat, list", Path::Pool, blocks),
        row("file length", Path::Direct, "a short call"),
        row("timeout", Path::Timer, "all timeouts share one wait"),
    ]
}
