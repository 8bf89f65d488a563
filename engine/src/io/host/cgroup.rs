//! Reads the memory and CPU limits of this process's cgroups (v1 and v2).

use std::path::{Path, PathBuf};

/// The tightest limits from the process's cgroup up to the root. `None` means unlimited.
#[derive(Copy, Clone, Debug, Default, PartialEq)]
pub struct Quota {
    pub memory_bytes: Option<u64>,
    /// CPU quota in cores: 0.5 is half a core.
    pub cores: Option<f64>,
}

/// cgroup v1 reports "unlimited" as a number close to 2^63.
const V1_UNLIMITED: u64 = 1 << 60;

impl Quota {
    /// Reads the current limits.
    pub fn read() -> Quota {
        let groups = std::fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
        Quota::of(&groups, Path::new("/sys/fs/cgroup"))
    }

    /// `groups` is the content of `/proc/self/cgroup`, `root` the cgroup mount point.
    fn of(groups: &str, root: &Path) -> Quota {
        let mut quota = Quota::default();
        for line in groups.lines() {
            let mut parts = line.splitn(3, ':').skip(1);
            let (Some(controllers), Some(path)) = (parts.next(), parts.next()) else { continue };
            if controllers.is_empty() {
                for group in ancestors(root, path) {
                    quota.lower(v2(&group));
                }
                continue;
            }
            // cgroup v1 mounts controllers separately or together, as in `cpu,cpuacct`.
            let trees = controllers.split(',').chain([controllers]);
            for group in trees.flat_map(|name| ancestors(&root.join(name), path)) {
                quota.lower(v1(&group));
            }
        }
        quota
    }

    fn lower(&mut self, other: Quota) {
        let memory = [self.memory_bytes, other.memory_bytes].into_iter().flatten();
        self.memory_bytes = memory.min();
        self.cores = [self.cores, other.cores].into_iter().flatten().reduce(f64::min);
    }
}

pub fn machine_memory_bytes() -> Option<u64> {
    meminfo_bytes("MemTotal")
}

/// A field of `/proc/meminfo`.
pub(in crate::io) fn meminfo_bytes(field: &str) -> Option<u64> {
    let info = std::fs::read_to_string("/proc/meminfo").ok()?;
    let total = info.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':'))?;
    total.trim().strip_suffix(" kB")?.parse::<u64>().ok().map(|kib| kib << 10)
}

/// The directories of a cgroup and its ancestors. In a container, `path` may be a host path that
/// does not exist; the last entry, the mount point, is then the container's own cgroup.
fn ancestors(tree: &Path, path: &str) -> Vec<PathBuf> {
    let group = tree.join(path.trim_start_matches('/'));
    group.ancestors().take_while(|dir| dir.starts_with(tree)).map(Path::to_path_buf).collect()
}

fn text(group: &Path, name: &str) -> Option<String> {
    std::fs::read_to_string(group.join(name)).ok()
}

fn cores(quota: &str, period: &str) -> Option<f64> {
    let (quota, period): (f64, f64) = (quota.trim().parse().ok()?, period.trim().parse().ok()?);
    (quota > 0.0 && period > 0.0).then(|| quota / period)
}

fn v2(group: &Path) -> Quota {
    // "max" does not parse and means unlimited. The kernel throttles above `memory.high`, so that
    // counts as a limit too.
    let limits = ["memory.max", "memory.high"];
    let limits = limits.iter().filter_map(|name| text(group, name)?.trim().parse::<u64>().ok());
    let cpu = text(group, "cpu.max").unwrap_or_default();
    let (quota, period) = cpu.trim().split_once(' ').unwrap_or_default();
    Quota { memory_bytes: limits.min(), cores: cores(quota, period) }
}

fn v1(group: &Path) -> Quota {
    let limit = text(group, "memory.limit_in_bytes").and_then(|text| text.trim().parse().ok());
    let quota = text(group, "cpu.cfs_quota_us").unwrap_or_default();
    let period = text(group, "cpu.cfs_period_us").unwrap_or_default();
    Quota {
        memory_bytes: limit.filter(|bytes| *bytes < V1_UNLIMITED),
        cores: cores(&quota, &period),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tree(files: &[(&str, &str)]) -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let path = root.path().join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        root
    }

    #[test]
    fn the_least_limit_up_to_the_root_holds() {
        let root = tree(&[
            ("app/memory.max", "max\n"),
            ("app/cpu.max", "max 100000\n"),
            ("app/unit/memory.max", "536870912\n"),
            ("app/unit/memory.high", "268435456\n"),
            ("app/unit/cpu.max", "150000 100000\n"),
            ("app/unit/inner/memory.max", "1073741824\n"),
        ]);
        let quota = Quota::of("0::/app/unit/inner\n", root.path());
        assert_eq!(quota, Quota { memory_bytes: Some(256 << 20), cores: Some(1.5) });
        assert_eq!(Quota::of("0::/app\n", root.path()), Quota::default());
        assert_eq!(Quota::of("nonsense\n7\n", root.path()), Quota::default());
    }

    #[test]
    fn cgroup_v1_is_read_even_with_a_host_path() {
        let root = tree(&[
            ("memory/memory.limit_in_bytes", "268435456\n"),
            ("memory/unit/memory.limit_in_bytes", "9223372036854771712\n"),
            ("cpu,cpuacct/cpu.cfs_quota_us", "50000\n"),
            ("cpu,cpuacct/cpu.cfs_period_us", "100000\n"),
        ]);
        let groups = "4:memory:/docker/0123\n3:cpu,cpuacct:/docker/0123\n2:pids:/\n0::/\n";
        let quota = Quota::of(groups, root.path());
        assert_eq!(quota, Quota { memory_bytes: Some(256 << 20), cores: Some(0.5) });
        let none = tree(&[("cpu/cpu.cfs_quota_us", "-1\n"), ("cpu/cpu.cfs_period_us", "100000\n")]);
        assert_eq!(Quota::of("1:cpu:/\n", none.path()), Quota::default());
    }
}
