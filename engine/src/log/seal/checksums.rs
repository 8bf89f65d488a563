//! Keeps the checksums of a log's `.txnindex` files up to date, by which recovery notices that one
//! has lost entries. A log that never had a transaction needs none.

use std::path::Path;

use crate::format::checksum::crc32c;
use crate::format::snapshot::ProducerEntry;
use crate::format::txn_index::{CHECKSUMS_FILE, TxnIndexChecksum, render_checksums};
use crate::log::files::replacement::FileReplacement;
use crate::log::producers::Producers;
use crate::log::segments::Segments;
use crate::log::segments::segment::{Phase, Segment};
use crate::types::Offset;

#[derive(Debug)]
pub(super) struct ChecksumFile {
    /// The CRC of the file itself, which is 0 if it is missing. `None` if the log needs no file.
    stored: Option<u32>,
    /// The generation of the segments at the last update.
    generation: Option<u32>,
}

impl ChecksumFile {
    pub fn new(stored: Option<u32>) -> ChecksumFile {
        ChecksumFile { stored, generation: None }
    }

    /// Returns true if recovery or compaction has made segments since the last update.
    #[inline]
    pub fn needs_update(&self, segments: &Segments) -> bool {
        self.generation != Some(segments.generation())
    }

    /// Returns the new file, unless the stored one is right. `sealing` is the base offset of the
    /// segment that is being sealed.
    pub fn update(
        &mut self,
        segments: &Segments,
        producers: &Producers,
        sealing: Option<Offset>,
        dir: &Path,
    ) -> Option<FileReplacement> {
        self.generation = Some(segments.generation());
        let has_transactions = self.stored.is_some()
            || segments.iter().any(|segment| segment.aborted() > 0)
            || producers.entries().iter().any(ProducerEntry::has_marker);
        if !has_transactions {
            return None;
        }
        let has_files = |one: &&Segment| {
            one.phase() == Phase::Sealed || one.is_index_stored() || Some(one.base()) == sealing
        };
        let rows = segments.iter().filter(has_files).map(|segment| TxnIndexChecksum {
            base: segment.base().get(),
            log_bytes: segment.progress().staged().pos,
            crc: segment.aborted_crc(),
        });
        let bytes = render_checksums(&rows.collect::<Vec<_>>()).into_bytes();
        let crc = crc32c(&bytes);
        let is_changed = self.stored.replace(crc) != Some(crc);
        is_changed.then(|| FileReplacement::checkpoint(dir.join(CHECKSUMS_FILE), bytes))
    }

    /// Notes that the last update may not have been written.
    pub fn note_failure(&mut self) {
        *self = ChecksumFile::new(self.stored.and(Some(0)));
    }
}
