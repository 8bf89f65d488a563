//! Validates the aborted-transaction index (`.txnindex`), or rebuilds it from the log's markers.

use std::path::Path;

use super::cursor::FileCursor;
use super::snapshots::Replay;
use super::{INDEX_BYTES_MAX, MARKER_BYTES_MAX, OpenError, path_of, remove_file};
use crate::format::batch::{BatchHeader, RECORDS};
use crate::format::name::FileKind;
use crate::format::record::records;
use crate::format::txn_index::{self, AbortedTxn, TXN_ENTRY_LEN};
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::types::Offset;

/// The control record type of an abort marker. The key holds a version and the type.
const ABORT: u16 = 0;

/// Returns the transaction that the batch at `pos` aborts, if it has records in this log. Call this
/// before the batch is applied to the producer state.
pub(super) fn aborted_by<I: Io>(
    b: &mut BlockingFs<'_, I>,
    cursor: &mut FileCursor,
    pos: u64,
    header: &BatchHeader,
    producers: &Replay,
) -> Result<Option<AbortedTxn>, Errno> {
    let open = producers.state.open_transaction(header.producer_id);
    let Some(first_offset) = open.filter(|_| header.is_control() && header.has_producer()) else {
        return Ok(None);
    };
    let len = header.total_len();
    if len > MARKER_BYTES_MAX {
        return Ok(None);
    }
    let payload = cursor.bytes(b, pos, len)?.get(RECORDS..len).unwrap_or_default();
    let key = records(payload, header).next().and_then(|record| record.ok()?.key);
    let kind =
        key.and_then(|key| key.get(2..4)?.first_chunk()).map(|kind| u16::from_be_bytes(*kind));
    let last_offset = header.last_offset();
    let others = producers.state.first_unstable(Some(header.producer_id));
    Ok((kind == Some(ABORT)).then_some(AbortedTxn {
        producer_id: header.producer_id,
        first_offset,
        last_offset,
        last_stable_offset: others.unwrap_or(last_offset.saturating_add(1)),
    }))
}

/// Counts the entries of a segment's index, or returns `None` if it is invalid. A partial last
/// entry is removed, because Kafka would append the next one after it.
pub(super) fn count<I: Io>(
    b: &mut BlockingFs<'_, I>,
    dir: &Path,
    base: Offset,
) -> Result<Option<u64>, OpenError> {
    let path = path_of(dir, base, FileKind::TxnIndex);
    let bytes = b.read_file(&path, INDEX_BYTES_MAX).map_err(OpenError::io("reading", &path))?;
    let Some(bytes) = bytes else { return Ok(Some(0)) };
    let mut last = base.get().saturating_sub(1);
    for entry in txn_index::entries(&bytes) {
        match entry {
            Ok(entry) if entry.last_offset > last => last = entry.last_offset,
            _ => {
                tracing::warn!(path = %path.display(), "invalid transaction index rebuilt");
                return Ok(None);
            }
        }
    }
    let rest = bytes.len() % TXN_ENTRY_LEN;
    if rest > 0 {
        let whole = bytes.get(..bytes.len() - rest).unwrap_or_default();
        tracing::warn!(path = %path.display(), bytes = rest, "removed a partial last entry");
        b.replace_file(&path, whole).map_err(OpenError::io("writing", path))?;
    }
    Ok(Some((bytes.len() / TXN_ENTRY_LEN) as u64))
}

/// Rewrites the index of a scanned segment if necessary, and returns its number of entries.
///
/// Damage may hide a marker, so a damaged segment keeps its file, unless that is invalid and would
/// force a scan at every start.
pub(super) fn restore<I: Io>(
    b: &mut BlockingFs<'_, I>,
    dir: &Path,
    base: Offset,
    aborted: &[AbortedTxn],
    is_damaged: bool,
    is_read_only: bool,
) -> Result<u64, OpenError> {
    if is_damaged && let Some(entries) = count(b, dir, base)? {
        return Ok(entries);
    }
    if !is_read_only {
        write(b, dir, base, aborted)?;
    }
    Ok(aborted.len() as u64)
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
