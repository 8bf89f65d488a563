//! Tests that need only bytes: record batches, Kafka's files and the native protocol.

mod blocks;
mod cases;
mod golden;
mod golden_legacy;
mod props;
mod protocol;
mod protocol_doc;
mod readable;
mod reencode;
mod remote;
#[path = "../support/mod.rs"]
mod support;
