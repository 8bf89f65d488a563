//! What the upload thread knows of one partition: its names, its log, and its copy's `progress`.

use std::cell::{Cell, RefCell};
use std::collections::HashSet;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ringlog_kafka::stored::is_internal_topic;

use super::progress::{CopyProgress, Membership};
use super::saved;
use super::transfer::on_disk;
use crate::format::remote::{LogTail, Manifest, PartitionPrefix, SavedManifest, UploadId};
use crate::messages::upload::LogView;
use crate::metadata::catalogue::{PartitionEntry, TopicEntry};
use crate::policy::tiering::TieringMode;
use crate::protocol::stats::CopiedPartition;
use crate::server::remote::host::now;
use crate::server::remote::status::PartitionStatus;
use crate::server::remote::store::{StoreError, StoreErrorKind};

/// The file in a partition's directory by which an operator lets the log replace its copy.
pub(super) const REPLACE_FILE: &str = "ringlog-remote.replace";

/// A partition's names, which never change, and the facts that a plan needs besides its log.
pub(super) struct Identity {
    pub topic: Arc<TopicEntry>,
    pub entry: PartitionEntry,
    pub prefix: PartitionPrefix,
    /// Empty if the partition is offline.
    pub dir: PathBuf,
    /// The partition was created during this run.
    pub is_new: bool,
    /// Passes of earlier runs may have changed the segments before this offset. It is read once,
    /// before the log is first compared with its copy.
    pub compacted_to: Cell<i64>,
    /// The committed segments of which the last sweep has not found all objects.
    pub missing: RefCell<HashSet<UploadId>>,
}

impl Identity {
    /// Group offsets and transactions are always copied, because a restore needs them.
    pub fn mode(&self, of_topic: TieringMode) -> TieringMode {
        if is_internal_topic(&self.topic.name) { TieringMode::Copy } else { of_topic }
    }

    /// Returns true if the cleaner may have replaced the segment at `base` since it was copied.
    pub fn may_be_compacted(&self, view: &LogView, base: i64) -> bool {
        view.state.is_compacted || view.swaps > 0 || base < self.compacted_to.get()
    }

    /// Saves a manifest in the partition's directory, or removes the saved one.
    pub async fn save(&self, url: &str, manifest: Option<&Manifest>) -> Result<(), StoreError> {
        self.replace_saved(manifest.map(|manifest| SavedManifest::new(url, manifest))).await
    }

    pub async fn replace_saved(&self, saved: Option<SavedManifest>) -> Result<(), StoreError> {
        let id = self.topic.id;
        on_disk(self.dir.clone(), move |dir| saved::replace(dir, id, saved)).await
    }
}

/// A series of failures to read a log's records for a tick.
pub(super) struct ReadFailure {
    pub error: StoreError,
    pub since: Instant,
    /// The log stalls until then. `None` waits for a tick, so that retries cannot starve the
    /// others.
    pub retry_at: Option<Instant>,
}

impl ReadFailure {
    pub fn is_retry_due(&self, now: Instant) -> bool {
        self.retry_at.is_some_and(|at| at <= now)
    }
}

pub(super) struct Tracked {
    pub id: Identity,
    /// The mode by the topic's settings. A view's mode may be newer.
    pub mode: Cell<TieringMode>,
    /// The latest view; `None` if the log is not open or was not surveyed.
    pub view: RefCell<Option<Rc<LogView>>>,
    pub progress: RefCell<CopyProgress>,
    pub read_failure: RefCell<Option<ReadFailure>>,
}

impl Tracked {
    pub fn new(id: Identity) -> Tracked {
        Tracked {
            id,
            mode: Cell::default(),
            view: RefCell::default(),
            progress: RefCell::default(),
            read_failure: RefCell::default(),
        }
    }

    /// Records an error, and logs it unless it continues a series.
    pub fn fail(&self, error: StoreError, pause: Duration) {
        let mut progress = self.progress.borrow_mut();
        if progress.error().is_none_or(|last| last.kind != error.kind) {
            tracing::warn!("{}-{} is not copied: {error}", self.id.topic.name, self.id.entry.index);
        }
        progress.on_failure(error, now(), pause);
    }

    pub fn error(&self) -> Option<StoreError> {
        let of_ticks = self.read_failure.borrow().as_ref().map(|failure| failure.error.clone());
        of_ticks.or_else(|| self.progress.borrow().error().cloned())
    }

    pub fn is_halted(&self) -> bool {
        self.progress.borrow().is_halted()
    }

    pub fn membership(&self) -> Membership {
        self.progress.borrow().membership()
    }

    pub fn committed(&self) -> Option<Arc<Manifest>> {
        self.progress.borrow().committed().cloned()
    }

    /// Returns `None` if the partition is not open, or is not copied and has no copy.
    pub fn status(&self, tail: Option<&LogTail>) -> Option<PartitionStatus> {
        let (progress, view) = (self.progress.borrow(), self.view.borrow().clone()?);
        let (log, none) = (&view.state, Manifest::default());
        let is_copied = self.id.mode(log.mode) == TieringMode::Copy;
        let saved = view.manifest.as_deref().filter(|_| !progress.was_settled());
        let copy = progress.committed().map(Arc::as_ref).or(saved);
        let copy =
            copy.or((is_copied || tail.is_some() || progress.error().is_some()).then_some(&none))?;
        let segments_end = copy.segments_end().unwrap_or(copy.log_start);
        let pieces_bytes: u64 = copy.tail.iter().map(|piece| piece.bytes).sum();
        let journaled = tail.iter().flat_map(|tail| &tail.segments);
        let journaled = journaled.filter(|it| {
            it.end > log.log_start || it.base >= log.tail.base && log.unsealed_bytes > 0
        });
        let tail_bytes = pieces_bytes + journaled.map(|segment| segment.bytes).sum::<u64>();
        let uncopied = log.sealed.iter().filter(|segment| segment.end > segments_end);
        let uncopied = uncopied.map(|segment| segment.bytes).sum::<u64>() + log.unsealed_bytes;
        // A successor keeps a log offline until a tick has it, even if all its bytes are copied.
        let pending_bytes_min = u64::from(!progress.is_in_last_cut(tail));
        let pending_bytes = uncopied.saturating_sub(tail_bytes).max(pending_bytes_min);
        let row = CopiedPartition {
            topic: "",
            partition: self.id.entry.index,
            log_start: log.log_start,
            local_start: log.local_start,
            segments_end,
            copied_end: copy.end().max(tail.map_or(0, |tail| tail.end)),
            end: log.staged_end,
            remote_bytes: copy.segments.iter().map(|one| one.bytes).sum::<u64>() + tail_bytes,
            pending_bytes: if is_copied { pending_bytes } else { 0 },
            lag_ms: if is_copied { view.lag.as_millis() as u64 } else { 0 },
            error: "",
        };
        let error = self.error().map(|error| error.to_string()).unwrap_or_default();
        Some(PartitionStatus { topic: Arc::clone(&self.id.topic), error, row })
    }
}

/// Adds the operator's choices to the description of a difference.
pub(super) fn explain(difference: String) -> String {
    format!(
        "{difference}, so the copy is left as it is. Recover its records with `ringlog remote \
         restore`; or, to replace them with the local ones, create {REPLACE_FILE} in the \
         partition's directory and restart the server"
    )
}

/// An error that only an operator can fix.
pub(super) fn conflict(message: String) -> StoreError {
    StoreError { kind: StoreErrorKind::Invalid, message }
}
