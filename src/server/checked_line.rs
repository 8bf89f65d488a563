//! A line of JSON behind its hexadecimal CRC-32C and a space.

use crate::format::checksum::crc32c;

pub(super) fn render(json: &str) -> String {
    format!("{:08x} {json}\n", crc32c(json.as_bytes()))
}

/// Returns the JSON of a line if its checksum matches.
pub(super) fn parse(line: &[u8]) -> Option<&[u8]> {
    let (checksum, json) = line.split_at_checked(9)?;
    (checksum == format!("{:08x} ", crc32c(json)).as_bytes()).then_some(json)
}
