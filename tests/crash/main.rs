//! Seeded loads on the simulated machine, with a power cut after every step. `RINGLOG_SEED` chooses
//! other seeds, and `scripts/crash_sweep.sh` runs one after the other.

mod clock;
mod drives;
mod idempotence;
mod journal;
mod log;
mod mix;
mod pair;
mod placement;
mod settings;
#[path = "../support/mod.rs"]
mod support;
mod transactions;
