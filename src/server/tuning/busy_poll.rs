//! `--busy-poll`: whether a shard spins for a lone client's next request before it sleeps.

use clap::ValueEnum;
use serde::Serialize;

use super::{CONFIGURED, log};
use crate::io::engine::EngineKind;
use crate::io::host::cgroup::Quota;
use crate::io::process::affinity;

/// Busy polling for a client that sends one request at a time.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum BusyPollFlag {
    /// With io_uring, spin for up to 50 us, unless the server has only one core or a CPU quota
    Auto,
    /// Spin even with one core or a CPU quota; for dedicated cores
    On,
    /// Never spin
    Off,
}

impl BusyPollFlag {
    /// Resolves `Auto` from this thread's CPU affinity and quota. Call it before pinning the server
    /// to one core.
    pub fn decided(self) -> BusyPollFlag {
        match choose_for_machine(self, EngineKind::Uring, cores(), Quota::read()) {
            (true, _) => BusyPollFlag::On,
            (false, _) => BusyPollFlag::Off,
        }
    }
}

fn cores() -> usize {
    affinity::allowed_cores().map_or(1, |cores| cores.len())
}

pub(crate) fn choose(flag: BusyPollFlag, engine: EngineKind) -> bool {
    let (is_on, why) = choose_for_machine(flag, engine, cores(), Quota::read());
    log("busy poll", if is_on { "on" } else { "off" }, why);
    is_on
}

fn choose_for_machine(
    flag: BusyPollFlag,
    engine: EngineKind,
    cores: usize,
    quota: Quota,
) -> (bool, &'static str) {
    match flag {
        BusyPollFlag::Off => (false, CONFIGURED),
        _ if engine == EngineKind::Syscall => (false, "the engine is not io_uring"),
        BusyPollFlag::On => (true, CONFIGURED),
        BusyPollFlag::Auto if cores < 2 => (false, "clients need the only core"),
        BusyPollFlag::Auto if quota.cores.is_some() => (false, "the cgroup has a CPU quota"),
        BusyPollFlag::Auto => (true, "it saves a lone client the wake-up latency"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nobody_polls_on_a_core_that_others_need() {
        let (free, limited) = (Quota::default(), Quota { cores: Some(1.5), ..Quota::default() });
        let choose =
            |flag, cores, quota| choose_for_machine(flag, EngineKind::Uring, cores, quota).0;
        assert!(choose(BusyPollFlag::Auto, 2, free));
        assert!(!choose(BusyPollFlag::Auto, 1, free));
        assert!(!choose(BusyPollFlag::Auto, 2, limited));
        assert!(choose(BusyPollFlag::On, 1, limited));
        assert!(!choose(BusyPollFlag::Off, 2, free));
    }
}
