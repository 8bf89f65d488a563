//! Compares the leader epoch checkpoint with the epochs of the batches.

use std::path::{Path, PathBuf};

use crate::format::batch::BatchHeader;
use crate::format::batch_check::is_epoch_damaged;
use crate::format::checkpoint::EpochCache;
use crate::tools::findings::{Finding, FindingKind, Reporter};
use crate::tools::partition::{CheckpointedState, EPOCHS, Listing, read_epochs};
use crate::tools::walk::ScannedBatch;

pub(super) struct Epochs {
    path: PathBuf,
    /// `None` if the file cannot be read, which was reported before.
    cache: Option<EpochCache>,
    /// Leader epoch of the previous batch. Only changes are looked up.
    last: Option<i32>,
    /// The file may lack epochs from before this offset. `None` if the log start is not known.
    log_start: Option<i64>,
    first_fault: Option<(String, i64)>,
    /// The last batch with its position, which waits for the next one, and the epoch before it.
    pending: Option<(BatchHeader, u64)>,
    before: Option<i32>,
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
        Epochs {
            path,
            cache: read.ok(),
            last: None,
            log_start,
            first_fault: None,
            pending: None,
            before: None,
        }
    }

    pub fn check_batch(
        &mut self,
        log: &Path,
        batch: &ScannedBatch<'_>,
        reporter: &mut dyn Reporter,
    ) {
        self.judge_pending(log, Some(batch.header.leader_epoch), reporter);
        self.pending = Some((batch.header, batch.pos));
    }

    pub fn end_segment(&mut self, log: &Path, reporter: &mut dyn Reporter) {
        self.judge_pending(log, None, reporter);
        self.before = None;
    }

    /// Blames a difference on the batch or on the checkpoint, as the server does.
    fn judge_pending(&mut self, log: &Path, after: Option<i32>, reporter: &mut dyn Reporter) {
        let Some((header, pos)) = self.pending.take() else { return };
        let (epoch, first) = (header.leader_epoch, header.base_offset);
        if self
            .cache
            .as_ref()
            .is_some_and(|it| is_epoch_damaged(&header, it.entries(), self.before, after))
        {
            let fault =
                format!("the leader epoch {epoch} fits neither its neighbours nor the checkpoint");
            let finding = Finding::new(FindingKind::Damage, log, fault).at(pos);
            return reporter.finding(finding.offsets(first, Some(header.next_offset())));
        }
        self.before = Some(epoch);
        self.compare(epoch, first);
    }

    fn compare(&mut self, epoch: i32, offset: i64) {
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
