//! The messages between the server's threads, and their mailboxes. A new message is a variant of
//! its receiver's enum in `receivers.rs`.
//!
//! Mailboxes are bounded. When one is full, a shard keeps its message until the receiver wakes it
//! (see `backpressure.rs`), and any other thread blocks. Clients' appends and fetches never cross
//! shards: a client that asks the wrong shard is redirected.
//!
//! | Between a shard and     | Files                                                      |
//! |-------------------------|------------------------------------------------------------|
//! | the control thread      | `partition.rs`                                             |
//! | whoever answers clients | `call.rs`, `reply.rs`, `respond.rs`                        |
//! | the coordinator         | `groups_mailbox.rs`; `internal.rs` for its topics          |
//! | the log cleaner         | `compaction.rs`                                            |
//! | a login thread          | `login.rs`                                                 |
//! | tiered storage          | `upload.rs`, `downloads.rs`, `chunk_index.rs`, `lease.rs`  |

pub mod chunk_index;
pub mod downloads;
pub mod groups_mailbox;
pub mod internal;
pub mod lease;
pub mod login;
pub mod upload;

pub(crate) mod backpressure;
pub(crate) mod reply;

mod call;
mod compaction;
mod mailbox;
mod partition;
mod receivers;
mod respond;

pub use backpressure::{MAILBOX_MESSAGES_MAX, WaitFlag};
pub use call::{Call, Caller, ReturnAddress};
pub use compaction::{CompactionOrder, LogToCompact, ToCompact};
pub use mailbox::{ControlBox, ShardBox};
pub use partition::{Closed, PartitionSpec, Recovered, RecoveredLog, TopicSettings};
pub use receivers::{InternalTopic, ToControl, ToDispatcher, ToShard};
pub use reply::CallReply;
