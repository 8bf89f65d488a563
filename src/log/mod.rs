//! One partition's log: Kafka's segments on the disk, from an append to its ack and on to readers.
//!
//! A log does no I/O. Batches and completions come in, and it gives the operations that it wants
//! next; the shard that owns it carries them out. So a simulator can stand in for the disk. Only
//! creating and opening a log (`create`, `recovery`, `datadir`) wait for each operation.
//!
//! [`Partition`] holds the parts and the order in which they act. An append passes four of them:
//!
//! ```text
//! partition/append -> producers -> write -> durable -> acks
//!                     repeated?    written  flushed    answered
//! ```
//!
//! | To change | go to |
//! |---|---|
//! | when an append is flushed, what a flush settles | `durable/`; policies: `policy::flush` |
//! | which appends leave in one write, buffered or direct | `write/` |
//! | which batches are refused as repeated or out of order | `producers/` |
//! | when a segment ends, and how the next one gets its file | `policy::roll`; `files/` |
//! | which appends go through the journal | `partition/journaled.rs`, `journal_tail.rs` |
//! | space prepared behind the records | `prealloc/`; methods: `policy::prealloc` |
//! | which segments are deleted, and when | `retention/`; rules: `policy::retention` |
//! | index files and snapshots of full segments | `seal/` |
//! | how a fetch finds its bytes | `lookup/` |
//! | what happens when the disk is full or a write fails | `health.rs`, `partition/take_back.rs` |
//! | what a start makes of the files that it finds | `recovery/` |
//!
//! All parts are lent the list of segments and may read it. Each can change only what is its own:
//! its fields are private, and `tests/tidy.rs` keeps them so.

mod acks;
mod batches;
mod config;
mod create;
pub mod datadir;
mod durable;
mod files;
mod health;
mod journal_tail;
mod lookup;
mod op_sink;
mod partition;
mod prealloc;
mod producers;
mod recovery;
mod retention;
mod seal;
mod segments;
mod turn;
mod write;

pub use acks::{Ack, AckError, Stamps, Waiter};
pub use batches::{BatchSummary, Batches, Summaries};
pub use config::LogConfig;
pub use create::{CreateError, METADATA_NAME, create, create_many, is_only_begun};
pub use files::held::HeldFile;
pub use health::PartitionState;
pub(crate) use journal_tail::{JournalMode, JournalOffer};
pub use lookup::aborted::{AbortedList, AbortedLookup, LostIndex};
pub use lookup::by_offset::{FileRange, Located, OffsetLookup};
pub use lookup::by_time::{TimeLookup, Timed, When};
pub use lookup::committed::CommittedLookup;
pub use lookup::damage::Damage;
pub use lookup::reader::Step;
pub use lookup::view::View;
pub use op_sink::{LocalTag, OpSink};
pub use partition::{ClosedSegments, LogCounters, Partition, Refusal, Staged};
pub use producers::REMEMBERED_MAX;
pub(crate) use recovery::DetachedLog;
pub use recovery::{
    Cut, Damaged, Fault, OpenError, OpenParams, OpenReport, Shown, open, open_shown,
};
pub use retention::DeleteRefusal;
pub use retention::epochs::Diverged;
