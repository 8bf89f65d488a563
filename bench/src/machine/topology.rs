//! The CPUs that this process may use: their cores, their NUMA nodes, and the cgroup's CPU quota.

use std::fs;
use std::path::Path;

use super::device::read_trimmed;

/// A logical CPU. SMT siblings have the same `core`.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Cpu {
    pub id: usize,
    /// The lowest id among its SMT siblings.
    pub core: usize,
    pub node: usize,
}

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
    /// A CPU that sysfs does not describe counts as a core of its own on node 0.
    pub fn read(allowed: &[usize], drive_node: Option<usize>) -> Self {
        let root = Path::new("/sys/devices/system/cpu");
        // The standard library takes the lower of the affinity mask and the cgroup's quota.
        let parallelism = std::thread::available_parallelism().map(usize::from).ok();
        Self {
            cpus: allowed.iter().map(|&id| read_cpu(root, id)).collect(),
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

fn read_cpu(root: &Path, id: usize) -> Cpu {
    let dir = root.join(format!("cpu{id}"));
    let siblings = read_trimmed(&dir.join("topology/thread_siblings_list"));
    let first = |list: String| list.split([',', '-']).next()?.parse().ok();
    let node = |entry: fs::DirEntry| entry.file_name().to_str()?.strip_prefix("node")?.parse().ok();
    let node = fs::read_dir(&dir).into_iter().flatten().flatten().find_map(node);
    Cpu { id, core: siblings.and_then(first).unwrap_or(id), node: node.unwrap_or(0) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn siblings_and_nodes_are_read_in_both_list_forms() {
        let root = tempfile::tempdir().unwrap();
        for (id, siblings, node) in [(3, "2-3", 0), (70, "6,70", 1)] {
            let dir = root.path().join(format!("cpu{id}"));
            fs::create_dir_all(dir.join("topology")).unwrap();
            fs::create_dir(dir.join(format!("node{node}"))).unwrap();
            fs::write(dir.join("topology/thread_siblings_list"), format!("{siblings}\n")).unwrap();
        }
        assert_eq!(read_cpu(root.path(), 3), Cpu { id: 3, core: 2, node: 0 });
        assert_eq!(read_cpu(root.path(), 70), Cpu { id: 70, core: 6, node: 1 });
        assert_eq!(read_cpu(root.path(), 9), Cpu { id: 9, core: 9, node: 0 });
    }
}
