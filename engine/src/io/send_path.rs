//! The send paths from a file to a socket, and their throughput on this machine.
//!
//! `probe::sending` measures the throughput for `ringlog probe`. A shard follows a fixed rule.

use std::fmt;

use serde::Serialize;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
#[repr(usize)]
pub enum SendPath {
    /// Reads the data into a buffer after the response header, and sends both with one call.
    Send,
    /// Like `Send`, but with a zero-copy send of that buffer.
    SendZc,
    /// Sends the header, then the data with sendfile(2).
    Sendfile,
    /// Sends the header, then the data with splice(2) through a pipe.
    Splice,
    /// Like `Splice`, with io_uring's `SPLICE`, which runs on a kernel worker.
    RingSplice,
}

impl SendPath {
    pub const ALL: [SendPath; 5] = [
        SendPath::Send,
        SendPath::SendZc,
        SendPath::Sendfile,
        SendPath::Splice,
        SendPath::RingSplice,
    ];

    pub fn name(self) -> &'static str {
        match self {
            SendPath::Send => "send",
            SendPath::SendZc => "send-zc",
            SendPath::Sendfile => "sendfile",
            SendPath::Splice => "splice",
            SendPath::RingSplice => "ring-splice",
        }
    }

    /// True if the path sends straight from the page cache.
    pub fn uses_page_cache(self) -> bool {
        matches!(self, SendPath::Sendfile | SendPath::Splice | SendPath::RingSplice)
    }
}

/// The response sizes that are benchmarked. 1 MiB is among them because copying it takes more than
/// four times as long as 256 KiB, which fits a core's cache.
pub const SIZES: [u32; 3] = [16 << 10, 256 << 10, 1 << 20];

/// The lead, in percent, that a path needs to count as faster. Smaller differences are noise.
const LEAD: u32 = 10;

/// Throughput for one response size, in MB per CPU second, from the page cache over loopback. 0
/// means not measured. `send-zc` is missing because loopback copies its data anyway.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct SendRate {
    pub bytes: u32,
    pub send: u32,
    pub sendfile: u32,
    pub splice: u32,
}

impl SendRate {
    /// The fastest send path. Small responses are copied unless that is clearly slower, large ones
    /// only if it is clearly faster: the benchmark's file stays in the CPU cache, a log does not.
    pub fn best(&self) -> SendPath {
        let leads = |one, other| u64::from(one) * 100 > u64::from(other) * u64::from(100 + LEAD);
        let (by_page, rate) = if leads(self.splice, self.sendfile) {
            (SendPath::Splice, self.splice)
        } else {
            (SendPath::Sendfile, self.sendfile)
        };
        let copies = if self.bytes > SIZES[0] && rate > 0 {
            leads(self.send, rate)
        } else {
            !leads(rate, self.send)
        };
        if copies { SendPath::Send } else { by_page }
    }
}

/// One [`SendRate`] for each of [`SIZES`].
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct SendRates(pub [SendRate; SIZES.len()]);

impl fmt::Display for SendRates {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (at, rate) in self.0.iter().enumerate() {
            let SendRate { bytes, send, sendfile, splice } = rate;
            let (lead, size, best) = (if at > 0 { "; " } else { "" }, bytes >> 10, rate.best());
            write!(f, "{lead}{size} KiB fastest by {} (", best.name())?;
            write!(f, "send {send}, sendfile {sendfile}, splice {splice})")?;
        }
        write!(f, "; all in MB per CPU second")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_path_needs_a_clear_lead() {
        let best = |send, sendfile, splice| SendRate { bytes: 1, send, sendfile, splice }.best();
        assert_eq!(best(0, 0, 0), SendPath::Send);
        assert_eq!(best(1000, 1090, 1100), SendPath::Send);
        assert_eq!(best(1000, 1200, 1300), SendPath::Sendfile);
        assert_eq!(best(1000, 1050, 1600), SendPath::Splice);
        let large = |send| SendRate { bytes: 1 << 20, send, sendfile: 1000, splice: 1000 }.best();
        assert_eq!([large(1090), large(1200)], [SendPath::Sendfile, SendPath::Send]);
    }
}
