//! The memory that a run may use, and the hypervisor's reclaim of free memory.

use std::fs;

use ringlog_engine::io::host::cgroup::Quota;

use super::device::meminfo_bytes;

/// The bytes that the page cache and new allocations can take, within the limit of the cgroup.
pub fn available_bytes() -> Option<u64> {
    let meminfo = fs::read_to_string("/proc/meminfo").unwrap_or_default();
    meminfo_bytes(&meminfo, "MemAvailable").into_iter().chain(Quota::read().memory_bytes).min()
}

/// The bytes that programs have had the kernel reclaim since boot, by `memory.reclaim`. Older
/// kernels do not count them.
pub fn reclaimed_on_request() -> u64 {
    let counters = fs::read_to_string("/proc/vmstat").unwrap_or_default();
    let pages = counters.lines().find_map(|it| it.strip_prefix("pgsteal_proactive ")?.parse().ok());
    pages.unwrap_or(0_u64) * ringlog_engine::io::page_bytes()
}

/// Counts the reports of free pages to the hypervisor since boot. Each may stall the virtual disk.
pub fn page_reports() -> u64 {
    count_page_reports(&fs::read_to_string("/proc/interrupts").unwrap_or_default())
}

fn count_page_reports(interrupts: &str) -> u64 {
    let lines = interrupts.lines().filter(|line| line.ends_with("reporting_vq"));
    let counts = |line: &str| {
        line.split_whitespace().skip(1).map_while(|word| word.parse::<u64>().ok()).sum::<u64>()
    };
    lines.map(counts).sum()
}

#[cfg(test)]
mod tests {
    #[test]
    fn reports_are_summed_over_the_cpus() {
        let text = " 31: 9 9 PCI-MSIX 3-edge virtio0-stats\n \
                    32: 20 3 PCI-MSIX 4-edge virtio0-reporting_vq\n";
        assert_eq!(super::count_page_reports(text), 23);
    }
}
