//! The block device under test: its identity, its counters and its current sync latency.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt, FileTypeExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use ringlog_engine::io::host::mounts::{self, Mount};
use ringlog_engine::io::host::topology::{Drive, disk_of, drives_below};

use crate::stats::median;
use crate::sys;

/// The unit of `/proc/diskstats`, which does not depend on the device's own sector size.
const SECTOR_BYTES: u64 = 512;

/// Number of syncs whose median is the disk's current sync latency.
const PROBE_FLUSHES: usize = 12;
const PROBE_BLOCK: usize = 4096;
const PROBE_BLOCKS: u64 = 64;

/// File systems on which results say nothing about a local disk.
const NOT_A_DISK: [&str; 14] = [
    "tmpfs",
    "ramfs",
    "overlay",
    "nfs",
    "nfs4",
    "cifs",
    "smb3",
    "9p",
    "virtiofs",
    "ceph",
    "fuse",
    "fuseblk",
    "afs",
    "glusterfs",
];

fn is_disk(fs: &str) -> bool {
    !NOT_A_DISK.contains(&fs) && !fs.starts_with("fuse.") && !fs.is_empty()
}

/// Counters of a block device since boot, except that `in_flight` is a gauge.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct DiskCounters {
    pub reads: u64,
    pub read_bytes: u64,
    pub writes: u64,
    pub written_bytes: u64,
    /// The time of all writes together, with their wait in the queue.
    pub write_ms: u64,
    pub in_flight: u64,
    pub busy_ms: u64,
    pub flushes: u64,
}

impl DiskCounters {
    /// The sum over several drives, so that a mirror's bytes count twice. `busy_ms` is their mean.
    fn together(all: &[Self]) -> Option<Self> {
        let sum = |of: fn(&Self) -> u64| all.iter().map(of).fold(0, u64::saturating_add);
        Some(Self {
            reads: sum(|it| it.reads),
            read_bytes: sum(|it| it.read_bytes),
            writes: sum(|it| it.writes),
            written_bytes: sum(|it| it.written_bytes),
            write_ms: sum(|it| it.write_ms),
            in_flight: sum(|it| it.in_flight),
            busy_ms: sum(|it| it.busy_ms).checked_div(all.len() as u64)?,
            flushes: sum(|it| it.flushes),
        })
    }

    /// The difference to `earlier`; `in_flight` keeps its current value.
    pub fn since(&self, earlier: &Self) -> Self {
        Self {
            reads: self.reads.saturating_sub(earlier.reads),
            read_bytes: self.read_bytes.saturating_sub(earlier.read_bytes),
            writes: self.writes.saturating_sub(earlier.writes),
            written_bytes: self.written_bytes.saturating_sub(earlier.written_bytes),
            write_ms: self.write_ms.saturating_sub(earlier.write_ms),
            in_flight: self.in_flight,
            busy_ms: self.busy_ms.saturating_sub(earlier.busy_ms),
            flushes: self.flushes.saturating_sub(earlier.flushes),
        }
    }
}

/// The counters of device `name` in the text of `/proc/diskstats`. Those that an old kernel lacks
/// are 0.
pub fn parse_diskstats(text: &str, name: &str) -> Option<DiskCounters> {
    let line = text.lines().find(|line| line.split_whitespace().nth(2) == Some(name))?;
    let numbers: Vec<u64> =
        line.split_whitespace().skip(3).map(|word| word.parse().unwrap_or(0)).collect();
    let at = |index: usize| numbers.get(index).copied().unwrap_or(0);
    (numbers.len() >= 11).then(|| DiskCounters {
        reads: at(0),
        read_bytes: at(2).saturating_mul(SECTOR_BYTES),
        writes: at(4),
        written_bytes: at(6).saturating_mul(SECTOR_BYTES),
        write_ms: at(7),
        in_flight: at(8),
        busy_ms: at(9),
        flushes: at(15),
    })
}

pub fn meminfo_bytes(meminfo: &str, key: &str) -> Option<u64> {
    field_of(meminfo, key)?.split_whitespace().next()?.parse::<u64>().ok()?.checked_mul(1024)
}

/// The bytes that can be spread evenly over these directories until one of their file systems is
/// full.
pub fn free_bytes(dirs: &[PathBuf]) -> u64 {
    let number = |dir: &PathBuf| fs::metadata(dir).map(|it| it.dev()).ok();
    let free = |dir: &PathBuf| {
        let sharers = dirs.iter().filter(|other| number(other) == number(dir)).count();
        sys::free_bytes(dir).unwrap_or(0) / sharers as u64
    };
    dirs.iter().map(free).min().unwrap_or(0) * dirs.len() as u64
}

/// The directories of a run, and all drives below them.
pub struct TestDevice {
    pub dirs: Vec<PathBuf>,
    /// For each directory, such as "vda" or "md0 over nvme0n1, nvme1n1".
    pub names: Vec<String>,
    /// The mount of the first directory that is not on a disk, or else of the first one.
    pub mount: Option<Mount>,
    /// Kernel name of the first whole disk (`nvme0n1`, `md0`); `None` if there is no disk.
    pub disk: Option<String>,
    /// The disks, or the members of an md or LVM volume. Their counters are read.
    pub drives: Vec<Drive>,
    /// False if a write has left the drives' counters unchanged, as with `queue/iostats` at 0.
    has_counters: bool,
    flush_probe: FlushProbe,
}

impl TestDevice {
    pub fn open(dirs: &[PathBuf]) -> io::Result<Self> {
        let dirs = dirs.iter().map(|dir| dir.canonicalize()).collect::<io::Result<Vec<_>>>()?;
        let flush_probe = FlushProbe::create(&dirs[0].join("flush_probe"))?;
        let (names, mount, disk, drives) = Default::default();
        let has_counters = true;
        let mut device =
            Self { dirs: dirs.clone(), names, mount, disk, drives, has_counters, flush_probe };
        for dir in &dirs {
            let mount = mounts::containing(&mounts::read(), dir).cloned();
            let number = device_number(dir.metadata()?.dev());
            let (disk, volume) = find_block_device(&number, mount.as_ref());
            let volume = volume.map(|name| Path::new("/sys/class/block").join(name));
            let mut drives = volume.as_deref().map(drives_below).unwrap_or_default();
            let below: Vec<&str> = drives.iter().map(|drive| drive.name.as_str()).collect();
            device.names.push(match &disk {
                Some(disk) if below != [disk] => format!("{disk} over {}", below.join(", ")),
                _ => disk.clone().unwrap_or("none".into()),
            });
            drives.retain(|drive| !device.drives.contains(drive));
            device.drives.extend(drives);
            device.disk = device.disk.or(disk);
            if device.mount.is_none() || mount.as_ref().is_some_and(|it| !is_disk(&it.fs)) {
                device.mount = mount;
            }
        }
        let before = device.counters();
        device.flush_probe.overwrite()?;
        // A first directory in memory says nothing about the drives of the others.
        device.has_counters = device.counters() != before || device.names[0] == "none";
        Ok(device)
    }

    pub fn dir(&self) -> &Path {
        &self.dirs[0]
    }

    pub fn is_disk(&self) -> bool {
        self.mount.as_ref().is_some_and(|mount| is_disk(&mount.fs))
    }

    pub fn counters(&self) -> Option<DiskCounters> {
        let text = fs::read_to_string("/proc/diskstats").ok().filter(|_| self.has_counters)?;
        let of = |drive: &Drive| {
            // The kernel counts flushes only for whole disks.
            let flushes = parse_diskstats(&text, &drive.name)?.flushes;
            Some(DiskCounters { flushes, ..parse_diskstats(&text, &drive.member)? })
        };
        DiskCounters::together(&self.drives.iter().map(of).collect::<Option<Vec<_>>>()?)
    }

    /// Tells whether the file system with this device number shares a drive with the run. Returns
    /// `None` if no block device has that number.
    pub fn shares_drive(&self, dev: u64) -> Option<bool> {
        let volume = block_names(Path::new("/sys/dev/block"), &device_number(dev)).1?;
        let below = drives_below(&Path::new("/sys/class/block").join(volume));
        Some(below.iter().any(|one| self.drives.iter().any(|own| own.name == one.name)))
    }

    /// The devices of all directories, each once.
    pub fn name(&self) -> Option<String> {
        let names: BTreeSet<&str> = self.names.iter().map(String::as_str).collect();
        self.disk.is_some().then(|| Vec::from_iter(names).join(" and "))
    }

    /// The bytes of all drives together.
    pub fn capacity(&self) -> Option<u64> {
        let size = |drive: &Drive| Path::new("/sys/block").join(&drive.name).join("size");
        let sectors = self.drives.iter().map(|it| read_trimmed(&size(it))?.parse::<u64>().ok());
        Some(sectors.sum::<Option<u64>>()? * SECTOR_BYTES).filter(|bytes| *bytes > 0)
    }

    /// Lists a fact of each drive; `None` if none of them has it.
    pub fn of_each_drive(&self, fact: impl Fn(&Drive) -> Option<String>) -> Option<String> {
        let facts: Vec<Option<String>> = self.drives.iter().map(fact).collect();
        let known: Vec<&str> = facts.iter().map(|it| it.as_deref().unwrap_or("unknown")).collect();
        facts.iter().any(Option::is_some).then(|| known.join(", "))
    }

    pub fn syncfs(&self) -> io::Result<()> {
        self.dirs.iter().try_for_each(|dir| Ok(rustix::fs::syncfs(File::open(dir)?)?))
    }

    /// Evicts the clean pages of earlier trials' files from the page cache.
    pub fn evict_pages(&self) -> io::Result<()> {
        self.dirs.iter().try_for_each(|dir| evict_pages(dir))
    }

    /// Median latency of a small write and its fdatasync, in microseconds.
    pub fn flush_us(&mut self) -> io::Result<f64> {
        self.flush_probe.median_us()
    }

    /// The SMART logs of the NVMe drives, by their names. Reading them needs nvme-cli and root.
    pub fn smart(&self) -> BTreeMap<String, SmartReading> {
        let drives = self.drives.iter().filter(|drive| drive.name.starts_with("nvme"));
        drives.filter_map(|drive| Some((drive.name.clone(), smart_of(&drive.name)?))).collect()
    }

    /// Reads a file of the disk's sysfs directory, such as `queue/fua`.
    pub fn disk_fact(&self, name: &str) -> Option<String> {
        read_trimmed(&Path::new("/sys/block").join(self.disk.as_deref()?).join(name))
    }
}

/// A drive's temperature in degrees Celsius, and the bytes ever written to it.
pub type SmartReading = (f64, f64);

fn smart_of(disk: &str) -> Option<SmartReading> {
    let args = ["smart-log", "--output-format=json", &format!("/dev/{disk}")];
    let output = std::process::Command::new("nvme").args(args).output().ok()?;
    let log: serde_json::Value = serde_json::from_slice(&output.stdout).ok()?;
    // Some versions of nvme-cli print large counters as text. A data unit is 1,000 sectors.
    let number = |key: &str| log[key].to_string().replace(['"', ','], "").parse::<f64>().ok();
    Some((number("temperature")? - 273.0, number("data_units_written")? * 512e3))
}

fn evict_pages(dir: &Path) -> io::Result<()> {
    for found in fs::read_dir(dir)? {
        let path = found?.path();
        // A server may have renamed or deleted a file in the meantime.
        if path.is_dir() {
            evict_pages(&path)?;
        } else if let Ok(file) = File::open(&path) {
            sys::drop_cache(&file)?;
        }
    }
    Ok(())
}

/// The trimmed content of a small kernel file; `None` if it is empty or missing.
pub fn read_trimmed(path: &Path) -> Option<String> {
    let text = fs::read_to_string(path).ok()?;
    let text = text.trim();
    (!text.is_empty()).then(|| text.to_string())
}

/// Formats a device number as sysfs and `mountinfo` do: "259:0".
fn device_number(dev: u64) -> String {
    format!("{}:{}", libc::major(dev), libc::minor(dev))
}

/// Names of the whole disk and of the volume below a file system. btrfs and some others give their
/// files an anonymous device number, and then the source of the mount leads to the device.
fn find_block_device(major_minor: &str, mount: Option<&Mount>) -> (Option<String>, Option<String>) {
    // The source of a tmpfs or an overlay is free text, which may look like a device.
    let source = mount.filter(|it| is_disk(&it.fs)).and_then(|it| fs::metadata(&it.source).ok());
    let source = source.filter(|source| source.file_type().is_block_device());
    let numbers =
        [Some(major_minor.to_string()), source.map(|source| device_number(source.rdev()))];
    let names = |number: String| block_names(Path::new("/sys/dev/block"), &number);
    numbers.into_iter().flatten().map(names).find(|(disk, _)| disk.is_some()).unwrap_or_default()
}

/// Names of the whole disk and of the volume `major_minor`, from the links in `/sys/dev/block`.
fn block_names(by_number: &Path, major_minor: &str) -> (Option<String>, Option<String>) {
    let Ok(real) = by_number.join(major_minor).canonicalize() else { return (None, None) };
    let name = |path: &Path| path.file_name().map(|name| name.to_string_lossy().into_owned());
    (name(disk_of(&real)), name(&real))
}

/// Measures the disk's sync latency with small writes to one file.
struct FlushProbe {
    file: File,
    next: u64,
}

impl FlushProbe {
    fn create(path: &Path) -> io::Result<Self> {
        let file = OpenOptions::new().write(true).create(true).truncate(true).open(path)?;
        // One large write would get one large folio, and the kernel would charge all of it to
        // `--max-write` for each overwrite.
        for block in 0..PROBE_BLOCKS {
            file.write_all_at(&[0x5a; PROBE_BLOCK], block * PROBE_BLOCK as u64)?;
        }
        file.sync_all()?;
        Ok(Self { file, next: 0 })
    }

    /// The median time of [`PROBE_FLUSHES`] overwrites of 4 KiB, each with its own fdatasync.
    fn median_us(&mut self) -> io::Result<f64> {
        let took = (0..PROBE_FLUSHES).map(|_| Ok(self.overwrite()?.as_secs_f64() * 1e6));
        Ok(median(&mut took.collect::<io::Result<Vec<_>>>()?).unwrap_or(0.0))
    }

    fn overwrite(&mut self) -> io::Result<Duration> {
        let pos = (self.next % PROBE_BLOCKS) * PROBE_BLOCK as u64;
        self.next += 1;
        let start = Instant::now();
        self.file.write_all_at(&[0x5a; PROBE_BLOCK], pos)?;
        self.file.sync_data().map(|()| start.elapsed())
    }
}

/// The value of the line `key: value` in a text of such lines.
pub fn field_of(text: &str, key: &str) -> Option<String> {
    let value =
        text.lines().find_map(|line| line.strip_prefix(key)?.trim_start().strip_prefix(':'))?;
    Some(value.trim().to_string()).filter(|value| !value.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::needs;

    fn find_mount(mountinfo: &str, path: &str) -> Option<Mount> {
        mounts::containing(&mounts::parse(mountinfo), Path::new(path)).cloned()
    }

    #[test]
    fn diskstats_of_new_and_old_kernels() {
        let text = " 254 0 vda 10 1 200 3 20 2 400 5 1 60 70 8 9 10 11 12 13\n\
                    \u{20}254 1 vda1 1 1 8 3 2 2 16 5 0 6 7\n  8 0 sda 1 2\n";
        let new = parse_diskstats(text, "vda").unwrap();
        assert_eq!((new.reads, new.read_bytes, new.writes), (10, 200 * 512, 20));
        assert_eq!((new.written_bytes, new.in_flight, new.busy_ms), (400 * 512, 1, 60));
        assert_eq!(new.flushes, 12);
        assert_eq!(parse_diskstats(text, "vda1").unwrap().flushes, 0);
        assert_eq!(parse_diskstats(text, "sda"), None);
        assert_eq!(parse_diskstats("", "vda"), None);
        assert_eq!(parse_diskstats("garbage\n\n 1 2\n", "vda"), None);
    }

    #[test]
    fn the_writes_of_a_mirror_count_twice() {
        let one = DiskCounters { written_bytes: 4096, busy_ms: 10, ..DiskCounters::default() };
        let both = DiskCounters::together(&[one, one]).unwrap();
        assert_eq!((both.written_bytes, both.busy_ms), (8192, 10));
        assert_eq!(DiskCounters::together(&[]), None);
    }

    #[test]
    fn the_deepest_mount_wins_and_odd_lines_are_passed_over() {
        let info = "22 1 254:0 / / rw,relatime shared:1 - ext4 /dev/vda rw,discard\n\
                    junk\n\
                    30 22 0:40 / /tmp rw - tmpfs none rw,size=1g\n\
                    31 22 8:1 / /tmp/deep rw - xfs /dev/sda1 rw\n";
        let root = find_mount(info, "/data/x").unwrap();
        assert_eq!((root.fs.as_str(), root.options.as_str()), ("ext4", "rw,relatime"));
        assert_eq!(root.super_options, "rw,discard");
        assert!(is_disk(&root.fs));
        let tmp = find_mount(info, "/tmp/y").unwrap();
        assert_eq!(tmp.fs, "tmpfs");
        assert!(!is_disk(&tmp.fs));
        assert_eq!(find_mount(info, "/tmp/deep/z").unwrap().fs, "xfs");
        assert_eq!(find_mount("", "/"), None);
    }

    #[test]
    fn the_device_below_an_anonymous_number_is_found_by_the_source_of_the_mount() {
        let names = fs::read_dir("/sys/block").into_iter().flatten().flatten();
        let mut names = names.map(|entry| entry.file_name().to_string_lossy().into_owned());
        // A container may have no device nodes.
        let Some(name) = names.find(|name| Path::new("/dev").join(name).exists()) else {
            return needs::skip("block_device", "/dev has none");
        };
        let found = |fs: &str, source: &str| {
            let info = format!("30 22 0:40 / /data rw - {fs} {source} rw\n");
            find_block_device("0:41", find_mount(&info, "/data/x").as_ref()).1
        };
        assert_eq!(found("btrfs", &format!("/dev/{name}")), Some(name.clone()));
        assert_eq!(found("tmpfs", &format!("/dev/{name}")), None);
        assert_eq!(found("btrfs", "/dev/null"), None);
    }

    #[test]
    fn network_and_memory_file_systems_get_no_verdict() {
        assert!(is_disk("ext4") && is_disk("xfs") && is_disk("btrfs"));
        assert!(!is_disk("overlay") && !is_disk("nfs4") && !is_disk("fuse.sshfs") && !is_disk(""));
    }
}
