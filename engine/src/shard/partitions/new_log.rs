//! Hands a new partition's log from the control thread to its shard. Opening even an empty log
//! takes a dozen file calls, any of which may wait for a busy drive.

use std::sync::{Mutex, MutexGuard, PoisonError};

use super::parallel_recovery::Outcome;
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::log::DetachedLog;
use crate::shard::mailbox::PartitionSpec;

#[derive(Default)]
pub(in crate::shard) struct NewLog(Mutex<Option<Box<Outcome>>>);

impl NewLog {
    fn lock(&self) -> MutexGuard<'_, Option<Box<Outcome>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn take(&self) -> Option<Outcome> {
        self.lock().take().map(|outcome| *outcome)
    }
}

impl std::fmt::Debug for NewLog {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("NewLog")
    }
}

impl PartitionSpec {
    /// Opens a log that the caller has just created durably, before its shard gets this spec.
    #[doc(hidden)]
    pub fn open_new_log<I: Io>(&self, b: &mut BlockingFs<'_, I>) {
        let params = self.open_params();
        let outcome =
            b.with_deferred_syncs(|b| DetachedLog::recover(b, &self.dir, &params, self.shown));
        *self.marks.new_log.lock() = Some(Box::new(outcome));
    }
}
