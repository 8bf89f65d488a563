//! Chooses the send path of a fetch response: send, zero-copy send, sendfile(2) or splice(2).

use crate::io::send_path::SendPath;
use crate::shard::connections::transport::Transport;

/// A smaller response is copied: that costs less than a second system call for its header, and lets
/// pipelined responses share a send.
const SENDFILE_BYTES_MIN: u64 = 64 << 10;

/// The path for a response with this many bytes of records. `--fetch-path` may have `forced` one.
pub(super) fn choose(forced: Option<SendPath>, transport: &Transport, bytes: u64) -> SendPath {
    match forced {
        _ if !transport.allows_zero_copy() => SendPath::Send,
        Some(path) => path,
        None if bytes < SENDFILE_BYTES_MIN => SendPath::Send,
        None => SendPath::Sendfile,
    }
}
