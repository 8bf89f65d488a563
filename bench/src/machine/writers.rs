//! Finds other programs that write to storage, by the `write_bytes` of `/proc/<pid>/io`. Only root
//! can see those of other users, and the counter does not say which device was written.

use std::collections::HashMap;
use std::fs;
use std::path::Path;

use super::device::read_trimmed;
use super::meter::process_io;

/// The bytes that each other program has written so far.
#[derive(Clone, Default)]
pub struct OtherWriters(HashMap<u32, u64>);

impl OtherWriters {
    /// Leaves out this process, `servers`, and kernel threads, which write for the servers.
    pub fn read(servers: &[u32]) -> Self {
        let written = |entry: fs::DirEntry| {
            let pid: u32 = entry.file_name().to_str()?.parse().ok()?;
            let is_other = pid != std::process::id() && !servers.contains(&pid);
            entry.path().join("exe").read_link().ok().filter(|_| is_other)?;
            Some((pid, process_io(&pid.to_string(), "write_bytes")?))
        };
        Self(fs::read_dir("/proc").into_iter().flatten().flatten().filter_map(written).collect())
    }

    /// The bytes written since `earlier`, and the program that wrote most of them. The count of a
    /// process that ends moves to its parent, so the sum includes short-lived ones.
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
