//! The kernel's version, its io_uring restrictions, and this process's resource limits.

use std::fmt;

use serde::Serialize;

use crate::io::op::Errno;

/// A kernel version. Distributions backport features, so use it only where probing is impossible.
#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Version {
    pub major: u32,
    pub minor: u32,
}

impl Version {
    pub const fn new(major: u32, minor: u32) -> Version {
        Version { major, minor }
    }

    /// Reads the first two numbers of a release such as `6.1.0-18-amd64`.
    pub fn parse(release: &str) -> Option<Version> {
        let mut numbers = release.split(|c: char| !c.is_ascii_digit());
        let major = numbers.next()?.parse().ok()?;
        let minor = numbers.next()?.parse().ok()?;
        Some(Version { major, minor })
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.major, self.minor)
    }
}

/// The running kernel's release string.
pub fn release() -> String {
    let text = std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    text.trim().to_string()
}

/// The version of the running kernel; 0.0 if it is not known.
pub fn running() -> Version {
    Version::parse(&release()).unwrap_or(Version::new(0, 0))
}

/// True if a release is at least `mainline`, or has a fix by one of the `stable` releases that
/// first had it. A distribution may have the fix although this says no.
pub(in crate::io) fn has_fix(release: &str, mainline: Version, stable: &[(u32, u32, u32)]) -> bool {
    let mut numbers = release.split(|c: char| !c.is_ascii_digit()).map(|n| n.parse().ok());
    let mut next = || numbers.next().flatten().unwrap_or(0);
    let (major, minor, patch) = (next(), next(), next());
    Version::new(major, minor) >= mainline
        || stable.iter().any(|&(a, b, from)| (a, b) == (major, minor) && patch >= from)
}

/// The settings that can forbid io_uring to this process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UringRestrictions {
    /// The sysctl kernel.io_uring_disabled: 0 allows io_uring to all, 1 to a group, 2 to nobody.
    /// `None` before Linux 6.6.
    pub sysctl: Option<u32>,
    /// True if a seccomp filter applies to this process.
    pub seccomp: bool,
}

impl UringRestrictions {
    pub fn read() -> UringRestrictions {
        let sysctl = std::fs::read_to_string("/proc/sys/kernel/io_uring_disabled").ok();
        let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
        let mode = status.lines().find_map(|line| line.strip_prefix("Seccomp:"));
        UringRestrictions {
            sysctl: sysctl.and_then(|text| text.trim().parse().ok()),
            seccomp: mode.is_some_and(|mode| mode.trim() == "2"),
        }
    }

    /// Explains why io_uring_setup failed with `errno`, and how to fix that.
    pub fn explain(&self, errno: Errno) -> String {
        let seccomp = "a seccomp profile forbids io_uring (the default of Docker 25 and later, \
                       containerd 2 and Kubernetes RuntimeDefault): run with a profile that \
                       allows io_uring_setup, io_uring_enter and io_uring_register \
                       (docker run --security-opt seccomp=FILE)";
        match (errno, self.sysctl) {
            (Errno(libc::EPERM), Some(2)) => "the sysctl kernel.io_uring_disabled is 2, which \
                 forbids io_uring to everyone: sysctl -w kernel.io_uring_disabled=0 allows it"
                .to_string(),
            (Errno(libc::EPERM), Some(1)) if !self.seccomp => "the sysctl \
                 kernel.io_uring_disabled is 1, which allows io_uring only to members of \
                 kernel.io_uring_group and to CAP_SYS_ADMIN: join the group or set it to 0"
                .to_string(),
            (Errno(libc::EPERM | libc::ENOSYS), _) if self.seccomp => seccomp.to_string(),
            (Errno(libc::EPERM | libc::EACCES), _) => "a security module forbids io_uring to this \
                 process (SELinux, AppArmor or a container runtime): ask its administrator"
                .to_string(),
            (Errno(libc::ENOSYS), _) => "this kernel is built without io_uring \
                 (CONFIG_IO_URING)"
                .to_string(),
            (errno, _) => format!("io_uring_setup failed: {errno}"),
        }
    }
}

/// A resource limit, in bytes or as a count. `None` means unlimited.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Rlimit {
    pub soft: Option<u64>,
    pub hard: Option<u64>,
}

/// Calls getrlimit(2).
pub fn limit(resource: libc::__rlimit_resource_t) -> Rlimit {
    let mut raw = libc::rlimit64 { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: `raw` is a local of the type the call fills.
    unsafe { libc::getrlimit64(resource, &mut raw) };
    let known = |value: u64| (value != libc::RLIM64_INFINITY).then_some(value);
    Rlimit { soft: known(raw.rlim_cur), hard: known(raw.rlim_max) }
}

pub fn memlock() -> Rlimit {
    limit(libc::RLIMIT_MEMLOCK)
}

/// RLIMIT_DATA (`ulimit -d`): the limit on the heap and other private mappings.
pub fn data_limit() -> Rlimit {
    limit(libc::RLIMIT_DATA)
}

pub fn nofile() -> Rlimit {
    limit(libc::RLIMIT_NOFILE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn releases_of_all_shapes_are_read() {
        assert_eq!(Version::parse("6.18.44-fc-v657"), Some(Version::new(6, 18)));
        assert_eq!(Version::parse("6.1-rc3"), Some(Version::new(6, 1)));
        assert_eq!(Version::parse("5.15.0"), Some(Version::new(5, 15)));
        assert_eq!(Version::parse(""), None);
        assert_eq!(Version::parse("six"), None);
        assert!(Version::new(5, 19) < Version::new(6, 0));
    }

    #[test]
    fn each_refusal_names_what_to_change() {
        let gate = |sysctl, seccomp| UringRestrictions { sysctl, seccomp };
        let (eperm, enosys) = (Errno(libc::EPERM), Errno(libc::ENOSYS));
        for (gate, errno, part) in [
            (gate(Some(2), true), eperm, "kernel.io_uring_disabled is 2"),
            (gate(Some(1), false), eperm, "kernel.io_uring_group"),
            (gate(Some(0), true), eperm, "seccomp"),
            (gate(None, true), enosys, "seccomp"),
            (gate(Some(0), false), eperm, "security module"),
            (gate(None, false), enosys, "CONFIG_IO_URING"),
            (gate(None, false), Errno(libc::EMFILE), "failed"),
        ] {
            let text = gate.explain(errno);
            assert!(text.contains(part), "{gate:?} {errno:?}: {text}");
        }
    }
}
