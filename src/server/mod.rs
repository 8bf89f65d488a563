//! Everything that exists once per server; appends and fetches are in `shard`.
//!
//! `run.rs` starts the threads and stops them.
//!
//! | Folder | Responsibility |
//! |---|---|
//! | `config/` | flags, the settings file, the memory budget |
//! | `control/` | the control thread: admin requests and the server-wide disk work |
//! | `dispatcher/` | the thread before it, which answers all that needs no disk work |
//! | `topics/` | creates, grows, alters and deletes topics; publishes the catalogue |
//! | `topic_file/` | `ringlog-topics.toml` and its change log |
//! | `topic_config/` | topic settings: names, bounds, defaults |
//! | `dirs/` | data directories: placement, checkpoints, journal replay, failures |
//! | `access/` | `ringlog-access.toml`, and the requests that manage users and ACLs |
//! | `login/` | the login threads (TLS handshakes, password hashes), and certificates |
//! | `metrics/` | collects the shards' metrics; the Prometheus page and the health checks |
//! | `tuning/` | the rules behind `auto`, calibration, the file descriptor budget |
//! | `kafka/` | Kafka's admin requests |
//! | `groups/` | the consumer group coordinator |
//! | `transactions/` | the transaction coordinator, on the groups' thread |
//! | `pattern/` | the regular expressions that select topics and transactional ids |
//! | `state_store/` | a thread's state in a compacted internal topic |
//! | `cleaner/` | the log cleaner's threads |
//! | `remote/` | tiered storage: its threads |

pub(crate) mod access;
mod checked_line;
mod cleaner;
pub(crate) mod clock_file;
pub mod config;
pub(crate) mod context;
pub mod control;
pub(crate) mod copies;
pub mod dirs;
mod dispatcher;
pub(crate) mod error;
mod groups;
mod kafka;
pub(crate) mod log_queue;
mod login;
mod metrics;
mod notify;
mod pattern;
mod ports;
pub(crate) mod preflight;
pub mod producer_ids;
mod published;
pub(crate) mod remote;
mod run;
mod shard_threads;
mod state_store;
mod topic_config;
pub(crate) mod topic_file;
pub mod topics;
mod transactions;
pub mod tuning;

pub use error::RunError;
pub use run::{RunningServer, run, start};
