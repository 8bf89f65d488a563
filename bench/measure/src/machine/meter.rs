//! Measures the machine during a trial: CPU time, the block device, and other programs.

use std::fs;
use std::time::{Duration, Instant};

use super::device::{DiskCounters, TestDevice, field_of, meminfo_bytes};
use crate::sys;

/// Other programs' CPU seconds up to this are ignored, because the kernel counts in 10 ms ticks.
const OTHERS_SLACK: f64 = 0.03;

/// Other programs spoil a measurement if they use more user CPU time than this, in cores.
pub const OTHERS_CORE_MAX: f64 = 0.1;

/// CPU time of the whole machine since boot, in seconds.
#[derive(Copy, Clone, Debug, Default, PartialEq)]
pub struct CpuTimes {
    pub busy: f64,
    /// The part of `busy` that was spent outside the kernel.
    pub user: f64,
    pub idle: f64,
    pub steal: f64,
}

impl CpuTimes {
    pub fn since(&self, earlier: &Self) -> Self {
        Self {
            busy: (self.busy - earlier.busy).max(0.0),
            user: (self.user - earlier.user).max(0.0),
            idle: (self.idle - earlier.idle).max(0.0),
            steal: (self.steal - earlier.steal).max(0.0),
        }
    }

    /// Steal time, in percent of all time.
    pub fn steal_percent(&self) -> f64 {
        let all = self.busy + self.idle + self.steal;
        if all > 0.0 { 100.0 * self.steal / all } else { 0.0 }
    }
}

/// Reads the `cpu` line of `/proc/stat`: user nice system idle iowait irq softirq steal guest...
pub fn parse_cpu(stat: &str, ticks_per_second: u64) -> Option<CpuTimes> {
    parse_cpu_line(stat, "cpu ", ticks_per_second)
}

/// The time that the hypervisor has withheld from one CPU since boot; 0 if that is unknown.
pub fn steal_of(cpu: usize) -> Duration {
    let stat = fs::read_to_string("/proc/stat").unwrap_or_default();
    let times = parse_cpu_line(&stat, &format!("cpu{cpu} "), sys::ticks_per_second());
    Duration::from_secs_f64(times.map_or(0.0, |times| times.steal))
}

fn parse_cpu_line(stat: &str, start: &str, ticks_per_second: u64) -> Option<CpuTimes> {
    let line = stat.lines().find_map(|line| line.strip_prefix(start))?;
    let ticks: Vec<u64> = line.split_whitespace().map_while(|word| word.parse().ok()).collect();
    let seconds = |index: usize| {
        ticks.get(index).copied().unwrap_or(0) as f64 / ticks_per_second.max(1) as f64
    };
    (ticks.len() >= 4).then(|| CpuTimes {
        // Guest time is already counted in user and nice.
        user: seconds(0) + seconds(1),
        busy: seconds(0) + seconds(1) + seconds(2) + seconds(5) + seconds(6),
        idle: seconds(3) + seconds(4),
        steal: seconds(7),
    })
}

/// User CPU time of a process and of the children it has waited for, in seconds, from the text of
/// `/proc/<pid>/stat`.
pub fn parse_user_with_children(stat: &str, ticks_per_second: u64) -> Option<f64> {
    let (_, rest) = stat.rsplit_once(')')?;
    let ticks: Vec<u64> =
        rest.split_whitespace().skip(11).take(3).map_while(|word| word.parse().ok()).collect();
    let [user, _system, children] = ticks.as_slice() else { return None };
    Some((user + children) as f64 / ticks_per_second.max(1) as f64)
}

/// Measures the user CPU time of programs other than the benchmark and its servers. Kernel threads
/// have no user time, and are rightly excluded: they work for the server under test.
pub struct ForeignCpu {
    at: Instant,
    subjects: Vec<u32>,
    user: Option<f64>,
}

impl ForeignCpu {
    pub fn watch(subjects: Vec<u32>) -> Self {
        let user = Self::user_now(&subjects);
        Self { at: Instant::now(), subjects, user }
    }

    fn user_now(subjects: &[u32]) -> Option<f64> {
        let ticks = sys::ticks_per_second();
        let machine = parse_cpu(&fs::read_to_string("/proc/stat").ok()?, ticks)?.user;
        let subjects = subjects.iter().map(|pid| pid.to_string());
        let own = ["self".to_string()].into_iter().chain(subjects);
        let user = own.map(|pid| {
            let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
            parse_user_with_children(&stat, ticks)
        });
        Some(machine - user.sum::<Option<f64>>()?)
    }

    /// A lower bound for the CPU use of other programs since `watch`, in cores.
    pub fn share(&self) -> Option<f64> {
        let seconds = self.at.elapsed().as_secs_f64();
        let user = Self::user_now(&self.subjects)? - self.user?;
        Some((user - OTHERS_SLACK).max(0.0) / seconds.max(1e-3))
    }
}

/// The pressure stall information `some avg10` of a resource, in percent.
pub fn pressure_some(what: &str) -> Option<f64> {
    let text = fs::read_to_string(format!("/proc/pressure/{what}")).ok()?;
    let line = text.lines().find(|line| line.starts_with("some "))?;
    line.split_whitespace().find_map(|word| word.strip_prefix("avg10=")?.parse().ok())
}

#[derive(Copy, Clone, Debug)]
pub struct MachineSnapshot {
    pub at: Instant,
    pub cpu: Option<CpuTimes>,
    pub disk: Option<DiskCounters>,
}

impl MachineSnapshot {
    pub fn take(device: &TestDevice) -> Self {
        let stat = fs::read_to_string("/proc/stat").unwrap_or_default();
        Self {
            at: Instant::now(),
            cpu: parse_cpu(&stat, sys::ticks_per_second()),
            disk: device.counters(),
        }
    }

    pub fn until_now(&self, device: &TestDevice) -> MachineUsage {
        MachineUsage::between(self, &Self::take(device))
    }
}

/// The difference between two snapshots.
#[derive(Copy, Clone, Debug, Default)]
pub struct MachineUsage {
    pub wall: Duration,
    pub cpu: Option<CpuTimes>,
    pub disk: Option<DiskCounters>,
}

impl MachineUsage {
    pub fn between(begin: &MachineSnapshot, end: &MachineSnapshot) -> Self {
        Self {
            wall: end.at.duration_since(begin.at),
            cpu: end.cpu.zip(begin.cpu).map(|(end, begin)| end.since(&begin)),
            disk: end.disk.zip(begin.disk).map(|(end, begin)| end.since(&begin)),
        }
    }
}

/// The CPU use of the idle machine, which is subtracted from that of a trial. Its writes are not,
/// because they come in bursts, and a short sample would be mistaken for their rate.
#[derive(Copy, Clone, Debug, Default)]
pub struct IdleBaseline {
    /// CPU seconds used per second; `None` if other programs ran during the measurement.
    pub busy: Option<f64>,
}

impl IdleBaseline {
    /// Measures the machine without load for `span`.
    pub fn observe(device: &TestDevice, span: Duration) -> Self {
        let others = ForeignCpu::watch(Vec::new());
        let begin = MachineSnapshot::take(device);
        std::thread::sleep(span);
        let window = begin.until_now(device);
        let seconds = window.wall.as_secs_f64().max(1e-9);
        Self {
            busy: window
                .cpu
                .filter(|_| others.share().is_some_and(|share| share <= OTHERS_CORE_MAX))
                .map(|cpu| cpu.busy / seconds),
        }
    }
}

pub fn resident_bytes(pid: u32) -> Option<u64> {
    meminfo_bytes(&fs::read_to_string(format!("/proc/{pid}/status")).ok()?, "VmRSS")
}

/// A counter of `/proc/<pid>/io`, such as `rchar`.
pub fn process_io(pid: &str, name: &str) -> Option<u64> {
    field_of(&fs::read_to_string(format!("/proc/{pid}/io")).ok()?, name)?.parse().ok()
}

/// The sum of such a counter over this process and the servers that it has started. The kernel adds
/// that of an ended child to its parent.
pub fn own_io(name: &str) -> Option<u64> {
    // Only the main thread starts servers.
    let children = format!("/proc/self/task/{}/children", std::process::id());
    let children = fs::read_to_string(children).ok()?;
    let of_children = children.split_whitespace().filter_map(|pid| process_io(pid, name));
    Some(process_io("self", name)? + of_children.sum::<u64>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_line_of_new_and_old_kernels() {
        let new = parse_cpu("cpu  100 10 50 800 40 5 5 20 7 0\ncpu0 1 2 3 4\n", 100).unwrap();
        let near = |got: f64, want: f64| (got - want).abs() < 1e-9;
        assert!(near(new.busy, 1.7) && near(new.idle, 8.4) && near(new.steal, 0.2), "{new:?}");
        assert!((new.steal_percent() - 100.0 * 0.2 / 10.3).abs() < 1e-9);
        let old = parse_cpu("cpu 100 0 50 800\n", 100).unwrap();
        assert_eq!((old.busy, old.steal), (1.5, 0.0));
        assert_eq!(parse_cpu("intr 5\n", 100), None);
        assert_eq!(parse_cpu("cpu  a b c d\n", 100), None);
    }

    #[test]
    fn user_time_counts_children_that_were_waited_for() {
        let stat = "42 (x) S 1 42 42 0 -1 4194560 1 2 3 4 150 50 30 9 20 0 1 0";
        assert_eq!(parse_user_with_children(stat, 100), Some(1.8));
        assert_eq!(parse_user_with_children("42 (x) S 1 2 3", 100), None);
        assert_eq!(parse_user_with_children("", 100), None);
    }
}
