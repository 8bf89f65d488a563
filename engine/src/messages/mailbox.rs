//! The sending ends of the mailboxes of the shards and the dispatcher.

use std::sync::mpsc::{Receiver, SyncSender, TrySendError, sync_channel};

use super::backpressure::{MAILBOX_MESSAGES_MAX, WaitFlag};
use super::receivers::{ToDispatcher, ToShard};
use crate::io::op::Waker;

/// The sending end of a shard's mailbox.
#[derive(Clone, Debug)]
pub struct ShardBox {
    sender: SyncSender<ToShard>,
    waker: Waker,
    waiting: WaitFlag,
}

impl ShardBox {
    pub fn new(waker: Waker) -> (ShardBox, Receiver<ToShard>) {
        let (sender, receiver) = sync_channel(MAILBOX_MESSAGES_MAX);
        (ShardBox { sender, waker, waiting: WaitFlag::default() }, receiver)
    }

    /// Blocks while the mailbox is full. Drops the message if the shard has exited.
    pub fn send(&self, message: ToShard) {
        if let Err(TrySendError::Full(message)) = self.sender.try_send(message) {
            // A shard that is awake reads until its mailbox is empty.
            self.waker.wake();
            let _ = self.sender.send(message);
        }
        self.waker.wake();
    }

    /// Makes the shard run an iteration.
    pub fn wake(&self) {
        self.waker.wake();
    }

    pub fn wait_flag(&self) -> WaitFlag {
        self.waiting.clone()
    }

    /// A thread that shards send to calls this after it has handled messages.
    pub fn wake_if_waiting(&self) {
        if self.waiting.take() {
            self.waker.wake();
        }
    }
}

/// A shard's sending end of the control thread's mailbox. It never blocks.
#[derive(Debug)]
pub struct ControlBox {
    sender: SyncSender<ToDispatcher>,
    /// Messages that did not fit the mailbox, in order.
    held: std::collections::VecDeque<ToDispatcher>,
}

impl ControlBox {
    pub fn new(sender: SyncSender<ToDispatcher>) -> ControlBox {
        ControlBox { sender, held: std::collections::VecDeque::new() }
    }

    /// Returns true if a client's request may be forwarded. Otherwise it is refused as overloaded,
    /// so that `held` grows only by replies and by one message per partition.
    pub fn has_room(&self) -> bool {
        self.held.is_empty()
    }

    pub fn send(&mut self, message: impl Into<ToDispatcher>) {
        self.held.push_back(message.into());
        self.push_held();
    }

    /// Retries the held messages. Returns true if none is left.
    pub fn push_held(&mut self) -> bool {
        while let Some(message) = self.held.pop_front() {
            if let Err(TrySendError::Full(back)) = self.sender.try_send(message) {
                self.held.push_front(back);
                return false;
            }
        }
        true
    }
}
