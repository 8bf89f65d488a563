//! The building blocks that the io_uring engine and the syscall engine share.

mod calls;
mod files;
mod inflight;
mod mapping;
mod pipes;
pub(super) mod readahead;
pub(super) mod residency;
mod timers;
mod wake;
mod workers;

pub(super) use calls::{CallOutput, FileCall, ReadTarget, WriteIovecs};
pub(super) use files::{FdKind, FileTable};
pub(super) use inflight::Inflight;
pub(super) use pipes::{PipePool, SplicePipe};
pub(super) use residency::ResidencyCheck;
pub(super) use timers::Timers;
pub(super) use wake::Wake;
pub(super) use workers::Workers;
