//! Decides how many shards and load threads a workload gets, and passes the shards' CPUs to its
//! server.

use clap::Args;
use ringlog::server::config::resolve_cores;
use serde::Serialize;

use super::workload::{EndToEndWorkload, FetchWorkload, ProduceWorkload, Workload};
use crate::machine::placement::{Demand, Placement, SHARDS_MAX, default_shards, place};
use crate::machine::topology::Topology;
use crate::metrics::row::RawMetrics;
use crate::server::target::flag_value;

/// A shard has served the load if it was busy for this share of the busiest one's time.
const BUSY_SHARE: f64 = 0.2;

// No doc comment: clap would show it as the help text of every command that takes these flags.
#[derive(Args, Copy, Clone, Debug, Default, Serialize)]
pub struct ThreadArgs {
    /// Shards of the server that is started, each pinned to a core; also the default of
    /// --partitions [default: half the physical cores, at most one for each partition]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=SHARDS_MAX as i64))]
    pub shards: Option<u32>,
    /// Load threads, each pinned to a core; at most one for each connection [default: one for each
    /// shard]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub clients: Option<u32>,
}

impl ThreadArgs {
    /// The server's own flags `--shards` and `--cores` take precedence.
    pub fn place(self, workload: &Workload, topology: &Topology) -> Placement {
        let flags = workload.target().map_or("", |target| &target.flags);
        let shard_cpus = named_cpus(flag_value(flags, "--cores"));
        let asked = flag_value(flags, "--shards").and_then(|shards| shards.parse().ok());
        let asked = asked.or((!shard_cpus.is_empty()).then_some(shard_cpus.len()));
        let shards = match workload {
            Workload::Ceiling(ceiling) => ceiling.threads as usize,
            _ if workload.target().is_some_and(|target| target.tokio_uring) => 1,
            _ => asked
                .or(self.shards.map(|shards| shards as usize))
                .unwrap_or_else(|| default_shards(topology).min(workload.partitions())),
        };
        let shards = shards.clamp(1, SHARDS_MAX);
        let wanted = self.clients.map_or(shards, |clients| clients as usize);
        let is_managed = workload.target().is_none_or(|target| target.is_managed());
        let busy = shards.min(workload.partitions());
        let connections = workload.load().shape.connections as usize;
        let clients = match workload {
            _ if workload.mixed().is_some() => wanted,
            Workload::Produce(ProduceWorkload { by, .. }) if by.is_default() => {
                wanted.min(busy.max(connections))
            }
            Workload::Fetch(FetchWorkload { as_group: true, .. }) => wanted.min(connections),
            Workload::Endtoend(EndToEndWorkload { readers: Some(readers), .. }) => {
                wanted.min(*readers as usize)
            }
            Workload::Fetch(FetchWorkload { by_batch: false, .. }) => {
                wanted.min(connections.max(workload.partitions()))
            }
            Workload::Ceiling(_) => shards,
            _ => 1,
        };
        if is_managed {
            return place(topology, &Demand { shards, clients, shard_cpus });
        }
        // This guess stands if the running server's process cannot be seen. A ringlog begins with
        // the first CPUs, so those are left to it.
        let left = shards.min(topology.cores().saturating_sub(clients));
        let topology = &Topology { interrupt_cpus: Vec::new(), ..topology.clone() };
        let placement = place(topology, &Demand { shards: left, clients, shard_cpus });
        Placement { shards: Vec::new(), ..placement }
    }
}

/// The CPUs in a value of the server's `--cores`. A wrong value names none, and the server's start
/// then says why.
pub fn named_cpus(list: Option<&str>) -> Vec<usize> {
    let allowed = crate::sys::allowed_cpus().unwrap_or_default();
    list.and_then(|list| resolve_cores(Some(list), None, &allowed).ok()).unwrap_or_default()
}

/// Moves the load off the CPUs to which the shards of a running server are pinned, if others are
/// free.
pub fn beside_running(
    planned: &Placement,
    shard_cpus: &[Option<usize>],
    topology: &Topology,
) -> Placement {
    let shard_cpus: Vec<usize> = shard_cpus.iter().flatten().copied().collect();
    let demand = Demand { shards: shard_cpus.len(), clients: planned.clients.len(), shard_cpus };
    match place(topology, &demand) {
        Placement { clients, oversubscription: None, .. } if demand.shards > 0 => {
            Placement { clients, ..Placement::default() }
        }
        _ => planned.clone(),
    }
}

/// Adds the CPUs of a running server's shards that have served a trial, and warns if the load was
/// on one of them.
pub fn observed(
    planned: &Placement,
    shard_cpus: &[Option<usize>],
    trial: &RawMetrics,
) -> Placement {
    let busiest = trial.shard_seconds.iter().copied().fold(0.0, f64::max);
    let busy =
        shard_cpus.iter().zip(&trial.shard_seconds).filter(|it| *it.1 > busiest * BUSY_SHARE);
    let shards: Vec<usize> = busy.filter_map(|(cpu, _)| *cpu).collect();
    if shards.is_empty() {
        return planned.clone();
    }
    let shared = shards.iter().find(|cpu| planned.clients.contains(cpu));
    let shared = shared.map(|cpu| format!("a shard and a load thread share CPU {cpu}"));
    let oversubscription = shared.or(planned.oversubscription.clone());
    Placement { shards, clients: planned.clients.clone(), oversubscription }
}

/// Adds the flags that give a server its placement, unless it has them.
pub fn pin_shards(workload: &mut Workload, placement: &Placement) {
    let Some(target) = workload.target_mut().filter(|one| one.is_managed() && !one.tokio_uring)
    else {
        return;
    };
    let cpus: Vec<String> = placement.shards.iter().map(usize::to_string).collect();
    for (name, value) in [("--shards", cpus.len().to_string()), ("--cores", cpus.join(","))] {
        if flag_value(&target.flags, name).is_none() && !cpus.is_empty() {
            target.flags = format!("{} {name} {value}", target.flags);
        }
    }
}
