//! The formats of tiered storage: what a bucket holds besides Kafka's segment files.
//!
//! ```text
//! PREFIX/root                               the only object that is ever overwritten
//! PREFIX/TOPIC-TOPICID/PARTITION/UPLOAD/    holds one of:
//!   a manifest:    manifest
//!   a segment:     BASE.{log,index,timeindex,txnindex} END.snapshot chunks
//!   a tail piece:  OFFSET.log
//! ```
//!
//! The [`Root`] names each partition's [`Manifest`], which names its segments and tail pieces. A
//! [`ChunkTable`] divides a segment into the ranges in which it is downloaded. All three are
//! [`Document`]s: versioned JSON with a CRC-32C.

mod chunks;
mod document;
mod key;
mod manifest;
mod root;

pub use chunks::{CHUNK_BYTES, ChunkRow, ChunkTable};
pub use document::{DOCUMENT_BYTES_MAX, Document, DocumentError};
pub use key::{PartitionPrefix, ROOT_KEY, UploadId, upload_of_key};
pub(crate) use manifest::COMPACTED_FILE;
pub use manifest::{Manifest, RemoteSegment, SAVED_MANIFEST_FILE, SavedManifest, TailPiece};
pub use root::{Root, RootTopic};
