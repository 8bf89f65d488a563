//! The machine that a measurement runs on: its disk, its processors, and what disturbed them.

pub mod device;
pub mod env;
pub mod listener;
pub mod meter;
pub mod pages;
pub mod placement;
pub mod stalls;
pub mod topology;
