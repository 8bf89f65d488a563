//! Saves a partition's committed manifest and sends it to the shard. The first time in a run, it
//! also compares the log with its copy.

use std::sync::Arc;

use super::catch_up;
use super::divergence::{self, Continuity};
use super::exclusion::{FAILED_CHECKS_MAX, may_stall};
use super::plan::first_local;
use super::progress::Membership;
use super::shared::UploadContext;
use super::tracked::{Tracked, conflict};
use crate::format::remote::{Manifest, SAVED_MANIFEST_FILE, SavedManifest};
use crate::messages::upload::{LogOrder, LogView};
use crate::policy::tiering::TieringMode;
use crate::server::remote::store::{StoreError, StoreErrorKind};

/// `committed` is an error if the bucket has lost the manifest.
pub(super) async fn settle(
    cx: &UploadContext,
    partition: &Tracked,
    committed: Result<Option<Arc<Manifest>>, StoreError>,
) -> Result<(), StoreError> {
    let (id, was_settled) = (&partition.id, partition.progress.borrow().was_settled());
    let (mut saved, mut first_view) = (partition.committed(), None);
    if !was_settled {
        let Some(view) = cx.link.view(&id.entry).await else {
            // A partition that is offline keeps its copy as it is.
            if id.entry.gauges.if_open().is_none() && cx.is_announced(id) {
                partition.progress.borrow_mut().leave_cut();
            }
            return Ok(());
        };
        if !check(cx, partition, &view, &committed).await? {
            return Ok(());
        }
        (saved, first_view) = (view.manifest.clone(), Some(view));
    }
    let committed = committed?;
    if saved != committed {
        id.save(&cx.url, committed.as_deref()).await?;
    }
    if !partition.progress.borrow_mut().on_settled(committed.clone()) {
        return Ok(());
    }
    if let Some(manifest) = &committed {
        cx.link.order(&id.entry, LogOrder::Committed(Arc::clone(manifest)));
    }
    first_view.inspect(|view| catch_up::step(cx, partition, view));
    Ok(())
}

/// Returns true if the log continues its copy.
async fn check(
    cx: &UploadContext,
    partition: &Tracked,
    view: &LogView,
    committed: &Result<Option<Arc<Manifest>>, StoreError>,
) -> Result<bool, StoreError> {
    let continuity = match committed {
        Ok(committed) => compare(cx, partition, view, committed.as_deref()).await,
        Err(error) => divergence::check_lost(&partition.id, view, error).await,
    };
    let is_hopeless = partition.progress.borrow().failures() >= FAILED_CHECKS_MAX
        && !may_stall(cx, &partition.id);
    let error = match continuity {
        Ok(Continuity::Continues) => return Ok(true),
        Ok(Continuity::Unknown) => return Ok(false),
        Ok(Continuity::Replaced(rest)) => {
            tracing::warn!("{}: the log replaces its copy", partition.id.dir.display());
            partition.progress.borrow_mut().on_replaced(rest);
            return Ok(false);
        }
        Ok(Continuity::Diverges(why)) => conflict(why),
        Err(error) if error.kind == StoreErrorKind::Local && is_hopeless => error,
        Err(error) => return Err(error),
    };
    cx.halt(partition);
    Err(error)
}

/// Also decides whether the log is still in the cut.
async fn compare(
    cx: &UploadContext,
    partition: &Tracked,
    view: &LogView,
    committed: Option<&Manifest>,
) -> Result<Continuity, StoreError> {
    let id = &partition.id;
    if let Err(why) = check_first(view, committed) {
        if let Some(copy) = committed.filter(|_| !view.has_had_manifest) {
            let (saved, false_start) =
                (SavedManifest::new(&cx.url, copy), Some(view.state.log_start));
            id.replace_saved(Some(SavedManifest { false_start, ..saved })).await?;
        }
        return Ok(Continuity::Diverges(why));
    }
    cx.include_if_new(partition);
    if partition.membership() != Membership::Unchecked {
        return Ok(Continuity::Continues);
    }
    let tail = cx.head.borrow().journal.tails.get(&id.prefix).cloned();
    let mut continuity = Continuity::Continues;
    if (committed.is_some() || tail.is_some()) && id.mode(view.state.mode) != TieringMode::Delete {
        continuity = divergence::check(cx, id, view, committed, tail.as_ref()).await?;
    }
    if matches!(continuity, Continuity::Continues) {
        let stays = tail.is_some_and(|it| it.is_in_cut && id.compacted_to.get() <= it.end);
        partition.progress.borrow_mut().on_checked(stays);
    }
    Ok(continuity)
}

/// Checks, once a run, that the log and the root agree on the evicted segments. Otherwise the next
/// commit would drop their only copy.
fn check_first(view: &LogView, committed: Option<&Manifest>) -> Result<(), String> {
    let (log, first_local) = (&view.state, first_local(&view.state));
    let end = committed.map_or(0, Manifest::end);
    if log.log_start < log.local_start && end < first_local {
        return Err(format!(
            "the records before offset {first_local} are evicted, but the root does not have them: \
             was this partition's directory moved here from another server?"
        ));
    }
    let first = committed.and_then(|copy| copy.segments.first());
    let is_lost = !view.has_had_manifest && log.mode != TieringMode::Delete;
    if is_lost && first.is_some_and(|first| first.end <= log.log_start) {
        return Err(format!(
            "{SAVED_MANIFEST_FILE} was missing, and is restored from the bucket: restart the \
             server to serve the records before offset {}",
            log.log_start
        ));
    }
    let segments_end = committed.and_then(Manifest::segments_end).unwrap_or(0);
    if is_lost && log.staged_end < segments_end {
        return Err(format!(
            "the log ends at offset {}, but its copy at {segments_end}: stop the server and move \
             the partition's .log files away, to continue from the copy",
            log.staged_end
        ));
    }
    Ok(())
}
