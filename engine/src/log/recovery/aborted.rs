//! Validates the aborted-transaction index (`.txnindex`), or rebuilds it from the log's markers.
//!
//! An index that has lost entries still looks valid, and its aborted records would read as
//! committed. So it is compared with the checksum that was saved when its segment was sealed. A
//! segment without one, such as a Kafka broker's, is searched for markers once instead.

use std::collections::HashSet;
use std::path::Path;

use super::cursor::FileCursor;
use super::listing::LogFiles;
use super::read_derived;
use super::resync::next_batch;
use super::scan::ScanResult;
use super::{OpenError, path_of, remote, remove_file, with_file};
use crate::format::checksum::crc32c;
use crate::format::name::{FileKind, FileState, SegmentFile};
use crate::format::snapshot::{self, ProducerEntry};
use crate::format::txn_index::{self, AbortedTxn, CHECKSUMS_FILE, TXN_ENTRY_LEN, TxnIndexChecksum};
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::types::Offset;

/// Checks the indexes of the segments that recovery does not scan.
#[derive(Debug, Default)]
pub(super) struct AbortedCheck {
    /// The saved checksums, ordered by base offset.
    checksums: Vec<TxnIndexChecksum>,
    /// The CRC of their file, which is 0 if it is missing. `None` if no file shows a transaction.
    checksums_crc: Option<u32>,
    /// The checksums lag behind the cleaner, which may have changed segments before this offset.
    compacted_to: i64,
    /// No valid snapshot shows that the log is without transactions.
    lacks_snapshots: bool,
    /// The producers with an open transaction, where the last search has stopped.
    open: HashSet<i64>,
    has_searched: bool,
    /// The base offset of the last segment whose index has matched its checksum.
    last_checked: Option<Offset>,
}

impl AbortedCheck {
    pub fn load<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> Result<AbortedCheck, OpenError> {
        let mut check = AbortedCheck::default();
        let path = dir.join(CHECKSUMS_FILE);
        let stored = read_derived(fs, &path)?;
        if let Some(bytes) = stored {
            // A corrupt file only costs the search of all segments.
            check.checksums = txn_index::parse_checksums(&bytes).unwrap_or_default();
            check.checksums_crc = Some(crc32c(&bytes));
            check.compacted_to = remote::compacted_to(fs, dir).unwrap_or(i64::MAX);
            return Ok(check);
        }
        check.lacks_snapshots = true;
        for entry in fs.list(dir).map_err(OpenError::io("listing", dir))? {
            let file = SegmentFile::parse(&entry.name).filter(|_| !entry.is_dir);
            let Some(file) = file.filter(|file| file.state == FileState::Live) else { continue };
            let producers = match file.kind {
                FileKind::Snapshot => read_snapshot(fs, &dir.join(&entry.name))?,
                _ => None,
            };
            check.lacks_snapshots &= producers.is_none();
            let has_markers = producers.iter().flatten().any(ProducerEntry::has_marker);
            if has_markers || file.kind == FileKind::TxnIndex {
                check.checksums_crc = Some(0);
                break;
            }
        }
        Ok(check)
    }

    /// The base offsets of the segments that had records when their checksums were saved.
    pub fn bases(&self) -> impl Iterator<Item = Offset> {
        self.checksums
            .iter()
            .filter(|row| row.log_bytes > 0 && row.base >= self.compacted_to)
            .filter_map(|row| Offset::new(row.base))
    }

    pub fn was_longer(&self, log: &LogFiles) -> bool {
        self.saved(log.base)
            .is_some_and(|row| row.log_bytes > log.len && row.base >= self.compacted_to)
    }

    pub fn checksums_crc(&self) -> Option<u32> {
        self.checksums_crc
    }

    /// Reads the entries of a segment's index, or returns `None` if it must be rebuilt.
    pub fn read<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        log: &LogFiles,
    ) -> Result<Option<Vec<AbortedTxn>>, OpenError> {
        let Some(entries) = read(fs, dir, log.base)? else { return Ok(None) };
        let saved = self.saved(log.base).filter(|row| row.log_bytes == log.len);
        // A segment that lacks one of its other indexes is scanned anyway.
        let is_trusted = log.len > 0 && log.has_index && log.has_time_index;
        let is_complete = match saved {
            Some(row) => row.crc == txn_index::checksum(&entries),
            None if is_trusted && (self.checksums_crc.is_some() || self.lacks_snapshots) => {
                self.search(fs, dir, log, &entries)?
            }
            None => true,
        };
        self.last_checked = (is_complete && saved.is_some()).then_some(log.base);
        if !is_complete {
            let path = path_of(dir, log.base, FileKind::TxnIndex);
            tracing::warn!(path = %path.display(), "missing or damaged transaction index rebuilt");
        }
        Ok(is_complete.then_some(entries))
    }

    /// Combines the entries that a scan has found up to the offset `end` with the stored ones.
    /// Returns false if the file is known to lack some of those that it had.
    ///
    /// Damage may hide a marker, and a missing snapshot the start of a transaction. In these
    /// cases, and if the file was checked, its entries replace those of the scan. The file lacks
    /// the markers that were appended since it was written. Of a file that `is_guessed`, only the
    /// entries of damaged markers stay.
    pub fn combine<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        log: &LogFiles,
        scanned: &mut ScanResult,
        is_guessed: bool,
    ) -> Result<bool, OpenError> {
        let ScanResult { aborted, damage, end, lacks_earlier_batches, .. } = scanned;
        if damage.is_empty() && !*lacks_earlier_batches && self.last_checked != Some(log.base) {
            return Ok(true);
        }
        let stored =
            read(fs, dir, log.base)?.filter(|stored| self.may_be_whole(log.base, log.len, stored));
        let Some(mut stored) = stored else { return Ok(false) };
        if is_guessed {
            let holder =
                |at: i64| damage.get(damage.partition_point(|(it, _)| it.next.get() <= at));
            stored.retain(|it| {
                holder(it.last_offset).is_some_and(|(lost, _)| lost.first.get() <= it.last_offset)
            });
            aborted.append(&mut stored);
            aborted.sort_unstable_by_key(|entry| entry.last_offset);
        } else {
            stored.retain(|entry| entry.last_offset < end.end.get());
            let last = stored.last().map_or(-1, |entry| entry.last_offset);
            aborted.splice(..aborted.partition_point(|entry| entry.last_offset <= last), stored);
        }
        Ok(true)
    }

    /// Returns false if the entries differ from a checksum for all of this `.log`, or for more.
    pub fn may_be_whole(&self, base: Offset, log_bytes: u64, entries: &[AbortedTxn]) -> bool {
        let saved = self.saved(base).filter(|row| row.log_bytes >= log_bytes);
        saved.is_none_or(|row| row.crc == txn_index::checksum(entries))
    }

    fn saved(&self, base: Offset) -> Option<TxnIndexChecksum> {
        let at = self.checksums.binary_search_by_key(&base.get(), |row| row.base).ok()?;
        Some(self.checksums[at])
    }

    /// Returns true if `entries` has all transactions that the segment's markers abort.
    fn search<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        log: &LogFiles,
        entries: &[AbortedTxn],
    ) -> Result<bool, OpenError> {
        if !std::mem::replace(&mut self.has_searched, true) {
            let dir = dir.display();
            tracing::info!(%dir, "reading segments once, to check their transaction indexes");
        }
        if let Some(producers) = read_snapshot(fs, &path_of(dir, log.base, FileKind::Snapshot))? {
            let open = producers.iter().filter(|one| one.current_txn_first_offset >= 0);
            self.open = open.map(|one| one.producer_id).collect();
        }
        let path = path_of(dir, log.base, FileKind::Log);
        let searched = with_file(fs, &path, |fs, file| {
            self.walk(fs, FileCursor::new(file, log.len), log, entries)
        });
        match searched {
            // An unreadable sector loses the records in it, but not the partition.
            Err(errno) if !errno.is_resource_limit() => {
                tracing::warn!(path = %path.display(), %errno, "transaction index not checked");
                Ok(true)
            }
            searched => searched.map_err(OpenError::io("reading", path)),
        }
    }

    /// Walks the batch headers. A marker needs an entry only if its transaction has records here.
    fn walk<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        mut cursor: FileCursor,
        log: &LogFiles,
        entries: &[AbortedTxn],
    ) -> Result<bool, Errno> {
        let (mut pos, mut is_complete) = (0, true);
        while pos < cursor.len {
            let Ok(header) = cursor.header(fs, pos)? else {
                pos = next_batch(fs, &mut cursor, pos, log.base)?.map_or(cursor.len, |(at, _)| at);
                continue;
            };
            if let Some(marker) = cursor.marker(fs, pos, &header)? {
                let had_records = self.open.remove(&marker.producer_id);
                let found =
                    entries.binary_search_by_key(&header.last_offset(), |it| it.last_offset);
                let is_listed = found.is_ok_and(|at| entries[at].producer_id == marker.producer_id);
                is_complete &= marker.commit || !had_records || is_listed;
            } else if header.is_transactional() && !header.is_control() && header.records_count > 0
            {
                self.open.insert(header.producer_id);
            }
            pos += header.total_len() as u64;
        }
        Ok(is_complete)
    }
}

/// Returns `None` if the snapshot is missing or corrupt.
fn read_snapshot<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    path: &Path,
) -> Result<Option<Vec<ProducerEntry>>, OpenError> {
    let bytes = read_derived(fs, path)?;
    Ok(bytes.and_then(|bytes| snapshot::parse(&bytes).ok()))
}

/// Reads the entries of a segment's index, or returns `None` if it is invalid. A partial last entry
/// is removed, because Kafka would append the next one after it.
pub(super) fn read<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    base: Offset,
) -> Result<Option<Vec<AbortedTxn>>, OpenError> {
    let path = path_of(dir, base, FileKind::TxnIndex);
    let bytes = read_derived(fs, &path)?;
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
        fs.replace_file(&path, whole).map_err(OpenError::io("writing", path))?;
    }
    Ok(Some(entries))
}

/// Makes the file match the markers that the scan has found.
pub(super) fn write<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    base: Offset,
    aborted: &[AbortedTxn],
) -> Result<(), OpenError> {
    let path = path_of(dir, base, FileKind::TxnIndex);
    let stored = read_derived(fs, &path)?;
    let bytes = txn_index::render(aborted);
    match stored {
        stored if stored.as_deref().unwrap_or_default() == bytes => Ok(()),
        Some(_) if bytes.is_empty() => remove_file(fs, &path),
        _ => fs.replace_file(&path, &bytes).map_err(OpenError::io("writing", path)),
    }
}
