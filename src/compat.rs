//! Public names of released versions, as hidden aliases of the current ones.
//!
//! A module with renamed or moved items re-exports its section of this file:
//! `#[doc(hidden)] pub use crate::compat::io::*;`. Nothing else imports from here.

// Aliases in `format`.

// Aliases in `io`.

// Aliases in `policy`.

// Aliases in `compaction`.

// Aliases in `log`.

// Aliases in `shard`.

// Aliases in `server`.

// Aliases in `tools`.

// Aliases in `cli`.
