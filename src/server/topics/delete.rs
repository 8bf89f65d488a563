//! Deletes a topic: the topic file lists its id as deleted, it leaves the catalogue, the shards
//! close it, and its directories are renamed for later removal. After a crash, startup renames
//! the directories that have this id.
//!
//! The id stays listed until both the directories and the committed offsets are gone, so a data
//! directory that is offline now is cleaned up when it returns.

use std::collections::HashSet;
use std::sync::Arc;

use ringlog_kafka::TopicId;
use ringlog_kafka::stored::TRANSACTIONS_TOPIC;

use super::{ChangeOutcome, FinishedChange, ReplyTo, Topics};
use crate::errors::ErrorCode;
use crate::io::Io;
use crate::server::context::Context;
use crate::server::error::{AdminResult, storage_error};
use crate::server::groups::CoordinatorHandle;
use crate::shard::catalogue::{Catalogue, TopicEntry};
use crate::shard::mailbox::ToShard;
use crate::types::Handle;

/// A request that waits for the shards to close a topic's partitions.
pub(super) struct PendingDelete {
    reply_to: ReplyTo,
    entry: Arc<TopicEntry>,
    unclosed: HashSet<Handle>,
    /// Kafka's `file.delete.delay.ms`.
    delay_ms: i64,
}

impl Topics {
    /// Deletes a topic durably. [`Topics::on_closed`] ends the request.
    pub fn delete<I: Io>(
        &mut self,
        cx: &mut Context<I>,
        reply_to: ReplyTo,
        name: &str,
    ) -> AdminResult {
        let entry = self.get(name)?;
        if name == TRANSACTIONS_TOPIC
            && self.coordinator(cx).is_ok_and(CoordinatorHandle::has_open_transactions)
        {
            let why = format!(
                "{name} is not deleted, because its open transactions would never end: \
                 `ringlog groups --transactions` lists them. Stop their producers, and wait until \
                 they have ended or timed out"
            );
            return Err((ErrorCode::PolicyViolation, why));
        }
        let delay_ms = self.settings(name).settings.log.file_delete_delay_ms;
        self.store.delete(&mut cx.disk, name).map_err(storage_error)?;
        let others = self.catalogue().topics().iter().filter(|topic| topic.name != name);
        let catalogue = Catalogue::new(others.cloned().collect());
        self.publish(cx, catalogue, Vec::new());
        self.groups.delete_offsets(cx, name, entry.id);
        entry.partitions.iter().for_each(|one| cx.send(one.shard, ToShard::Drop(one.handle)));
        let unclosed = entry.partitions.iter().map(|one| one.handle).collect();
        self.deleting.push(PendingDelete { reply_to, entry, unclosed, delay_ms });
        Ok(())
    }

    pub(super) fn is_deleting(&self, name: &str) -> bool {
        self.deleting.iter().any(|pending| pending.entry.name == name)
    }

    /// Records that a shard has closed a partition. Returns the request that this ends.
    pub fn on_closed<I: Io>(
        &mut self,
        cx: &mut Context<I>,
        handle: Handle,
    ) -> Option<FinishedChange> {
        let at = self.deleting.iter_mut().position(|one| one.unclosed.remove(&handle))?;
        if !self.deleting[at].unclosed.is_empty() {
            return None;
        }
        let PendingDelete { reply_to, entry, delay_ms, .. } = self.deleting.remove(at);
        self.table.release(&entry);
        self.delete_dirs(cx, &entry.name, entry.id, delay_ms);
        Some(FinishedChange { reply_to, result: Ok(ChangeOutcome::Deleted) })
    }

    /// Renames a topic's partition directories and schedules their removal.
    pub(super) fn delete_dirs<I: Io>(
        &mut self,
        cx: &mut Context<I>,
        name: &str,
        id: TopicId,
        delay_ms: i64,
    ) {
        let (renamed, errors) = cx.dirs.delete(&mut cx.disk.blocking().with_reserve(), name);
        cx.removals.schedule(renamed, cx.disk.now(), delay_ms);
        let are_gone = errors.is_empty() && cx.dirs.are_all_online(self.file());
        let is_finished = are_gone && self.groups.on_dirs_deleted(id);
        self.store.forget_deleted(&is_finished.then_some(id).into_iter().collect());
        self.on_dir_errors(cx, errors);
    }

    /// Records that the group coordinator has deleted all offsets of these topics.
    pub fn on_offsets_deleted(&mut self, ids: Vec<TopicId>) {
        let finished = ids.into_iter().filter(|id| self.groups.on_offsets_deleted(*id));
        self.store.forget_deleted(&finished.collect());
    }
}
