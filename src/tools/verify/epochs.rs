//! Compares the leader epoch checkpoint with the epochs of the batches.

use std::path::PathBuf;

use crate::format::checkpoint::EpochCache;
use crate::tools::findings::{Finding, FindingKind, Reporter};
use crate::tools::partition::{CheckpointedState, EPOCHS, Listing, read_epochs};

pub(super) struct Epochs {
    path: PathBuf,
    /// `None` if the file cannot be read, which was reported before.
    cache: Option<EpochCache>,
    /// Leader epoch of the previous batch. Only changes are looked up.
    last: Option<i32>,
    /// The file may lack epochs from before this offset. `None` if the log start is not known.
    log_start: Option<i64>,
    first_fault: Option<(String, i64)>,
}

impl Epochs {
    pub fn read(
        listing: &Listing,
        state: &CheckpointedState,
        reporter: &mut dyn Reporter,
    ) -> Epochs {
        let path = listing.dir.join(EPOCHS);
        let read = read_epochs(&listing.dir);
        if let Err(fault) = &read {
            reporter.finding(Finding::new(FindingKind::Epochs, &path, fault));
        }
        // The checkpoint of log start offsets is up to date only after a clean stop. It never has
        // a row for KRaft's metadata log, which starts at one of its snapshots.
        let is_known = state.clean == Some(true) && listing.metadata_snapshots.is_empty();
        let log_start = is_known.then(|| state.log_start.unwrap_or(0));
        Epochs { path, cache: read.ok(), last: None, log_start, first_fault: None }
    }

    pub fn check_batch(&mut self, epoch: i32, offset: i64) {
        if epoch < 0 || self.last == Some(epoch) || self.first_fault.is_some() {
            return;
        }
        let Some(cache) = &self.cache else { return };
        let oldest = cache.entries().first().map(|entry| entry.start_offset);
        if offset < self.log_start.or(oldest).unwrap_or(offset) {
            return;
        }
        self.last = Some(epoch);
        let begun = cache.entries().iter().rfind(|entry| entry.start_offset <= offset);
        let said = match begun {
            Some(entry) if entry.epoch == epoch => return,
            Some(entry) => format!("epoch {}", entry.epoch),
            None => "no epoch".to_owned(),
        };
        let fault = format!("{said} at offset {offset}, where the log has epoch {epoch}");
        self.first_fault = Some((fault, offset));
    }

    pub fn finish(self, reporter: &mut dyn Reporter) {
        if let Some((fault, offset)) = self.first_fault {
            reporter
                .finding(Finding::new(FindingKind::Epochs, self.path, fault).offsets(offset, None));
        }
    }
}
