//! The I/O engines: the contract that all of them keep, and what only a real kernel can show.

mod contract;
mod kernel;
#[path = "../support/needs.rs"]
mod needs;
