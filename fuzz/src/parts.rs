//! Inputs that consist of several parts, such as the records of a log or the objects of a bucket.

use ringlog_engine::format::batch::{reseal, scan};

/// A separator survives insertions and deletions, which would break a length prefix.
const SEPARATOR: &[u8] = b"\n--";
/// The most parts of an input. This bounds the time of a run.
const PARTS_MAX: usize = 32;

/// Returns each part's first byte, which has its flags, and the rest of it.
pub fn split(mut input: &[u8]) -> Vec<(u8, &[u8])> {
    let mut parts = Vec::new();
    while let Some((&flags, rest)) = input.split_first().filter(|_| parts.len() < PARTS_MAX) {
        let end = rest.windows(SEPARATOR.len()).position(|bytes| bytes == SEPARATOR);
        parts.push((flags, &rest[..end.unwrap_or(rest.len())]));
        input = end.map_or(&[], |end| &rest[end + SEPARATOR.len()..]);
    }
    parts
}

/// Makes the input that has these parts.
pub fn join<B: AsRef<[u8]>>(parts: &[(u8, B)]) -> Vec<u8> {
    let parts = parts.iter().map(|(flags, bytes)| [&[*flags], bytes.as_ref()].concat());
    parts.collect::<Vec<_>>().join(SEPARATOR)
}

/// Corrects the CRC of each whole batch, so that mutations get past its check.
pub fn fix_checksums(log: &mut [u8]) {
    let found: Vec<(usize, usize)> =
        scan(log).map(|found| (found.pos, found.bytes.len())).collect();
    for (pos, len) in found {
        reseal(&mut log[pos..pos + len]).expect("a whole batch");
    }
}
