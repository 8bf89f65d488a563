//! A shard's link to the coordinator of groups and transactions, for both protocols. Kafka's admin
//! requests reach the control thread by the same link.
//!
//! | File                | Purpose                                        |
//! |---------------------|------------------------------------------------|
//! | `call.rs`           | a forwarded request and its return address     |
//! | `forward.rs`        | sends it, or applies backpressure              |
//! | `groups_mailbox.rs` | bounds the requests that await the coordinator |
//! | `reply.rs`          | the response, encoded or typed                 |

pub mod groups_mailbox;

pub(super) mod call;
pub(super) mod forward;
pub(super) mod reply;
