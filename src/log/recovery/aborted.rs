//! Validates the aborted-transaction index (`.txnindex`), or rebuilds it from the log's markers.

use std::ops::Range;
use std::path::Path;

use super::cursor::FileCursor;
use super::snapshots::Replay;
use super::{INDEX_BYTES_MAX, MARKER_BYTES_MAX, OpenError, path_of, remove_file};
use crate::format::batch::{BatchHeader, RECORDS};
use crate::format::marker::Marker;
use crate::format::name::FileKind;
use crate::format::txn_index::{self, AbortedTxn, TXN_ENTRY_LEN};
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::types::Offset;

/// Returns the transaction that the batch at `pos` aborts, if it has records in this log. Call this
/// before the batch is applied to the producer state.
pub(super) fn aborted_by<I: Io>(
    b: &mut BlockingFs<'_, I>,
    cursor: &mut FileCursor,
    pos: u64,
    header: &BatchHeader,
    producers: &Replay,
) -> Result<Option<AbortedTxn>, Errno> {
    let len = header.total_len();
    if !header.is_control() || len > MARKER_BYTES_MAX {
        return Ok(None);
    }
    let payload = cursor.bytes(b, pos, len)?.get(RECORDS..len).unwrap_or_default();
    let marker = Marker::decode(header, payload);
    Ok(marker.and_then(|(marker, _)| producers.state.aborted_by(marker, header.last_offset())))
}

/// Reads the entries of a segment's index, or returns `None` if it is invalid. A partial last entry
/// is removed, because Kafka would append the next one after it.
pub(super) fn read<I: Io>(
    b: &mut BlockingFs<'_, I>,
    dir: &Path,
    base: Offset,
) -> Result<Option<Vec<AbortedTxn>>, OpenError> {
    let path = path_of(dir, base, FileKind::TxnIndex);
    let bytes = b.read_file(&path, INDEX_BYTES_MAX).map_err(OpenError::io("reading", &path))?;
    let bytes = bytes.unwrap_or_default();
    let entries = txn_index::entries(&bytes).collect::<Result<Vec<_>, _>>().ok();
    let is_valid = |entries: &Vec<AbortedTxn>| {
        entries.first().is_none_or(|first| first.last_offset >= base.get())
            && entries.is_sorted_by(|one, next| one.last_offset < next.last_offset)
    };
    let Some(entries) = entries.filter(is_valid) else {
        tracing::warn!(path = %path.display(), "invalid transaction index rebuilt");
        return Ok(None);
    };
    let rest = bytes.len() % TXN_ENTRY_LEN;
    if rest > 0 {
        let whole = bytes.get(..bytes.len() - rest).unwrap_or_default();
        tracing::warn!(path = %path.display(), bytes = rest, "removed a partial last entry");
        b.replace_file(&path, whole).map_err(OpenError::io("writing", path))?;
    }
    Ok(Some(entries))
}

/// Rewrites the index of a scanned segment if necessary. `aborted` has the entries that the scan
/// has found up to the offset `end`.
///
/// Damage may hide a marker, so for a damaged segment the entries of a valid file replace those of
/// the scan. The file lacks the markers that were appended since it was written.
pub(super) fn restore<I: Io>(
    b: &mut BlockingFs<'_, I>,
    dir: &Path,
    Range { start: base, end }: Range<Offset>,
    aborted: &mut Vec<AbortedTxn>,
    is_damaged: bool,
    is_read_only: bool,
) -> Result<(), OpenError> {
    if is_damaged && let Some(mut stored) = read(b, dir, base)? {
        stored.retain(|entry| entry.last_offset < end.get());
        let last = stored.last().map_or(-1, |entry| entry.last_offset);
        aborted.splice(..aborted.partition_point(|entry| entry.last_offset <= last), stored);
    }
    if is_read_only { Ok(()) } else { write(b, dir, base, aborted) }
}

/// Makes the file match the markers that the scan has found.
fn write<I: Io>(
    b: &mut BlockingFs<'_, I>,
    dir: &Path,
    base: Offset,
    aborted: &[AbortedTxn],
) -> Result<(), OpenError> {
    let path = path_of(dir, base, FileKind::TxnIndex);
    let stored = b.read_file(&path, INDEX_BYTES_MAX).map_err(OpenError::io("reading", &path))?;
    let bytes: Vec<u8> = aborted.iter().flat_map(|entry| entry.encode()).collect();
    match stored {
        stored if stored.as_deref().unwrap_or_default() == bytes => Ok(()),
        Some(_) if bytes.is_empty() => remove_file(b, &path),
        _ => b.replace_file(&path, &bytes).map_err(OpenError::io("writing", path)),
    }
}
