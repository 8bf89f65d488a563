//! The result of looking for the next request in a connection's received bytes.

use super::decoded::Cost;
use crate::protocol::frame::FrameError;

pub(crate) enum NextFrame {
    /// This many bytes are missing; 0 if that is unknown, or if they need not be contiguous.
    Incomplete(usize),
    /// A request, or one batch of a streamed request, is complete at the front.
    Complete { len: usize, cost: Cost },
}

/// The reason to log when a connection is closed for this error.
pub(crate) fn close_reason(error: FrameError) -> String {
    match error {
        FrameError::TooLong { .. } => {
            format!("{error}: send smaller requests, or raise --frame-max")
        }
        _ => error.to_string(),
    }
}
