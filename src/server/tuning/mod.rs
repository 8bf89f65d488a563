//! Adapts the server to the machine. Each I/O option has a file with its flag values and the rule
//! for `auto`. The engine is chosen in `io::engine`, which `ringlog probe` also uses.

pub mod busy_poll;
pub mod calibration;
pub(crate) mod cold_reads;
pub mod descriptors;
pub mod direct_io;
pub(crate) mod drives;
pub mod fetch_path;
pub mod flush_method;
pub mod prealloc;
pub mod write_path;

/// The logged reason for a choice that a flag or its default dictates.
const CONFIGURED: &str = "as configured";

fn log(setting: &str, method: &str, why: &str) {
    tracing::debug!("{setting}: {method}: {why}");
}
