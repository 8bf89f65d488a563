//! Lets a shard sleep while another thread's mailbox is full. The shard raises a flag, and tries
//! once more, because the mailbox may have been emptied just before. Each receiver wakes the shards
//! with a raised flag whenever it has handled messages.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst, fence};

/// The capacity of a mailbox, in messages.
pub const MAILBOX_MESSAGES_MAX: usize = 1024;

#[derive(Clone, Debug, Default)]
pub struct WaitFlag(Arc<AtomicBool>);

impl WaitFlag {
    /// Lowers the flag, and returns true if it was raised.
    pub(crate) fn take(&self) -> bool {
        fence(SeqCst);
        self.0.load(SeqCst) && self.0.swap(false, SeqCst)
    }
}

pub(crate) struct MailboxWait {
    flag: WaitFlag,
    was_just_raised: bool,
}

impl MailboxWait {
    pub fn new(flag: WaitFlag) -> MailboxWait {
        MailboxWait { flag, was_just_raised: false }
    }

    /// Raises the flag. Returns true if the shard must try again before it sleeps.
    pub fn begin(&mut self) -> bool {
        self.was_just_raised = !self.flag.0.swap(true, SeqCst);
        fence(SeqCst);
        self.was_just_raised
    }

    /// Returns true if another try may succeed.
    pub fn is_over(&self) -> bool {
        self.was_just_raised || !self.flag.0.load(SeqCst)
    }
}
