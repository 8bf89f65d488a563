//! The upload thread's requests to the control thread and the shards.

use std::cell::RefCell;
use std::collections::HashMap;
use std::pin::pin;
use std::rc::Rc;
use std::sync::mpsc::{Receiver, SyncSender, channel};

use futures_util::future::{Either, select};
use tokio::sync::{Notify, oneshot};

use crate::shard::catalogue::PartitionEntry;
use crate::shard::mailbox::{ControlRequest, FromShard, ShardBox, ToShard};
use crate::shard::upload::{Inventory, LogOrder, LogView, UploadCall, UploadOrder};
use crate::types::{Handle, ShardId};

/// The number of logs in one request, which bounds the time that a shard spends on it.
const SURVEY_LOGS_MAX: usize = 128;

pub(super) type Views = HashMap<Handle, Rc<LogView>>;

pub(super) struct UploadMailboxes {
    control: SyncSender<FromShard>,
    shards: Vec<ShardBox>,
    closed: Receiver<LogView>,
}

impl UploadMailboxes {
    pub fn attach(control: SyncSender<FromShard>, shards: Vec<ShardBox>) -> UploadMailboxes {
        let (to, closed) = channel();
        shards.iter().for_each(|shard| send(shard, UploadOrder::ReportClosed(to.clone())));
        UploadMailboxes { control, shards, closed }
    }

    pub fn fence(&self) {
        self.shards.iter().for_each(|shard| send(shard, UploadOrder::Fence));
    }
}

fn send(shard: &ShardBox, order: UploadOrder) {
    shard.send(ToShard::Upload(Box::new(UploadCall(order))));
}

pub(super) struct UploadLink {
    mailboxes: UploadMailboxes,
    /// The views of the closed logs, once the shards have exited.
    closed: RefCell<Option<Views>>,
    closing: Notify,
}

impl UploadLink {
    pub fn new(mailboxes: UploadMailboxes) -> UploadLink {
        UploadLink { mailboxes, closed: RefCell::default(), closing: Notify::new() }
    }

    /// Answers all further surveys from the views that the shards sent when they closed their logs.
    pub fn close(&self) {
        let views = self.mailboxes.closed.try_iter().map(|view| (view.handle, Rc::new(view)));
        self.closed.replace(Some(views.collect()));
        self.closing.notify_waiters();
    }

    /// Runs `work`, but gives up when the link is closed.
    pub async fn while_open<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        if self.is_closed() {
            return None;
        }
        match select(pin!(work), pin!(self.closing.notified())).await {
            Either::Left((done, _)) => Some(done),
            Either::Right(_) => None,
        }
    }

    pub fn is_closed(&self) -> bool {
        self.closed.borrow().is_some()
    }

    pub fn fence(&self) {
        self.mailboxes.fence();
    }

    /// Returns `None` if the control thread's mailbox is full, or it is not serving.
    pub async fn inventory(&self, known: u64) -> Option<Inventory> {
        let (to, answer) = oneshot::channel();
        self.mailboxes.control.try_send(ControlRequest::Inventory { known, to }.into()).ok()?;
        self.while_open(answer).await?.ok()
    }

    pub fn order(&self, log: &PartitionEntry, order: LogOrder) {
        send(self.shard(log.shard), UploadOrder::Log(log.handle, order));
    }

    /// Returns `None` if the log is not open.
    pub async fn view(&self, log: &PartitionEntry) -> Option<Rc<LogView>> {
        self.survey(vec![(log.shard, log.handle)]).await.remove(&log.handle)
    }

    /// Returns the views of those logs that are open.
    pub async fn survey(&self, mut logs: Vec<(ShardId, Handle)>) -> Views {
        if let Some(closed) = &*self.closed.borrow() {
            let found = logs.iter().filter_map(|(_, handle)| closed.get(handle));
            return found.map(|view| (view.handle, Rc::clone(view))).collect();
        }
        logs.sort_by_key(|(shard, _)| shard.0);
        let mut views = Views::new();
        for part in logs.chunk_by(|a, b| a.0 == b.0).flat_map(|all| all.chunks(SURVEY_LOGS_MAX)) {
            let (to, answer) = oneshot::channel();
            let handles = part.iter().map(|(_, handle)| *handle).collect();
            send(self.shard(part[0].0), UploadOrder::Survey { handles, to });
            let answered = answer.await.unwrap_or_default();
            views.extend(answered.into_iter().map(|view| (view.handle, Rc::new(view))));
        }
        views
    }

    fn shard(&self, shard: ShardId) -> &ShardBox {
        &self.mailboxes.shards[usize::from(shard.0)]
    }
}
