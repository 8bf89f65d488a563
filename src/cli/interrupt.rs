//! Graceful shutdown on SIGINT and SIGTERM for long-running commands, with a resume hint.
//!
//! A command that is blocked, on the server or on its output, is terminated after [`GRACE`] or by a
//! second signal.

use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};
use std::sync::mpsc::sync_channel;
use std::time::Duration;

use super::output::eprint_line;
use crate::io::process::{heap, signal};

/// Time allowed for a graceful exit after the first signal.
const GRACE: Duration = Duration::from_secs(5);

/// Time allowed for printing the final message, in case standard error blocks.
const FINAL_MESSAGE_TIMEOUT: Duration = Duration::from_secs(1);

/// The signal received; 0 if none.
static RECEIVED: AtomicI32 = AtomicI32::new(0);

/// Defers signals: the command must poll [`is_requested`] and exit by itself. Otherwise it is
/// terminated after [`GRACE`] with the message from `final_message`.
///
/// Call this before starting other threads. If the handler cannot be installed, signals keep their
/// default action.
pub fn defer_signals(final_message: impl Fn() -> String + Send + Sync + 'static) {
    watch(final_message, GRACE);
}

/// Makes the first signal print the message from `final_message` and terminate the command. For
/// work that is safe to abort at any point.
pub fn abort_with(final_message: impl Fn() -> String + Send + Sync + 'static) {
    watch(final_message, Duration::ZERO);
}

fn watch(final_message: impl Fn() -> String + Send + Sync + 'static, grace: Duration) {
    heap::share();
    let final_message = Arc::new(final_message);
    // Inherited `SIG_IGN`, as in a script's background job, must be respected.
    let ignored = signal::STOPS.map(|one| signal::is_ignored(one).then_some(one));
    let _refused = signal::on_stop(move |stop| {
        if ignored.contains(&Some(stop.signal)) {
            return;
        }
        let is_first = RECEIVED.swap(stop.signal, Ordering::SeqCst) == 0;
        let final_message = Arc::clone(&final_message);
        let end = move || {
            // Printing may block on the same full pipe as the command, so it has a timeout.
            let (said, is_said) = sync_channel::<()>(0);
            std::thread::spawn(move || {
                eprint_line(&format!("ringlog: {}", final_message()));
                drop(said);
            });
            let _ = is_said.recv_timeout(FINAL_MESSAGE_TIMEOUT);
            signal::end_by(stop.signal);
        };
        if !is_first {
            return end();
        }
        std::thread::spawn(move || {
            std::thread::sleep(grace);
            end();
        });
    });
}

/// True once a signal has requested shutdown.
pub fn is_requested() -> bool {
    RECEIVED.load(Ordering::Relaxed) != 0
}

/// Re-raises the received signal, if any, so that a calling shell aborts its script too.
pub fn reraise() {
    match RECEIVED.load(Ordering::SeqCst) {
        0 => {}
        signal => signal::end_by(signal),
    }
}
