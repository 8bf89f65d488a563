//! Validates and decodes the record batches of a fetch response. The byte limit of a fetch may
//! truncate the last batch.

use ringlog_wire::format::batch::{BatchHeader, BatchRef, Codec, MAGIC_V1, ScanEnd};
use ringlog_wire::format::record::Record;
use ringlog_wire::format::stored;
use ringlog_wire::format::unpack::Unpacker;

/// The result of scanning only the batch headers of a response.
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

/// The result of decoding the records of a response.
#[derive(Clone, Debug)]
pub struct HandedOut {
    /// The next offset to fetch: after the last record, or after a batch without records.
    pub position: i64,
    /// Leader epoch of the last fully decoded batch.
    pub epoch: Option<i32>,
    /// The corrupt batch that stopped decoding, if any.
    pub fault: Option<BadBatch>,
}

/// A corrupt batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadBatch {
    /// A description of the fault, for the user.
    pub what: String,
    /// The first offset after the batch, if known.
    pub next: Option<i64>,
}

#[derive(Debug)]
pub struct Decoder {
    unpacker: Unpacker,
}

impl Decoder {
    pub fn new(batch_bytes_max: u64) -> Decoder {
        Decoder { unpacker: Unpacker::new(batch_bytes_max) }
    }

    /// Scans the headers, stopping at the first batch that claims offsets at or after `end`.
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
            Some(ScanEnd::Bad { error, .. }) if walked.batches == 0 => Err(error.to_string()),
            Some(ScanEnd::Incomplete { .. }) => Ok(Walked { cut: true, ..walked }),
            _ => Ok(walked),
        }
    }

    /// Calls `visit` with each record from `position` to the log's `end`, and its leader epoch.
    /// Control batches, batches emptied by compaction and those matched by `left_out` only advance
    /// the position. It stops after one compressed batch, and leaves the later ones in `rest`.
    pub(crate) fn hand_out(
        &mut self,
        rest: &mut &[u8],
        (position, end): (i64, i64),
        left_out: impl Fn(&BatchHeader) -> bool,
        visit: &mut impl FnMut(&Record<'_>, i32),
    ) -> HandedOut {
        let mut done = HandedOut { position, epoch: None, fault: None };
        let bytes = std::mem::take(rest);
        let (mut scan, mut has_expanded) = (stored::scan(bytes), false);
        while let Some(found) = scan.next() {
            if found.header.next_offset() > end {
                done.fault = Some(BadBatch { what: past_end(&found.header, end), next: None });
                return done;
            }
            if has_expanded {
                *rest = bytes.get(found.pos..).unwrap_or_default();
                return done;
            }
            if let Some(what) = overlap(&found, bytes) {
                done.fault = Some(BadBatch { what, next: None });
                return done;
            }
            if found.header.next_offset() > done.position || is_unnumbered(&found.header) {
                let header = &found.header;
                let has_records = !header.is_control() && !left_out(header);
                if let Err(fault) = self.one(&found, has_records, &mut done, visit) {
                    let what = format!("batch at offset {}: {fault}", header.base_offset);
                    // The header itself may be corrupt, so prefer the next batch's base offset. A
                    // legacy message set carries its last offset instead and is of no use here.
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
        }
        if let Some(ScanEnd::Bad { error, .. }) = scan.stop() {
            done.fault = Some(BadBatch { what: error.to_string(), next: None });
        }
        done
    }

    fn one(
        &mut self,
        found: &BatchRef<'_>,
        has_records: bool,
        done: &mut HandedOut,
        visit: &mut impl FnMut(&Record<'_>, i32),
    ) -> Result<(), String> {
        if !found.crc_ok() {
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
                done.position = record.offset.saturating_add(1);
            }
        }
        Ok(())
    }
}

/// Describes a batch whose successor in `bytes` goes back. No CRC covers a base offset, so either
/// of the two may be damaged.
fn overlap(found: &BatchRef<'_>, bytes: &[u8]) -> Option<String> {
    let next = stored::parse_header(bytes.get(found.pos + found.bytes.len()..)?).ok()?;
    let (base, last) = (next.base_offset, found.header.last_offset());
    let is_numbered = !is_unnumbered(&found.header) && !is_unnumbered(&next);
    (is_numbered && base <= last)
        .then(|| format!("a batch ends at offset {last}, but the next one begins at {base}"))
}

/// Describes a batch with offsets beyond the log end. Its CRC may still match, because it does not
/// cover the base offset.
fn past_end(header: &BatchHeader, end: i64) -> String {
    let (base, last) = (header.base_offset, header.last_offset());
    format!("a batch with offsets {base} to {last}, but the log ends at {end}")
}

/// True for a compressed magic 1 message set with wrapper offset 0. Its producer may have left that
/// field unset, so the inner offsets may be higher.
fn is_unnumbered(header: &BatchHeader) -> bool {
    header.magic == MAGIC_V1 && header.base_offset == 0 && header.codec() != Some(Codec::None)
}

#[cfg(test)]
mod tests {
    use ringlog_wire::format::batch::{Codec, assign};
    use ringlog_wire::format::builder::BatchBuilder;

    use super::*;

    /// The base offset of the second of three batches has jumped ahead, within the log.
    #[test]
    fn offsets_that_go_backwards_are_damage_and_no_record_is_skipped() {
        let bytes = [0, 65, 2].map(|base| {
            let mut builder = BatchBuilder::new();
            builder.append(None, Some(b"value"), &[], 1);
            let mut batch = builder.finish(Codec::None, None).unwrap().to_vec();
            assign(&mut batch, base, 0).unwrap();
            batch
        });
        let (bytes, mut seen) = (bytes.concat(), 0);
        let (mut decoder, mut rest) = (Decoder::new(1 << 20), &bytes[..]);
        let done = decoder.hand_out(&mut rest, (0, 100), |_| false, &mut |_, _| seen += 1);
        assert_eq!((seen, done.position, done.fault.is_some()), (1, 1, true));
    }
}
