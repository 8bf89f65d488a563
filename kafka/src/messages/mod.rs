//! All requests and responses, with the field names of Kafka's protocol guide.
//!
//! A line is `name: type [versions, tag N] = default`. Without a range, the field is in all
//! versions. Outside its range it is not written, and reads as its default. `Option` means
//! nullable.

mod admin;
mod cluster;
mod consumer_groups;
mod controller;
mod groups;
mod partitions;
mod records;
mod security;
mod share_groups;
mod transactions;

pub use admin::*;
pub use cluster::*;
pub use consumer_groups::*;
pub use controller::*;
pub use groups::*;
pub use partitions::*;
pub use records::*;
pub use security::*;
pub use share_groups::*;
pub use transactions::*;
