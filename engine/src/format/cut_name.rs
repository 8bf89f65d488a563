//! Names of the side files in which recovery saves the bytes that it truncates from a log.
//!
//! A name is `cut-<base offset>-<position>-<reason>`, plus `-<number>` if the same place was cut
//! before. It must not begin with a number and a dot: a Kafka broker that finishes an interrupted
//! compaction deletes all such files whose number is in the compacted range.

use super::name::{parse_decimal, parse_padded};

/// The reason why recovery truncated a log, or listed a range as damaged.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum CutReason {
    /// The batch header has an invalid magic, length or count.
    Header,
    /// The checksum of the batch is wrong.
    Checksum,
    /// The file ends inside a batch.
    Short,
    /// The batch's offsets overlap those of the previous or the next batch.
    Order,
    /// The offsets of the batch do not fit the segment's base offset.
    Range,
    /// The previous segment has lost its tail, so this segment does not continue the log.
    Gap,
    /// The previous segment was truncated, so this segment does not continue the log.
    Behind,
    /// The whole log ended before its start offset.
    Start,
    /// The file is empty and lies before the log's first segment.
    Stray,
    /// The segment has an index, but no `.log`.
    Missing,
    /// The drive does not deliver the bytes.
    Unreadable,
}

impl CutReason {
    const ALL: [CutReason; 11] = [
        CutReason::Header,
        CutReason::Checksum,
        CutReason::Short,
        CutReason::Order,
        CutReason::Range,
        CutReason::Gap,
        CutReason::Behind,
        CutReason::Start,
        CutReason::Stray,
        CutReason::Missing,
        CutReason::Unreadable,
    ];

    /// The word for this reason in the list of damage.
    pub const fn name(self) -> &'static str {
        match self {
            CutReason::Header => "header",
            CutReason::Checksum => "checksum",
            CutReason::Short => "short",
            CutReason::Order => "order",
            CutReason::Range => "range",
            CutReason::Gap => "gap",
            CutReason::Behind => "behind",
            CutReason::Start => "start",
            CutReason::Stray => "stray",
            CutReason::Missing => "missing",
            CutReason::Unreadable => "unreadable",
        }
    }

    /// The word in a side file's name. The stored word for an unreadable segment is `missing`,
    /// which is free because a missing segment leaves no bytes to save.
    pub const fn side_file_word(self) -> &'static str {
        match self {
            CutReason::Unreadable => "missing",
            reason => reason.name(),
        }
    }

    pub fn parse(name: &str) -> Option<CutReason> {
        CutReason::ALL.into_iter().find(|reason| reason.name() == name)
    }

    /// The reason in words, for messages.
    pub const fn meaning(self) -> &'static str {
        match self {
            CutReason::Header => "an impossible batch header",
            CutReason::Checksum => "a wrong checksum",
            CutReason::Short => "the file ended inside a batch",
            CutReason::Order => "offsets that do not rise from batch to batch",
            CutReason::Range => "offsets that do not fit the segment",
            CutReason::Gap => "the end of the segment before was missing",
            CutReason::Behind => "the segment before was cut",
            CutReason::Start => "the log ended before its start offset",
            CutReason::Stray => "an empty file before the first segment",
            CutReason::Missing => "the segment's file is gone",
            CutReason::Unreadable => "the drive cannot read it",
        }
    }
}

impl std::fmt::Display for CutReason {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.meaning())
    }
}

/// The parsed name of a side file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct CutFile {
    /// Base offset of the segment that the bytes were cut from.
    pub base_offset: i64,
    /// Position of the first of these bytes in that segment's `.log`.
    pub pos: u64,
    pub reason: CutReason,
    /// Counts the cuts at the same place for the same reason, from 0.
    pub number: u32,
}

impl CutFile {
    /// Parses a file name. None if it is not the name of a side file.
    pub fn parse(name: &str) -> Option<CutFile> {
        let mut words = name.strip_prefix("cut-")?.split('-');
        let base_offset = parse_padded(words.next()?, 20)?;
        let pos = parse_decimal(words.next()?)?;
        let word = words.next()?;
        let mut reasons = CutReason::ALL.into_iter().filter(|it| *it != CutReason::Missing);
        let reason = reasons.find(|reason| reason.side_file_word() == word)?;
        let number = match words.next() {
            None => 0,
            Some(number) => parse_decimal(number).filter(|number: &u32| *number > 0)?,
        };
        words.next().is_none().then_some(CutFile { base_offset, pos, reason, number })
    }
}

impl std::fmt::Display for CutFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "cut-{:020}-{}-{}", self.base_offset, self.pos, self.reason.side_file_word())?;
        match self.number {
            0 => Ok(()),
            number => write!(f, "-{number}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::name::SegmentFile;

    #[test]
    fn names_say_all_and_no_broker_reads_them() {
        let unreadable = CutFile::parse("cut-00000000000000000042-0-missing");
        assert_eq!(unreadable.map(|file| file.reason), Some(CutReason::Unreadable));
        for reason in CutReason::ALL.into_iter().filter(|reason| *reason != CutReason::Missing) {
            for (base_offset, pos, number) in [(0, 0, 0), (42, 4096, 7), (i64::MAX, u64::MAX, 1)] {
                let file = CutFile { base_offset, pos, reason, number };
                let name = file.to_string();
                assert_eq!(CutFile::parse(&name), Some(file), "{name}");
                assert_eq!(SegmentFile::parse(&name), None, "{name}");
                // A broker recognises its own files by a number before the first dot.
                assert!(!name.contains('.'), "{name}");
            }
        }
        for other in [
            "cut-42-7-short",
            "cut-00000000000000000042-7-because",
            "cut-00000000000000000042--short",
            "cut-00000000000000000042-7-short-0",
            "cut-00000000000000000042-7-short-1-2",
            "cut-00000000000000000042-+7-short",
            "cut-00000000000000000042-7",
            "00000000000000000042.log",
        ] {
            assert_eq!(CutFile::parse(other), None, "{other}");
        }
    }
}
