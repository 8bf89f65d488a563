//! Removes deleted files in the background, one at a time, so that no request ever waits for a
//! deletion. `datadir` has renamed the directories before. Their names tell the next start what is
//! still to be removed.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::path::{Path, PathBuf};

use crate::io::blocking::Blocking;
use crate::io::{Errno, Io};
use crate::types::Micros;

#[derive(Debug)]
enum Step {
    /// Lists a directory, and plans the removal of what is in it.
    Look(PathBuf),
    File(PathBuf),
    EmptyDir(PathBuf),
}

#[derive(Debug, Default)]
pub(crate) struct Removals {
    waiting: BinaryHeap<Reverse<(Micros, PathBuf)>>,
    /// The remaining steps for the directory that is being removed. The last one comes next.
    left: Vec<Step>,
}

impl Removals {
    pub fn add(&mut self, path: PathBuf, due: Micros) {
        self.waiting.push(Reverse((due, path)));
    }

    /// Makes everything that waits due now.
    pub fn hurry(&mut self) {
        let waiting = std::mem::take(&mut self.waiting).into_iter();
        self.waiting = waiting.map(|Reverse((_, path))| Reverse((Micros(0), path))).collect();
    }

    /// The time at which there is something to do, or [`Micros::NEVER`].
    pub fn due(&self) -> Micros {
        match (self.left.is_empty(), self.waiting.peek()) {
            (false, _) => Micros(0),
            (true, Some(Reverse((due, _)))) => *due,
            (true, None) => Micros::NEVER,
        }
    }

    /// Removes one file or empty directory, if something is due.
    pub fn step<I: Io>(&mut self, b: &mut Blocking<'_, I>) {
        if self.left.is_empty()
            && self.due() <= b.io.now()
            && let Some(Reverse((_, path))) = self.waiting.pop()
        {
            tracing::info!("removing {}", path.display());
            self.left.push(Step::Look(path));
        }
        let Some(step) = self.left.pop() else { return };
        let (path, done) = match step {
            Step::Look(path) => {
                let listed = self.look(b, &path);
                (path, listed)
            }
            Step::File(path) => {
                let gone = b.unlink(&path);
                (path, gone)
            }
            Step::EmptyDir(path) => {
                let gone = b.remove_dir(&path);
                (path, gone)
            }
        };
        match done {
            Ok(()) | Err(Errno::ENOENT) => {}
            Err(errno) => {
                tracing::warn!("removing {}: {errno}; the next start tries again", path.display());
                self.left.clear();
            }
        }
    }

    fn look<I: Io>(&mut self, b: &mut Blocking<'_, I>, path: &Path) -> Result<(), Errno> {
        let entries = b.list(path)?;
        self.left.push(Step::EmptyDir(path.to_path_buf()));
        self.left.extend(entries.into_iter().map(|entry| {
            let path = path.join(&entry.name);
            if entry.is_dir { Step::Look(path) } else { Step::File(path) }
        }));
        Ok(())
    }
}
