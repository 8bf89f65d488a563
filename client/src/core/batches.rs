//! Checks and decodes the record batches of a fetch response. The last batch may be incomplete,
//! because a fetch ends at a number of bytes.

use ringlog_wire::format::batch::{BatchHeader, Codec, Found, MAGIC_V1, Stop};
use ringlog_wire::format::record::Record;
use ringlog_wire::format::stored;
use ringlog_wire::format::unpack::Unpacker;

/// Result of reading only the headers of a response's batches.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Walked {
    pub batches: u64,
    /// The offset after the last whole batch; 0 if there is none.
    pub next: i64,
    /// The leader epoch of the last whole batch; -1 if there is none.
    pub epoch: i32,
    /// True if an incomplete batch follows.
    pub cut: bool,
}

/// Result of handing out the records of a response.
#[derive(Clone, Debug)]
pub struct HandedOut {
    pub records: u64,
    pub bytes: u64,
    /// The offset to go on at: the one after the last record, or after a batch without records.
    pub position: i64,
    /// Leader epoch of the last batch that was read to its end.
    pub epoch: Option<i32>,
    /// The damaged batch at which this ended, if there was one.
    pub fault: Option<BadBatch>,
}

/// A damaged batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadBatch {
    /// A description of the fault, for the user.
    pub what: String,
    /// The first offset after it, if that is known.
    pub next: Option<i64>,
}

/// The number of compressed batches that one call may expand.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) enum Expansion {
    /// For callers that keep no records, so that their memory does not grow with the number.
    AllBatches,
    OneBatch,
}

#[derive(Debug)]
pub struct Decoder {
    check_crc: bool,
    unpacker: Unpacker,
}

impl Decoder {
    pub fn new(check_crc: bool, batch_bytes_max: u64) -> Decoder {
        Decoder { check_crc, unpacker: Unpacker::new(batch_bytes_max) }
    }

    /// Reads the headers only, up to the first batch that claims offsets at or after `end`.
    pub fn walk(bytes: &[u8], end: i64) -> Result<Walked, String> {
        let mut scan = stored::scan(bytes);
        let mut walked = Walked { batches: 0, next: 0, epoch: -1, cut: false };
        for found in scan.by_ref() {
            if found.header.next_offset() > end {
                return match walked.batches {
                    0 => Err(past_end(&found.header, end)),
                    _ => Ok(walked),
                };
            }
            walked.batches += 1;
            walked.next = found.header.next_offset();
            walked.epoch = found.header.leader_epoch;
        }
        match scan.stop() {
            Some(Stop::Bad { error, .. }) if walked.batches == 0 => Err(error.to_string()),
            Some(Stop::Incomplete { .. }) => Ok(Walked { cut: true, ..walked }),
            _ => Ok(walked),
        }
    }

    /// Calls `visit` for each record from `position` on, as far as the log goes (`end`). Control
    /// batches (transaction markers) and batches that compaction emptied have no records for a
    /// consumer; they only move the position.
    pub fn hand_out(
        &mut self,
        bytes: &[u8],
        range: (i64, i64),
        visit: &mut impl FnMut(&Record<'_>),
    ) -> HandedOut {
        let visit = &mut |record: &Record<'_>, _| visit(record);
        self.hand_out_with_epochs(&mut { bytes }, range, Expansion::AllBatches, |_| false, visit)
    }

    /// Like [`Self::hand_out`], and `visit` also gets the leader epoch of the record's batch.
    /// Records of batches that are `left_out` only move the position. `rest` keeps the batches
    /// that `expansion` leaves for another call, and is empty if there are none.
    pub(crate) fn hand_out_with_epochs(
        &mut self,
        rest: &mut &[u8],
        (position, end): (i64, i64),
        expansion: Expansion,
        left_out: impl Fn(&BatchHeader) -> bool,
        visit: &mut impl FnMut(&Record<'_>, i32),
    ) -> HandedOut {
        let mut done = HandedOut { records: 0, bytes: 0, position, epoch: None, fault: None };
        let bytes = std::mem::take(rest);
        let (mut scan, mut has_expanded) = (stored::scan(bytes), false);
        while let Some(found) = scan.next() {
            if found.header.next_offset() > end {
                done.fault = Some(BadBatch { what: past_end(&found.header, end), next: None });
                return done;
            }
            if has_expanded && expansion == Expansion::OneBatch {
                *rest = bytes.get(found.pos..).unwrap_or_default();
                return done;
            }
            if found.header.next_offset() > done.position || is_unnumbered(&found.header) {
                let header = &found.header;
                let has_records = !header.is_control() && !left_out(header);
                if let Err(fault) = self.one(&found, has_records, &mut done, visit) {
                    let what = format!("batch at offset {}: {fault}", header.base_offset);
                    // The damage may be in the header, so the next batch's first offset is the
                    // better guide. (Old message sets name their last offset, so they don't help.)
                    let behind = scan.next().filter(|b| b.crc_ok() && !b.header.is_legacy());
                    let next = behind.map_or(header.next_offset(), |b| b.header.base_offset);
                    let next = Some(next).filter(|next| *next > done.position);
                    done.fault = Some(BadBatch { what, next });
                    return done;
                }
                done.position = done.position.max(header.next_offset());
                done.epoch = Some(header.leader_epoch);
                has_expanded = has_records && header.codec() != Some(Codec::None);
            }
            done.bytes += found.bytes.len() as u64;
        }
        if let Some(Stop::Bad { error, .. }) = scan.stop() {
            done.fault = Some(BadBatch { what: error.to_string(), next: None });
        }
        done
    }

    fn one(
        &mut self,
        found: &Found<'_>,
        has_records: bool,
        done: &mut HandedOut,
        visit: &mut impl FnMut(&Record<'_>, i32),
    ) -> Result<(), String> {
        if self.check_crc && !found.crc_ok() {
            return Err("its checksum is wrong".to_owned());
        }
        if !has_records {
            return Ok(());
        }
        let mut records = self.unpacker.open(found).map_err(|error| error.to_string())?;
        while let Some(unpacked) = records.next() {
            let record = unpacked.map_err(|error| error.to_string())?.record;
            if record.offset >= done.position {
                visit(&record, found.header.leader_epoch);
                done.records += 1;
                done.position = record.offset.saturating_add(1);
            }
        }
        Ok(())
    }
}

/// Describes a batch that claims offsets past the log's end. Its checksum may be right all the
/// same: it does not cover the base offset.
fn past_end(header: &BatchHeader, end: i64) -> String {
    let (base, last) = (header.base_offset, header.last_offset());
    format!("a batch with offsets {base} to {last}, but the log ends at {end}")
}

/// True for an old compressed message set (magic 1) whose outer offset is 0. Its producer may
/// have left that field empty, so the records inside may have higher offsets.
fn is_unnumbered(header: &BatchHeader) -> bool {
    header.magic == MAGIC_V1 && header.base_offset == 0 && header.codec() != Some(Codec::None)
}
