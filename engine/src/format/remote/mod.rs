//! The formats of tiered storage: what a bucket holds besides Kafka's segment files.
//!
//! ```text
//! PREFIX/root                               overwritten by each commit
//! PREFIX/lease                              overwritten by each renewal, with `--standby-after`
//! PREFIX/TOPIC-TOPICID/PARTITION/UPLOAD/    holds one of:
//!   a manifest:    manifest
//!   a segment:     BASE.{log,index,timeindex,txnindex} END.snapshot chunks
//!   a tail piece:  OFFSET.log                 from version 0.3.0
//! PREFIX/journal/SEQUENCE                   a tick, or a fence
//! PREFIX/journal/SEQUENCE-ID-{N,access}     a large tick's records; the users and ACLs
//! ```
//!
//! The [`Root`] names each partition's [`Manifest`], which names its sealed segments. A
//! [`ChunkTable`] divides a segment into the ranges in which it is downloaded. The later records
//! are in the journal (`tick`), of which the root is a checkpoint (`state`). All of these are
//! [`Document`]s: versioned JSON with a CRC-32C.

mod chunks;
mod document;
mod key;
mod lease;
mod manifest;
mod producers;
mod root;
mod state;
mod tick;

pub use chunks::{CHUNK_BYTES, ChunkRow, ChunkTable};
pub use document::{DOCUMENT_BYTES_MAX, Document, DocumentError};
pub use key::{PartitionPrefix, ROOT_KEY, UploadId, upload_of_key};
pub use lease::{LEASE_KEY, Lease, LeaseState};
pub use manifest::COMPACTED_FILE;
pub use manifest::{Manifest, RemoteSegment, SAVED_MANIFEST_FILE, SavedManifest, TailPiece};
pub use producers::{DeletedBatch, DeletedBatches, EARLIER_BATCHES_FILE};
pub use root::{Root, RootTopic};
pub use state::{BucketState, LogTail, TailSegment, merged};
pub use tick::{
    AccessCopy, CutStatus, FENCE, JOURNAL_DIR, NodeState, TICK_OBJECT_BYTES, TailChange, Tick,
    TickCatalogue, TickExtent, sequence_of_key, tick_key,
};
