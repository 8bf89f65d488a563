//! The cleaner's requests to the control thread and the shards.

use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, TrySendError, sync_channel};
use std::time::Duration;

use crate::messages::{
    CompactionOrder, LogToCompact, ShardBox, ToCompact, ToControl, ToDispatcher, ToShard,
};

pub(super) struct Mailboxes {
    pub control: SyncSender<ToDispatcher>,
    pub shards: Vec<ShardBox>,
    /// The longest that the cleaner blocks without calling [`Link::sleep`].
    pub timeout: Duration,
}

pub(super) struct Link<'a> {
    pub mailboxes: &'a Mailboxes,
    /// Sleeps, and returns true on shutdown. The simulator runs the other threads here.
    pub sleep: &'a mut dyn FnMut(Duration) -> bool,
}

impl Link<'_> {
    pub fn is_stopped(&mut self) -> bool {
        (self.sleep)(Duration::ZERO)
    }

    /// Asks the control thread for all compacted logs and their settings.
    pub fn compacted_logs(&mut self) -> Vec<ToCompact> {
        let (to, answer) = sync_channel(1);
        self.send_to_control(ToControl::CompactionAsked(to));
        self.receive(&answer).unwrap_or_default()
    }

    /// Retries while the control thread's mailbox is full. Drops the message on shutdown.
    pub fn send_to_control(&mut self, message: ToControl) {
        let mut message = message.into();
        while let Err(TrySendError::Full(back)) = self.mailboxes.control.try_send(message) {
            if (self.sleep)(self.mailboxes.timeout) {
                return;
            }
            message = back;
        }
    }

    /// Asks a shard for a log's state. Returns `None` if the log is not open, or if its settings
    /// changed since the last request and must be fetched again.
    pub fn query_log(&mut self, log: &ToCompact, wants_producers: bool) -> Option<LogToCompact> {
        let (to, answer) = sync_channel(1);
        self.order(log, CompactionOrder::Look { wants_producers, to });
        self.receive(&answer)
    }

    pub fn order(&self, log: &ToCompact, order: CompactionOrder) {
        self.tell(log, ToShard::Compact(log.handle, Box::new(order)));
    }

    pub fn tell(&self, log: &ToCompact, message: ToShard) {
        if let Some(shard) = self.mailboxes.shards.get(usize::from(log.shard.0)) {
            shard.send(message);
        }
    }

    /// Asks a shard to confirm a step. Waits even during shutdown, because file renames depend on
    /// the answer. A dropped request counts as a refusal.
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

    /// Returns `None` on shutdown or if the request was dropped.
    fn receive<T>(&mut self, answer: &Receiver<T>) -> Option<T> {
        loop {
            match answer.recv_timeout(self.mailboxes.timeout) {
                Err(RecvTimeoutError::Timeout) if !self.is_stopped() => {}
                answered => return answered.ok(),
            }
        }
    }
}
