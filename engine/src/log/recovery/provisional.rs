//! Keeps track of the producer state that was derived across damage, so that it ends with that
//! damage.
//!
//! A damaged batch may have been a transaction's marker. If no snapshot and `.txnindex` from before
//! the damage tell, the log continues with a guess, and a [`Provisional`] file says so. The last
//! stable offset then stays before each transaction whose outcome is unknown. The first start that
//! no longer finds the damage scans the log from there, and derives everything again.

use std::ops::Range;
use std::path::Path;

use super::{OpenError, remove_file};
use crate::format::damage::Provisional;
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::io::unreadable::NewFile;
use crate::types::Offset;

#[derive(Debug)]
pub(super) struct Guesses {
    /// Those that have a file.
    stored: Vec<Provisional>,
    /// Those that the recovered state depends on.
    current: Vec<Provisional>,
}

impl Guesses {
    pub fn new(mut stored: Vec<Provisional>) -> Guesses {
        stored.sort_unstable();
        Guesses { current: stored.clone(), stored }
    }

    /// The guesses in the order of their damage.
    pub fn current(&self) -> &[Provisional] {
        &self.current
    }

    pub fn retain(&mut self, is_kept: impl Fn(&Provisional) -> bool) {
        self.current.retain(is_kept);
    }

    /// Adds the guesses of one segment. A start may cross the same damage again, with the state
    /// that it has guessed before.
    pub fn add(&mut self, new: impl IntoIterator<Item = Provisional>) {
        self.current.extend(new);
        self.current.sort_unstable();
        self.current.dedup_by_key(|guess| guess.until);
    }

    /// The offsets from the first undecided transaction to the end of the last one's damage.
    pub fn undecided(&self) -> Option<Range<i64>> {
        let open = self.current.iter().filter(|guess| guess.undecided < guess.until);
        let first = open.clone().map(|guess| guess.undecided).min()?;
        Some(first..open.map(|guess| guess.until).max()?)
    }

    /// Durably creates the files of the new guesses. Call this before anything derived is written.
    pub fn store<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
    ) -> Result<(), OpenError> {
        let new = self.current.iter().filter(|guess| self.stored.binary_search(guess).is_err());
        let new = Vec::from_iter(new.copied());
        for guess in &new {
            let path = dir.join(guess.file_name());
            NewFile::write(fs, &path, |_, _| Ok(())).map_err(OpenError::io("creating", path))?;
        }
        if !new.is_empty() {
            fs.sync_dir(dir).map_err(OpenError::io("syncing", dir))?;
            self.stored.extend(new);
            self.stored.sort_unstable();
        }
        Ok(())
    }

    /// Removes the files of the guesses that have ended, once all that replaces them is durable.
    pub fn remove_ended<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        log_start: Offset,
    ) -> Result<(), OpenError> {
        self.retain(|guess| guess.until > log_start.get());
        let mut ended =
            self.stored.iter().filter(|guess| self.current.binary_search(guess).is_err());
        ended.try_for_each(|guess| remove_file(fs, &dir.join(guess.file_name())))
    }
}
