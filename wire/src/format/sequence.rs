//! Arithmetic on the sequence numbers of idempotent producers, which wrap from i32::MAX to 0.

/// Returns `sequence + delta`, where i32::MAX is followed by 0.
#[inline]
pub const fn sequence_add(sequence: i32, delta: i32) -> i32 {
    if sequence > i32::MAX.wrapping_sub(delta) {
        delta.wrapping_sub(i32::MAX.wrapping_sub(sequence)).wrapping_sub(1)
    } else {
        sequence.wrapping_add(delta)
    }
}

/// Returns `sequence - delta`, where i32::MAX comes before 0.
#[inline]
pub const fn sequence_sub(sequence: i32, delta: i32) -> i32 {
    if sequence < delta {
        i32::MAX.wrapping_sub(delta.wrapping_sub(sequence)).wrapping_add(1)
    } else {
        sequence.wrapping_sub(delta)
    }
}
