//! Reads of evicted segments. The test plays the download thread, so it decides when a chunk comes.

mod answers;
mod cache;
mod tiered;
mod waiting;
