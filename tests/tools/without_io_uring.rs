//! Runs a command for which io_uring_setup(2) fails with `EPERM`, as under Docker's default seccomp
//! profile. The filter also holds for the command's children, and for no other process.
//!
//! Usage: `without_io_uring COMMAND [ARGUMENT]...`

#[path = "../support/confine.rs"]
#[allow(dead_code, reason = "only the seccomp filter is used here")]
mod confine;

use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};

fn main() -> ExitCode {
    let mut args = std::env::args_os().skip(1);
    let Some(program) = args.next() else {
        eprintln!("usage: without_io_uring COMMAND [ARGUMENT]...");
        return ExitCode::from(2);
    };
    let mut command = Command::new(&program);
    confine::without_io_uring(command.args(args), libc::EPERM);
    eprintln!("{}: {}", program.display(), command.exec());
    ExitCode::FAILURE
}
