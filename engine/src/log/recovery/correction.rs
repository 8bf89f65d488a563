//! Restores a damaged batch without a copy, where its checksum proves the result.

use crate::format::batch::{self, BatchHeader, LENGTH_PREFIX, MAGIC_V2};
use crate::format::checkpoint::{EpochStart, epoch_at};
use crate::format::cut_name::CutReason;
use crate::format::marker::MARKER_LEN;
use crate::format::stored;
use crate::log::Damage;
use crate::types::Offset;

/// The position of the magic in a batch, behind its length and leader epoch.
const MAGIC_POS: usize = LENGTH_PREFIX + size_of::<i32>();

/// Returns the one batch that the `bytes` of a damaged range were.
///
/// Its neighbours and the checkpoint give the fields that the checksum does not cover. A single
/// flipped bit is searched only in a marker: there other damage passes for one once in nine million
/// times, but in a batch of 1 MiB once in 500.
pub(super) fn corrected(
    mut bytes: Vec<u8>,
    damage: &Damage,
    epochs: &[EpochStart],
) -> Option<Vec<u8>> {
    let length = i32::try_from(bytes.len().checked_sub(LENGTH_PREFIX)?).ok()?;
    *bytes.get_mut(MAGIC_POS)? = MAGIC_V2 as u8;
    bytes[size_of::<i64>()..LENGTH_PREFIX].copy_from_slice(&length.to_be_bytes());
    let claimed = i64::from_be_bytes(*bytes.first_chunk()?);
    let own_epoch = i32::from_be_bytes(*bytes[LENGTH_PREFIX..].first_chunk()?);
    batch::assign(&mut bytes, 0, own_epoch).ok()?;
    let count = stored::verify(&bytes).ok().or_else(|| flip_back(&mut bytes))?.next_offset();
    // Where compaction has left a gap, only the batch itself tells its place.
    let places = damage.first.get()..=damage.next.get() - count;
    let base = Some(claimed).filter(|base| places.contains(base));
    let base = base.or((places.start() == places.end()).then_some(*places.start()))?;
    batch::assign(&mut bytes, base, epoch_at(epochs, base).unwrap_or(own_epoch)).ok()?;
    Some(bytes)
}

/// Returns true if `bytes` are the marker with this offset, except for one bit that no interrupted
/// write explains. That leaves zeros at the start or at the end.
pub(super) fn is_flipped_marker(bytes: &[u8], first: Offset) -> bool {
    let (end_pos, reason) = (MARKER_LEN as u64, CutReason::Checksum);
    let place = Damage { pos: 0, end_pos, first, next: first.next(), reason };
    let is_marker = |it: &Vec<u8>| stored::parse_header(it).is_ok_and(|it| it.is_control());
    let Some(intact) = corrected(bytes.to_vec(), &place, &[]).filter(is_marker) else {
        return false;
    };
    let mut changed = (0..bytes.len()).filter(|at| bytes[*at] != intact[*at]);
    let (Some(at), None) = (changed.next(), changed.next()) else { return false };
    let is_written = |part: &[u8]| part.iter().any(|byte| *byte != 0);
    (bytes[at] ^ intact[at]).is_power_of_two()
        && is_written(&bytes[..=at])
        && is_written(&bytes[at..])
}

fn flip_back(bytes: &mut [u8]) -> Option<BatchHeader> {
    let bits = if bytes.len() == MARKER_LEN { (MAGIC_POS + 1) * 8..MARKER_LEN * 8 } else { 0..0 };
    for bit in bits {
        bytes[bit / 8] ^= 1 << (bit % 8);
        if let Ok(header) = stored::verify(bytes) {
            return header.is_control().then_some(header);
        }
        bytes[bit / 8] ^= 1 << (bit % 8);
    }
    None
}
