//! Removes deleted partitions in the background, one file at a time, so that no request waits for
//! a large deletion. Their `*-delete` names tell the next startup what is left to remove.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::path::{Path, PathBuf};

use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::types::Micros;

/// How long a disk counts as full after `ENOSPC`. Shards repeat their report every second.
const FULL_FOR: Micros = Micros(3_000_000);

#[derive(Debug)]
enum Step {
    List(PathBuf),
    Unlink(PathBuf),
    RemoveDir(PathBuf),
}

#[derive(Debug, Default)]
pub(crate) struct Removals {
    waiting: BinaryHeap<Reverse<(Micros, PathBuf)>>,
    /// A stack of the remaining steps for the current directory.
    steps: Vec<Step>,
    full_until: Micros,
    is_quiet: bool,
}

impl Removals {
    /// For a command, whose output has no log lines.
    pub fn quiet() -> Removals {
        Removals { is_quiet: true, ..Removals::default() }
    }

    /// Schedules directories for removal. The delay is skipped while the disk is full.
    pub fn schedule(&mut self, paths: Vec<PathBuf>, now: Micros, delay_ms: i64) {
        let delay_ms = if self.is_disk_full(now) { 0 } else { delay_ms };
        let due = now.plus(Micros::from_ms(u64::try_from(delay_ms).unwrap_or(0)));
        self.waiting.extend(paths.into_iter().map(|path| Reverse((due, path))));
    }

    /// Makes all scheduled removals due at once.
    pub fn on_disk_full(&mut self, now: Micros) {
        self.full_until = now.plus(FULL_FOR);
        let waiting = std::mem::take(&mut self.waiting).into_iter();
        self.waiting = waiting.map(|Reverse((_, path))| Reverse((Micros(0), path))).collect();
    }

    pub fn is_disk_full(&self, now: Micros) -> bool {
        now < self.full_until
    }

    /// The time of the next step, or [`Micros::NEVER`].
    pub fn due(&self) -> Micros {
        match (self.steps.is_empty(), self.waiting.peek()) {
            (false, _) => Micros(0),
            (true, Some(Reverse((due, _)))) => *due,
            (true, None) => Micros::NEVER,
        }
    }

    /// Removes one file or empty directory, if something is due.
    pub fn step<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) {
        if self.steps.is_empty()
            && self.due() <= fs.io.now()
            && let Some(Reverse((_, path))) = self.waiting.pop()
        {
            if !self.is_quiet {
                tracing::info!("removing {}", path.display());
            }
            // Only a symbolic link can be unlinked. As in Kafka, what it leads to stays.
            match fs.unlink(&path) {
                Ok(()) => tracing::warn!(
                    "{} was a symbolic link: remove the directory that it led to yourself",
                    path.display()
                ),
                Err(_) => self.steps.push(Step::List(path)),
            }
        }
        let Some(step) = self.steps.pop() else { return };
        let (path, done) = match &step {
            Step::List(path) => (path, self.list(fs, path)),
            Step::Unlink(path) => (path, fs.unlink(path)),
            Step::RemoveDir(path) => (path, fs.remove_dir(path)),
        };
        match done {
            Ok(()) | Err(Errno::ENOENT) => {}
            Err(errno) => {
                tracing::warn!("removing {}: {errno}; the next start tries again", path.display());
                self.steps.clear();
            }
        }
    }

    fn list<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>, path: &Path) -> Result<(), Errno> {
        let entries = fs.list(path)?;
        self.steps.push(Step::RemoveDir(path.to_path_buf()));
        self.steps.extend(entries.into_iter().map(|entry| {
            let path = path.join(&entry.name);
            if entry.is_dir { Step::List(path) } else { Step::Unlink(path) }
        }));
        Ok(())
    }
}
