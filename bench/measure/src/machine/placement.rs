//! Gives shards and load threads their CPUs. Nothing here reads the machine.
//!
//! Each thread gets a physical core of its own while there are enough, the drive's NUMA node first.
//! Shards choose before load threads. Only then are SMT siblings used, and then shared CPUs.
//!
//! Shards prefer the CPUs that take the drives' interrupts, and load threads avoid them. A kernel
//! worker completes each commit there, and a busy load thread would make it wait.

use ringlog_engine::io::host::topology::cpu_list;
use serde::{Deserialize, Serialize};

use super::topology::{Cpu, Topology};
use crate::text::counted;

/// The server's limit.
pub const SHARDS_MAX: usize = 64;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Demand {
    pub shards: usize,
    pub clients: usize,
    /// The CPUs that the user has given the shards, by the server's `--cores`.
    pub shard_cpus: Vec<usize>,
}

/// The CPU of each shard and of each load thread.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placement {
    pub shards: Vec<usize>,
    pub clients: Vec<usize>,
    /// The reason why threads compete for CPU time, if they do.
    pub oversubscription: Option<String>,
}

/// The number of shards, and of load threads, that have a core each.
pub fn default_shards(topology: &Topology) -> usize {
    (topology.cores().min(topology.quota.unwrap_or(usize::MAX)) / 2).clamp(1, SHARDS_MAX)
}

pub fn place(topology: &Topology, demand: &Demand) -> Placement {
    let order = preference(topology);
    let cycle = |cpus: &[usize], count| cpus.iter().copied().cycle().take(count).collect();
    let shards: Vec<usize> = cycle(
        if demand.shard_cpus.is_empty() { &order } else { &demand.shard_cpus },
        demand.shards,
    );
    let core_of = |id: usize| topology.cpus.iter().find(|cpu| cpu.id == id).map(|cpu| cpu.core);
    // The sort is stable: free cores come first, then free siblings, then the shards' own CPUs.
    let mut rest = order.clone();
    let rank = |id: usize| siblings_before(topology, id);
    rest.sort_by_key(|&id| {
        let shares_core = shards.iter().any(|&shard| core_of(shard) == core_of(id));
        (
            shards.contains(&id),
            rank(id) > 0 || shares_core,
            shares_core,
            topology.interrupt_cpus.contains(&id),
        )
    });
    let clients: Vec<usize> = cycle(&rest, demand.clients);
    let threads = shards.len() + clients.len();
    let all = || shards.iter().chain(&clients).copied();
    let (cpus, cores) = (distinct(all()), distinct(all().filter_map(core_of)));
    let oversubscription = match topology.quota {
        Some(quota) if quota < cpus => Some(format!("a quota of {}", counted(quota, "CPU"))),
        _ if cpus < threads => Some(counted(cpus, "CPU")),
        _ if cores < threads => Some(format!("{} by SMT", counted(cores, "core"))),
        _ => None,
    };
    let oversubscription = oversubscription.map(|what| format!("{threads} threads share {what}"));
    Placement { shards, clients, oversubscription }
}

/// The CPUs in the order in which threads get them.
fn preference(topology: &Topology) -> Vec<usize> {
    let mut cpus = topology.cpus.clone();
    let is_remote = |cpu: &Cpu| topology.drive_node.is_some_and(|node| node != cpu.node);
    let is_quiet = |cpu: &Cpu| !topology.interrupt_cpus.contains(&cpu.id);
    cpus.sort_by_key(|cpu| {
        (siblings_before(topology, cpu.id), is_remote(cpu), is_quiet(cpu), cpu.node, cpu.id)
    });
    cpus.iter().map(|cpu| cpu.id).collect()
}

/// The number of usable SMT siblings with a lower id.
fn siblings_before(topology: &Topology, id: usize) -> usize {
    let core = topology.cpus.iter().find(|cpu| cpu.id == id).map(|cpu| cpu.core);
    topology.cpus.iter().filter(|cpu| Some(cpu.core) == core && cpu.id < id).count()
}

pub fn distinct(items: impl Iterator<Item = usize>) -> usize {
    items.collect::<std::collections::BTreeSet<_>>().len()
}

impl Placement {
    /// Such as "2 shards on CPUs 0-1, 2 load threads on CPUs 2-3". A server that was already
    /// running has no shards here.
    pub fn text(&self) -> String {
        let part = |cpus: &[usize], noun| {
            let plural = if distinct(cpus.iter().copied()) > 1 { "s" } else { "" };
            let text = format!("{} on CPU{plural} {}", counted(cpus.len(), noun), cpu_list(cpus));
            (!cpus.is_empty()).then_some(text)
        };
        let parts = [part(&self.shards, "shard"), part(&self.clients, "load thread")];
        parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Linux numbers x86 CPUs so: the first thread of every core, socket by socket, then the
    /// second.
    fn machine(sockets: usize, cores_each: usize, smt: usize) -> Topology {
        let cores = sockets * cores_each;
        let cpu = |id| Cpu { id, core: id % cores, node: id % cores / cores_each };
        Topology { cpus: (0..cores * smt).map(cpu).collect(), ..Topology::default() }
    }

    fn placed(topology: &Topology, shards: usize, clients: usize) -> (String, Option<String>) {
        let placement = place(topology, &Demand { shards, clients, ..Demand::default() });
        (placement.text(), placement.oversubscription)
    }

    fn by_default(topology: &Topology) -> String {
        let (text, shared) = placed(topology, default_shards(topology), default_shards(topology));
        assert_eq!(shared, None);
        text
    }

    #[test]
    fn two_cores_hold_one_shard_and_more_are_said_to_share() {
        let two = machine(1, 2, 1);
        assert_eq!(by_default(&two), "1 shard on CPU 0, 1 load thread on CPU 1");
        let (text, shared) = placed(&two, 2, 2);
        assert_eq!(text, "2 shards on CPUs 0-1, 2 load threads on CPUs 0-1");
        assert_eq!(shared.unwrap(), "4 threads share 2 CPUs");
        assert_eq!(placed(&machine(1, 1, 1), 1, 1).1.unwrap(), "2 threads share 1 CPU");
    }

    #[test]
    fn the_load_stays_off_the_cpus_that_take_a_drives_interrupts() {
        let with = |cores, cpus: &[usize]| Topology {
            interrupt_cpus: cpus.into(),
            ..machine(1, cores, 1)
        };
        assert_eq!(by_default(&with(2, &[1])), "1 shard on CPU 1, 1 load thread on CPU 0");
        assert_eq!(by_default(&with(2, &[0, 1])), "1 shard on CPU 0, 1 load thread on CPU 1");
        assert_eq!(
            placed(&with(8, &[0, 1, 5]), 1, 2).0,
            "1 shard on CPU 0, 2 load threads on CPUs 2-3"
        );
    }

    #[test]
    fn smt_siblings_are_used_last_and_those_of_shards_after_all_others() {
        let smt = machine(1, 8, 2);
        assert_eq!(by_default(&smt), "4 shards on CPUs 0-3, 4 load threads on CPUs 4-7");
        let (text, shared) = placed(&smt, 4, 8);
        assert_eq!(text, "4 shards on CPUs 0-3, 8 load threads on CPUs 4-7,12-15");
        assert_eq!(shared.unwrap(), "12 threads share 8 cores by SMT");
        // Hypervisors number siblings next to each other.
        let cpus = (0..16).map(|id| Cpu { id, core: id & !1, node: 0 }).collect();
        let adjacent = Topology { cpus, ..Topology::default() };
        assert_eq!(placed(&adjacent, 2, 2).0, "2 shards on CPUs 0,2, 2 load threads on CPUs 4,6");
    }

    #[test]
    fn shards_fill_the_numa_node_of_the_drive_first() {
        let large = Topology { drive_node: Some(1), ..machine(2, 32, 2) };
        assert_eq!(by_default(&large), "32 shards on CPUs 32-63, 32 load threads on CPUs 0-31");
        assert_eq!(placed(&large, 4, 4).0, "4 shards on CPUs 32-35, 4 load threads on CPUs 36-39");
    }

    #[test]
    fn a_cpuset_limits_the_choice_even_to_second_siblings() {
        let mut cpuset = machine(1, 8, 2);
        cpuset.cpus.retain(|cpu| [2, 3, 10, 13, 14].contains(&cpu.id));
        assert_eq!(by_default(&cpuset), "2 shards on CPUs 2-3, 2 load threads on CPUs 13-14");
    }

    #[test]
    fn a_quota_limits_the_number_of_threads() {
        let quota = Topology { quota: Some(4), ..machine(2, 32, 2) };
        assert_eq!(by_default(&quota), "2 shards on CPUs 0-1, 2 load threads on CPUs 2-3");
        assert_eq!(placed(&quota, 4, 4).1.unwrap(), "8 threads share a quota of 4 CPUs");
    }

    #[test]
    fn load_threads_avoid_the_cores_that_the_user_gave_the_shards() {
        let demand = Demand { shards: 2, clients: 2, shard_cpus: vec![8, 2] };
        let text = place(&machine(1, 8, 2), &demand).text();
        assert_eq!(text, "2 shards on CPUs 2,8, 2 load threads on CPUs 1,3");
    }
}
