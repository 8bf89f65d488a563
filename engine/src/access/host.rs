//! The host of an ACL binding: `*`, an IP address, or a CIDR range as in Kafka's KIP-1276.

use std::net::IpAddr;

/// The client addresses that a binding covers.
#[derive(Copy, Clone, Debug, PartialEq)]
pub(super) enum HostPattern {
    Any,
    /// The addresses of one family that differ from `address` only in their last `free_bits`.
    Range {
        address: IpAddr,
        free_bits: u32,
    },
}

impl HostPattern {
    /// Returns `None` for a text that no address can match, such as a host name.
    pub(super) fn parse(text: &str) -> Option<HostPattern> {
        if text == "*" {
            return Some(HostPattern::Any);
        }
        let (address, prefix) = text.split_once('/').map_or((text, None), |(a, b)| (a, Some(b)));
        let address: IpAddr = address.parse().ok()?;
        let bits: u32 = if address.is_ipv4() { 32 } else { 128 };
        let free_bits = bits.checked_sub(prefix.map_or(Ok(bits), str::parse).ok()?)?;
        // A client's address is canonical, so a range of IPv4-mapped addresses must be too.
        let address = if free_bits <= 32 { address.to_canonical() } else { address };
        Some(HostPattern::Range { address, free_bits })
    }

    /// `client` is in canonical form.
    pub(super) fn covers(self, client: IpAddr) -> bool {
        let HostPattern::Range { address, free_bits } = self else { return true };
        let differing = match (address, client) {
            (IpAddr::V4(a), IpAddr::V4(b)) => u128::from(a.to_bits() ^ b.to_bits()),
            (IpAddr::V6(a), IpAddr::V6(b)) => a.to_bits() ^ b.to_bits(),
            _ => return false,
        };
        differing.unbounded_shr(free_bits) == 0
    }
}
