//! The machine under test: its disk, its CPUs, and the noise on them.

pub mod device;
pub mod env;
pub mod hypervisor;
pub mod listener;
pub mod memory;
pub mod meter;
pub mod neighbours;
pub mod page_reserve;
pub mod placement;
pub mod schedstat;
pub mod stalls;
pub mod topology;
