//! Computes the CRC-32C of a buffer from the known checksums of its parts, without reading those.
//!
//! A CRC is a remainder of polynomials over GF(2). So the CRC of `a` followed by `b` is the CRC of
//! `a` times x^(8 * length of b), plus the CRC of `b`.
//!
//! The `crc32c` crate's `crc32c_combine` builds that power from matrices in each call, which takes
//! longer than reading a batch of 16 KiB again. Here it comes from a table.

use std::ops::Range;

use super::checksum::crc32c;

/// Castagnoli's polynomial. As in the checksums, the highest bit is the coefficient of x^0.
const POLYNOMIAL: u32 = 0x82f6_3b78;
const ONE: u32 = 1 << 31;

/// `POWERS[n][b]` is x^(8 * b * 256^n), for the byte number `n` of a length.
static POWERS: [[u32; 256]; 4] = powers();

/// A range of a buffer, and the CRC-32C of its bytes.
#[derive(Clone, Debug)]
pub struct KnownCrc {
    pub range: Range<usize>,
    pub crc: u32,
}

/// The CRC-32C of `bytes[from..]`. The `known` ranges lie in there, in order and disjoint.
pub(crate) fn crc32c_with(bytes: &[u8], mut from: usize, known: &[KnownCrc]) -> u32 {
    let read = |crc, range: Range<usize>| {
        let part = bytes.get(range).expect("the ranges are in order");
        append(crc, crc32c(part), part.len())
    };
    let mut crc = 0;
    for one in known {
        crc = append(read(crc, from..one.range.start), one.crc, one.range.len());
        from = one.range.end;
    }
    read(crc, from..bytes.len())
}

/// The CRC of two buffers in a row, of which the second has `len` bytes.
fn append(mut first: u32, second: u32, len: usize) -> u32 {
    let digits = u32::try_from(len).expect("a buffer is shorter than 4 GiB").to_le_bytes();
    for (digit, powers) in digits.into_iter().zip(&POWERS) {
        if let Some(power) = powers.get(usize::from(digit)).filter(|_| digit > 0 && first != 0) {
            first = multiply(first, *power);
        }
    }
    first ^ second
}

const fn multiply(mut left: u32, mut right: u32) -> u32 {
    let mut product = 0;
    while left != 0 {
        product ^= right * (left >> 31);
        (left, right) = (left << 1, (right >> 1) ^ (POLYNOMIAL * (right & 1)));
    }
    product
}

#[expect(clippy::indexing_slicing, reason = "the compiler evaluates this")]
const fn powers() -> [[u32; 256]; 4] {
    let (mut table, mut step, mut power, mut at) = ([[0; 256]; 4], ONE >> 8, ONE, 0);
    while at < 4 * 256 {
        table[at / 256][at % 256] = power;
        (power, at) = (multiply(power, step), at + 1);
        if at % 256 == 0 {
            (step, power) = (power, ONE);
        }
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::sim::Prng;

    #[test]
    fn known_parts_give_the_checksum_of_the_whole_buffer() {
        let mut prng = Prng::new(1);
        let bytes: Vec<u8> = (0..1 << 20).map(|at: u64| (at * at % 251) as u8).collect();
        for _ in 0..200 {
            let len_max = 1 << prng.below(21);
            let mut cuts: Vec<_> =
                (0..2 + 2 * prng.below(4)).map(|_| prng.below(len_max) as usize).collect();
            cuts.sort_unstable();
            let (from, whole) = (cuts[0], &bytes[..cuts[cuts.len() - 1]]);
            let ranges = cuts[1..].chunks_exact(2).map(|cut| cut[0]..cut[1]);
            let known: Vec<_> = ranges
                .map(|range| KnownCrc { crc: crc32c(&bytes[range.clone()]), range })
                .collect();
            assert_eq!(crc32c_with(whole, from, &known), crc32c(&whole[from..]), "{cuts:?}");
        }
        let long = bytes.repeat(17);
        let first = KnownCrc { range: 0..9, crc: crc32c(&long[..9]) };
        assert_eq!(crc32c_with(&long, 0, &[first]), crc32c(&long));
    }
}
