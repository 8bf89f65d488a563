//! Writes the remote journal: one tick after the other, each a consistent cut of the copied logs.
//!
//! | File      | Job                                                      |
//! |-----------|----------------------------------------------------------|
//! | `cut`     | asks the shards for the cut, and finds each log's change |
//! | `records` | divides the changes' bytes into objects, and reads them  |
//! | `put`     | uploads an object until the store has it                 |

mod cut;
mod put;
mod records;

use std::rc::Rc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};

use super::exclusion;
use super::progress::backoff;
use super::run_state::Health;
use super::shared::UploadContext;
use super::tracked::conflict;
use super::transfer::on_disk;
use crate::format::checksum::crc32c;
use crate::format::remote::{AccessCopy, CutStatus, Document, Tick, TickCatalogue, UploadId};
use crate::server::access::{ACCESS_BYTES_MAX, ACCESS_FILE_NAME};
use crate::server::remote::host::{host, now, sleep, timeout};
use crate::server::remote::store::{StoreError, StoreErrorKind};
use cut::{Cut, CutPart, Draft};
use put::JournalPuts;

/// The least time from one tick's start to the next, which bounds the rate of PUTs.
const SPACING_MAX: Duration = Duration::from_millis(50);

/// A disk error that outlasts this many ticks is no passing shortage.
const LOCAL_FAILURES_MAX: u32 = 2;

/// The reason why no tick was written.
enum TickError {
    /// The server or the bucket has changed meanwhile, and the next attempt will see that.
    Outdated,
    /// The store refuses the tick, perhaps because it is full, and a deletion waits behind it.
    Refused,
    Failed(StoreError),
}

impl From<StoreError> for TickError {
    fn from(error: StoreError) -> TickError {
        TickError::Failed(error)
    }
}

struct JournalWriter<'a> {
    cx: &'a UploadContext,
    puts: JournalPuts<'a>,
    /// The time of the next periodic tick, which even an idle server writes as its heartbeat.
    due_at: Instant,
    /// The logs have been asked to flush for that tick.
    is_flushed: bool,
    /// The generation of the users and ACLs that this run has uploaded.
    access_generation: Option<u64>,
}

/// Returns after the last tick of a shutdown.
pub(super) async fn run(cx: Rc<UploadContext>) {
    let spacing = SPACING_MAX.min(cx.poll);
    let (puts, due_at) = (JournalPuts::new(&cx), now());
    let mut writer =
        JournalWriter { cx: &cx, puts, due_at, is_flushed: false, access_generation: None };
    let (mut failures, mut refusals) = (0u32, 0u32);
    loop {
        let (began, is_closed) = (now(), cx.link.is_closed());
        let may_write = cx.is_owner() && !cx.state.borrow().has_lost_root();
        let written = if may_write { writer.write().await } else { Err(TickError::Outdated) };
        match written {
            Ok(true) => return,
            Ok(false) => {
                failures = 0;
                cx.monitor.role().set_copy_stuck(false);
                writer.wait().await;
            }
            Err(TickError::Outdated) => {}
            Err(TickError::Refused) => {
                // The next tick meets any error again, but it reads all pending records for that.
                let has_failed = writer.write_deletions().await.is_err() || cx.has_deletions();
                refusals = if has_failed { refusals.saturating_add(1) } else { 0 };
                failures = 0;
                cx.monitor.role().set_copy_stuck(false);
                sleep(backoff(cx.poll / 4, refusals)).await;
            }
            Err(TickError::Failed(error)) => {
                cx.report_journal(Health::of(&error));
                let is_stuck =
                    error.kind == StoreErrorKind::Local && failures >= LOCAL_FAILURES_MAX;
                cx.monitor.role().set_copy_stuck(is_stuck);
                if is_closed {
                    return;
                }
                cx.link.while_open(sleep(backoff(cx.poll, failures))).await;
                failures = failures.saturating_add(1);
            }
        }
        if now() < began + spacing {
            sleep((began + spacing).saturating_duration_since(now())).await;
        }
    }
}

impl JournalWriter<'_> {
    /// Waits until a tick is due or requested.
    async fn wait(&mut self) {
        let link = &self.cx.link;
        let until = |at: Instant| {
            timeout(at.saturating_duration_since(now()), link.signal().tick_requested())
        };
        if !self.is_flushed {
            let flush_at = self.due_at.checked_sub(self.cx.poll).unwrap_or(self.due_at);
            if now() < flush_at && link.while_open(until(flush_at)).await != Some(None) {
                return;
            }
            link.flush_copied();
            self.is_flushed = true;
        }
        link.while_open(until(self.due_at)).await;
    }

    /// Writes a tick if one is due or has news. Returns true if it is the last one.
    async fn write(&mut self) -> Result<bool, TickError> {
        let (cx, began) = (self.cx, now());
        // Uploads that end during the shutdown may still let their logs join.
        let is_last = cx.link.is_closed() && cx.state.borrow().has_drained();
        let Cut { mut drafts, has_transactions } = cut::take(cx, CutPart::All, began).await?;
        let (revision, mut tick) =
            (cx.topics.borrow().revision, Tick { is_last, ..self.empty_tick() });
        if cx.state.borrow().journaled() != Some(revision) {
            tick.catalogue = Some(self.catalogue(&tick, revision.access).await?);
        }
        if began >= self.due_at || is_last || tick.catalogue.is_some() || !drafts.is_empty() {
            self.upload(&mut tick, &mut drafts).await?;
        }
        if began >= self.due_at {
            (self.due_at, self.is_flushed) = (began + cx.interval, false);
        }
        cx.state.borrow_mut().on_journaled(revision);
        self.access_generation = Some(revision.access);
        cx.link.tell_access_copied(revision.access);
        for Draft { partition, change, .. } in &drafts {
            if change.status == CutStatus::Dropped {
                partition.progress.borrow_mut().on_tail_dropped();
            }
        }
        cx.tell_copied_ends(has_transactions);
        let mut is_degraded = false;
        for partition in cx.topics.borrow().partitions.values() {
            is_degraded |= exclusion::on_tick(cx, partition, began);
        }
        cx.monitor.role().set_degraded(is_degraded);
        cx.report_journal(Health::OK);
        cx.wake_commits.notify_one();
        Ok(is_last)
    }

    fn empty_tick(&self) -> Tick {
        Tick {
            sequence: self.cx.head.borrow().journal.next,
            id: UploadId::random(),
            time_ms: host().wall_ms(),
            clock: self.cx.topics.borrow().clock.history(),
            interval_ms: self.cx.interval.as_millis() as u64,
            next_producer_id: self.cx.topics.borrow().next_producer_id,
            ..Tick::default()
        }
    }

    /// Writes a tick that only deletes topics and expired records, and commits it, which frees
    /// their objects. It stays at the last cut, so it releases no ack.
    async fn write_deletions(&self) -> Result<(), TickError> {
        let mut drafts = cut::take(self.cx, CutPart::Expiries, now()).await?.drafts;
        let mut tick = Tick { catalogue: self.cx.catalogue_without_deleted(), ..self.empty_tick() };
        self.upload(&mut tick, &mut drafts).await?;
        self.cx.prove_ownership().await;
        Ok(())
    }

    async fn catalogue(&self, tick: &Tick, generation: u64) -> Result<TickCatalogue, TickError> {
        let mut catalogue = self.cx.topics.borrow().catalogue.clone();
        if self.access_generation == Some(generation) {
            catalogue.access = self.cx.head.borrow().journal.access;
            return Ok(catalogue);
        }
        let load = |path: &_| host().load(path, ACCESS_BYTES_MAX).map_err(std::io::Error::other);
        if let Some(file) = on_disk(self.cx.first_dir.join(ACCESS_FILE_NAME), load).await? {
            let (bytes, crc) = (file.len() as u64, crc32c(&file));
            let copy = AccessCopy { sequence: tick.sequence, id: tick.id, bytes, crc };
            self.puts.put(&copy.key(), file.into()).await?;
            catalogue.access = Some(copy);
        }
        Ok(catalogue)
    }

    async fn upload(&self, tick: &mut Tick, drafts: &mut [Draft]) -> Result<(), TickError> {
        let (cx, objects) = (self.cx, records::pack(drafts));
        let reads = objects.iter().map(|object| async {
            let mut read = records::read(cx, drafts, object).await?;
            cx.transfers.pace_journal(read.bytes.len()).await;
            if object.number > 0 {
                self.puts
                    .put(&tick.object_key(object.number), std::mem::take(&mut read.bytes))
                    .await?;
                cx.state.borrow_mut().on_tick_object(now() > self.due_at + cx.interval / 2);
            }
            Ok::<_, TickError>(read)
        });
        let read: Vec<_> =
            stream::iter(reads).buffer_unordered(cx.tick_objects_max).try_collect().await?;
        let inline = read.first().map_or_else(Bytes::new, |only| only.bytes.clone());
        records::finish(drafts, read);
        // The directory of a deleted topic may have become another topic's during the reads.
        if !cx.refresh().await || !drafts.iter().all(|draft| cx.knows(&draft.partition)) {
            return Err(TickError::Outdated);
        }
        tick.logs = drafts.iter().map(|draft| draft.change.clone()).collect();
        let bug =
            |why| conflict(format!("tick {} is invalid: {why}; please report this", tick.sequence));
        tick.validate().and_then(|()| cx.head.borrow().check(tick)).map_err(bug)?;
        if !self.puts.append(tick, inline).await? {
            // The fence's writer has claimed the root before. If that is still ours, it has lost.
            cx.prove_ownership().await;
            cx.head.borrow_mut().skip();
            return Err(TickError::Outdated);
        }
        cx.state.borrow_mut().on_written();
        Ok(cx.head.borrow_mut().apply(tick).map_err(bug)?)
    }
}
