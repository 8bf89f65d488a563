//! The engines that this machine allows, for tests that start a server on each.

use ringlog::server::config::EngineFlag;

use super::needs;

pub fn engines() -> Vec<&'static str> {
    if needs::has_io_uring() { vec!["syscall", "uring"] } else { vec!["syscall"] }
}

/// The value of the `engine` setting for an engine's name.
pub fn flag_of(engine: &str) -> EngineFlag {
    match engine {
        "uring" => EngineFlag::Uring,
        "syscall" => EngineFlag::Syscall,
        other => unreachable!("{other} is no engine"),
    }
}
