//! A shard's link to the coordinator of groups and transactions, for both protocols. Kafka's admin
//! requests reach the control thread by the same link. The coordinator decides, and records never
//! leave their shard.
//!
//! | File         | Purpose                                                              |
//! |--------------|----------------------------------------------------------------------|
//! | `forward.rs` | sends a request to its thread, or applies backpressure               |
//! | `verify.rs`  | asks the coordinator before a batch begins a transaction (KIP-890)   |
//! | `markers.rs` | applies the coordinator's grants, and appends its markers            |
//! | `native.rs`  | translates the native requests about transactions to Kafka's         |
//!
//! Grants and markers take effect in the order of the shard's mailbox, and a marker removes its
//! producer's grant. A batch is checked and staged in one step. So no late batch can open a
//! transaction that nobody will end.

pub(super) mod forward;
pub(super) mod markers;
pub(super) mod native;
pub(super) mod verify;
