//! Rate-limits log lines that many partitions or connections can trigger at once: one line per call
//! site every ten seconds, with the number of suppressed lines.
//!
//! Do not use it for one-time events of a partition: operators need to see all of those.

use std::cell::RefCell;
use std::sync::OnceLock;
use std::thread::LocalKey;
use std::time::Instant;

use crate::types::Micros;

const EVERY: Micros = Micros(10_000_000);

/// The rate limiter for one kind of log line.
#[derive(Debug, Default)]
pub struct LogThrottle {
    /// Earliest time of the next line.
    at: Micros,
    not_logged: u64,
}

impl LogThrottle {
    pub const fn new() -> LogThrottle {
        LogThrottle { at: Micros(0), not_logged: 0 }
    }

    /// Returns the number of lines suppressed since the last one, or `None` to suppress this one.
    pub fn allow(&mut self, now: Micros) -> Option<u64> {
        if now < self.at {
            self.not_logged += 1;
            return None;
        }
        self.at = now.plus(EVERY);
        Some(std::mem::take(&mut self.not_logged))
    }
}

/// Like [`LogThrottle::allow`], for a thread-local throttle and the monotonic clock.
pub fn allow(kind: &'static LocalKey<RefCell<LogThrottle>>) -> Option<u64> {
    static START: OnceLock<Instant> = OnceLock::new();
    let since = START.get_or_init(Instant::now).elapsed();
    kind.with_borrow_mut(|throttle| throttle.allow(Micros(since.as_micros() as u64)))
}

/// Like `tracing::warn!` and its siblings, but logs at most one line per call site and thread every
/// ten seconds. The field `not_logged` counts the suppressed lines.
#[doc(hidden)]
#[macro_export]
macro_rules! log_seldom {
    ($level:ident, $($said:tt)+) => {{
        use std::cell::RefCell;
        use $crate::throttle::{LogThrottle, allow};
        thread_local! {
            static KIND: RefCell<LogThrottle> = const { RefCell::new(LogThrottle::new()) };
        }
        if let Some(not_logged) = allow(&KIND) {
            let not_logged = (not_logged > 0).then_some(not_logged);
            tracing::$level!(not_logged, $($said)+);
        }
    }};
}
pub use log_seldom;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_a_period_with_the_count_of_the_others() {
        let mut throttle = LogThrottle::default();
        assert_eq!(throttle.allow(Micros(5)), Some(0));
        assert_eq!(throttle.allow(Micros(6)), None);
        assert_eq!(throttle.allow(Micros(4).plus(EVERY)), None);
        assert_eq!(throttle.allow(Micros(5).plus(EVERY)), Some(2));
        assert_eq!(throttle.allow(Micros(5).plus(EVERY).plus(EVERY)), Some(0));
    }
}
