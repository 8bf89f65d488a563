//! The upload thread's requests to the control thread and the shards.

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, channel};

use futures_util::future::{Either, join_all, select};
use tokio::sync::{Notify, oneshot};

use crate::format::damage::Suspect;
use crate::log::CopiedEnd;
use crate::messages::lease::LeaseGate;
use crate::messages::upload::{
    ClosedLog, CopiedOffsets, CutSignal, Inventory, LogCut, LogOrder, LogView, UnwrittenRange,
    UploadOrder, WrittenTick,
};
use crate::messages::{ShardBox, ToControl, ToDispatcher, ToShard};
use crate::metadata::catalogue::PartitionEntry;
use crate::types::{Handle, Micros, ShardId};

/// The number of logs in one request, which bounds the time that a shard spends on it.
const SURVEY_LOGS_MAX: usize = 256;

pub(super) type Views = HashMap<Handle, Rc<LogView>>;

pub(super) struct UploadMailboxes {
    control: SyncSender<ToDispatcher>,
    shards: Vec<ShardBox>,
    closed: Receiver<ClosedLog>,
    signal: Arc<CutSignal>,
}

impl UploadMailboxes {
    pub fn attach(
        control: SyncSender<ToDispatcher>,
        shards: Vec<ShardBox>,
        lag_max: Option<Micros>,
        lease: Option<&Arc<LeaseGate>>,
    ) -> UploadMailboxes {
        let (to, closed) = channel();
        let signal = Arc::<CutSignal>::default();
        for shard in &shards {
            let (closed, signal) = (to.clone(), Arc::clone(&signal));
            send(shard, UploadOrder::Attach { closed, signal, lag_max, lease: lease.cloned() });
        }
        UploadMailboxes { control, shards, closed, signal }
    }

    pub fn signal(&self) -> Arc<CutSignal> {
        Arc::clone(&self.signal)
    }

    pub fn fence(&self) {
        self.shards.iter().for_each(|shard| send(shard, UploadOrder::Fence));
    }
}

fn send(shard: &ShardBox, order: UploadOrder) {
    shard.send(ToShard::Upload(Box::new(order)));
}

pub(super) struct UploadLink {
    mailboxes: UploadMailboxes,
    /// The views of the closed logs, once the shards have exited.
    closed: RefCell<Option<Views>>,
    closed_cuts: RefCell<HashMap<Handle, LogCut>>,
    closing: Notify,
    /// The generation of the users and ACLs that the control thread knows to be copied.
    told_access: Cell<u64>,
}

impl UploadLink {
    pub fn new(mailboxes: UploadMailboxes) -> UploadLink {
        UploadLink {
            mailboxes,
            closed: RefCell::default(),
            closed_cuts: RefCell::default(),
            closing: Notify::new(),
            told_access: Cell::new(0),
        }
    }

    /// Answers all further surveys from the views that the shards sent when they closed their logs.
    pub fn close(&self) {
        let views = self.mailboxes.closed.try_iter().map(|ClosedLog { view, cut }| {
            self.closed_cuts.borrow_mut().insert(view.handle, cut);
            (view.handle, Rc::new(view))
        });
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

    pub fn control(&self) -> &SyncSender<ToDispatcher> {
        &self.mailboxes.control
    }

    /// Returns `None` if the control thread's mailbox is full, or it is not serving.
    pub async fn inventory(&self, known: u64) -> Option<Inventory> {
        let (to, answer) = oneshot::channel();
        self.mailboxes.control.try_send(ToDispatcher::Inventory { known, to }).ok()?;
        self.while_open(answer).await?.ok()
    }

    /// Call this after every tick, because the control thread's mailbox may be full.
    pub fn tell_access_copied(&self, generation: u64) {
        if generation > self.told_access.get()
            && self.control().try_send(ToControl::AccessCopied(generation).into()).is_ok()
        {
            self.told_access.set(generation);
        }
    }

    pub fn order(&self, log: &PartitionEntry, order: LogOrder) {
        send(self.shard(log.shard), UploadOrder::Log(log.handle, order));
    }

    pub fn suspect(&self, log: &PartitionEntry, suspect: Suspect) {
        self.shard(log.shard).send(ToShard::suspect(log.handle, suspect));
    }

    /// Returns `None` if the log is not open.
    pub async fn view(&self, log: &PartitionEntry) -> Option<Rc<LogView>> {
        self.survey(vec![(log.shard, log.handle)]).await.remove(&log.handle)
    }

    /// Returns the views of those logs that are open.
    pub async fn survey(&self, logs: Vec<(ShardId, Handle)>) -> Views {
        if let Some(closed) = &*self.closed.borrow() {
            let found = logs.iter().filter_map(|(_, handle)| closed.get(handle));
            return found.map(|view| (view.handle, Rc::clone(view))).collect();
        }
        let views = self.ask(logs, |handles, to| UploadOrder::Survey { handles, to }).await;
        views.into_iter().flatten().map(|view| (view.handle, Rc::new(view))).collect()
    }

    pub fn signal(&self) -> &CutSignal {
        &self.mailboxes.signal
    }

    pub fn flush_copied(&self) {
        self.mailboxes.shards.iter().for_each(|shard| send(shard, UploadOrder::FlushCopied));
    }

    pub fn tell_copied(
        &self,
        tick: WrittenTick,
        ends: impl Iterator<Item = (ShardId, Handle, CopiedEnd)>,
    ) {
        let mut by_shard = vec![Vec::new(); self.mailboxes.shards.len()];
        ends.for_each(|(shard, handle, end)| by_shard[usize::from(shard.0)].push((handle, end)));
        for (shard, ends) in self.mailboxes.shards.iter().zip(by_shard) {
            send(shard, UploadOrder::Copied { tick, ends });
        }
    }

    /// Returns each log's part of the last cut from the given offset on, if the log is open.
    pub async fn cuts(
        &self,
        logs: impl Iterator<Item = (&PartitionEntry, CopiedOffsets)>,
    ) -> Vec<Option<LogCut>> {
        if self.is_closed() {
            return logs
                .map(|(log, _)| self.closed_cuts.borrow().get(&log.handle).cloned())
                .collect();
        }
        let logs = logs.map(|(log, copied)| (log.shard, (log.handle, copied))).collect();
        self.ask(logs, |logs, to| UploadOrder::Cut { logs, to }).await
    }

    /// Returns the bytes at the end of each range that its file lacks, if its log is open.
    pub async fn unwritten(&self, ranges: Vec<(ShardId, UnwrittenRange)>) -> Vec<Option<Vec<u8>>> {
        self.ask(ranges, |ranges, to| UploadOrder::Unwritten { ranges, to }).await
    }

    /// Asks all shards at once, and each in portions. The answers are in the questions' order.
    async fn ask<Q, A>(
        &self,
        questions: Vec<(ShardId, Q)>,
        order: impl Fn(Vec<Q>, oneshot::Sender<Vec<Option<A>>>) -> UploadOrder,
    ) -> Vec<Option<A>> {
        let answers = RefCell::new(Vec::from_iter(questions.iter().map(|_| None)));
        let mut by_shard = Vec::from_iter(self.mailboxes.shards.iter().map(|_| Vec::new()));
        for (index, (shard, question)) in questions.into_iter().enumerate() {
            by_shard[usize::from(shard.0)].push((index, question));
        }
        let ask_one = async |(shard, mut left): (&ShardBox, Vec<(usize, Q)>)| {
            while !left.is_empty() && !self.is_closed() {
                let part = left.drain(left.len().saturating_sub(SURVEY_LOGS_MAX)..);
                let ((indexes, part), (to, answer)): ((Vec<_>, _), _) =
                    (part.unzip(), oneshot::channel());
                send(shard, order(part, to));
                let answered =
                    self.while_open(answer).await.and_then(Result::ok).unwrap_or_default();
                indexes
                    .into_iter()
                    .zip(answered)
                    .for_each(|(at, one)| answers.borrow_mut()[at] = one);
            }
        };
        join_all(self.mailboxes.shards.iter().zip(by_shard).map(ask_one)).await;
        answers.into_inner()
    }

    fn shard(&self, shard: ShardId) -> &ShardBox {
        &self.mailboxes.shards[usize::from(shard.0)]
    }
}
