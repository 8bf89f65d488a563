//! Checks the journal of a data directory, and compares its entries with the segments.

use std::collections::{HashMap, HashSet};
use std::io;
use std::path::{Path, PathBuf};

use crate::format::identity::parse_partition_metadata;
use crate::format::journal::{DIR_NAME, EXTENSION, JournalEntry, JournalFile, PartitionKey};
use crate::format::journal::{FILE_BYTES_MAX, may_hide_commit};
use crate::format::name::{FileKind, PartitionDir, file_name};
use crate::tools::drive_reader::DriveReader;
use crate::tools::findings::{Finding, FindingKind, Reporter};
use crate::tools::partition::{Listing, read_small};
use crate::tools::source;
use crate::tools::source::ReadAt;

/// Journal entries, each by its partition, segment and position.
pub(super) type EntryPlaces = HashSet<(PartitionKey, i64, u32)>;

/// Entries are compared only for `partitions`, which are directories in `data_dir`. `lacking` gets
/// those that the segments lack. If it has the result of an earlier check, no others count: a busy
/// server always has new ones.
pub(super) fn check(
    data_dir: &Path,
    partitions: &[PathBuf],
    lacking: &mut Option<EntryPlaces>,
    reporter: &mut dyn Reporter,
) -> io::Result<()> {
    let (dir, earlier) = (data_dir.join(DIR_NAME), lacking.take());
    let lacking = lacking.insert(EntryPlaces::new());
    let mut paths = match std::fs::read_dir(&dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        entries => entries?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?,
    };
    paths.retain(|path| path.to_string_lossy().ends_with(EXTENSION));
    paths.sort();
    let by_key: HashMap<_, _> =
        partitions.iter().filter_map(|dir| Some((key_of(dir)?, dir))).collect();
    let (mut missing_bytes, mut ends, mut named) = (0, Vec::new(), Vec::new());
    for path in paths {
        // A running server may have removed the file meanwhile.
        let Some((bytes, unreadable)) = read(&path)? else { continue };
        for pos in unreadable {
            let (kind, fault) = match may_hide_commit(&bytes, pos) {
                true => (
                    FindingKind::JournalDamage,
                    "the drive cannot read a block that may have a commit",
                ),
                false => {
                    (FindingKind::Unreadable, "the drive cannot read a block; no commit is in it")
                }
            };
            reporter.finding(Finding::new(kind, &path, fault).at(pos));
        }
        let file = match JournalFile::parse(&bytes) {
            Ok(file) => file,
            Err(error) => {
                reporter.finding(Finding::new(FindingKind::JournalDamage, path, error).at(0));
                continue;
            }
        };
        if let Some(pos) = file.damage {
            let fault = match pos {
                0 => "its header is damaged",
                _ => "a commit is not valid, but later ones are",
            };
            reporter.finding(Finding::new(FindingKind::JournalDamage, path, fault).at(pos));
        } else if let Some(pos) = file.inconsistent_commit() {
            let fault = "an entry contradicts its batches";
            reporter.finding(Finding::new(FindingKind::JournalDamage, path, fault).at(pos));
        } else {
            ends.push((path, file.end));
        }
        named.extend(file.previous());
        for entry in file.entries().filter(|entry| entry.is_consistent()) {
            let dir = by_key.get(&entry.head.partition);
            let place = (entry.head.partition, entry.head.segment, entry.head.pos);
            let counts = earlier.as_ref().is_none_or(|earlier| earlier.contains(&place));
            if counts && dir.is_some_and(|dir| is_missing(dir, entry)) {
                lacking.insert(place);
                missing_bytes += entry.batches.len();
            }
        }
    }
    for (path, end) in ends {
        // A running server may have added the commits since the file was read.
        if named.iter().any(|named| end.is_short_of(*named))
            && let Some((bytes, _)) = read(&path)?
            && JournalFile::parse(&bytes).is_ok_and(|file| file.end == end)
        {
            let fault = "its last commits are not valid, but those of the next file are";
            reporter.finding(Finding::new(FindingKind::JournalDamage, path, fault).at(end.pos));
        }
    }
    if missing_bytes > 0 {
        let fault = format!("it has {missing_bytes} bytes of records that the segments lack");
        reporter.finding(Finding::new(FindingKind::Unreplayed, dir, fault));
    } else {
        let note = "the server is running, or was not stopped cleanly; a Kafka broker opens this \
                    data only after a clean stop";
        reporter.note(&dir, note.to_owned());
    }
    Ok(())
}

/// Returns a file's bytes and the positions of its unreadable blocks, or `None` if it is gone.
fn read(path: &Path) -> io::Result<Option<(Vec<u8>, Vec<u64>)>> {
    let file = match DriveReader::open(path, None) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened?,
    };
    let mut bytes = vec![0; (&file).size()?.min(FILE_BYTES_MAX as u64) as usize];
    let len = source::read_full(&&file, &mut bytes, 0)?;
    bytes.truncate(len);
    Ok(Some((bytes, file.unreadable_blocks())))
}

fn key_of(dir: &Path) -> Option<PartitionKey> {
    let name = PartitionDir::parse(dir.file_name()?.to_str()?).ok()?;
    let id = parse_partition_metadata(&read_small(&dir.join("partition.metadata")).ok()??).ok()?;
    Some(PartitionKey::new(id.into_bytes(), name.topic, u32::try_from(name.partition).ok()?))
}

/// A segment that is unreadable is a finding of its own.
fn is_missing(dir: &Path, entry: &JournalEntry<'_>) -> bool {
    let base = entry.head.segment;
    let file = match source::open_optional(dir.join(file_name(base, FileKind::Log))) {
        Ok(Some(file)) => file,
        // Retention deletes only the segments in front of the first one.
        Ok(None) => {
            let first = Listing::read(dir).map(|listing| listing.log_bases().first().copied());
            return first.is_ok_and(|first| first < Some(base));
        }
        Err(_) => return false,
    };
    let mut stored = vec![0; entry.batches.len()];
    let read = source::read_full(&file, &mut stored, u64::from(entry.head.pos));
    read.is_ok_and(|len| stored[..len] != *entry.batches)
}
