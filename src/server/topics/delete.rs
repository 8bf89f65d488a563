//! Deletes a topic: the topic file lists its id as deleted, it leaves the catalogue, the shards
//! close it, and its directories are renamed for later removal. After a crash, startup renames
//! the directories that have this id. The topics of one request take each step together.
//!
//! The id stays listed until both the directories and the committed offsets are gone, so a data
//! directory that is offline now is cleaned up when it returns.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use ringlog_kafka::TopicId;
use ringlog_kafka::stored::TRANSACTIONS_TOPIC;

use super::{ChangeOutcome, FinishedChange, ReplyTo, Topics};
use crate::errors::ErrorCode;
use crate::io::Io;
use crate::messages::ToShard;
use crate::metadata::catalogue::{Catalogue, TopicEntry};
use crate::server::context::Context;
use crate::server::error::{AdminResult, storage_error};
use crate::types::Handle;

/// A request that waits for the shards to close the partitions of its topics.
pub(super) struct PendingDelete {
    topics: Vec<(ReplyTo, Arc<TopicEntry>)>,
    /// Kafka's `file.delete.delay.ms`, by the topic's name.
    delays_ms: HashMap<String, i64>,
    unclosed: HashSet<Handle>,
}

impl Topics {
    /// Checks that a topic can be deleted, and returns it.
    pub fn plan_delete(&self, name: &str) -> AdminResult<Arc<TopicEntry>> {
        let entry = self.get(name)?;
        if name == TRANSACTIONS_TOPIC && self.groups.has_open_transactions() {
            let why = format!(
                "{name} is not deleted, because its open transactions would never end: \
                 `ringlog groups --transactions` lists them. Stop their producers, and wait until \
                 they have ended or timed out"
            );
            return Err((ErrorCode::PolicyViolation, why));
        }
        Ok(entry)
    }

    /// Durably deletes distinct topics, all or none. [`Topics::advance`] ends the requests.
    pub fn delete<I: Io>(&mut self, cx: &mut Context<I>, topics: Vec<(ReplyTo, Arc<TopicEntry>)>) {
        let entries = || topics.iter().map(|(_, entry)| entry);
        let names: HashSet<&str> = entries().map(|entry| &*entry.name).collect();
        if names.is_empty() {
            return;
        }
        if let Err(error) = self.store.delete(&mut cx.disk, &names) {
            let fail =
                |(reply_to, _)| FinishedChange { reply_to, result: Err(storage_error(&error)) };
            return self.finished.extend(topics.into_iter().map(fail));
        }
        let others = self.catalogue().topics().iter().filter(|it| !names.contains(&*it.name));
        self.publish(cx, Catalogue::new(others.cloned().collect()));
        let (mut delays_ms, mut unclosed) = (HashMap::new(), HashSet::new());
        for entry in entries() {
            let settings = self.defaults.resolve_lenient(&entry.configs.iter().cloned().collect());
            delays_ms.insert(entry.name.clone(), settings.settings.log.file_delete_delay_ms);
            self.groups.delete_offsets(&entry.name, entry.id);
            for partition in &entry.partitions {
                cx.send(partition.shard, ToShard::Drop(partition.handle));
                unclosed.insert(partition.handle);
            }
        }
        self.deleting.push(PendingDelete { topics, delays_ms, unclosed });
    }

    pub(super) fn is_deleting(&self, name: &str) -> bool {
        self.deleting.iter().any(|pending| pending.delays_ms.contains_key(name))
    }

    /// Records that a shard has closed a partition.
    pub fn on_closed<I: Io>(&mut self, cx: &mut Context<I>, handle: Handle) {
        let at = self.deleting.iter_mut().position(|one| one.unclosed.remove(&handle));
        let Some(at) = at.filter(|at| self.deleting[*at].unclosed.is_empty()) else { return };
        let PendingDelete { topics, delays_ms, .. } = self.deleting.remove(at);
        topics.iter().for_each(|(_, entry)| self.table.release(entry));
        let dirs = topics.iter().map(|(_, it)| (&*it.name, it.id, delays_ms[&it.name]));
        self.delete_dirs(cx, &Vec::from_iter(dirs));
        let finish =
            |(reply_to, _)| FinishedChange { reply_to, result: Ok(ChangeOutcome::Deleted) };
        self.finished.extend(topics.into_iter().map(finish));
    }

    /// Renames the partition directories of topics, and schedules their removal. Each topic has its
    /// name, its id, and the delay in milliseconds.
    pub(super) fn delete_dirs<I: Io>(
        &mut self,
        cx: &mut Context<I>,
        topics: &[(&str, TopicId, i64)],
    ) {
        if topics.is_empty() {
            return;
        }
        let names: Vec<&str> = topics.iter().map(|(name, ..)| *name).collect();
        let delays_ms: HashMap<&str, i64> =
            topics.iter().map(|&(name, _, ms)| (name, ms)).collect();
        let (renamed, errors) = cx.dirs.delete(&mut cx.disk.blocking().with_reserve(), &names);
        for (name, path) in renamed {
            cx.removals.schedule(vec![path], cx.disk.now(), delays_ms[name]);
        }
        let are_gone = errors.is_empty() && cx.dirs.are_all_online(self.file());
        let ids = topics.iter().map(|(_, id, _)| *id);
        let finished = ids.filter(|id| are_gone && self.groups.on_dirs_deleted(*id)).collect();
        self.store.forget_deleted(&finished);
        self.on_dir_errors(cx, errors);
    }

    /// Records that the group coordinator has deleted all offsets of these topics.
    pub fn on_offsets_deleted(&mut self, ids: Vec<TopicId>) {
        let finished = ids.into_iter().filter(|id| self.groups.on_offsets_deleted(*id));
        self.store.forget_deleted(&finished.collect());
    }
}
