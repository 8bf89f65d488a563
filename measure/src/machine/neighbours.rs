//! Finds other programs that use storage, by `/proc/<pid>/io`. Only root can see those of other
//! users, and the counters do not say which device was used.

use std::collections::HashMap;
use std::fs;
use std::path::Path;

use super::device::{field_of, read_trimmed};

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
    pub fn since(&self, earlier: &Self) -> (u64, Option<String>) {
        let bytes = self.0.values().sum::<u64>().saturating_sub(earlier.0.values().sum());
        let grown = |(pid, now): (&u32, &u64)| {
            (now.saturating_sub(*earlier.0.get(pid).unwrap_or(&0)), *pid)
        };
        let name = self.0.iter().map(grown).max().filter(|_| bytes > 0).and_then(|(_, pid)| {
            let name = read_trimmed(Path::new(&format!("/proc/{pid}/comm")))?;
            Some(format!("'{}' (process {pid})", name.replace(char::is_control, "?")))
        });
        (bytes, name)
    }
}
