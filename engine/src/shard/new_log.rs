//! Hands a new partition's log from the control thread to its shard. Opening even an empty log
//! takes a dozen file calls, any of which may wait for a busy drive.

use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::log::{DetachedLog, OpenError, OpenReport};

/// The result of opening a log on another thread.
pub(super) type Outcome = Result<(DetachedLog, OpenReport), OpenError>;

#[derive(Default)]
pub(super) struct NewLog(Mutex<Option<Box<Outcome>>>);

impl NewLog {
    fn lock(&self) -> MutexGuard<'_, Option<Box<Outcome>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn set(&self, outcome: Outcome) {
        *self.lock() = Some(Box::new(outcome));
    }

    pub fn take(&self) -> Option<Outcome> {
        self.lock().take().map(|outcome| *outcome)
    }
}

impl std::fmt::Debug for NewLog {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("NewLog")
    }
}
