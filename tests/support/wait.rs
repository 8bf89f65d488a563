//! Waits for a condition, where a fixed sleep would depend on the machine's speed.

use std::time::{Duration, Instant};

/// Only a test that is stuck waits this long.
pub const STUCK_AFTER: Duration = Duration::from_secs(120);

/// Polls `condition` until it holds. `what` describes it, for the message if it never does.
#[track_caller]
pub fn wait_until(what: &str, mut condition: impl FnMut() -> bool) {
    let began = Instant::now();
    while !condition() {
        assert!(began.elapsed() < STUCK_AFTER, "it never happened: {what}");
        std::thread::sleep(Duration::from_millis(5));
    }
}
