//! Loads the saved manifest, which lists the segments that were evicted to the object store.

use std::path::Path;

use super::listing::DirListing;
use super::{OpenError, OpenParams, path_of, remove_file};
use crate::format::STATE_BYTES_MAX;
use crate::format::checkpoint::EpochCache;
use crate::format::checksum::crc32c;
use crate::format::name::{FileKind, FileState, SegmentFile};
use crate::format::remote::{
    COMPACTED_FILE, DOCUMENT_BYTES_MAX, Document, Manifest, RemoteSegment, SAVED_MANIFEST_FILE,
    SavedManifest,
};
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::log::remote::offset;
use crate::types::Offset;

/// Reads the saved manifest. A damaged one is an error: without it the log would start at its first
/// local segment, and the next commit would delete all that is older.
fn read<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> Result<Option<SavedManifest>, OpenError> {
    let path = dir.join(SAVED_MANIFEST_FILE);
    let bytes = fs.read_file(&path, DOCUMENT_BYTES_MAX).map_err(OpenError::io("reading", &path))?;
    let parsed = bytes.map(|bytes| SavedManifest::parse(&bytes)).transpose();
    parsed.map_err(|error| OpenError::Manifest { path, why: error.to_string() })
}

/// Returns the URL of the store if it alone has some of this log's records. `log_start` is the
/// checkpointed log start offset.
pub fn store_with_evicted<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    log_start: Option<Offset>,
) -> Result<Option<String>, OpenError> {
    let Some(saved) = read(fs, dir)? else { return Ok(None) };
    let start = saved.log_start(log_start.map(Offset::get));
    let SavedManifest { url, manifest, .. } = saved;
    let Some(oldest) = manifest.segments_between(start, i64::MAX).first() else { return Ok(None) };
    let entries = fs.list(dir).map_err(OpenError::io("listing", dir))?;
    let files = entries.iter().filter_map(|entry| SegmentFile::parse(&entry.name));
    let mut logs = files.filter(|file| file.kind == FileKind::Log);
    let first = oldest.base.max(start);
    let is_local = logs.any(|log| log.state != FileState::Deleted && log.offset <= first);
    Ok((!is_local).then_some(url))
}

/// Removes the `.txnindex` of an evicted segment if it differs from the uploaded one. Committed
/// reads of that segment then fail, instead of showing aborted records.
fn check_evicted_aborts<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    row: &RemoteSegment,
) -> Result<(), OpenError> {
    let path = path_of(dir, offset(row.base), FileKind::TxnIndex);
    // A reader reports a read error itself, and it may pass.
    let stored =
        (row.aborted_crc != 0).then(|| fs.read_file(&path, STATE_BYTES_MAX).ok()?).flatten();
    if stored.is_none_or(|bytes| crc32c(&bytes) == row.aborted_crc) {
        return Ok(());
    }
    tracing::error!(
        "{} is damaged, so read_committed consumers cannot read its segment: stop the server and \
         run `ringlog repair --remote URL {}`",
        path.display(),
        dir.display()
    );
    remove_file(fs, &path)
}

/// A log's saved manifest, if it has one.
#[derive(Debug)]
pub(super) struct SavedRemote(Option<Manifest>);

impl SavedRemote {
    /// Reads the manifest, and returns it with the parameters that follow from it. Takes the
    /// `.txnindex` files of evicted segments off the listing's orphans.
    pub fn load<I: Io>(
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        params: &OpenParams,
        listing: &mut DirListing,
    ) -> Result<(SavedRemote, OpenParams), OpenError> {
        let Some(saved) = read(fs, dir)? else {
            return Ok((SavedRemote(None), params.clone()));
        };
        let start = offset(saved.log_start(params.log_start.map(Offset::get)));
        let manifest = saved.manifest;
        let first_local = listing.logs.first().map_or(i64::MAX, |log| log.base.get());
        let evicted = manifest.segments_between(start.get(), first_local);
        listing.orphans.retain(|(base, kind)| {
            let is_evicted = evicted.binary_search_by_key(&base.get(), |row| row.base).is_ok();
            !(is_evicted && *kind == FileKind::TxnIndex)
        });
        evicted.iter().try_for_each(|row| check_evicted_aborts(fs, dir, row))?;
        Ok((SavedRemote(Some(manifest)), OpenParams { log_start: Some(start), ..params.clone() }))
    }

    /// The end offset of the copied segments, or 0. A log without files continues there.
    pub fn end(&self) -> Offset {
        self.0.as_ref().and_then(Manifest::segments_end).map_or(Offset::ZERO, offset)
    }

    /// Fails if the local segments end before the copied ones. Appends would reuse offsets, and
    /// their upload would replace the only copy of the lost records.
    pub fn check_end(&self, dir: &Path, end: Option<Offset>) -> Result<(), OpenError> {
        if let Some(end) = end.filter(|end| *end < self.end()) {
            return Err(OpenError::BehindRemote { dir: dir.into(), end, copied_end: self.end() });
        }
        Ok(())
    }

    /// The base offset of the log's first segment, evicted or local.
    pub fn first_base(&self, start: Option<Offset>, first_local: Offset) -> Offset {
        let (start, manifest) = (start.map_or(0, Offset::get), self.0.as_ref());
        let first = manifest.and_then(|it| it.segments_between(start, first_local.get()).first());
        first.map_or(first_local, |first| offset(first.base))
    }

    /// Adds the epochs that precede those of the checkpoint. Evicted segments cannot be scanned.
    pub fn with_older_epochs(&self, stored: Option<&EpochCache>) -> EpochCache {
        let copied = self.0.as_ref().map_or(&[][..], |manifest| &manifest.epochs);
        let stored = stored.map_or(&[][..], EpochCache::entries);
        let until = stored.first().map_or(i64::MAX, |oldest| oldest.start_offset);
        let mut epochs = EpochCache::new();
        for entry in copied.iter().take_while(|entry| entry.start_offset < until).chain(stored) {
            epochs.assign(entry.epoch, entry.start_offset);
        }
        epochs
    }

    pub fn take(&mut self) -> Option<Manifest> {
        self.0.take()
    }
}

/// The offset before which compaction may have changed segments, or `None` if its file is damaged.
pub(super) fn compacted_to<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> Option<i64> {
    let bytes = fs.read_file(&dir.join(COMPACTED_FILE), DOCUMENT_BYTES_MAX).ok()?;
    bytes.map_or(Some(0), |bytes| String::from_utf8(bytes).ok()?.parse().ok())
}

/// Lets the uploader replace the bucket's copies of these segments, as after compaction.
pub(super) fn note_rewritten<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    bases: &[Offset],
) -> Result<(), OpenError> {
    let Some(last) = bases.iter().max() else { return Ok(()) };
    let Ok(Some(saved)) = read(fs, dir) else { return Ok(()) };
    // The uploader takes a file with the size and the time of its copy for unchanged.
    for path in bases.iter().map(|base| path_of(dir, *base, FileKind::Log)) {
        let touched =
            fs.stat(&path).and_then(|stat| fs.io.set_modified(&path, stat.modified_ms + 1));
        touched.map_err(OpenError::io("changing the time of", path))?;
    }
    let copied = saved.manifest.segments.iter().rfind(|row| row.base <= last.get());
    let Some(row) = copied else { return Ok(()) };
    let path = dir.join(COMPACTED_FILE);
    let end = row.end.max(compacted_to(fs, dir).unwrap_or(0));
    fs.replace_file(&path, end.to_string().as_bytes()).map_err(OpenError::io("writing", path))
}
