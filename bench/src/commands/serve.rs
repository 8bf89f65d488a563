//! The hidden command `__serve` is the server under test, which a run starts as its child.

use std::io;

use ringlog::server::config::{BusyPollFlag, Flags};

use crate::harness::threads::named_cpus;
use crate::sys;

#[derive(clap::Args)]
pub struct ChildServerArgs {
    #[command(flatten)]
    flags: Flags,
}

pub fn main(ChildServerArgs { mut flags }: ChildServerArgs) -> Result<(), String> {
    sys::end_with_parent().map_err(|error| format!("prctl: {error}"))?;
    pin(&mut flags).map_err(|error| format!("--cores {:?}: {error}", flags.cores))?;
    ringlog::server::run(flags).map_err(|error| error.to_string())
}

/// Confines all threads of the server to its shards' CPUs, so that none takes time from a load
/// thread. Busy polling is decided first, because afterwards the server would think that its
/// clients need the same cores. With `--remote` only the shards are pinned, as in production:
/// uploads and downloads have threads of their own so that they take no time from a shard.
fn pin(flags: &mut Flags) -> io::Result<()> {
    let cpus = named_cpus(flags.cores.as_deref());
    flags.busy_poll = Some(flags.busy_poll.unwrap_or(BusyPollFlag::Auto).decided());
    if cpus.is_empty() || flags.remote.is_some() { Ok(()) } else { sys::confine_to(&cpus) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_measured_server_polls_as_one_that_a_user_starts() {
        let decided = |flags: &Flags| flags.busy_poll.unwrap_or(BusyPollFlag::Auto).decided();
        for busy_poll in [None, Some(BusyPollFlag::Off)] {
            let mut flags = Flags { busy_poll, ..Flags::default() };
            let unpinned = decided(&flags);
            let pinned = std::thread::spawn(move || {
                flags.cores = Some(sys::allowed_cpus().unwrap()[0].to_string());
                pin(&mut flags).unwrap();
                decided(&flags)
            });
            assert_eq!(pinned.join().unwrap(), unpinned);
        }
    }
}
