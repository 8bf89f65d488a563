//! Decides how long to wait before a client connects again, and when to give up.

use std::time::{Duration, Instant};

use super::Net;
use super::backoff::Backoff;
use super::session::Session;
use crate::core::error::Error;

/// The longest wait between two attempts.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Lost connections since the server last did what it was asked for.
#[derive(Default)]
pub struct Trouble {
    since: Option<Instant>,
    attempts: u32,
    last: Option<Error>,
}

impl Trouble {
    /// Notes why a connection was lost, or could not be made.
    pub fn note(&mut self, cause: Error) {
        self.last = Some(cause);
    }

    /// Waits before the next attempt to connect. Returns the last error if there is no time left
    /// for another attempt.
    pub async fn pause<N: Net>(&mut self, session: &Session<N>) -> Result<(), Error> {
        let since = *self.since.get_or_insert_with(Instant::now);
        if since.elapsed() >= session.settings().reconnect
            && let Some(cause) = self.last.take()
        {
            return Err(cause);
        }
        let backoff = Backoff { cap: PAUSE_MAX, attempts_max: u32::MAX, ..Backoff::default() };
        let delay = backoff.delay(self.attempts).unwrap_or(PAUSE_MAX);
        self.attempts += 1;
        if !delay.is_zero() {
            session.net().pause(delay).await;
        }
        Ok(())
    }
}

/// True if another attempt may succeed.
pub fn may_pass(cause: &Error) -> bool {
    cause.asks_to_reconnect() || matches!(cause, Error::TimedOut { .. })
}
