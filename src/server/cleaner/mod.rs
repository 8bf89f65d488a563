//! The log cleaner: the threads that compact topics with `cleanup.policy=compact`.
//!
//! Each has its own engine and its own logs, and blocks on I/O. A shard only reports a log's
//! segments and swaps in the new ones. The threads share a rate limit, to leave disk bandwidth to
//! appends and fetches.
//!
//! `rounds` chooses the logs, `pass` compacts one, and `link` talks to the other threads.

mod link;
mod pass;
mod rounds;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::SyncSender;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::config::ServerConfig;
use crate::io::syscall::{SyscallIo, SyscallOptions};
use crate::messages::{ShardBox, ToDispatcher};
use crate::shard::DriveSetup;
use link::Mailboxes;
use rounds::CleanerShare;
pub(super) use rounds::Rounds;

/// How often the cleaner checks for shutdown while it waits for another thread.
const STOP_CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// Dropping this stops the threads.
pub(super) struct Cleaner {
    is_stopped: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

impl Cleaner {
    /// If a thread cannot be spawned, its logs are not compacted.
    pub fn start(
        config: &ServerConfig,
        drives: &[DriveSetup],
        control: &SyncSender<ToDispatcher>,
        shards: &[ShardBox],
    ) -> Cleaner {
        let is_stopped = Arc::new(AtomicBool::new(false));
        let start = |share| {
            let (control, shards) = (control.clone(), shards.to_vec());
            let mailboxes = Mailboxes { control, shards, timeout: STOP_CHECK_INTERVAL };
            let rounds = Rounds::new(config, mailboxes, share).with_drives(drives);
            let (interval, flag) = (config.compaction_interval, Arc::clone(&is_stopped));
            let thread = std::thread::Builder::new().name("cleaner".to_string());
            let thread = thread.spawn(move || run(rounds, interval, &flag));
            thread.inspect_err(|error| tracing::error!("compaction is disabled: {error}")).ok()
        };
        let threads = CleanerShare::each(config.memory.cleaner_threads).filter_map(start).collect();
        Cleaner { is_stopped, threads }
    }

    /// Aborts the running pass. A segment swap that has begun still completes.
    pub fn stop(&self) {
        self.is_stopped.store(true, Ordering::Release);
        self.threads.iter().for_each(|thread| thread.thread().unpark());
    }
}

impl Drop for Cleaner {
    fn drop(&mut self) {
        self.stop();
        for thread in self.threads.drain(..) {
            if thread.join().is_err() {
                tracing::error!("the log cleaner panicked");
            }
        }
    }
}

/// Runs rounds until shutdown, and sleeps for `interval` after one that compacted nothing.
fn run(mut rounds: Rounds, interval: Duration, is_stopped: &AtomicBool) {
    let mut io = match SyscallIo::new(SyscallOptions::inline()) {
        Ok(io) => io,
        Err(error) => return tracing::error!("compaction is disabled: {error}"),
    };
    let mut sleep = |time: Duration| {
        let began = Instant::now();
        while !is_stopped.load(Ordering::Acquire) && began.elapsed() < time {
            std::thread::park_timeout(time.saturating_sub(began.elapsed()));
        }
        is_stopped.load(Ordering::Acquire)
    };
    while !sleep(interval) {
        while rounds.run_one(&mut io, &mut sleep) {}
    }
}
