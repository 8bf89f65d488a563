//! Probes a data directory: its file system and device, whether a sync is durable there, and
//! whether O_DIRECT works.

mod bypass;

use std::fs::{File, OpenOptions};
use std::os::fd::AsRawFd;
use std::os::linux::fs::MetadataExt;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use io_uring::{opcode, types};
use serde::Serialize;

use super::ext4;
use crate::io::host::kernel;
use crate::io::host::mounts::{self, Mount};
use crate::io::op::{Errno, check};
use crate::io::sys;
use crate::io::uring::WritePath;
use crate::io::uring::ring::Ring;
use crate::io::uring::setup::{ENTRIES_MIN, RingSize};

/// Alignment that ringlog uses for O_DIRECT, even if the device accepts less.
pub const DIRECT_ALIGN: u32 = 4096;

const MEMORY_FILE_SYSTEMS: [&str; 4] = ["tmpfs", "ramfs", "devtmpfs", "hugetlbfs"];

/// Number of buffered writes in the io_uring test.
const TRIAL_WRITES: u64 = 16;
const TRIAL_BYTES: usize = 4096;

#[derive(Clone, Debug, Serialize)]
pub struct DirFacts {
    pub path: PathBuf,
    pub fs: String,
    pub source: String,
    pub mount_point: PathBuf,
    pub options: Vec<String>,
    /// True if an ext4 has a journal. `None` for other file systems, or if unknown.
    pub has_journal: Option<bool>,
    pub durable: DirCheck,
    pub direct: DirectIo,
    pub inline_writes: InlineWrites,
    /// True for a copy-on-write file system, where zero-fill preallocation gains nothing.
    pub copies_on_write: bool,
    pub device: Option<BlockDevice>,
}

/// A yes or no, with its reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DirCheck {
    pub holds: bool,
    pub why: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DirectIo {
    /// True if O_DIRECT bypasses the page cache here, with ringlog's alignment.
    pub works: bool,
    pub why: String,
    /// Required alignment of buffers and, below, of file offsets, from STATX_DIOALIGN.
    pub memory_align: Option<u32>,
    pub offset_align: Option<u32>,
}

/// Tells whether io_uring runs buffered writes inline or punts them to an io-wq worker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct InlineWrites {
    pub inline: bool,
    pub why: String,
}

/// A block device as described in sysfs. Missing attributes are `None`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct BlockDevice {
    pub name: String,
    pub model: Option<String>,
    pub scheduler: Option<String>,
    pub write_cache: Option<String>,
    pub fua: Option<bool>,
    pub rotational: Option<bool>,
    pub max_sectors_kb: Option<u64>,
    pub max_segments: Option<u64>,
    pub nr_requests: Option<u64>,
    pub logical_block_bytes: Option<u64>,
    pub physical_block_bytes: Option<u64>,
}

impl DirFacts {
    /// Tells whether `--flush-method auto` chooses the journal here. The journal pays off only if
    /// overwrites change no metadata and a sync reaches a device.
    pub fn suits_journal(&self) -> DirCheck {
        let (holds, why) = match self.fs.as_str() {
            _ if !self.durable.holds => (false, "fdatasync is not durable here".to_owned()),
            _ if self.copies_on_write => (false, format!("{} copies on write", self.fs)),
            fs if fs == "xfs" || ext4::is_ext4(fs) => (true, format!("{fs} overwrites in place")),
            fs => (false, format!("the journal was not measured on {fs}")),
        };
        DirCheck { holds, why }
    }

    /// True if a power cut is certain to lose the synced data in `dir`. Elsewhere, a `durable` that
    /// does not hold only lacks a guarantee. This writes nothing, so it works on a full disk too.
    pub fn is_volatile(dir: &Path) -> bool {
        let (mounts, path) = (mounts::read(), dir.canonicalize().unwrap_or_default());
        mounts::containing(&mounts, &path).is_some_and(|mount| {
            MEMORY_FILE_SYSTEMS.contains(&mount.fs.as_str()) || is_volatile_overlay(mount)
        })
    }

    /// Tells whether reads with RWF_DONTCACHE work here, which `--cold-reads dontcache` needs.
    pub fn reads_uncached(&self) -> DirCheck {
        bypass::dontcache(&self.path, &self.fs)
    }

    /// Probes `dir`, which must exist, with temporary files that are unlinked once open.
    pub fn probe(dir: &Path) -> Result<DirFacts, Errno> {
        let path = dir.canonicalize().map_err(sys::errno_of)?;
        let meta = std::fs::metadata(&path).map_err(sys::errno_of)?;
        let mounts = mounts::read();
        let unknown = Mount { point: "/".into(), fs: "unknown".into(), ..Mount::default() };
        let mount = mounts::containing(&mounts, &path).cloned().unwrap_or(unknown);
        let has_journal = ext4::has_journal(&mount.fs, meta.st_dev());
        let forgets_lengths =
            has_journal == Some(false) && !ext4::syncs_lengths_without(&kernel::release());
        Ok(DirFacts {
            has_journal,
            durable: durable(&mount, forgets_lengths),
            direct: bypass::direct(&path, &mount),
            inline_writes: inline_writes(&path, &mount.fs),
            copies_on_write: ["btrfs", "zfs", "bcachefs"].contains(&mount.fs.as_str()),
            device: device_of(meta.st_dev(), &mount.source),
            path,
            options: mount.all_options(),
            fs: mount.fs,
            source: mount.source,
            mount_point: mount.point,
        })
    }

    /// The mechanism that the io_uring engine should use for buffered writes here.
    pub fn write_path(&self) -> WritePath {
        if self.inline_writes.inline { WritePath::Ring } else { WritePath::Direct }
    }
}

/// Newer kernels show an overlay's option `volatile` as `fsync=volatile`.
fn is_volatile_overlay(mount: &Mount) -> bool {
    let is_volatile = |option: &String| option == "volatile" || option == "fsync=volatile";
    mount.fs == "overlay" && mount.all_options().iter().any(is_volatile)
}

/// Tells whether synced data survives a power cut. `forgets_lengths` marks an ext4 without a
/// journal on a kernel whose fdatasync(2) may skip the file length.
fn durable(mount: &Mount, forgets_lengths: bool) -> DirCheck {
    let no = |why: String| DirCheck { holds: false, why };
    let has = |option: &str| mount.all_options().iter().any(|known| known == option);
    let fs = mount.fs.as_str();
    match fs {
        _ if MEMORY_FILE_SYSTEMS.contains(&fs) => {
            no(format!("{fs} keeps files in memory: a power cut or restart loses all of them"))
        }
        _ if is_volatile_overlay(mount) => {
            no("overlay is mounted with 'volatile': it ignores fdatasync".to_string())
        }
        "nfs" | "nfs4" | "cifs" | "smb3" | "smbfs" | "ceph" | "9p" | "afs" | "glusterfs"
        | "virtiofs" | "fuseblk" => no(format!(
            "{fs} is a network or shared file system: whether fdatasync reaches a disk depends \
             on its server"
        )),
        _ if fs == "fuse" || fs.starts_with("fuse.") => {
            no(format!("{fs} runs in user space: whether fdatasync works depends on its daemon"))
        }
        _ if has("nobarrier") || has("barrier=0") => {
            no("mounted without barriers: the device's cache is never flushed".to_string())
        }
        _ if has("ro") => no("mounted read-only".to_string()),
        _ if forgets_lengths => no(format!(
            "this {fs} has no journal, and before Linux 7.0 (6.18.21, 6.12.80, 6.6.131) fdatasync \
             may not persist the length of a file"
        )),
        "overlay" => DirCheck {
            holds: true,
            why: "if flushes of the upper file system reach the disk".to_string(),
        },
        "unknown" => no("/proc/self/mountinfo does not say which file system this is".to_string()),
        _ => DirCheck { holds: true, why: format!("{fs} flushes the device's cache") },
    }
}

/// Name prefix of temporary files. One stays behind only if the process dies before unlinking it.
const TRIAL: &str = ".ringlog-probe-";

/// A unique name for a temporary file.
pub(super) fn trial_path(dir: &Path) -> PathBuf {
    dir.join(format!("{TRIAL}{}-{}", std::process::id(), sys::now().0))
}

/// Removes the temporary files of dead processes. Call this before creating any in `dir`.
pub fn remove_leftovers(dir: &Path) {
    for entry in std::fs::read_dir(dir).into_iter().flatten().flatten() {
        let name = entry.file_name();
        let Some(pid) = name.to_str().and_then(pid_of) else { continue };
        let runs = pid != std::process::id() && Path::new(&format!("/proc/{pid}")).exists();
        let is_file = entry.file_type().is_ok_and(|kind| kind.is_file());
        if is_file && !runs {
            // A leftover file does no harm.
            let _ = std::fs::remove_file(entry.path());
        }
    }
}

/// The pid in the name of a temporary file.
fn pid_of(name: &str) -> Option<u32> {
    let (pid, at) = name.strip_prefix(TRIAL)?.split_once('-')?;
    at.parse::<u64>().ok().and(pid.parse().ok())
}

/// Creates an unlinked temporary file in `dir`.
pub(crate) fn trial_file(dir: &Path, flags: i32) -> Result<File, Errno> {
    let path = trial_path(dir);
    let opened =
        OpenOptions::new().read(true).write(true).create_new(true).custom_flags(flags).open(&path);
    // open(2) creates the file even if it then rejects O_DIRECT, so always unlink.
    let removed = std::fs::remove_file(&path);
    let file = opened.map_err(sys::errno_of)?;
    removed.map_err(sys::errno_of)?;
    Ok(file)
}

/// Submits some writes and checks whether an io-wq worker appears. On XFS a worker proves nothing:
/// it handles the first write after each mtime change.
fn inline_writes(dir: &Path, fs: &str) -> InlineWrites {
    let by_name = ["xfs", "btrfs"].contains(&fs);
    let verdict = |inline, why: &str| InlineWrites { inline, why: why.to_string() };
    let dir = dir.to_path_buf();
    // Uses a new thread, because io-wq workers are named after the submitting thread.
    let tried = std::thread::scope(|scope| scope.spawn(|| try_inline(&dir)).join());
    match (tried, by_name) {
        (Ok(Ok(false)), _) => verdict(true, "tested: io_uring needed no worker thread"),
        (Ok(Ok(true)), true) => verdict(true, "known: only mtime updates need a worker thread"),
        (Ok(Ok(true)), false) => verdict(false, "tested: io_uring needs a worker thread"),
        (_, true) => verdict(true, "not tested; this file system needs no worker thread"),
        (_, false) => verdict(false, "not tested; this file system may need a worker thread"),
    }
}

/// Writes through a ring of the calling thread. Returns true if an io-wq worker appeared.
fn try_inline(dir: &Path) -> Result<bool, Errno> {
    let file = trial_file(dir, 0)?;
    let mut ring =
        Ring::new(RingSize::of(ENTRIES_MIN), 0, [1, 1]).map_err(|_| Errno(libc::ENOSYS))?;
    let bytes = vec![0u8; TRIAL_BYTES];
    let mut completions = Vec::new();
    for index in 0..TRIAL_WRITES {
        let fd = types::Fd(file.as_raw_fd());
        let entry = opcode::Write::new(fd, bytes.as_ptr(), TRIAL_BYTES as u32)
            .offset(index * TRIAL_BYTES as u64)
            .build();
        // SAFETY: `bytes` stays in place until the loop below has seen the CQE, and is leaked if
        // the ring fails.
        assert!(unsafe { ring.push(&entry) }, "an empty queue has room");
        while completions.is_empty() {
            if let Err(errno) = ring.enter(1, None) {
                std::mem::forget(bytes);
                return Err(errno);
            }
            ring.take(&mut completions);
        }
        check(completions.remove(0).result)?;
    }
    Ok(has_worker())
}

/// The thread name of this thread's io-wq workers.
fn worker_name() -> String {
    // SAFETY: gettid(2) takes no pointers and cannot fail.
    format!("iou-wrk-{}", unsafe { libc::gettid() })
}

fn has_worker() -> bool {
    let name = worker_name();
    let tasks = std::fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
    tasks
        .filter_map(|task| std::fs::read_to_string(task.path().join("comm")).ok())
        .any(|comm| comm.trim_end() == name)
}

/// Finds the disk by device number, or by the mount source if the file system has an anonymous
/// device number (btrfs, overlay).
fn device_of(number: u64, source: &str) -> Option<BlockDevice> {
    let of_source = || std::fs::metadata(source).ok().map(|meta| meta.st_rdev());
    [Some(number), of_source()].into_iter().flatten().find_map(|number| {
        let (major, minor) = (libc::major(number), libc::minor(number));
        let at = PathBuf::from(format!("/sys/dev/block/{major}:{minor}")).canonicalize().ok()?;
        // A partition uses the queue of its disk.
        let disk = [Some(at.as_path()), at.parent()]
            .into_iter()
            .flatten()
            .find(|dir| dir.join("queue").is_dir())?;
        Some(read_device(disk))
    })
}

fn read_device(disk: &Path) -> BlockDevice {
    let text = |name: &str| {
        let text = std::fs::read_to_string(disk.join(name)).ok()?;
        Some(text.trim().to_string()).filter(|text| !text.is_empty())
    };
    let number = |name: &str| text(name)?.parse().ok();
    let flag = |name: &str| text(name).map(|text| text == "1");
    BlockDevice {
        name: disk.file_name().unwrap_or_default().to_string_lossy().into_owned(),
        model: text("device/model"),
        scheduler: text("queue/scheduler").map(|all| active_scheduler(&all).to_string()),
        write_cache: text("queue/write_cache"),
        fua: flag("queue/fua"),
        rotational: flag("queue/rotational"),
        max_sectors_kb: number("queue/max_sectors_kb"),
        max_segments: number("queue/max_segments"),
        nr_requests: number("queue/nr_requests"),
        logical_block_bytes: number("queue/logical_block_size"),
        physical_block_bytes: number("queue/physical_block_size"),
    }
}

/// Extracts `mq-deadline` from `none [mq-deadline] kyber`.
fn active_scheduler(all: &str) -> &str {
    all.split_once('[').and_then(|(_, rest)| rest.split_once(']')).map_or(all, |(name, _)| name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::needs;

    fn mount(fs: &str, options: &[&str]) -> Mount {
        Mount { fs: fs.to_string(), options: options.join(","), ..Mount::default() }
    }

    #[test]
    fn durable_is_denied_where_a_flush_reaches_no_disk() {
        for (fs, options, holds) in [
            ("ext4", &["rw"][..], true),
            ("xfs", &["rw", "noatime"], true),
            ("ext4", &["rw", "nobarrier"], false),
            ("ext4", &["rw", "barrier=0"], false),
            ("ext4", &["ro"], false),
            ("tmpfs", &["rw"], false),
            ("overlay", &["rw"], true),
            ("overlay", &["rw", "volatile"], false),
            ("overlay", &["rw", "fsync=volatile"], false),
            ("nfs4", &["rw"], false),
            ("fuse.sshfs", &["rw"], false),
            ("unknown", &[], false),
        ] {
            assert_eq!(durable(&mount(fs, options), false).holds, holds, "{fs} {options:?}");
        }
        assert!(!durable(&mount("ext4", &["rw"]), true).holds, "no journal, an older kernel");
    }

    #[test]
    fn the_active_scheduler_stands_in_brackets() {
        assert_eq!(active_scheduler("none [mq-deadline] kyber"), "mq-deadline");
        assert_eq!(active_scheduler("none"), "none");
    }

    #[test]
    fn a_directory_is_looked_at_without_a_trace() {
        let dir = tempfile::tempdir().unwrap();
        let facts = DirFacts::probe(dir.path()).unwrap();
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
        assert!(facts.path.starts_with(&facts.mount_point));
        // /dev/shm is a tmpfs wherever it exists, so nothing there survives a power cut.
        if let Some(tmpfs) = needs::tmpfs_dir() {
            let facts = DirFacts::probe(tmpfs.path()).unwrap();
            assert_eq!((facts.fs.as_str(), facts.durable.holds), ("tmpfs", false));
        }
        assert_eq!(DirFacts::probe(&dir.path().join("no")).unwrap_err(), Errno::ENOENT);
    }
}
