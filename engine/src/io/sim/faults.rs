//! Fault injection, latencies and limits of the simulator. Faults are planned or random.

use std::path::{Path, PathBuf};

use super::prng::Prng;
use crate::io::op::{Errno, Op};

/// The kinds of op for which a fault can be planned.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum On {
    Open,
    Read,
    Write,
    Fdatasync,
    SyncFs,
    SyncDir,
    Truncate,
    Allocate,
    Rename,
    Unlink,
    CreateDir,
}

impl On {
    pub(super) fn of(op: &Op) -> Option<On> {
        Some(match op {
            Op::Open { .. } => On::Open,
            Op::Read { .. } | Op::ReadOnce { .. } => On::Read,
            Op::Write { .. } => On::Write,
            Op::Fdatasync { .. } => On::Fdatasync,
            Op::SyncFs { .. } => On::SyncFs,
            Op::SyncDir { .. } => On::SyncDir,
            Op::Truncate { .. } => On::Truncate,
            Op::Allocate { .. } => On::Allocate,
            Op::Rename { .. } => On::Rename,
            Op::Unlink { .. } => On::Unlink,
            Op::CreateDir { .. } => On::CreateDir,
            _ => return None,
        })
    }
}

/// The effect of a fault on its op.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum FaultEffect {
    Fail(Errno),
    /// A write or read transfers at most this many bytes, possibly 0.
    Short(u32),
    /// The op succeeds, but this many microseconds later than usual.
    DelayUs(u64),
}

/// The order in which concurrent ops take effect.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Order {
    /// Submission order, except for planned delays and ops that wait on a socket.
    Fifo,
    /// A random order, determined by the seed.
    Shuffled,
}

#[derive(Clone, Debug)]
struct Planned {
    on: On,
    path_part: String,
    /// Number of matching ops to let through first.
    skip: u32,
    effect: FaultEffect,
}

/// The fault settings of a world. By default nothing fails, but ops are reordered.
#[derive(Clone, Debug)]
pub struct Faults {
    pub order: Order,
    /// Probability of a short write.
    pub short_write_per_mille: u32,
    /// Probability of a short read.
    pub short_read_per_mille: u32,
    /// Probability that a read or write fails with EINTR.
    pub eintr_per_mille: u32,
    /// Probability that a read or write fails with EAGAIN.
    pub eagain_per_mille: u32,
    /// Free disk space; `None` means unlimited. Truncating or deleting a file returns its space.
    pub space_bytes: Option<u64>,
    /// Typical latency of a write.
    pub write_us: u64,
    /// Typical latency of a sync.
    pub fdatasync_us: u64,
    /// Typical latency of all other ops.
    pub other_us: u64,
    /// Maximum number of ops in flight per engine.
    pub queue_max: usize,
    /// The result of `is_resident` for every file.
    pub is_resident: bool,
    /// Maximum number of open files and sockets per engine. Beyond it, ops fail with EMFILE.
    pub files_max: usize,
    planned: Vec<Planned>,
    denied: Vec<String>,
    /// The directory to which `space_bytes` applies. The others have no limit.
    limited_dir: PathBuf,
    dead_dir: Option<PathBuf>,
}

impl Default for Faults {
    fn default() -> Faults {
        Faults {
            order: Order::Shuffled,
            short_write_per_mille: 0,
            short_read_per_mille: 0,
            eintr_per_mille: 0,
            eagain_per_mille: 0,
            space_bytes: None,
            write_us: 20,
            fdatasync_us: 200,
            other_us: 10,
            queue_max: 4096,
            files_max: 4096,
            is_resident: true,
            planned: Vec::new(),
            denied: Vec::new(),
            limited_dir: PathBuf::new(),
            dead_dir: None,
        }
    }
}

impl Faults {
    /// Plans `effect` for the `nth` op of this kind from now (the first is 1) whose path contains
    /// `path_part`.
    ///
    /// If several plans are due, each op consumes the oldest. A series of plans with the same `nth`
    /// therefore works as a script.
    pub fn plan(&mut self, on: On, path_part: &str, nth: u32, effect: FaultEffect) {
        assert!(nth > 0, "the first op is number 1");
        let path_part = path_part.to_owned();
        self.planned.push(Planned { on, path_part, skip: nth - 1, effect });
    }

    pub fn fail_write(&mut self, path_part: &str, nth: u32, errno: Errno) {
        self.plan(On::Write, path_part, nth, FaultEffect::Fail(errno));
    }

    pub fn fail_fdatasync(&mut self, path_part: &str, nth: u32, errno: Errno) {
        self.plan(On::Fdatasync, path_part, nth, FaultEffect::Fail(errno));
    }

    /// Limits each of the next writes to the corresponding number of bytes.
    pub fn script_writes(&mut self, path_part: &str, moved: &[u32]) {
        moved.iter().for_each(|&n| self.plan(On::Write, path_part, 1, FaultEffect::Short(n)));
    }

    /// Delays the `nth` fdatasync by `us` microseconds.
    pub fn stall_fdatasync(&mut self, path_part: &str, nth: u32, us: u64) {
        self.plan(On::Fdatasync, path_part, nth, FaultEffect::DelayUs(us));
    }

    /// Fails opens and listings with EACCES if the path contains `path_part`.
    pub fn deny(&mut self, path_part: &str) {
        self.denied.push(path_part.to_owned());
    }

    /// Applies `space_bytes` only to the files below `dir`.
    pub fn limit_only(&mut self, dir: impl AsRef<Path>) {
        self.limited_dir = dir.as_ref().to_path_buf();
    }

    /// Fails every op below `dir` with EIO, except a close.
    pub fn set_dead_dir(&mut self, dir: Option<PathBuf>) {
        self.dead_dir = dir;
    }

    pub(super) fn space_at(&mut self, path: &Path) -> Option<&mut u64> {
        self.space_bytes.as_mut().filter(|_| path.starts_with(&self.limited_dir))
    }

    /// Removes all plans and denials. Probabilities, latencies and limits stay.
    pub fn forget_plans(&mut self) {
        self.planned.clear();
        self.denied.clear();
    }

    pub(super) fn denies(&self, path: &Path) -> bool {
        let path = path.to_string_lossy();
        self.denied.iter().any(|part| path.contains(part.as_str()))
    }

    /// Chooses the op's fault, if any: a planned one that is due, otherwise a random one.
    pub(super) fn draw(&mut self, op: &Op, path: &Path, prng: &mut Prng) -> Option<FaultEffect> {
        let is_dead = self.dead_dir.as_ref().is_some_and(|dir| path.starts_with(dir));
        if is_dead && !matches!(op, Op::Close { .. }) {
            return Some(FaultEffect::Fail(Errno::EIO));
        }
        let on = On::of(op)?;
        self.due(on, path).or_else(|| self.by_chance(op, prng))
    }

    fn due(&mut self, on: On, path: &Path) -> Option<FaultEffect> {
        let path = path.to_string_lossy();
        let mut due = None;
        for (i, plan) in self.planned.iter_mut().enumerate() {
            if plan.on != on || !path.contains(plan.path_part.as_str()) {
                continue;
            }
            if plan.skip > 0 {
                plan.skip -= 1;
            } else if due.is_none() {
                due = Some(i);
            }
        }
        due.map(|i| self.planned.remove(i).effect)
    }

    fn by_chance(&self, op: &Op, prng: &mut Prng) -> Option<FaultEffect> {
        let (len, short_per_mille) = match op {
            Op::Write { bufs, .. } => (bufs.len() as u64, self.short_write_per_mille),
            Op::Read { max, into, .. } | Op::ReadOnce { max, into, .. } => {
                (u64::from(*max).min(into.spare_len() as u64), self.short_read_per_mille)
            }
            _ => return None,
        };
        if prng.per_mille(self.eintr_per_mille) {
            return Some(FaultEffect::Fail(Errno::EINTR));
        }
        if prng.per_mille(self.eagain_per_mille) {
            return Some(FaultEffect::Fail(Errno::EAGAIN));
        }
        (len > 1 && prng.per_mille(short_per_mille))
            .then(|| FaultEffect::Short(1 + prng.below(len - 1) as u32))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::op::FileId;

    #[test]
    fn plans_strike_by_number_and_a_script_in_its_order() {
        let mut faults = Faults::default();
        faults.fail_fdatasync("a/", 2, Errno::EIO);
        faults.stall_fdatasync("a/", 2, 7);
        let op = Op::Fdatasync { file: FileId { slot: 0, generation: 0 } };
        let mut prng = Prng::new(0);
        let mut draw = |path: &str| faults.draw(&op, Path::new(path), &mut prng);
        assert_eq!(draw("/a/x"), None);
        assert_eq!(draw("/b/x"), None);
        assert_eq!(draw("/a/x"), Some(FaultEffect::Fail(Errno::EIO)));
        assert_eq!(draw("/a/x"), Some(FaultEffect::DelayUs(7)));
        assert_eq!(draw("/a/x"), None);
    }
}
