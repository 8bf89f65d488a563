//! Creates a ring with the setup flags that the kernel accepts and a size within RLIMIT_MEMLOCK.

use std::fmt;

use io_uring::IoUring;

use crate::io::host::kernel::{self, UringRestrictions, Version};
use crate::io::op::Errno;
use crate::io::sys;

/// The oldest kernel whose io_uring is used. 6.1 brought DEFER_TASKRUN and reliable cancellation.
pub const KERNEL_MIN: Version = Version::new(6, 1);

/// Minimum length of the submission queue.
pub const ENTRIES_MIN: u32 = 64;

/// Default CQ entries per SQ entry. Ops from earlier submissions are still in flight.
const CQ_FACTOR: u32 = 4;

/// IORING_MAX_CQ_ENTRIES, unchanged since Linux 5.5.
const COMPLETIONS_MAX: u32 = 65_536;

/// An optional io_uring_setup flag.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum SetupFlag {
    NoSqarray,
    DeferTaskrun,
    SingleIssuer,
    CoopTaskrun,
    SubmitAll,
    CqSize,
}

impl SetupFlag {
    /// All flags, newest first: the order in which they are dropped.
    pub const ALL: [SetupFlag; 6] = [
        SetupFlag::NoSqarray,
        SetupFlag::DeferTaskrun,
        SetupFlag::SingleIssuer,
        SetupFlag::CoopTaskrun,
        SetupFlag::SubmitAll,
        SetupFlag::CqSize,
    ];

    pub fn name(self) -> &'static str {
        match self {
            SetupFlag::NoSqarray => "NO_SQARRAY",
            SetupFlag::DeferTaskrun => "DEFER_TASKRUN",
            SetupFlag::SingleIssuer => "SINGLE_ISSUER",
            SetupFlag::CoopTaskrun => "COOP_TASKRUN",
            SetupFlag::SubmitAll => "SUBMIT_ALL",
            SetupFlag::CqSize => "CQSIZE",
        }
    }

    pub fn since(self) -> Version {
        match self {
            SetupFlag::NoSqarray => Version::new(6, 6),
            SetupFlag::DeferTaskrun => Version::new(6, 1),
            SetupFlag::SingleIssuer => Version::new(6, 0),
            SetupFlag::CoopTaskrun => Version::new(5, 19),
            SetupFlag::SubmitAll => Version::new(5, 18),
            SetupFlag::CqSize => Version::new(5, 5),
        }
    }

    fn bit(self) -> u8 {
        1 << self as u8
    }
}

/// A set of [`SetupFlag`]s.
#[derive(Copy, Clone, PartialEq, Eq, Default)]
pub struct SetupFlags(u8);

impl SetupFlags {
    fn all() -> SetupFlags {
        SetupFlags(SetupFlag::ALL.iter().fold(0, |bits, flag| bits | flag.bit()))
    }

    pub fn has(self, flag: SetupFlag) -> bool {
        self.0 & flag.bit() != 0
    }

    fn with(self, flag: SetupFlag) -> SetupFlags {
        SetupFlags(self.0 | flag.bit())
    }

    fn without(self, flag: SetupFlag) -> SetupFlags {
        SetupFlags(self.0 & !flag.bit())
    }

    /// Removes invalid combinations: DEFER_TASKRUN needs SINGLE_ISSUER and supersedes COOP_TASKRUN.
    fn allowed(self) -> SetupFlags {
        let mut flags = self;
        if !flags.has(SetupFlag::SingleIssuer) {
            flags = flags.without(SetupFlag::DeferTaskrun);
        }
        if flags.has(SetupFlag::DeferTaskrun) {
            flags = flags.without(SetupFlag::CoopTaskrun);
        }
        flags
    }

    pub fn names(self) -> Vec<&'static str> {
        SetupFlag::ALL.into_iter().filter(|flag| self.has(*flag)).map(SetupFlag::name).collect()
    }
}

impl fmt::Debug for SetupFlags {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.names().join("|"))
    }
}

/// Negotiates the flags that `try_setup` accepts, and returns its last successful result.
///
/// Starts with all flags and drops the newest while the result is EINVAL. Then retries each dropped
/// flag, so that one rejected flag does not cost the others.
pub fn negotiate_flags<R>(
    mut try_setup: impl FnMut(SetupFlags) -> Result<R, Errno>,
) -> Result<(R, SetupFlags), Errno> {
    let mut wanted = SetupFlags::all();
    let mut dropped = Vec::new();
    let mut accepted = None;
    for flag in SetupFlag::ALL.into_iter().map(Some).chain([None]) {
        match try_setup(wanted.allowed()) {
            Ok(ring) => {
                accepted = Some((ring, wanted));
                break;
            }
            Err(Errno::EINVAL) => {}
            Err(errno) => return Err(errno),
        }
        if let Some(flag) = flag {
            wanted = wanted.without(flag);
            dropped.push(flag);
        }
    }
    let (mut ring, mut flags) = accepted.ok_or(Errno::EINVAL)?;
    // The flag dropped last is the one that the kernel rejected.
    dropped.pop();
    for flag in dropped.into_iter().rev() {
        let more = flags.with(flag);
        if more.allowed() == flags.allowed() {
            continue;
        }
        if let Ok(better) = try_setup(more.allowed()) {
            (ring, flags) = (better, more);
        }
    }
    Ok((ring, flags.allowed()))
}

/// The reason why a ring could not be created.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum SetupError {
    #[error("Linux {running} is too old: the io_uring engine needs Linux {KERNEL_MIN} or later")]
    TooOld { running: Version },
    #[error("{why}")]
    Forbidden { why: String },
    #[error("{}", memlock_text(*limit, *need))]
    Memlock { limit: Option<u64>, need: u64 },
    #[error("io_uring_setup: {0}")]
    Failed(Errno),
}

fn memlock_text(limit: Option<u64>, need: u64) -> String {
    let limit = limit.map_or("unlimited".to_string(), |bytes| format!("{} KiB", bytes >> 10));
    format!(
        "no memory for io_uring: the locked-memory limit is {limit}, shared by all processes of \
         this user, and the smallest ring needs {} KiB more. Raise it: shell: ulimit -l \
         unlimited; systemd: LimitMEMLOCK=infinity in the unit; Docker: --ulimit memlock=-1:-1; \
         Kubernetes: LimitMEMLOCK of the node's container runtime, or add the capability \
         IPC_LOCK to the container; or run with --engine syscall",
        need.div_ceil(1024)
    )
}

/// Lengths of a ring's two queues. Both are powers of two.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct RingSize {
    /// Entries of the submission queue.
    pub entries: u32,
    /// Entries of the completion queue, which bound the number of ops in flight.
    pub completions: u32,
}

impl RingSize {
    /// The default size for this many submission entries.
    pub fn of(entries: u32) -> RingSize {
        RingSize::with_completions(entries, 0)
    }

    /// A size with at least `completions` completion entries, up to the kernel's maximum.
    pub fn with_completions(entries: u32, completions: u32) -> RingSize {
        let entries = entries.clamp(ENTRIES_MIN, COMPLETIONS_MAX / CQ_FACTOR).next_power_of_two();
        let least = entries * CQ_FACTOR;
        let completions = completions.clamp(least, COMPLETIONS_MAX).next_power_of_two();
        RingSize { entries, completions }
    }

    /// Bytes that the kernel charges to RLIMIT_MEMLOCK.
    pub fn bytes(self) -> u64 {
        let (sqe, cqe, page) = (64, 16, sys::page_bytes());
        let submission = u64::from(self.entries) * sqe;
        let completion = u64::from(self.completions) * cqe + 512;
        submission.next_multiple_of(page) + completion.next_multiple_of(page)
    }

    /// Halves the queue that takes more memory. `None` at the minimum size.
    fn smaller(self) -> Option<RingSize> {
        let RingSize { entries, completions } = self;
        if completions > entries * CQ_FACTOR {
            Some(RingSize { entries, completions: completions / 2 })
        } else if entries > ENTRIES_MIN {
            Some(RingSize { entries: entries / 2, completions })
        } else {
            None
        }
    }

    /// Shrinks this size until it takes at most `bytes` or is the minimum.
    pub fn within(self, bytes: u64) -> RingSize {
        let sizes = std::iter::successors(Some(self), |size| size.smaller());
        sizes
            .clone()
            .find(|size| size.bytes() <= bytes)
            .unwrap_or_else(|| sizes.last().unwrap_or(self))
    }
}

/// Locked memory that a ring with this many submission entries takes, in bytes.
pub fn ring_bytes(entries: u32) -> u64 {
    RingSize::of(entries).bytes()
}

pub struct NewRing {
    pub uring: IoUring,
    pub flags: SetupFlags,
}

fn build(size: RingSize, flags: SetupFlags) -> Result<IoUring, Errno> {
    let mut builder = IoUring::builder();
    // Keeps the ring's mappings out of forked children, where copy-on-write could divert writes.
    builder.dontfork();
    if flags.has(SetupFlag::CqSize) {
        builder.setup_cqsize(size.completions);
    }
    if flags.has(SetupFlag::SubmitAll) {
        builder.setup_submit_all();
    }
    if flags.has(SetupFlag::SingleIssuer) {
        builder.setup_single_issuer();
    }
    if flags.has(SetupFlag::DeferTaskrun) {
        builder.setup_defer_taskrun().setup_taskrun_flag();
    }
    if flags.has(SetupFlag::CoopTaskrun) {
        builder.setup_coop_taskrun().setup_taskrun_flag();
    }
    if flags.has(SetupFlag::NoSqarray) {
        builder.setup_no_sqarray();
    }
    builder.build(size.entries).map_err(crate::io::sys::errno_of)
}

/// Retries with smaller sizes while the result is ENOMEM.
fn shrink<R>(
    mut size: RingSize,
    mut try_size: impl FnMut(RingSize) -> Result<R, Errno>,
) -> Result<R, Errno> {
    loop {
        match (try_size(size), size.smaller()) {
            (Err(Errno(libc::ENOMEM)), Some(smaller)) => size = smaller,
            (result, _) => return result,
        }
    }
}

/// Creates a ring of at most this size, for the calling thread only.
pub fn make(size: RingSize) -> Result<NewRing, SetupError> {
    make_on(kernel::running(), size, build).map(|(uring, flags)| NewRing { uring, flags })
}

fn make_on<R>(
    running: Version,
    size: RingSize,
    mut build: impl FnMut(RingSize, SetupFlags) -> Result<R, Errno>,
) -> Result<(R, SetupFlags), SetupError> {
    if running < KERNEL_MIN {
        return Err(SetupError::TooOld { running });
    }
    shrink(size, |size| negotiate_flags(|flags| build(size, flags))).map_err(|errno| match errno {
        Errno(libc::ENOMEM) => {
            SetupError::Memlock { limit: kernel::memlock().soft, need: ring_bytes(ENTRIES_MIN) }
        }
        Errno(libc::EPERM | libc::ENOSYS | libc::EACCES) => {
            SetupError::Forbidden { why: UringRestrictions::read().explain(errno) }
        }
        errno => SetupError::Failed(errno),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Acts like a kernel that knows only the flags up to its own version.
    fn kernel_at(version: Version) -> impl FnMut(SetupFlags) -> Result<u32, Errno> {
        let mut calls = 0;
        move |flags| {
            calls += 1;
            let known = |flag: &SetupFlag| !flags.has(*flag) || flag.since() <= version;
            assert!(!flags.has(SetupFlag::DeferTaskrun) || flags.has(SetupFlag::SingleIssuer));
            if SetupFlag::ALL.iter().all(known) { Ok(calls) } else { Err(Errno::EINVAL) }
        }
    }

    #[test]
    fn older_kernels_get_every_flag_they_know_and_no_other() {
        for (version, names) in [
            ((5, 4), vec![]),
            ((5, 15), vec!["CQSIZE"]),
            ((5, 18), vec!["SUBMIT_ALL", "CQSIZE"]),
            ((5, 19), vec!["COOP_TASKRUN", "SUBMIT_ALL", "CQSIZE"]),
            ((6, 0), vec!["SINGLE_ISSUER", "COOP_TASKRUN", "SUBMIT_ALL", "CQSIZE"]),
            ((6, 1), vec!["DEFER_TASKRUN", "SINGLE_ISSUER", "SUBMIT_ALL", "CQSIZE"]),
            ((6, 6), vec!["NO_SQARRAY", "DEFER_TASKRUN", "SINGLE_ISSUER", "SUBMIT_ALL", "CQSIZE"]),
        ] {
            let version = Version::new(version.0, version.1);
            let (_, flags) = negotiate_flags(kernel_at(version)).unwrap();
            assert_eq!(flags.names(), names, "{version}");
        }
    }

    #[test]
    fn one_refused_flag_costs_only_itself_and_what_needs_it() {
        for refused in SetupFlag::ALL {
            let mut tries = 0;
            let (_, flags) = negotiate_flags(|flags| {
                tries += 1;
                if flags.has(refused) { Err(Errno::EINVAL) } else { Ok(()) }
            })
            .unwrap();
            let best = SetupFlags::all().without(refused).allowed();
            assert_eq!(flags, best, "without {}", refused.name());
            assert!(tries <= 2 * SetupFlag::ALL.len() + 1);
        }
        assert_eq!(negotiate_flags(|_| Err::<(), _>(Errno::EINVAL)).unwrap_err(), Errno::EINVAL);
        assert_eq!(
            negotiate_flags(|_| Err::<(), _>(Errno(libc::EPERM))).unwrap_err().0,
            libc::EPERM
        );
    }

    #[test]
    fn an_old_kernel_is_named_before_anything_is_tried() {
        let made = make_on(Version::new(5, 15), RingSize::of(256), |_, _| -> Result<(), Errno> {
            panic!("no set-up on an old kernel")
        });
        let text = made.unwrap_err().to_string();
        assert!(text.contains("5.15") && text.contains("6.1"), "{text}");
    }

    #[test]
    fn a_small_memlock_makes_a_smaller_ring_then_one_message() {
        let fits = |max: u64| {
            move |size: RingSize, _| {
                if size.bytes() <= max { Ok(size) } else { Err(Errno(libc::ENOMEM)) }
            }
        };
        let (size, _) = make_on(KERNEL_MIN, RingSize::of(4096), fits(256 << 10)).unwrap();
        assert_eq!(size, RingSize { entries: 1024, completions: 8192 });
        let text = make_on(KERNEL_MIN, RingSize::of(1024), fits(0)).unwrap_err().to_string();
        for part in ["KiB", "LimitMEMLOCK", "--ulimit memlock", "Kubernetes", "ulimit -l"] {
            assert!(text.contains(part), "{part} is not in: {text}");
        }
    }
}
