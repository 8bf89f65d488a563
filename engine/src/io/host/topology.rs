//! The cores and NUMA nodes of CPUs, and the drives below a directory, from sysfs.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fmt, fs};

use super::mounts;

/// A logical CPU. SMT siblings have the same `core`.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Cpu {
    pub id: usize,
    /// The lowest id among its SMT siblings.
    pub core: usize,
    pub node: usize,
}

impl Cpu {
    /// A CPU that sysfs does not describe counts as a core of its own on node 0.
    pub fn read(id: usize) -> Cpu {
        Cpu::read_below(Path::new("/sys/devices/system/cpu"), id)
    }

    fn read_below(root: &Path, id: usize) -> Cpu {
        let dir = root.join(format!("cpu{id}"));
        let siblings = fs::read_to_string(dir.join("topology/thread_siblings_list")).ok();
        let first = |list: String| list.trim().split([',', '-']).next()?.parse().ok();
        let node = |path: PathBuf| path.file_name()?.to_str()?.strip_prefix("node")?.parse().ok();
        let node = children(&dir).find_map(node).unwrap_or(0);
        Cpu { id, core: siblings.and_then(first).unwrap_or(id), node }
    }
}

/// A set of CPUs in the notation of `taskset -c`.
pub fn cpu_list(cpus: &[usize]) -> String {
    let mut cpus = cpus.to_vec();
    cpus.sort_unstable();
    cpus.dedup();
    let text = |run: &[usize]| match run {
        [first, .., last] => format!("{first}-{last}"),
        _ => run[0].to_string(),
    };
    cpus.chunk_by(|a, b| a + 1 == *b).map(text).collect::<Vec<_>>().join(",")
}

/// Returns the NUMA node, if it is known, of each distinct drive that holds one of the directories.
/// Those need not exist yet. A file system without a block device counts as one drive.
pub fn drive_nodes(dirs: &[PathBuf]) -> Vec<Option<usize>> {
    let (mounts, mut drives) = (mounts::read(), BTreeMap::new());
    for (position, dir) in dirs.iter().enumerate() {
        let dir = std::path::absolute(dir).unwrap_or_default();
        let Some(dir) = dir.ancestors().find_map(|path| path.canonicalize().ok()) else { continue };
        let number = fs::metadata(&dir).map_or(0, |meta| meta.dev());
        // The device number of a btrfs is anonymous, but its source has a real one.
        let source = mounts::containing(&mounts, &dir).and_then(|it| fs::metadata(&it.source).ok());
        let volume = [Some(number), source.map(|meta| meta.rdev())].into_iter().flatten();
        let volume = volume.into_iter().find_map(|number| {
            let (major, minor) = (libc::major(number), libc::minor(number));
            PathBuf::from(format!("/sys/dev/block/{major}:{minor}")).canonicalize().ok()
        });
        for member in volume.map_or_else(|| vec![number.to_string().into()], |it| members_of(&it)) {
            let disk = disk_of(&member).to_path_buf();
            drives.entry(disk).or_insert_with_key(|disk| (position, node_of(disk)));
        }
    }
    let mut drives: Vec<_> = drives.into_values().collect();
    drives.sort_by_key(|(position, _)| *position);
    drives.into_iter().map(|(_, node)| node).collect()
}

/// A disk that holds a volume, or a part of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Drive {
    /// The kernel's name of the whole disk, such as `nvme0n1`.
    pub name: String,
    /// The partition of it that is used, or else `name`.
    pub member: String,
    pub model: Option<String>,
    pub node: Option<usize>,
}

impl fmt::Display for Drive {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.name, self.model.as_deref().unwrap_or("no model name"))
    }
}

/// The drives below a volume's directory in sysfs, in the order of their names. A disk comes twice
/// if two of its partitions are members.
pub fn drives_below(volume: &Path) -> Vec<Drive> {
    let name = |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let drive = |member: PathBuf| {
        let disk = disk_of(&member);
        let model = fs::read_to_string(disk.join("device/model")).unwrap_or_default();
        let model = Some(model.trim().to_string()).filter(|model| !model.is_empty());
        Drive { name: name(disk), member: name(&member), model, node: node_of(disk) }
    };
    let members = volume.canonicalize().map(|volume| members_of(&volume)).unwrap_or_default();
    let mut drives: Vec<Drive> = members.into_iter().map(drive).collect();
    drives.sort_by(|a, b| a.member.cmp(&b.member));
    drives.dedup();
    drives
}

/// Resolves an md or device-mapper volume to the disks and partitions that it consists of.
fn members_of(volume: &Path) -> Vec<PathBuf> {
    let members = children(&disk_of(volume).join("slaves")).filter_map(|it| it.canonicalize().ok());
    let below: Vec<PathBuf> = members.flat_map(|member| members_of(&member)).collect();
    if below.is_empty() { vec![volume.to_path_buf()] } else { below }
}

/// The disk that a partition's directory in sysfs belongs to. Any other volume is its own disk.
pub fn disk_of(volume: &Path) -> &Path {
    volume.parent().filter(|_| volume.join("partition").exists()).unwrap_or(volume)
}

/// The node of the nearest device above a disk that has one. A multipath NVMe namespace lies below
/// its subsystem, which links to the controllers.
fn node_of(disk: &Path) -> Option<usize> {
    let controllers = children(&disk.join("device")).filter(|path| {
        path.file_name().is_some_and(|it| it.as_encoded_bytes().starts_with(b"nvme"))
    });
    let mut devices = disk.ancestors().filter(|it| it.is_absolute()).map(Path::to_path_buf);
    let node = |device: PathBuf| fs::read_to_string(device.join("numa_node")).ok();
    devices.find_map(node).or_else(|| controllers.into_iter().find_map(node))?.trim().parse().ok()
}

fn children(dir: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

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
        assert_eq!(Cpu::read_below(root.path(), 3), Cpu { id: 3, core: 2, node: 0 });
        assert_eq!(Cpu::read_below(root.path(), 70), Cpu { id: 70, core: 6, node: 1 });
        assert_eq!(Cpu::read_below(root.path(), 9), Cpu { id: 9, core: 9, node: 0 });
    }

    #[test]
    fn a_volume_over_a_raid_resolves_to_the_members_and_their_nodes() {
        let root = tempfile::tempdir().unwrap();
        let root = root.path().canonicalize().unwrap();
        let (first, second) = (root.join("pci0/nvme0/nvme0n1"), root.join("subsystem/nvme1n1"));
        for dir in ["dm-0/slaves", "md0/slaves", "pci0/nvme0/nvme0n1/p1", "subsystem/nvme1n1"] {
            fs::create_dir_all(root.join(dir)).unwrap();
        }
        fs::create_dir(root.join("subsystem/nvme1")).unwrap();
        fs::write(first.join("p1/partition"), "1\n").unwrap();
        fs::write(root.join("pci0/numa_node"), "1\n").unwrap();
        fs::write(root.join("subsystem/nvme1/numa_node"), "3\n").unwrap();
        symlink(root.join("subsystem"), second.join("device")).unwrap();
        symlink(root.join("md0"), root.join("dm-0/slaves/md0")).unwrap();
        symlink(first.join("p1"), root.join("md0/slaves/p1")).unwrap();
        symlink(&second, root.join("md0/slaves/nvme1n1")).unwrap();
        fs::write(root.join("subsystem/model"), "Fast 7000   \n").unwrap();

        let drives = drives_below(&root.join("dm-0"));
        let found: Vec<_> =
            drives.iter().map(|it| (it.to_string(), &it.member[..], it.node)).collect();
        let whole = ("nvme1n1 (Fast 7000)".to_string(), "nvme1n1", Some(3));
        assert_eq!(found, [whole, ("nvme0n1 (no model name)".to_string(), "p1", Some(1))]);
        fs::write(root.join("pci0/numa_node"), "-1\n").unwrap();
        assert_eq!(node_of(&first), None);
    }

    #[test]
    fn directories_on_one_file_system_count_its_drives_once() {
        let dir = tempfile::tempdir().unwrap();
        let one = drive_nodes(&[dir.path().to_path_buf()]);
        assert!(!one.is_empty());
        assert_eq!(drive_nodes(&[dir.path().join("new/a"), dir.path().join("b")]), one);
    }
}
