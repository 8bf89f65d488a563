//! The fields of all requests and responses, under the names that Kafka's protocol guide gives
//! them. The guide also says what each one means.
//!
//! A line is `name: type [versions, tag N] = default`. Without versions, all have the field. A
//! field that a version does not have is not written, and is read as its default. `Option` marks
//! what may be null.

mod admin;
mod cluster;
mod groups;
mod partitions;
mod records;

pub use admin::*;
pub use cluster::*;
pub use groups::*;
pub use partitions::*;
pub use records::*;
