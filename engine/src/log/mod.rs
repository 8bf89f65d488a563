//! One partition's log, in Kafka's segment format: appends, flushes, acks, lookups and recovery.
//!
//! An open log is sans-IO: it takes batches and completions, and returns the operations that it
//! needs next. The shard submits them, to the kernel or to a simulator. Only `create`, `recovery`
//! and `datadir` use blocking I/O.
//!
//! [`Partition`] owns the parts and calls them in order. An append passes through four of them:
//!
//! ```text
//! partition/append -> producers -> write -> durable -> acks
//!                     duplicate?   written  flushed    acked
//! ```
//!
//! | To change | go to |
//! |---|---|
//! | group commit, the durable offset, the high watermark | `durable/`; `policy::flush` |
//! | markers, grants, the last stable offset | `{partition,producers}/transactions.rs` |
//! | how appends are coalesced into buffered or `O_DIRECT` writes | `write/` |
//! | idempotence: duplicates and sequence gaps | `producers/` |
//! | when a segment rolls, and how its file is created | `policy::roll`; `files/` |
//! | which appends go through the journal | `partition/journaled.rs`, `journal_tail.rs` |
//! | where small ones await their write | `packer.rs` |
//! | preallocation | `prealloc/`; `policy::prealloc` |
//! | which segments are deleted, and when | `retention/`; `policy::retention` |
//! | which segments are evicted to the object store | `remote/`, `retention/evict.rs` |
//! | index files and producer snapshots of rolled segments | `seal/` |
//! | how a fetch finds its bytes | `lookup/` |
//! | which bytes are checked before they are served | `unchecked.rs`, `partition/checked.rs` |
//! | the response to a full disk or a failed write | `health.rs`, `partition/rollback.rs` |
//! | the list of segments, and their indexes in memory | `segments/` |
//! | when the cleaner may swap segments | `swap_gate.rs` |
//! | crash recovery | `recovery/` |
//!
//! Every part may read the list of segments, but changes only its own state: the fields are
//! private, and `tests/tidy/` keeps them so.

mod acks;
mod batches;
mod config;
mod context;
mod create;
mod damage;
pub mod datadir;
mod durable;
mod error;
mod files;
mod health;
mod journal_tail;
mod lookup;
mod op_sink;
mod packer;
mod partition;
mod prealloc;
mod producers;
mod recovery;
mod remote;
mod retention;
mod seal;
mod segments;
mod shared_file;
mod swap_gate;
mod unchecked;
mod write;

pub use acks::{AckTimes, LogAck, Waiter};
pub use batches::{AppendBatches, BatchSummary, Summaries};
pub use config::LogConfig;
pub use create::{CreateError, METADATA_NAME, create, is_incomplete_dir};
pub use create::{commit_identity, create_files, stage_identity};
pub use damage::Damage;
pub(crate) use durable::WriteBack;
pub use error::{AckError, AppendError};
pub use health::PartitionState;
pub(crate) use journal_tail::{JournalMode, JournalOffer};
pub use lookup::aborted::{AbortedList, AbortedLookup, LostIndex};
pub use lookup::by_offset::{FileRange, Located, OffsetLookup};
pub(crate) use lookup::by_time::TimeProgress;
pub use lookup::by_time::{TimeLookup, TimeQuery};
pub use lookup::committed::CommittedLookup;
pub use lookup::isolation::View;
pub use lookup::reader::LookupStep;
pub use lookup::record_search::TimeMatch;
pub(crate) use lookup::record_search::{DECODED_BYTES_MIN, RecordSearch, SearchResult};
pub use op_sink::{LocalTag, OpSink};
pub(crate) use partition::{CheckNeed, LoadCheck, RouteCounts};
pub use partition::{ClosedSegments, LogCounters, Partition, Staged};
pub use partition::{CopiedEnd, SegmentPrefix, TAKEOVER_EPOCHS};
pub use partition::{CopyState, LocalSegment};
pub use producers::PRODUCER_WINDOW_MAX;
pub(crate) use producers::rejected::FirstBatch;
pub use recovery::inspect::{Findings, Inspection};
pub use recovery::repair;
pub use recovery::{
    DamagedFile, Fault, LastLeader, OpenError, OpenParams, OpenReport, RecoveryCut, Visibility,
    open,
};
pub use recovery::{DetachedLog, JournaledRange, overwrites_other_batch, store_with_evicted};
pub use remote::AppendRefusal;
pub use retention::DeleteRecordsError;
pub use retention::epochs::DivergingEpoch;
pub use shared_file::SharedFile;

pub use crate::format::marker::Marker;
