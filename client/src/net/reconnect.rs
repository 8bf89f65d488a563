//! The backoff and the deadline for the reconnects of producers and consumers.

use std::time::{Duration, Instant};

use super::Net;
use super::backoff::Backoff;
use super::session::Session;
use crate::core::error::Cause;

/// The longest delay between two attempts.
const DELAY_MAX: Duration = Duration::from_secs(1);

/// The reconnect attempts since the last successful request.
#[derive(Default)]
pub struct ReconnectState {
    since: Option<Instant>,
    attempts: u32,
    last: Option<Cause>,
}

impl ReconnectState {
    /// Records why a connection was lost or could not be opened.
    pub fn record_failure(&mut self, cause: Cause) {
        self.last = Some(cause);
    }

    /// Waits before the next attempt. Returns the last error once the reconnect deadline has
    /// passed.
    pub async fn back_off<N: Net>(&mut self, session: &Session<N>) -> Result<(), Cause> {
        let since = *self.since.get_or_insert_with(Instant::now);
        if since.elapsed() >= session.settings().reconnect
            && let Some(cause) = self.last.take()
        {
            return Err(cause);
        }
        let backoff = Backoff { cap: DELAY_MAX, attempts_max: u32::MAX, ..Backoff::default() };
        let delay = backoff.delay(self.attempts).unwrap_or(DELAY_MAX);
        self.attempts += 1;
        if !delay.is_zero() {
            session.net().timer(delay).await;
        }
        Ok(())
    }
}

/// True if another attempt may succeed.
pub fn is_retriable(cause: &Cause) -> bool {
    cause.asks_to_reconnect() || matches!(cause, Cause::TimedOut { .. })
}
