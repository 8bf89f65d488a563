//! The kernel interface: callers submit an [`Op`] to an engine and reap a [`Done`].
//!
//! The engines are [`uring`] (io_uring), [`syscall`] (epoll and plain system calls) and [`sim`] (a
//! deterministic simulator). All `unsafe` code of the crate is in this module. It knows nothing of
//! Kafka's format, the protocols or flush policies.
//!
//! All engines keep one contract, checked by the same tests:
//! - The engine owns an op's buffers from `submit` until the completion, which returns the op. If
//!   the network stack still references the memory then, the engine keeps it alive.
//! - A rejected submit returns the op and has no effect.
//! - Each accepted op completes exactly once, also after `Cancel`.
//! - A short transfer is a result, not an error: the submitter continues from there.
//! - Ops in flight together may run and complete in any order. To order two ops, submit the second
//!   after the first has completed.
#![allow(unsafe_code)]

pub mod affinity;
pub mod blocking;
pub mod buffers;
mod calls;
pub mod cgroup;
#[cfg(test)]
mod confined;
pub mod cpu;
pub mod engine;
mod entries;
mod epoll;
mod files;
pub mod hangup;
pub mod heap;
mod inflight;
pub mod kernel;
pub mod lock;
mod memory;
pub mod op;
mod pipes;
mod pool;
pub mod probe;
mod readahead;
mod residency;
mod ring;
pub mod sending;
pub mod setup;
pub mod signal;
pub mod sim;
mod sys;
pub mod syscall;
mod timers;
pub mod uring;
pub mod volume;
mod wake;

pub use op::{Done, Errno, FileId, Io, Op, Outcome, Refused, Tag, Token, Wait, WriteHow};
