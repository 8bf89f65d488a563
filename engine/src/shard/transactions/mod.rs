//! A shard's part in transactions. The coordinator decides, on the thread of the groups; records
//! never leave their shard.
//!
//! | File         | Purpose                                                              |
//! |--------------|----------------------------------------------------------------------|
//! | `verify.rs`  | asks the coordinator before a batch begins a transaction (KIP-890)   |
//! | `markers.rs` | applies the coordinator's grants, and appends its markers            |
//! | `native.rs`  | translates the native requests about transactions to Kafka's         |
//!
//! Grants and markers take effect in the order of the shard's mailbox, and a marker removes its
//! producer's grant. A batch is checked and staged in one step. So no late batch can open a
//! transaction that nobody will end.

pub(super) mod markers;
pub(super) mod native;
pub(super) mod verify;
