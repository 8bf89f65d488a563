//! The CPUs that this process may use: their cores, their NUMA nodes, and the cgroup's CPU quota.

pub use ringlog_engine::io::host::topology::Cpu;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Topology {
    /// The CPUs of this process's cpuset and affinity mask.
    pub cpus: Vec<Cpu>,
    /// The cgroup's CPU quota in whole CPUs, if it is less than their number.
    pub quota: Option<usize>,
    /// The NUMA node of the measured drive.
    pub drive_node: Option<usize>,
}

impl Topology {
    pub fn read(allowed: &[usize], drive_node: Option<usize>) -> Self {
        // The standard library takes the lower of the affinity mask and the cgroup's quota.
        let parallelism = std::thread::available_parallelism().map(usize::from).ok();
        Self {
            cpus: allowed.iter().map(|&id| Cpu::read(id)).collect(),
            quota: parallelism.filter(|cpus| *cpus < allowed.len()),
            drive_node,
        }
    }

    pub fn cores(&self) -> usize {
        let mut cores: Vec<usize> = self.cpus.iter().map(|cpu| cpu.core).collect();
        cores.sort_unstable();
        cores.dedup();
        cores.len()
    }
}
