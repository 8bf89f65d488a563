//! Code that the test binaries share. Each binary includes it once.

#![allow(dead_code, unused_imports, reason = "each test binary uses its part of this")]

pub mod certs;
pub mod compacted;
pub mod confine;
mod driver;
pub mod engines;
pub mod fake;
pub mod golden;
pub mod history;
pub mod kafka;
pub mod limits;
pub mod log_capture;
pub mod member;
pub mod model_store;
pub mod needs;
pub mod odd_batches;
pub mod one_shard;
pub mod ports;
pub mod process;
pub mod proxy;
pub mod records;
pub mod s3;
pub mod seeds;
pub mod simulated;
pub mod txn_load;
pub mod wait;
pub mod written;

pub use driver::*;
