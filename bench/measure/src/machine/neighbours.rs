//! Finds other programs that use storage, by `/proc/<pid>/io`. Only root can see those of other
//! users. The counters do not say which drive was used, so a program's open files decide.

use std::collections::{BTreeSet, HashMap};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::device::{TestDevice, field_of, read_trimmed};

/// Only this many of a program's open files are examined.
const FILES_MAX: usize = 256;

/// The bytes that each other program has written, or read, so far.
#[derive(Clone, Default)]
pub struct Neighbours(HashMap<u32, u64>);

impl Neighbours {
    /// Returns the writers and the readers. Leaves out this process, `servers`, and kernel threads,
    /// which work for the servers.
    pub fn read(servers: &[u32]) -> (Self, Self) {
        let bytes = |entry: fs::DirEntry| {
            let pid: u32 = entry.file_name().to_str()?.parse().ok()?;
            let is_other = pid != std::process::id() && !servers.contains(&pid);
            entry.path().join("exe").read_link().ok().filter(|_| is_other)?;
            let io = fs::read_to_string(entry.path().join("io")).ok()?;
            let counter = |name| Some((pid, field_of(&io, name)?.parse::<u64>().ok()?));
            counter("write_bytes").zip(counter("read_bytes"))
        };
        let all = fs::read_dir("/proc").into_iter().flatten().flatten();
        let (writers, readers) = all.filter_map(bytes).unzip();
        (Self(writers), Self(readers))
    }

    /// The bytes since `earlier`, and the program that has most of them. The count of a process
    /// that ends moves to its parent, so the sum includes short-lived ones.
    pub fn since(&self, earlier: &Self, device: &TestDevice) -> (u64, Option<String>) {
        let grown = |(pid, now): (&u32, &u64)| {
            (now.saturating_sub(*earlier.0.get(pid).unwrap_or(&0)), *pid)
        };
        let (elsewhere, here): (Vec<_>, Vec<_>) = (self.0.iter().map(grown))
            .partition(|(bytes, pid)| *bytes > 0 && uses_only_other_drives(*pid, device));
        let before = earlier.0.values().chain(elsewhere.iter().map(|(bytes, _)| bytes)).sum();
        let bytes = self.0.values().sum::<u64>().saturating_sub(before);
        let name = here.into_iter().max().filter(|_| bytes > 0).and_then(|(_, pid)| {
            let name = read_trimmed(Path::new(&format!("/proc/{pid}/comm")))?;
            Some(format!("'{}' (process {pid})", name.replace(char::is_control, "?")))
        });
        (bytes, name)
    }
}

/// True if a process has files open on other drives, and none on the run's. Its standard streams
/// do not count, because they often lead to a log on another drive than its data.
fn uses_only_other_drives(pid: u32, device: &TestDevice) -> bool {
    let open = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    let open = open.filter(|fd| !["0", "1", "2"].iter().any(|name| fd.file_name() == *name));
    let files = open.take(FILES_MAX).filter_map(|fd| fs::metadata(fd.path()).ok());
    let numbers: BTreeSet<u64> = files.filter(|it| it.is_file()).map(|it| it.dev()).collect();
    let shared: Vec<bool> = numbers.iter().filter_map(|dev| device.shares_drive(*dev)).collect();
    !shared.is_empty() && !shared.contains(&true)
}
