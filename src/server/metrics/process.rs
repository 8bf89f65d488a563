//! The `process_*` metrics that Prometheus's client libraries have, from `/proc/self`. A value that
//! cannot be read is left out.

use std::fs;
use std::time::{SystemTime, UNIX_EPOCH};

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;

use super::family::gauge;
use crate::io::host::kernel;

/// `USER_HZ`, the unit of CPU time in `/proc`. It is part of Linux's ABI.
const TICKS_PER_SECOND: f64 = 100.0;

#[derive(Debug)]
pub(super) struct ProcessMetrics {
    /// The start of the endpoint, which is the server's first step.
    pub started: SystemTime,
}

impl Collector for ProcessMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        if let Some(ticks) = cpu_ticks() {
            let help = "User and system CPU time of the process.";
            let cpu = encoder.encode_descriptor("cpu_seconds", help, None, MetricType::Counter)?;
            ConstCounter::new(ticks as f64 / TICKS_PER_SECOND).encode(cpu)?;
        }
        let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
        let number = |key: &str| -> Option<u64> {
            let value = status.lines().find_map(|line| line.strip_prefix(key))?;
            value.split_whitespace().next()?.parse().ok()
        };
        let bytes = |key| number(key).map(|kib| kib << 10);
        let started = self.started.duration_since(UNIX_EPOCH).ok().map(|since| since.as_secs());
        for (name, help, value) in [
            ("start_time_seconds", "Start of the process, in Unix time.", started),
            ("resident_memory_bytes", "Resident memory size.", bytes("VmRSS:")),
            ("virtual_memory_bytes", "Virtual memory size.", bytes("VmSize:")),
            ("threads", "Threads, io_uring's workers included.", number("Threads:")),
            ("open_fds", "Open file descriptors.", open_fds()),
            ("max_fds", "Limit on open file descriptors.", kernel::nofile().soft),
        ] {
            value.map_or(Ok(()), |value| gauge(&mut encoder, name, help, value as f64))?;
        }
        Ok(())
    }
}

/// The sum of `utime` and `stime`, fields 14 and 15 in proc_pid_stat(5).
fn cpu_ticks() -> Option<u64> {
    let stat = fs::read_to_string("/proc/self/stat").ok()?;
    // Field 2, the program's name in parentheses, may contain spaces.
    let mut fields = stat.rsplit_once(')')?.1.split_whitespace().skip(11);
    let mut next = || fields.next()?.parse::<u64>().ok();
    Some(next()? + next()?)
}

/// Since Linux 6.2 the directory's size is the count, which spares listing thousands of files.
fn open_fds() -> Option<u64> {
    match fs::metadata("/proc/self/fd").ok()?.len() {
        0 => Some(fs::read_dir("/proc/self/fd").ok()?.count() as u64),
        count => Some(count),
    }
}
