//! The ways in which bytes of a file can reach a socket, and figures that say how fast each one is
//! on this machine.
//!
//! `probe::sending` measures the figures, and each shard chooses a way.

use std::fmt;

use serde::{Deserialize, Serialize};

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
#[repr(usize)]
pub enum SendPath {
    /// Reads the bytes into memory behind the reply's header, and sends both with one call.
    Send,
    /// Like `Send`, but the kernel sends from that memory without copying it.
    SendZc,
    /// Sends the header, and then the bytes with sendfile(2).
    Sendfile,
    /// Sends the header, and then the bytes by splices through a pipe.
    Splice,
}

impl SendPath {
    pub const ALL: [SendPath; 4] =
        [SendPath::Send, SendPath::SendZc, SendPath::Sendfile, SendPath::Splice];

    pub fn name(self) -> &'static str {
        match self {
            SendPath::Send => "send",
            SendPath::SendZc => "send-zc",
            SendPath::Sendfile => "sendfile",
            SendPath::Splice => "splice",
        }
    }

    /// True if the socket takes the pages of the page cache themselves. Such a call waits for the
    /// disk if a page is missing there.
    pub fn is_by_page(self) -> bool {
        matches!(self, SendPath::Sendfile | SendPath::Splice)
    }
}

/// Sizes of replies that are measured, in bytes. Each one stands for the sizes around it, and the
/// last one also for all larger replies. 1 MiB is measured because copying it takes more than four
/// times as long as 256 KiB, which still fit a core's cache.
pub const SIZES: [u32; 3] = [16 << 10, 256 << 10, 1 << 20];

/// The index in [`SIZES`] of the size that stands for a reply of `bytes`.
pub fn size_class(bytes: u64) -> usize {
    match bytes {
        0..0x1_0000 => 0,
        0x1_0000..0x8_0000 => 1,
        _ => 2,
    }
}

/// A way counts as faster only if it leads by more than this many percent. Figures from a few
/// milliseconds are not more exact than that.
const LEAD: u32 = 10;

/// Speeds for one size of reply, in MB per second of processor time, over loopback and from the
/// page cache. 0 means that it was not measured.
///
/// There is no figure for `send-zc`, because the loopback copies its bytes anyway. A measurement
/// here would say nothing about a network.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rate {
    pub bytes: u32,
    pub send: u32,
    pub sendfile: u32,
    pub splice: u32,
}

impl Rate {
    /// The way to begin with. Small replies are copied unless that is clearly slower, large ones
    /// only if it is clearly faster: the measured file stays in the processor's cache, and a log
    /// does not.
    pub fn best(&self) -> SendPath {
        let leads = |one, other| u64::from(one) * 100 > u64::from(other) * u64::from(100 + LEAD);
        let (by_page, rate) = match leads(self.splice, self.sendfile) {
            true => (SendPath::Splice, self.splice),
            false => (SendPath::Sendfile, self.sendfile),
        };
        let copies = match self.bytes > SIZES[0] && rate > 0 {
            true => leads(self.send, rate),
            false => !leads(rate, self.send),
        };
        if copies { SendPath::Send } else { by_page }
    }
}

/// One [`Rate`] for each of [`SIZES`].
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rates(pub [Rate; SIZES.len()]);

impl fmt::Display for Rates {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (at, rate) in self.0.iter().enumerate() {
            let Rate { bytes, send, sendfile, splice } = rate;
            let (lead, size, best) = (if at > 0 { "; " } else { "" }, bytes >> 10, rate.best());
            write!(f, "{lead}{size} KiB by {} (", best.name())?;
            write!(f, "send {send}, sendfile {sendfile}, splice {splice})")?;
        }
        write!(f, "; all in MB per second of processor time")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_way_must_lead_clearly() {
        let best = |send, sendfile, splice| Rate { bytes: 1, send, sendfile, splice }.best();
        assert_eq!(best(0, 0, 0), SendPath::Send);
        assert_eq!(best(1000, 1090, 1100), SendPath::Send);
        assert_eq!(best(1000, 1200, 1300), SendPath::Sendfile);
        assert_eq!(best(1000, 1050, 1600), SendPath::Splice);
        let large = |send| Rate { bytes: 1 << 20, send, sendfile: 1000, splice: 1000 }.best();
        assert_eq!([large(1090), large(1200)], [SendPath::Sendfile, SendPath::Send]);
        assert_eq!(SIZES.map(|bytes| size_class(u64::from(bytes))), [0, 1, 2]);
    }
}
