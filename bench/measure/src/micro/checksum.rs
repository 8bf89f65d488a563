//! Times the CRC-32C of one crate for batches of one size.

use std::hint::black_box;

use crate::sys;

/// Batches are taken from this many bytes, or from a single batch if that is larger.
const WINDOW_BYTES: usize = 512 << 10;

type Crc = fn(&[u8]) -> u32;
pub static CRATES: [(&str, Crc); 2] =
    [("crc-fast", ringlog_engine::format::checksum::crc32c), ("crc32c", crc32c::crc32c)];

/// CPU time in seconds, and ticks of the time-stamp counter, for `total` bytes.
pub fn time_checksum(crc: Crc, bytes: &[u8], size: usize, total: u64) -> (f64, u64) {
    let places = (WINDOW_BYTES / size).max(1);
    let (began, ticks) = (sys::thread_cpu(), sys::ticks());
    for at in 0..(total as usize).div_ceil(size) {
        let from = (at % places) * size;
        black_box(crc(black_box(&bytes[from..from + size])));
    }
    ((sys::thread_cpu() - began).as_secs_f64(), sys::ticks() - ticks)
}
