//! Write-back errors of a file system, modelled on Linux's `errseq_t`: each open file gets an error
//! once, and a file opened after the error was reported never gets it.

use std::cell::Cell;

#[derive(Debug, Default)]
pub(super) struct WriteErrors {
    count: u64,
    /// True if the last error was reported.
    is_seen: bool,
}

impl WriteErrors {
    pub fn add(&mut self) {
        if self.is_seen || self.count == 0 {
            self.count += 1;
            self.is_seen = false;
        }
    }

    /// The initial cursor of a file opened now.
    pub fn at_open(&self) -> Cell<u64> {
        Cell::new(if self.is_seen { self.count } else { 0 })
    }

    /// Advances a file's cursor. Returns true if the file had an unreported error.
    pub fn check_and_advance(&mut self, cursor: &Cell<u64>) -> bool {
        let is_new = cursor.replace(self.count) != self.count;
        self.is_seen |= is_new;
        is_new
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_file_is_told_once_and_one_opened_later_never() {
        let mut errors = WriteErrors::default();
        let (early, other) = (errors.at_open(), errors.at_open());
        errors.add();
        let unseen = errors.at_open();
        assert!(errors.check_and_advance(&early) && !errors.check_and_advance(&early));
        let late = errors.at_open();
        assert!(
            errors.check_and_advance(&other)
                && errors.check_and_advance(&unseen)
                && !errors.check_and_advance(&late)
        );
        errors.add();
        assert!(errors.check_and_advance(&late) && errors.check_and_advance(&early));
    }
}
