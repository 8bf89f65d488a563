//! Recovers partitions on several threads at start-up.
//!
//! Recovering a small log takes a few sequential `fdatasync` calls and a read. In parallel these
//! waits overlap, and the device merges the flushes. The threads make plain system calls, so none
//! waits for an io_uring worker. They inherit the shard's core, and exit before it serves.
//!
//! Partitions are recovered in batches. The shard seals the segments of one batch before it begins
//! the next, because sealing opens files.

use std::sync::atomic::{AtomicUsize, Ordering};

use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::io::syscall::{SyscallIo, SyscallOptions};
use crate::messages::{PartitionSpec, RecoveredLog};

const THREADS_MAX: usize = 8;
/// The memory and the descriptors that one thread may take from its idle shard.
const THREAD_BYTES: usize = 4 << 20;
const THREAD_FILES: usize = 6;
/// A batch has at most this many partitions, and one for every eight files that the shard may open.
const BATCH_MAX: usize = 256;

/// The partitions that wait for their recovery.
#[derive(Default)]
pub(super) struct ParallelRecovery {
    /// Zero in the simulator, whose files no other engine can reach.
    threads: usize,
    batch_max: usize,
    queued: Vec<PartitionSpec>,
    /// The logs of the last batch may still be sealing their segments.
    is_sealing: bool,
}

impl ParallelRecovery {
    pub fn within(memory_bytes: usize, files_max: usize) -> ParallelRecovery {
        let threads = THREADS_MAX.min(memory_bytes / THREAD_BYTES).min(files_max / THREAD_FILES);
        let batch_max = (files_max / 8).clamp(1, BATCH_MAX);
        ParallelRecovery { threads, batch_max, ..ParallelRecovery::default() }
    }

    pub fn is_on(&self) -> bool {
        self.threads > 0
    }

    /// Returns true if the batch is full.
    pub fn push(&mut self, spec: PartitionSpec) -> bool {
        self.queued.push(spec);
        self.queued.len() >= self.batch_max
    }

    /// Returns true if the next batch has to wait. `is_idle` says that no log has anything to do.
    pub fn waits_for_sealing(&mut self, is_idle: bool) -> bool {
        self.is_sealing &= !is_idle;
        self.is_sealing
    }

    /// Recovers all queued partitions. One has no outcome if no thread could be started for it.
    pub fn run(&mut self) -> impl Iterator<Item = (PartitionSpec, Option<RecoveredLog>)> + use<> {
        let specs = std::mem::take(&mut self.queued);
        self.is_sealing |= !specs.is_empty();
        let mut outcomes: Vec<Option<RecoveredLog>> = specs.iter().map(|_| None).collect();
        let next = AtomicUsize::new(0);
        std::thread::scope(|scope| {
            let spawn = |_| {
                let builder = std::thread::Builder::new().name("recovery".to_owned());
                builder.spawn_scoped(scope, || recover_some(&specs, &next)).ok()
            };
            let threads: Vec<_> = (0..self.threads.min(specs.len())).map_while(spawn).collect();
            for thread in threads {
                let done = thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
                done.into_iter().for_each(|(at, outcome)| outcomes[at] = Some(outcome));
            }
        });
        specs.into_iter().zip(outcomes)
    }
}

/// Takes one partition after the other until none is left. Returns each outcome with its index.
fn recover_some(specs: &[PartitionSpec], next: &AtomicUsize) -> Vec<(usize, RecoveredLog)> {
    let Ok(mut io) = SyscallIo::new(SyscallOptions::inline()) else { return Vec::new() };
    let mut blocking = BlockingFs::with_retries(&mut io, Pool::new(THREAD_BYTES));
    let mut outcomes = Vec::new();
    loop {
        let at = next.fetch_add(1, Ordering::Relaxed);
        let Some(spec) = specs.get(at) else { return outcomes };
        outcomes.push((at, spec.recover(&mut blocking)));
    }
}
