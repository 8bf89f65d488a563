//! The file `ringlog-damage` in a partition's directory: a list of the damaged parts of its log.
//!
//! Its layout is that of Kafka's checkpoint files, but Kafka ignores a file of this name. `log`
//! finds the damage, and reads and writes the file.
//!
//! ```text
//! 0                                                  version
//! 1                                                  number of rows
//! <base> <pos> <end pos> <first> <next> <reason>     one row for each damaged part
//! ```
//!
//! The reason is a name of [`CutReason`]. A row without bytes stands for records that are missing
//! at the end of its file.

use std::fmt::Write;
use std::ops::Range;
use std::path::{Path, PathBuf};

use super::checkpoint::{TextError, columns, parse_rows, rows_head};
use super::cut_name::CutReason;
use super::name::{FileKind, SegmentFile};

pub const FILE_NAME: &str = "ringlog-damage";

/// The empty file in a data directory that tells its server to look for [`Suspect`] files.
pub const SUSPECTS_FLAG: &str = "ringlog-suspects";

/// One damaged part of the log: the bytes `pos..end_pos` of the segment with base offset `base`.
/// They held the offsets `first..next`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DamageRow {
    pub base: i64,
    pub pos: u64,
    pub end_pos: u64,
    pub first: i64,
    pub next: i64,
    pub reason: CutReason,
}

/// Parses the file. Rows without bytes and offsets, or with inconsistent ones, are errors.
pub fn parse(bytes: &[u8]) -> Result<Vec<DamageRow>, TextError> {
    parse_rows(bytes, "base, position, end, first offset, next offset and reason", |line| {
        let [base, pos, end_pos, first, next, reason] = columns(line)?;
        let row = DamageRow {
            base: base.parse().ok()?,
            pos: pos.parse().ok()?,
            end_pos: end_pos.parse().ok()?,
            first: first.parse().ok()?,
            next: next.parse().ok()?,
            reason: CutReason::parse(reason)?,
        };
        let is_ordered = row.base >= 0 && row.base <= row.first && row.first <= row.next;
        let is_empty = row.pos == row.end_pos && row.first == row.next;
        (is_ordered && row.pos <= row.end_pos && !is_empty).then_some(row)
    })
}

pub fn render(rows: &[DamageRow]) -> String {
    let mut text = rows_head(rows.len());
    for DamageRow { base, pos, end_pos, first, next, reason } in rows {
        let reason = reason.name();
        let _ = writeln!(text, "{base} {pos} {end_pos} {first} {next} {reason}");
    }
    text
}

/// Says that the producer snapshots and transaction indexes from `until` on are guesses: recovery
/// has made them without the damaged batches that end there. It is the empty file
/// `provisional-<undecided>-<until>`, which is durable before any of them.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Provisional {
    pub until: i64,
    /// The first offset of the oldest transaction whose marker the damage may hide, or `until`.
    pub undecided: i64,
}

impl Provisional {
    pub fn parse(name: &str) -> Option<Provisional> {
        let (undecided, until) = name.strip_prefix("provisional-")?.split_once('-')?;
        let found = Provisional { until: until.parse().ok()?, undecided: undecided.parse().ok()? };
        (found.undecided <= found.until && found.file_name() == name).then_some(found)
    }

    pub fn file_name(self) -> String {
        format!("provisional-{}-{}", self.undecided, self.until)
    }
}

/// Bytes of a segment in which a reader has met damage. The server reads them itself, and lists
/// what it finds. Another process reports them by an empty file `suspect-<base>-<pos>-<end pos>`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Suspect {
    pub base: i64,
    pub bytes: Range<u64>,
}

impl Suspect {
    /// Parses a file name.
    pub fn parse(name: &str) -> Option<Suspect> {
        let numbers = name.strip_prefix("suspect-")?.split('-').map(|word| word.parse().ok());
        let [base, pos, end_pos] = numbers.collect::<Option<Vec<u64>>>()?.try_into().ok()?;
        let suspect = Suspect { base: i64::try_from(base).ok()?, bytes: pos..end_pos };
        (pos < end_pos && suspect.file_name() == name).then_some(suspect)
    }

    /// Returns `None` unless `path` is a segment's `.log`.
    pub fn in_file(path: &Path, bytes: Range<u64>) -> Option<Suspect> {
        let file = SegmentFile::parse(path.file_name()?.to_str()?)?;
        let base = file.offset;
        (file == SegmentFile::live(base, FileKind::Log)).then_some(Suspect { base, bytes })
    }

    pub fn file_name(&self) -> String {
        format!("suspect-{:020}-{}-{}", self.base, self.bytes.start, self.bytes.end)
    }

    /// The empty files to create, in this order, for a segment in the partition directory `dir`.
    pub fn report_files(&self, dir: &Path) -> [PathBuf; 2] {
        [dir.join(self.file_name()), dir.with_file_name(SUSPECTS_FLAG)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_read_back_and_nonsense_is_not() {
        let row = DamageRow {
            base: 100,
            pos: 77,
            end_pos: 154,
            first: 101,
            next: 103,
            reason: CutReason::Checksum,
        };
        let text = render(&[row]);
        assert_eq!(text, "0\n1\n100 77 154 101 103 checksum\n");
        assert_eq!(parse(text.as_bytes()), Ok(vec![row]));
        let unreadable = DamageRow { reason: CutReason::Unreadable, ..row };
        assert_eq!(parse(b"0\n1\n100 77 154 101 103 unreadable\n"), Ok(vec![unreadable]));
        assert_eq!(parse(b""), Ok(vec![]));
        for wrong in [
            "100 77 77 101 101 checksum",
            "100 77 76 101 103 checksum",
            "100 77 154 99 103 checksum",
            "100 77 154 104 103 checksum",
            "100 77 154 101 103 luck",
            "100 77 154 101 103",
        ] {
            assert!(parse(format!("0\n1\n{wrong}\n").as_bytes()).is_err(), "{wrong}");
        }
        assert!(parse(b"0\n2\n100 77 154 101 103 checksum\n").is_err(), "a row is missing");
    }
}
