//! Waits for a condition, where a fixed sleep would depend on the machine's speed.

use std::time::{Duration, Instant};

/// Only a test that is stuck waits this long.
pub const STUCK_AFTER: Duration = Duration::from_secs(120);

/// Polls `condition` until it holds. `what` describes it, for the message if it never does.
#[track_caller]
pub fn wait_until(what: &str, condition: impl FnMut() -> bool) {
    assert!(becomes_true(condition), "it never happened: {what}");
}

/// Like [`wait_until`], for a caller that cleans up or builds its message after the wait.
#[must_use]
pub fn becomes_true(mut condition: impl FnMut() -> bool) -> bool {
    let began = Instant::now();
    while !condition() {
        if began.elapsed() >= STUCK_AFTER {
            return false;
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    true
}
