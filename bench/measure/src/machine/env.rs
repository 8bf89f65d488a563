//! The environment of a run: all facts about the machine that may explain a result.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use ringlog_engine::io::host::mounts::Mount;
use ringlog_engine::io::probe::ext4::has_journal;
use serde::{Deserialize, Serialize};

use super::device::{TestDevice, field_of, free_bytes, read_trimmed};
use super::hypervisor::Hypervisor;
use crate::sys;

const UNREADABLE: &str = "not readable";
const NO_JOURNAL: &str = "none";
/// This fact is there only if the run has started no server.
const RUNNING: &str = "running server";
/// A virtual machine with at most this many CPUs is a small one.
const SMALL_CPUS: usize = 4;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Env {
    /// Facts by name. Those that could not be read have the value `UNREADABLE`.
    pub facts: BTreeMap<String, String>,
    /// Caveats that apply to all results of the run.
    pub warnings: Vec<String>,
}

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cores {
    pub server: Option<usize>,
    pub client: Option<usize>,
}

impl Cores {
    /// Takes the first two CPUs that this process may use. If there is only one, both share it.
    pub fn choose(allowed: &[usize]) -> Self {
        let server = allowed.first().copied();
        Self { server, client: allowed.get(1).copied().or(server) }
    }

    /// Pins this thread to the CPU that a server would get.
    pub fn pin_as_server() -> Result<(), String> {
        let allowed = sys::allowed_cpus().map_err(|error| format!("CPU affinity: {error}"))?;
        let Some(core) = Self::choose(&allowed).server else { return Ok(()) };
        sys::pin_to(core).map_err(|error| format!("pinning to {core}: {error}"))
    }

    pub fn shared(&self) -> bool {
        self.server == self.client
    }
}

/// The end of the warning about a directory that is in memory or on another machine.
const NO_DISK: &str = "these results say nothing about a disk";

impl Env {
    /// The warning that the directory is not on a disk, if there is one.
    pub fn no_disk(&self) -> Option<&str> {
        self.warnings.iter().map(String::as_str).find(|warning| warning.ends_with(NO_DISK))
    }

    pub fn collect(device: &TestDevice, cores: Cores, uring: Result<(), String>) -> Self {
        let mut env = Self { facts: BTreeMap::new(), warnings: Vec::new() };
        env.machine(cores);
        env.warn_if_small(std::thread::available_parallelism().map_or(1, usize::from));
        env.limits();
        env.storage(device);
        env.put("io_uring", Some(uring.as_ref().map_or_else(Clone::clone, |()| "usable".into())));
        if let Err(why) = uring {
            env.warnings.push(format!("io_uring cannot be used here ({why})"));
        }
        env
    }

    /// Notes that all servers were running already, so that the facts are those of the load.
    pub fn note_running_servers(&mut self, are_local: bool) {
        let place = if are_local { "on this machine" } else { "on another machine" };
        self.put(RUNNING, Some(place.into()));
        self.put("network", Some(if are_local { "loopback" } else { "not loopback" }.into()));
    }

    /// The file system, and whether an ext4 lacks its journal, which makes `fdatasync` cheaper.
    pub fn file_system(&self) -> String {
        let lack = if self.fact("journal") == NO_JOURNAL { " without a journal" } else { "" };
        format!("{}{lack}", self.fact("file system"))
    }

    /// The most important facts, for the lines next to the result table.
    pub fn heading(&self) -> Vec<String> {
        let fact = |name| self.fact(name);
        let storage = match self.facts.get(RUNNING) {
            Some(place) => format!(
                "these are the load's facts, and the server ran already {place}, on a drive that \
                 the run did not see"
            ),
            None => format!(
                "{} on {} (model {}, cache {}, fua {}, scheduler {})",
                self.file_system(),
                self.facts.get("devices").map_or(fact("device"), String::as_str),
                fact("device model"),
                fact("queue write_cache"),
                fact("queue fua"),
                selected(fact("queue scheduler"))
            ),
        };
        vec![
            format!("{}, kernel {}", fact("cpu"), fact("kernel")),
            format!("hypervisor {}, cores: {}", fact("hypervisor"), fact("cores")),
            storage,
        ]
    }

    pub fn fact(&self, name: &str) -> &str {
        self.facts.get(name).map_or(UNREADABLE, String::as_str)
    }

    fn put(&mut self, name: &str, value: Option<String>) {
        self.facts.insert(name.to_string(), value.unwrap_or_else(|| UNREADABLE.to_string()));
    }

    fn file(&mut self, name: &str, path: &str) {
        self.put(name, read_trimmed(Path::new(path)));
    }

    fn machine(&mut self, cores: Cores) {
        self.file("kernel", "/proc/sys/kernel/osrelease");
        self.file("kernel build", "/proc/sys/kernel/version");
        self.put("boot command line", boot_options(read_trimmed(Path::new("/proc/cmdline"))));
        let cpuinfo = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
        self.put("cpu", cpu_model(&cpuinfo));
        self.put("cpus online", read_trimmed(Path::new("/sys/devices/system/cpu/online")));
        self.put("hypervisor", Hypervisor::detect().description());
        self.put("mitigations", mitigations(Path::new("/sys/devices/system/cpu/vulnerabilities")));
        let cpu0 = "/sys/devices/system/cpu/cpu0";
        self.file("governor", &format!("{cpu0}/cpufreq/scaling_governor"));
        self.file("idle driver", "/sys/devices/system/cpu/cpuidle/current_driver");
        self.put("c-states", idle_states(Path::new(&format!("{cpu0}/cpuidle"))));
        self.file("smt", "/sys/devices/system/cpu/smt/control");
        self.file(
            "clock source",
            "/sys/devices/system/clocksource/clocksource0/current_clocksource",
        );
        let name = |cpu: Option<usize>| cpu.map_or("any".to_string(), |cpu| cpu.to_string());
        let (server, client) = (name(cores.server), name(cores.client));
        self.put("cores", Some(format!("server {server}, client {client}")));
        self.put("network", Some("loopback".to_string()));
        self.file("congestion control", "/proc/sys/net/ipv4/tcp_congestion_control");
        if cores.shared() {
            self.warnings.push("there is one core: client and server share it".to_string());
        }
    }

    /// Warns about a small virtual machine, whose cores are shared with others.
    fn warn_if_small(&mut self, cpus: usize) {
        let virtual_machine = self.facts.get("hypervisor").is_some_and(|it| it.starts_with("yes"));
        if virtual_machine && cpus <= SMALL_CPUS {
            let text = "a small virtual machine: its results hold for comparisons, not as \
                        absolute values for a server";
            self.warnings.push(text.to_string());
        }
    }

    fn limits(&mut self) {
        let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
        self.put("cpus allowed", field_of(&status, "Cpus_allowed_list"));
        let memlock = match ringlog_engine::io::host::kernel::memlock().soft {
            None => "unlimited".to_string(),
            Some(bytes) => format!("{bytes} bytes"),
        };
        self.put("memlock", Some(memlock));
        let meminfo = fs::read_to_string("/proc/meminfo").unwrap_or_default();
        self.put("memory", field_of(&meminfo, "MemTotal"));
        for name in ["dirty_ratio", "dirty_background_ratio", "dirty_bytes"] {
            self.file(&format!("vm.{name}"), &format!("/proc/sys/vm/{name}"));
        }
        for name in ["dirty_background_bytes", "dirty_writeback_centisecs"] {
            self.file(&format!("vm.{name}"), &format!("/proc/sys/vm/{name}"));
        }
        self.file("transparent huge pages", "/sys/kernel/mm/transparent_hugepage/enabled");
        let cgroup = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
        let dir = cgroup_dir(&cgroup);
        for name in ["cpu.max", "memory.max", "io.max", "cpuset.cpus.effective"] {
            let value = dir.as_ref().and_then(|dir| read_trimmed(&Path::new(dir).join(name)));
            self.put(&format!("cgroup {name}"), Some(value.unwrap_or_else(|| "none set".into())));
        }
        self.put("binary", binary_hash());
        self.put("version", Some(env!("CARGO_PKG_VERSION").to_string()));
        let build = if cfg!(debug_assertions) { "debug" } else { "release" };
        self.put("build", Some(build.to_string()));
        if cfg!(debug_assertions) {
            self.warnings.push("debug build: the results say nothing about a release".to_string());
        }
    }

    fn storage(&mut self, device: &TestDevice) {
        let dirs: Vec<String> = device.dirs.iter().map(|dir| short_path(dir)).collect();
        self.put("directory", Some(dirs.join(", ")));
        let mount = device.mount.clone();
        self.put("file system", mount.as_ref().map(|mount| mount.fs.clone()));
        self.put("mount source", mount.as_ref().map(|mount| mount.source.clone()));
        let options =
            mount.as_ref().map(|mount| format!("{} | {}", mount.options, mount.super_options));
        self.put("mount options", options.clone());
        let number = fs::metadata(device.dir()).map_or(0, |dir| dir.dev());
        let journal = |it: &Mount| journal(has_journal(&it.fs, number), &it.super_options);
        self.put("journal", mount.as_ref().map(journal));
        let discard = options.map(|all| all.split([',', ' ']).any(|one| one == "discard"));
        self.put("discard", discard.map(|on| if on { "on" } else { "off" }.to_string()));
        self.put("free space", Some(format!("{} MiB", free_bytes(&device.dirs) >> 20)));
        self.put("device", device.disk.clone());
        self.put("devices", device.name());
        self.put("device model", device.of_each_drive(|drive| drive.model.clone()));
        self.put("device numa node", device.of_each_drive(|drive| Some(drive.node?.to_string())));
        self.put("drives", device.of_each_drive(|drive| Some(drive.name.clone())));
        for name in QUEUE_FACTS {
            self.put(&format!("queue {name}"), device.disk_fact(&format!("queue/{name}")));
        }
        self.file(
            "nvme apst latency",
            "/sys/module/nvme_core/parameters/default_ps_max_latency_us",
        );
        self.put("irq affinity", device.of_each_drive(|drive| irq_affinity(&drive.name)));
        if !device.is_disk() {
            let fs = mount.map_or("an unknown file system".to_string(), |mount| mount.fs);
            self.warnings.push(format!("{fs}: {NO_DISK}"));
        }
    }
}

/// The selected option of a sysfs list, which the kernel puts in brackets; else the whole text.
fn selected(choices: &str) -> &str {
    let marked = choices.split_once('[').and_then(|(_, rest)| rest.split_once(']'));
    marked.map_or(choices, |(word, _)| word)
}

const QUEUE_FACTS: [&str; 10] = [
    "scheduler",
    "write_cache",
    "fua",
    "rotational",
    "nr_requests",
    "max_sectors_kb",
    "max_segments",
    "wbt_lat_usec",
    "read_ahead_kb",
    "physical_block_size",
];

/// The kernel's own boot options: without the choice of the init program, and without the options
/// that are passed on to it.
fn boot_options(line: Option<String>) -> Option<String> {
    let line = line?;
    let own = line.split(" -- ").next().unwrap_or_default();
    let is_init = |option: &&str| option.starts_with("init=") || option.starts_with("rdinit=");
    Some(own.split_whitespace().filter(|o| !is_init(o)).collect::<Vec<_>>().join(" "))
}

/// The path relative to the current directory, if it is below that. Results get published, and
/// should not reveal the user's directory names.
fn short_path(dir: &Path) -> String {
    let here = std::env::current_dir().ok();
    let below = here.as_deref().and_then(|here| dir.strip_prefix(here).ok());
    below.unwrap_or(dir).display().to_string()
}

pub fn processor() -> String {
    let cpuinfo = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    cpu_model(&cpuinfo).unwrap_or_else(|| "unknown".into())
}

/// The CPU's `model name`. Arm has none, so there it is the numbers that `lscpu` looks up.
fn cpu_model(cpuinfo: &str) -> Option<String> {
    let field = |key| field_of(cpuinfo, key);
    field("model name").or_else(|| {
        Some(format!("Arm, implementer {}, part {}", field("CPU implementer")?, field("CPU part")?))
    })
}

/// The CPU's vulnerabilities, each with the kernel's mitigation.
fn mitigations(dir: &Path) -> Option<String> {
    let mut active: Vec<String> = fs::read_dir(dir)
        .ok()?
        .flatten()
        .filter_map(|entry| {
            let state = read_trimmed(&entry.path())?;
            let name = entry.file_name().to_string_lossy().into_owned();
            (state != "Not affected").then(|| format!("{name}: {state}"))
        })
        .collect();
    active.sort();
    Some(if active.is_empty() { "none needed".into() } else { active.join("; ") })
}

fn idle_states(dir: &Path) -> Option<String> {
    let mut names: Vec<(String, String)> = fs::read_dir(dir)
        .ok()?
        .flatten()
        .filter_map(|entry| {
            let name = read_trimmed(&entry.path().join("name"))?;
            Some((entry.file_name().to_string_lossy().into_owned(), name))
        })
        .collect();
    names.sort();
    let names: Vec<String> = names.into_iter().map(|(_, name)| name).collect();
    (!names.is_empty()).then(|| names.join(" "))
}

/// Journal mode and commit interval from the mount options. ext4 does not list its defaults.
/// `has_journal` is known only for an ext4.
fn journal(has_journal: Option<bool>, super_options: &str) -> String {
    let listed: Vec<&str> = super_options
        .split(',')
        .filter(|one| {
            one.starts_with("data=") || one.starts_with("commit=") || one.contains("barrier")
        })
        .collect();
    match (listed.is_empty(), has_journal) {
        (_, Some(false)) => NO_JOURNAL.to_string(),
        (false, _) => listed.join(","),
        (true, Some(true)) => "ext4 defaults (data=ordered, commit=5)".to_string(),
        (true, None) => "file system defaults".to_string(),
    }
}

/// The directory of this process's cgroup (v2) below `/sys/fs/cgroup`.
fn cgroup_dir(text: &str) -> Option<String> {
    let path = text.lines().find_map(|line| line.strip_prefix("0::"))?;
    (!path.contains("..")).then(|| format!("/sys/fs/cgroup{}", path.trim_end_matches('/')))
}

/// Interrupts of the disk, and the CPUs that handle them.
fn irq_affinity(disk: &str) -> Option<String> {
    let real = Path::new("/sys/block").join(disk).join("device").canonicalize().ok()?;
    let driver_device = real.file_name()?.to_string_lossy().into_owned();
    let interrupts = fs::read_to_string("/proc/interrupts").ok()?;
    let lines = irq_numbers(&interrupts, &driver_device);
    let listed: Vec<String> = lines
        .iter()
        .filter_map(|irq| {
            let path = format!("/proc/irq/{irq}/smp_affinity_list");
            Some(format!("{irq} on {}", read_trimmed(Path::new(&path))?))
        })
        .collect();
    (!listed.is_empty()).then(|| listed.join(", "))
}

/// The numbers of the interrupts that belong to `device`, from the text of `/proc/interrupts`.
fn irq_numbers(interrupts: &str, device: &str) -> Vec<u32> {
    let names_device = |line: &str| {
        line.split_whitespace().last().is_some_and(|name| {
            name.strip_prefix(device)
                .is_some_and(|rest| !rest.starts_with(|c: char| c.is_ascii_digit()))
        })
    };
    interrupts
        .lines()
        .filter(|line| names_device(line))
        .filter_map(|line| line.trim_start().split_once(':')?.0.parse().ok())
        .collect()
}

/// CRC-32C and length of the running binary, to distinguish builds.
fn binary_hash() -> Option<String> {
    let bytes = fs::read("/proc/self/exe").ok()?;
    let crc = ringlog_engine::format::checksum::crc32c(&bytes);
    Some(format!("crc32c {crc:08x}, {} bytes", bytes.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn boot_options_are_the_kernels_own() {
        let line = "quiet rdinit=/x mitigations=auto -- --secret 1".to_string();
        assert_eq!(boot_options(Some(line)), Some("quiet mitigations=auto".to_string()));
        assert_eq!(boot_options(None), None);
    }

    #[test]
    fn fields_on_odd_contents() {
        let text = "Name:\tx\nCpus_allowed_list:\t0-3,7\nEmpty:\nNoColon\n: stray\n";
        assert_eq!(field_of(text, "Cpus_allowed_list"), Some("0-3,7".into()));
        assert_eq!(field_of(text, "Empty"), None);
        assert_eq!(field_of(text, "NoColon"), None);
        assert_eq!(field_of("", "Name"), None);
    }

    #[test]
    fn the_chosen_of_several_is_in_brackets() {
        assert_eq!(selected("none [mq-deadline] kyber"), "mq-deadline");
        assert_eq!(selected("none"), "none");
        assert_eq!(selected("odd [open"), "odd [open");
    }

    #[test]
    fn cpu_model_where_the_architecture_has_none() {
        assert_eq!(cpu_model("processor : 0\nmodel name\t: A: B\n"), Some("A: B".into()));
        assert_eq!(cpu_model("processor : 0\nBogoMIPS : 50\n"), None);
        let arm = cpu_model("CPU implementer\t: 0x41\nCPU part\t: 0xd40\n");
        assert_eq!(arm.unwrap(), "Arm, implementer 0x41, part 0xd40");
        assert_eq!(cpu_model("garbage"), None);
    }

    #[test]
    fn journal_defaults_are_named_as_such() {
        assert_eq!(journal(Some(true), "rw,data=writeback,commit=30"), "data=writeback,commit=30");
        assert!(journal(Some(true), "rw,discard").contains("defaults"));
        assert_eq!(journal(Some(false), "rw,discard"), "none");
        assert_eq!(journal(None, ""), "file system defaults");
    }

    #[test]
    fn cgroup_v1_only_and_escapes_give_nothing() {
        assert_eq!(cgroup_dir("0::/a/b\n"), Some("/sys/fs/cgroup/a/b".into()));
        assert_eq!(cgroup_dir("0::/\n"), Some("/sys/fs/cgroup".into()));
        assert_eq!(cgroup_dir("1:cpu:/x\n"), None);
        assert_eq!(cgroup_dir("0::/../..\n"), None);
    }

    #[test]
    fn interrupts_of_one_device_only() {
        let text = "           CPU0  CPU1\n 24:  5  6  PCI-MSI 1-edge  virtio1-config\n \
                    25:  5  6  PCI-MSI 2-edge  virtio1-req.0\n \
                    26:  5  6  PCI-MSI 3-edge  virtio10-req.0\nNMI: 0 0 Non-maskable\n";
        assert_eq!(irq_numbers(text, "virtio1"), vec![24, 25]);
        assert!(irq_numbers("", "virtio1").is_empty());
    }

    #[test]
    fn one_core_is_shared_and_two_are_apart() {
        assert!(Cores::choose(&[3]).shared());
        let two = Cores::choose(&[2, 5, 6]);
        assert_eq!((two.server, two.client, two.shared()), (Some(2), Some(5), false));
        assert_eq!(Cores::choose(&[]), Cores { server: None, client: None });
    }
}
