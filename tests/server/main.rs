//! Real servers on the loopback interface, in this process or as child processes, and their
//! clients.

mod basics;
mod client;
mod compaction;
mod data_dirs;
mod deleted_records;
mod environment;
mod fetch_paths;
mod groups;
mod idle_connections;
mod kafka;
mod kill;
mod memory;
mod metrics;
mod scale;
mod security;
mod signals;
mod slow_log;
mod storage;
#[path = "../support/mod.rs"]
mod support;
mod transactions;
mod tuning;
