//! The CPUs that this process may use: their cores, their NUMA nodes, the drives' interrupts, and
//! the cgroup's CPU quota.

use std::fs;
use std::path::Path;

pub use ringlog_engine::io::host::topology::Cpu;
use ringlog_engine::io::host::topology::Drive;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Topology {
    /// The CPUs of this process's cpuset and affinity mask.
    pub cpus: Vec<Cpu>,
    /// The cgroup's CPU quota in whole CPUs, if it is less than their number.
    pub quota: Option<usize>,
    /// The NUMA node of the measured drive.
    pub drive_node: Option<usize>,
    /// The CPUs that take the drives' interrupts. A drive with few queues leaves the others out.
    pub interrupt_cpus: Vec<usize>,
}

impl Topology {
    pub fn read(allowed: &[usize], drives: &[Drive]) -> Self {
        // The standard library takes the lower of the affinity mask and the cgroup's quota.
        let parallelism = std::thread::available_parallelism().map(usize::from).ok();
        Self {
            cpus: allowed.iter().map(|&id| Cpu::read(id)).collect(),
            quota: parallelism.filter(|cpus| *cpus < allowed.len()),
            drive_node: drives.iter().find_map(|drive| drive.node),
            interrupt_cpus: drives
                .iter()
                .filter_map(|it| interrupt_cpus(&it.name))
                .flatten()
                .collect(),
        }
    }

    pub fn cores(&self) -> usize {
        let mut cores: Vec<usize> = self.cpus.iter().map(|cpu| cpu.core).collect();
        cores.sort_unstable();
        cores.dedup();
        cores.len()
    }
}

/// The CPU of each of a disk's queues; `None` unless the disk is a PCI device with MSI.
fn interrupt_cpus(disk: &str) -> Option<Vec<usize>> {
    let device = Path::new("/sys/block").join(disk).join("device").canonicalize().ok()?;
    let numbers = device.ancestors().find_map(|dir| fs::read_dir(dir.join("msi_irqs")).ok())?;
    let cpu = |number: fs::DirEntry| {
        let read = |dir: &str, name| {
            fs::read_to_string(Path::new(dir).join(number.file_name()).join(name)).ok()
        };
        // virtio's interrupt for its configuration and NVMe's for its admin queue complete no I/O.
        let is_idle =
            |name: &String| name.trim().ends_with("-config") || name.trim().ends_with("q0");
        read("/sys/kernel/irq", "actions").filter(|name| !is_idle(name))?;
        read("/proc/irq", "effective_affinity_list")?.trim().parse().ok()
    };
    Some(numbers.flatten().filter_map(cpu).collect())
}
