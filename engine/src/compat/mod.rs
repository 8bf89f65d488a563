//! Public names of released versions, as hidden aliases of the current ones.
//!
//! A module with renamed or moved items re-exports its section of this file:
//! `#[doc(hidden)] pub use crate::compat::io::*;`. Nothing else imports from here.
//!
//! The files beside this one are tuners that 0.2.0 exported. The server does not use them.

pub mod growing;
pub mod trials;

pub mod io {
    use crate::io::Errno;
    use crate::io::buffers::Pool;

    pub use crate::io::blocking::BlockingFs as Blocking;
    pub use crate::io::buffers::{BufList as Group, SharedSlice as Shared};
    pub use crate::io::engine::EngineChoice as Chosen;
    pub use crate::io::host::cpu::PageResidency as Residency;
    pub use crate::io::host::kernel::{Rlimit as Limit, UringRestrictions as Gate};
    pub use crate::io::host::{cgroup, cpu, kernel, volume};
    pub use crate::io::op::{Completion as Done, QueueFull as Refused};
    pub use crate::io::probe::dir::{
        BlockDevice as Device, DirCheck as Verdict, DirectIo as Direct,
    };
    pub use crate::io::probe::ext4 as journal;
    pub use crate::io::probe::ext4::has_journal as is_kept;
    pub use crate::io::probe::{ProbeReport as Report, ProbeResults as Figures};
    pub use crate::io::process::affinity::lower_priority as let_others_first;
    pub use crate::io::process::signal::StopSignal as Stop;
    pub use crate::io::process::{affinity, hangup, heap, lock, signal};
    pub use crate::io::send_path::{SendRate as Rate, SendRates as Rates};
    pub use crate::io::sim::FaultEffect as Effect;
    pub use crate::io::uring::setup;
    pub use crate::io::uring::setup::{
        NewRing as Made, RingSize as Size, SetupFlag as Flag, SetupFlags as Flags,
        negotiate_flags as settle,
    };
    pub use crate::io::{Io, send_path as sending};

    pub mod figures {
        pub use super::Figures;
        pub use crate::io::probe::sample::{ProbeSample as Measured, combine};
    }

    #[doc(hidden)]
    impl<'a, I: Io> Blocking<'a, I> {
        pub fn patient(io: &'a mut I, pool: Pool) -> Self {
            Self::with_retries(io, pool)
        }
        pub fn putting_off_flushes<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> T {
            self.with_deferred_syncs(work)
        }
        pub fn settle(&mut self, path: &std::path::Path) -> Result<(), Errno> {
            self.sync_fs_at(path)
        }
    }
    #[doc(hidden)]
    impl Errno {
        pub fn is_of_process(self) -> bool {
            self.is_resource_limit()
        }
    }
    #[doc(hidden)]
    impl sending::SendPath {
        pub fn is_by_page(self) -> bool {
            self.uses_page_cache()
        }
    }
    #[doc(hidden)]
    impl crate::io::buffers::Window {
        pub fn room(&self) -> usize {
            self.spare_len()
        }
    }

    /// No memory is registered with a ring any more: pinning a huge page for a transfer is cheap.
    #[derive(Clone)]
    pub struct Arena(Pool);

    pub fn buffers_text(bytes: usize, errno: Errno) -> String {
        format!("cannot register {} KiB of buffers with io_uring ({errno})", bytes >> 10)
    }

    #[doc(hidden)]
    impl Pool {
        pub fn with_arena(bytes_max: usize, _arena_bytes: usize) -> Pool {
            Pool::new(bytes_max)
        }
        pub fn arena(&self) -> Option<Arena> {
            Some(Arena(self.clone()))
        }
    }
    #[doc(hidden)]
    impl crate::io::uring::UringIo {
        pub fn register_arena(&mut self, arena: &Arena) -> Result<(), String> {
            Err(buffers_text(arena.0.bytes_max(), Errno(libc::EOPNOTSUPP)))
        }
        pub fn fixed_transfers(&self) -> u64 {
            0
        }
        pub fn poll_busily(&mut self) {
            self.enable_busy_poll();
        }
    }
}

pub mod policy {
    use crate::policy::flush::{FlushMethod, FlushPolicy};
    use crate::policy::route::{Route, route};

    pub use crate::policy::ack::{AckCondition as Answer, UnflushedAcks as Exposure};
    pub use crate::policy::compaction::{CleanerOffsets as Ends, CleanerSegment as Segment};
    pub use crate::policy::group_commit::GroupCommitDelay as Company;
    pub use crate::policy::retention::{
        ExpiredSegments as Doomed, RetentionCandidate as Candidate, RetentionDecision as Verdict,
    };
    pub use crate::policy::{group_commit as company, prealloc as ahead};

    pub fn writes_durably(policy: FlushPolicy, method: FlushMethod) -> bool {
        route(policy, method, None) == Route::Dsync
    }
}

pub mod compaction {
    pub use crate::compaction::filter::{
        FilterRules as Rules, RecordDecision as Answer, RetainedBatch as Left,
    };
    pub use crate::compaction::{
        CompactionJob as Job, LogSurvey as Survey, OfflineHost as Alone, PassHost as Host,
        PassResult as Done, finish_swap as settle, roll_back as undo,
    };
}

pub mod log {
    use crate::log::{Partition, Waiter};
    use crate::types::Micros;

    pub use crate::log::{
        AckTimes as Stamps, AppendBatches as Batches, AppendError as Refusal,
        DamagedFile as Damaged, DeleteRecordsError as DeleteRefusal, DivergingEpoch as Diverged,
        LogAck as Ack, LookupStep as Step, PRODUCER_WINDOW_MAX as REMEMBERED_MAX,
        RecoveryCut as Cut, SharedFile as HeldFile, TimeMatch as Timed, TimeQuery as When,
        Visibility as Shown, is_incomplete_dir as is_only_begun,
        open_with_visibility as open_shown,
    };

    #[doc(hidden)]
    impl Partition {
        pub fn forsake(&mut self, now: Micros) {
            self.close_without_flushing(now);
        }

        pub fn forget_tail(&mut self) {
            self.drop_kept_bytes();
        }

        pub fn waits_for_flush(&self) -> Option<Waiter> {
            self.first_flush_waiter()
        }
    }
}

pub mod log_datadir {
    use crate::log::datadir::DataDirError;

    pub use crate::log::datadir::{CheckpointOffsets as Offsets, PartitionPath as LogDir};

    #[doc(hidden)]
    impl DataDirError {
        pub fn is_of_storage(&self) -> bool {
            self.is_storage_failure()
        }
    }
}

pub mod shard {
    pub use crate::shard::histograms::CounterKind as Kind;
    pub use crate::shard::mailbox::{
        CalibrationUpdate as Learnt, MetricsSnapshot as Figures, TopicSettings as Settings,
    };
}
