//! The cleaner's messages to the control thread and the shards, and its waits for their answers.

use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, TrySendError, sync_channel};
use std::time::Duration;

use crate::shard::mailbox::{
    CompactionOrder, FromShard, LogToCompact, ShardBox, ToCompact, ToShard,
};

/// The mailboxes of the other threads.
pub(super) struct Mailboxes {
    pub control: SyncSender<FromShard>,
    pub shards: Vec<ShardBox>,
    /// Longest time for which the cleaner blocks without a call of [`Link::sleep`].
    pub timeout: Duration,
}

pub(super) struct Link<'a> {
    pub mailboxes: &'a Mailboxes,
    /// Sleeps, and returns true if the server stops. The simulator runs the other threads here.
    pub sleep: &'a mut dyn FnMut(Duration) -> bool,
}

impl Link<'_> {
    pub fn is_stopped(&mut self) -> bool {
        (self.sleep)(Duration::ZERO)
    }

    /// Asks the control thread for all compacted logs, with copies of their settings.
    pub fn compacted_logs(&mut self) -> Vec<ToCompact> {
        let (to, answer) = sync_channel(1);
        self.tell_control(FromShard::CompactionAsked(to));
        self.receive(&answer).unwrap_or_default()
    }

    /// Sends a message to the control thread, which may be busy. It is dropped if the server stops.
    pub fn tell_control(&mut self, mut message: FromShard) {
        while let Err(TrySendError::Full(back)) = self.mailboxes.control.try_send(message) {
            if (self.sleep)(self.mailboxes.timeout) {
                return;
            }
            message = back;
        }
    }

    /// Asks a shard for the state of a log. There is no answer if the log is not open, or if its
    /// settings were changed since the last question. They have to be fetched again then.
    pub fn look(&mut self, log: &ToCompact, wants_producers: bool) -> Option<LogToCompact> {
        let (to, answer) = sync_channel(1);
        self.order(log, CompactionOrder::Look { wants_producers, to });
        self.receive(&answer)
    }

    pub fn order(&self, log: &ToCompact, order: CompactionOrder) {
        if let Some(shard) = self.mailboxes.shards.get(usize::from(log.shard.0)) {
            shard.send(ToShard::Compact(log.handle, Box::new(order)));
        }
    }

    /// Asks a shard for a yes or no. This waits even while the server stops, because the names of
    /// files depend on the answer. A dropped order counts as a no.
    pub fn ask(
        &mut self,
        log: &ToCompact,
        order: impl FnOnce(SyncSender<bool>) -> CompactionOrder,
    ) -> bool {
        let (to, answer) = sync_channel(1);
        self.order(log, order(to));
        loop {
            match answer.recv_timeout(self.mailboxes.timeout) {
                Err(RecvTimeoutError::Timeout) => _ = self.is_stopped(),
                answered => return answered.unwrap_or(false),
            }
        }
    }

    /// Waits for an answer. Returns `None` if the server stops, or if nobody will answer.
    fn receive<T>(&mut self, answer: &Receiver<T>) -> Option<T> {
        loop {
            match answer.recv_timeout(self.mailboxes.timeout) {
                Err(RecvTimeoutError::Timeout) if !self.is_stopped() => {}
                answered => return answered.ok(),
            }
        }
    }
}
