//! The engines that this machine allows, for tests that start a server on each.

use ringlog::io::probe::Features;
use ringlog::server::config::EngineFlag;

pub fn engines() -> Vec<&'static str> {
    match Features::probe().io_uring.refused {
        None => vec!["syscall", "uring"],
        Some(why) => {
            println!("the ring is skipped: {why}");
            vec!["syscall"]
        }
    }
}

/// The value of the `engine` setting for an engine's name.
pub fn flag_of(engine: &str) -> EngineFlag {
    match engine {
        "uring" => EngineFlag::Uring,
        "syscall" => EngineFlag::Syscall,
        other => unreachable!("{other} is no engine"),
    }
}
