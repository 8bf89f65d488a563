//! Fits the server to the machine: the default number of shards, their CPUs, and the CPUs of all
//! other threads. `memory` then divides the memory.
//!
//! More shards are not free. Each is a broker with its own port and journal, so clients send more
//! requests, and fewer appends share a commit.

use std::collections::BTreeSet;

use super::{ConfigError, Flags, MemoryBudget, ServerConfig};
use crate::io::host::cgroup::{Quota, machine_memory_bytes};
use crate::io::host::kernel::data_limit;
use crate::io::host::topology::{Cpu, cpu_list, drive_nodes};

pub(super) const SHARDS_MAX: u16 = 64;
/// This many shards saturate an NVMe drive.
const SHARDS_PER_DRIVE: usize = 8;
/// A machine with more cores than this leaves one in `CORES_PER_SPARE` to the other threads.
const SMALL_MACHINE_CORES: usize = 4;
const CORES_PER_SPARE: usize = 16;

/// The CPUs, drives and memory that this process may use.
struct Resources {
    cpus: Vec<Cpu>,
    /// The NUMA node of each drive.
    drives: Vec<Option<usize>>,
    quota_cpus: Option<f64>,
    memory_bytes: u64,
}

/// The CPUs of the server's threads. The default pins the shards, and leaves all else as it is.
#[derive(Clone, Debug, Default)]
pub(crate) struct CpuLayout {
    cpus: Vec<Cpu>,
    /// Under a CPU quota no shard is pinned, or all containers of a host would choose the same.
    is_floating: bool,
    /// The CPUs for the threads that are no shards. It is empty if they have none of their own.
    others: Vec<usize>,
    spare_cores: usize,
    /// The reason for the number of shards.
    why: String,
}

impl Resources {
    fn cores(&self) -> usize {
        self.cpus.iter().map(|cpu| cpu.core).collect::<BTreeSet<_>>().len()
    }

    /// The most shards that the machine has the means for, each with its reason.
    fn limits(&self) -> Vec<(usize, String)> {
        let cores = self.cores();
        let by_cores = if cores <= SMALL_MACHINE_CORES {
            (cores, "one for each physical core that it may use".to_owned())
        } else {
            let spare = cores.div_ceil(CORES_PER_SPARE);
            (cores - spare, format!("{cores} physical cores, less {spare} for the other threads"))
        };
        let by_quota =
            self.quota_cpus.map(|it| (it.ceil() as usize, format!("a CPU quota of {it}")));
        let by_memory = MemoryBudget::shards_max(self.memory_bytes) as usize;
        let by_memory = (by_memory, format!("{} MiB of memory", self.memory_bytes >> 20));
        let most = (SHARDS_MAX.into(), "the most that a server has".to_owned());
        [Some(by_cores), by_quota, Some(by_memory), Some(most)].into_iter().flatten().collect()
    }

    fn default_shards(&self) -> (usize, String) {
        let drives = self.drives.len().max(1);
        let each =
            if drives == 1 { "one drive".into() } else { format!("each of {drives} drives") };
        let by_drives = (drives * SHARDS_PER_DRIVE, format!("{SHARDS_PER_DRIVE} for {each}"));
        let limits = self.limits().into_iter().chain([by_drives]);
        let (shards, why) = limits.min_by_key(|(shards, _)| *shards).expect("there are some");
        (shards.max(1), why)
    }

    /// All CPUs, in the order in which shards get them: a core each before any SMT sibling, and on
    /// the node of one drive after the other.
    fn preference(&self) -> Vec<usize> {
        let (mut left, mut order) = (self.cpus.clone(), Vec::<Cpu>::new());
        let mut drives = self.drives.iter().cycle();
        while !left.is_empty() {
            let node = drives.next().copied().flatten();
            let rank = |cpu: &Cpu| {
                let siblings = order.iter().filter(|taken| taken.core == cpu.core).count();
                (siblings, node.is_some_and(|node| node != cpu.node), cpu.node, cpu.id)
            };
            let best = (0..left.len()).min_by_key(|at| rank(&left[*at])).expect("one is left");
            order.push(left.swap_remove(best));
            // No more are needed, and the search is cubic.
            if order.len() == usize::from(SHARDS_MAX) {
                break;
            }
        }
        order.iter().map(|cpu| cpu.id).collect()
    }

    fn fit(self, mut flags: Flags) -> Result<ServerConfig, ConfigError> {
        let has_cores = flags.cores.is_some();
        let mut why = if flags.shards.is_some() { "--shards" } else { "--cores" }.to_owned();
        if flags.shards.is_none() && !has_cores {
            let (shards, reason) = self.default_shards();
            (flags.shards, why) = (Some(shards as u16), reason);
        }
        let ids = || self.cpus.iter().map(|cpu| cpu.id).collect();
        let allowed = if has_cores { ids() } else { self.preference() };
        let mut config = ServerConfig::resolve_within(flags, &allowed, self.memory_bytes)?;
        let has_quota = self.quota_cpus.is_some_and(|quota| quota.ceil() < self.cpus.len() as f64);
        let is_floating = has_quota && !has_cores;
        let others = if is_floating { Vec::new() } else { self.cpus_beside(&config.cores) };
        let possible = self.limits().into_iter().map(|(shards, _)| shards).min().unwrap_or(0);
        let spare_cores = possible.saturating_sub(BTreeSet::from_iter(&config.cores).len());
        config.layout = CpuLayout { cpus: self.cpus, is_floating, others, spare_cores, why };
        Ok(config)
    }

    /// The CPUs of the cores without a shard, or else the shards' SMT siblings.
    fn cpus_beside(&self, shards: &[usize]) -> Vec<usize> {
        let (taken, free): (Vec<&Cpu>, Vec<&Cpu>) =
            self.cpus.iter().partition(|cpu| shards.contains(&cpu.id));
        let is_apart = |cpu: &&Cpu| taken.iter().all(|shard| shard.core != cpu.core);
        let has_free_core = free.iter().any(is_apart);
        free.iter().filter(|cpu| !has_free_core || is_apart(cpu)).map(|cpu| cpu.id).collect()
    }
}

impl CpuLayout {
    pub fn is_pinned(&self) -> bool {
        !self.is_floating
    }

    /// Empty unless the settings were fitted to the real machine.
    pub fn all(&self) -> Vec<usize> {
        self.cpus.iter().map(|cpu| cpu.id).collect()
    }

    /// The CPUs for the threads that are no shards. It is empty if they may run anywhere.
    pub fn others(&self) -> &[usize] {
        &self.others
    }

    /// The CPUs for the I/O workers of the shard on `cpu`, which is one of `shards`. They keep that
    /// shard's core too, unless the others are so many that they cannot become the bottleneck.
    pub fn for_workers(&self, cpu: usize, shards: usize) -> Vec<usize> {
        let core = self.cpus.iter().find(|one| one.id == cpu).map(|one| one.core);
        let is_short = (1..2 * shards).contains(&self.others.len());
        let own = self.cpus.iter().filter(|one| is_short && Some(one.core) == core);
        own.map(|one| one.id).chain(self.others.iter().copied()).collect()
    }

    /// The number of further shards that would have a core and memory of their own.
    pub fn spare_cores(&self) -> usize {
        self.spare_cores
    }

    /// Returns a warning if shards share a CPU while cores are free. `shards` has the CPU of each.
    pub fn crowding(&self, shards: &[usize]) -> Option<String> {
        let (count, cpus) = (shards.len(), BTreeSet::from_iter(shards).len());
        (cpus < count && self.spare_cores > 0).then(|| {
            format!(
                "--cores has only {cpus} for {count} shards, so they take turns although other \
                 cores are free. Add CPUs to that setting, or remove it"
            )
        })
    }

    /// Says what was chosen, and why. `shards` has the CPU of each.
    pub fn line(&self, shards: &[usize]) -> String {
        let plural = |many: bool| if many { "s" } else { "" };
        let count = format!("{} shard{} ({})", shards.len(), plural(shards.len() > 1), self.why);
        if self.is_floating {
            return format!("{count}, not pinned because of the CPU quota");
        }
        let nodes = |is_wanted: &dyn Fn(&&Cpu) -> bool| -> BTreeSet<usize> {
            self.cpus.iter().filter(is_wanted).map(|cpu| cpu.node).collect()
        };
        let own = Vec::from_iter(nodes(&|cpu| shards.contains(&cpu.id)));
        let numa = match nodes(&|_| true).len() {
            0 | 1 => String::new(),
            _ => format!(" of NUMA node{} {}", plural(own.len() > 1), cpu_list(&own)),
        };
        let others = match &self.others[..] {
            [] => "no CPU is left for the other threads alone".to_owned(),
            others => format!("the other threads on {}", cpu_list(others)),
        };
        let has_many = shards.iter().any(|cpu| *cpu != shards[0]);
        format!("{count} on CPU{} {}{numa}; {others}", plural(has_many), cpu_list(shards))
    }
}

impl ServerConfig {
    /// Like [`ServerConfig::resolve`], with defaults scaled to the cgroup and the machine.
    pub(crate) fn fitted(flags: Flags, allowed: &[usize]) -> Result<Self, ConfigError> {
        let quota = Quota::read();
        let limits = [quota.memory_bytes, data_limit().soft, machine_memory_bytes()];
        let memory_bytes =
            limits.into_iter().flatten().min().unwrap_or(MemoryBudget::NO_LIMIT_BYTES);
        Resources { quota_cpus: quota.cores, memory_bytes, ..unlimited(&flags, allowed) }.fit(flags)
    }

    /// Like [`ServerConfig::fitted`], as if there were no quota and no limit on memory.
    pub(crate) fn fitted_to_cpus(flags: Flags, allowed: &[usize]) -> Result<Self, ConfigError> {
        unlimited(&flags, allowed).fit(flags)
    }
}

fn unlimited(flags: &Flags, allowed: &[usize]) -> Resources {
    Resources {
        cpus: allowed.iter().map(|id| Cpu::read(*id)).collect(),
        drives: drive_nodes(flags.data_dir.as_deref().unwrap_or_default()),
        quota_cpus: None,
        memory_bytes: MemoryBudget::NO_LIMIT_BYTES,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two nodes, whose cores have two CPUs with adjacent numbers.
    fn machine(cpus: usize, drives: &[Option<usize>]) -> Resources {
        let cpu = |id| Cpu { id, core: id / 2 * 2, node: 2 * id / cpus };
        let (cpus, drives) = ((0..cpus).map(cpu).collect(), drives.to_vec());
        Resources { cpus, drives, quota_cpus: None, memory_bytes: 256 << 30 }
    }

    fn fit(machine: Resources, shards: Option<u16>, cores: Option<&str>) -> ServerConfig {
        let (data_dir, cores) = (Some(vec!["d".into()]), cores.map(String::from));
        machine.fit(Flags { data_dir, shards, cores, ..Flags::default() }).unwrap()
    }

    #[test]
    fn a_drive_gets_eight_cores_of_its_node_and_other_threads_get_the_rest() {
        let config = fit(machine(32, &[Some(1)]), None, None);
        assert_eq!(config.cores, [16, 18, 20, 22, 24, 26, 28, 30]);
        assert_eq!(config.layout.others(), Vec::from_iter(0..16));
        assert_eq!(config.layout.for_workers(16, 8), Vec::from_iter(0..16));
        assert_eq!(config.layout.spare_cores(), 7);
        assert_eq!(
            config.layout.line(&config.cores),
            "8 shards (8 for one drive) on CPUs 16,18,20,22,24,26,28,30 of NUMA node 1; the other \
             threads on 0-15"
        );
    }

    #[test]
    fn many_drives_alternate_and_leave_a_core_to_the_other_threads() {
        let config = fit(machine(32, &[Some(1), Some(0), Some(1)]), None, None);
        assert_eq!((config.shards, &config.cores[..4]), (15, &[16, 0, 18, 20][..]));
        assert!(config.cores.iter().all(|cpu| cpu % 2 == 0), "{:?}", config.cores);
        assert_eq!(config.layout.others(), [14, 15]);
        assert_eq!(config.layout.for_workers(16, 15), [16, 17, 14, 15]);
        assert_eq!(fit(machine(512, &[None; 24]), None, None).shards, 64);
    }

    #[test]
    fn a_small_machine_uses_every_core_and_leaves_the_siblings() {
        let config = fit(machine(4, &[None]), None, None);
        assert_eq!((&config.cores[..], config.layout.others()), (&[0, 2][..], &[1, 3][..]));
    }

    #[test]
    fn a_quota_and_the_memory_bound_the_shards_and_a_quota_unpins_them() {
        let limited = |quota_cpus, memory_bytes, cores| {
            fit(Resources { quota_cpus, memory_bytes, ..machine(32, &[None]) }, None, cores)
        };
        let config = limited(Some(2.5), 64 << 30, None);
        assert_eq!((config.shards, config.layout.is_pinned()), (3, false));
        assert!(config.layout.others().is_empty() && config.layout.spare_cores() == 0);
        assert!(limited(Some(2.5), 64 << 30, Some("4,6")).layout.is_pinned());
        assert_eq!(limited(None, 256 << 20, None).shards, 2);
        assert_eq!(limited(Some(0.5), 16 << 20, None).shards, 1);
    }

    #[test]
    fn shards_and_cores_that_a_person_gave_are_kept() {
        let config = fit(machine(32, &[Some(1)]), Some(32), None);
        assert_eq!(BTreeSet::from_iter(config.cores), BTreeSet::from_iter(0..32));
        assert_eq!(fit(machine(32, &[Some(1)]), None, Some("1,0,5")).cores, [1, 0, 5]);
        assert_eq!(fit(machine(32, &[Some(1)]), None, Some("9,2-4")).cores, [9, 2, 3, 4]);
        let crowded = fit(machine(32, &[Some(1)]), Some(3), Some("7,9"));
        assert_eq!(crowded.cores, [7, 9, 7]);
        assert!(crowded.contradictions()[0].contains("only 2 for 3 shards"));
        let small = fit(machine(2, &[None]), Some(3), None);
        assert_eq!((small.contradictions().len(), small.cores), (0, vec![0, 1, 0]));
    }
}
