//! Checks stored batches before they are served: each one's CRC, and the three header fields that
//! the CRC does not cover. The length must lead to the next header, the base offset must fit
//! between the neighbours, and the leader epoch must be that of the checkpoint.

use std::ops::Range;

use super::batch::{BatchHeader, HEADER_LEN, counts_possible};
use super::checkpoint::{EpochStart, epoch_at};
use super::stored::{self, Checksum};

/// The part of a file to check, and the facts that its batches must agree with.
#[derive(Debug)]
pub struct CheckScope {
    /// The check covers the batches that start here. The range begins with one.
    pub bytes: Range<u64>,
    /// The offset after the previous batch, if that is known.
    pub next: Option<i64>,
    /// A position at or after `bytes` where a batch ends, and the offset that follows it.
    pub end_pos: u64,
    pub end: i64,
    /// Without entries, any epoch passes.
    pub epochs: Vec<EpochStart>,
}

/// A batch of which only a part has been seen.
#[derive(Debug)]
struct PartialBatch {
    header: BatchHeader,
    end_pos: u64,
    crc: Checksum,
}

/// A check in progress. It takes the file's bytes in order, in pieces of any size.
#[derive(Debug)]
pub struct BatchCheck {
    scope: CheckScope,
    /// The end of the valid batches, and the offset after them.
    valid: (u64, Option<i64>),
    /// The position of `held`. A batch between `valid` and here follows a gap in the offsets, so
    /// its base offset may be too high. It counts once the next header has confirmed it.
    pos: u64,
    next: Option<i64>,
    /// The start of a header.
    held: Vec<u8>,
    partial: Option<PartialBatch>,
    has_failed: bool,
}

impl BatchCheck {
    pub fn new(scope: CheckScope) -> BatchCheck {
        let (pos, next) = (scope.bytes.start, scope.next);
        let (valid, held) = ((pos, next), Vec::new());
        BatchCheck { scope, valid, pos, next, held, partial: None, has_failed: false }
    }

    /// The bytes that are needed next, or `None` if the check has ended.
    pub fn wanted(&self) -> Option<Range<u64>> {
        let batch_end = self.partial.as_ref().map_or(self.pos, |batch| batch.end_pos);
        let end = batch_end.max(self.scope.bytes.end) + HEADER_LEN as u64;
        let wanted = self.pos + self.held.len() as u64..end.min(self.scope.end_pos);
        (!self.has_ended()).then_some(wanted)
    }

    /// The batches that have passed, and the offset after them.
    pub fn valid(&self) -> (Range<u64>, Option<i64>) {
        (self.scope.bytes.start..self.valid.0, self.valid.1)
    }

    /// The bytes that hold the fault, if the check has failed.
    pub fn fault(&self) -> Option<Range<u64>> {
        self.has_failed.then(|| self.valid.0..self.pos.max(self.valid.0) + 1)
    }

    fn has_ended(&self) -> bool {
        self.has_failed || self.valid.0 >= self.scope.bytes.end.min(self.scope.end_pos)
    }

    /// Takes bytes from the start of [`BatchCheck::wanted`] on.
    pub fn feed(&mut self, mut bytes: &[u8]) {
        while !self.held.is_empty() && !bytes.is_empty() {
            let (head, rest) = bytes.split_at(bytes.len().min(HEADER_LEN));
            let joined = [&self.held, head].concat();
            (self.held, bytes) = (self.consume(&joined).to_vec(), rest);
        }
        if self.held.is_empty() {
            self.held = self.consume(bytes).to_vec();
        }
    }

    /// Returns the last bytes if they are too few for a header.
    fn consume<'b>(&mut self, mut bytes: &'b [u8]) -> &'b [u8] {
        while !self.has_ended() {
            let header_len = (self.scope.end_pos - self.pos).min(HEADER_LEN as u64) as usize;
            let taken = match self.partial.take() {
                Some(batch) => self.continue_batch(batch, bytes),
                None if bytes.len() < header_len => return bytes,
                None => self.begin_batch(bytes),
            };
            self.has_failed = taken.is_none();
            bytes = bytes.get(taken.unwrap_or(0)..).unwrap_or_default();
            if bytes.is_empty() {
                break;
            }
        }
        &[]
    }

    /// Returns the number of bytes that it has taken, or `None` for a fault.
    fn begin_batch(&mut self, bytes: &[u8]) -> Option<usize> {
        let header = stored::parse_header(bytes).ok()?;
        (header.base_offset >= self.next.unwrap_or(0)).then_some(())?;
        self.valid = (self.pos, self.next);
        if self.has_ended() {
            return Some(0);
        }
        let end_pos = self.pos + header.total_len() as u64;
        let fits = end_pos <= self.scope.end_pos && header.next_offset() <= self.scope.end;
        (fits && counts_possible(&header) && !has_other_epoch(&header, &self.scope.epochs))
            .then_some(())?;
        if let Some(batch) = bytes.get(..header.total_len()) {
            stored::verify(batch).ok()?;
            self.end_batch(&header, end_pos);
            return Some(batch.len());
        }
        let uncovered = Checksum::from(&header);
        self.pos += uncovered as u64;
        self.partial = Some(PartialBatch { header, end_pos, crc: Checksum::new(&header) });
        Some(uncovered)
    }

    fn continue_batch(&mut self, mut batch: PartialBatch, bytes: &[u8]) -> Option<usize> {
        let own = bytes.get(..(batch.end_pos - self.pos) as usize).unwrap_or(bytes);
        batch.crc.update(own);
        self.pos += own.len() as u64;
        if self.pos < batch.end_pos {
            self.partial = Some(batch);
        } else {
            (batch.crc.value() == batch.header.crc).then_some(())?;
            self.end_batch(&batch.header, batch.end_pos);
        }
        Some(own.len())
    }

    fn end_batch(&mut self, header: &BatchHeader, end_pos: u64) {
        let is_placed = self.next == Some(header.base_offset) || end_pos == self.scope.end_pos;
        (self.pos, self.next) = (end_pos, Some(header.next_offset()));
        if is_placed {
            self.valid = (self.pos, self.next);
        }
    }
}

/// Returns true if a batch has a leader epoch, and the checkpoint has another for its offsets.
pub fn has_other_epoch(header: &BatchHeader, epochs: &[EpochStart]) -> bool {
    let listed = epoch_at(epochs, header.base_offset);
    header.leader_epoch != -1 && listed.is_some_and(|listed| listed != header.leader_epoch)
}

/// Returns true if a batch's leader epoch is damaged. The checkpoint has no checksum either, so the
/// batch must also be out of order with the epochs `before` and `after` it, and alone in that.
pub fn is_epoch_damaged(
    header: &BatchHeader,
    epochs: &[EpochStart],
    before: Option<i32>,
    after: Option<i32>,
) -> bool {
    let Some(listed) = epoch_at(epochs, header.base_offset) else { return false };
    let least = before.unwrap_or(after.map_or(listed, |after| after.min(listed)));
    let greatest = after.unwrap_or(before.map_or(listed, |before| before.max(listed)));
    let is_in_order = (least..=greatest).contains(&header.leader_epoch);
    has_other_epoch(header, epochs) && !is_in_order && after != Some(header.leader_epoch)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::batch::assign;
    use crate::format::marker::Marker;

    const EPOCH: i32 = 5;

    /// A batch with one record at each offset.
    fn log(offsets: &[i64]) -> Vec<u8> {
        let batch = |offset: &i64| {
            let mut bytes = Marker { producer_id: 1, epoch: 0, commit: true }.encode(0, 0);
            assign(&mut bytes, *offset, EPOCH).unwrap();
            bytes
        };
        offsets.iter().flat_map(batch).collect()
    }

    fn check(file: &[u8], until: usize, end: i64, piece_len: usize) -> BatchCheck {
        let epochs = vec![EpochStart { epoch: EPOCH, start_offset: 0 }];
        let (bytes, end_pos) = (0..until as u64, file.len() as u64);
        let mut check = BatchCheck::new(CheckScope { bytes, next: Some(8), end_pos, end, epochs });
        while let Some(wanted) = check.wanted() {
            let wanted = &file[wanted.start as usize..wanted.end as usize];
            assert!(!wanted.is_empty());
            check.feed(&wanted[..wanted.len().min(piece_len)]);
        }
        check
    }

    #[test]
    fn no_batch_with_a_flipped_bit_passes_in_pieces_of_any_size() {
        let intact = log(&[8, 9, 10, 11]);
        let batch_len = intact.len() / 4;
        for piece_len in [1, 7, HEADER_LEN, 100, usize::MAX] {
            let passed = check(&intact, intact.len(), 12, piece_len);
            assert_eq!(
                (passed.fault(), passed.valid()),
                (None, (0..intact.len() as u64, Some(12)))
            );
            for bit in 0..intact.len() * 8 {
                let (mut file, at) = (intact.clone(), bit / 8);
                file[at] ^= 1 << (bit % 8);
                let batch = at / batch_len * batch_len;
                let failed = check(&file, batch + 1, 12, piece_len);
                assert_eq!(failed.valid().0.end, batch as u64, "bit {bit}");
                assert_eq!(failed.fault().unwrap().start, batch as u64, "bit {bit}");
            }
        }
    }

    #[test]
    fn gaps_in_the_offsets_pass_and_the_check_ends_with_the_last_wanted_batch() {
        let file = log(&[9, 20, 21, 40]);
        let batch_len = file.len() / 4;
        let passed = check(&file, batch_len + 1, 50, 33);
        assert_eq!((passed.fault(), passed.valid()), (None, (0..2 * batch_len as u64, Some(21))));
        assert_eq!(check(&file, file.len(), 50, 33).valid().0.end, file.len() as u64);
    }

    #[test]
    fn an_epoch_is_damaged_only_if_the_checkpoint_and_the_neighbours_speak_against_it() {
        let header = stored::parse_header(&log(&[8])).unwrap();
        let judge = |epoch, before, after| {
            is_epoch_damaged(&header, &[EpochStart { epoch, start_offset: 0 }], before, after)
        };
        assert!(judge(1, Some(1), Some(1)));
        assert!(judge(7, None, Some(7)));
        assert!(judge(1, Some(1), None));
        assert!(!judge(EPOCH, Some(1), Some(1)));
        assert!(!judge(1, Some(1), Some(7)));
        assert!(!judge(7, None, Some(EPOCH)));
        assert!(!judge(1, Some(EPOCH), None));
    }
}
