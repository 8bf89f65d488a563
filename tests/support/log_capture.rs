//! Captures the `tracing` output of a closure.

use std::cell::RefCell;
use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Once;

use tracing::Level;
use tracing_subscriber::filter::{LevelFilter, dynamic_filter_fn};
use tracing_subscriber::layer::{Layer as _, SubscriberExt as _};

thread_local! {
    /// This thread's capture level and captured text. `None` outside a capture.
    static CAPTURED: RefCell<Option<(Level, Vec<u8>)>> = const { RefCell::new(None) };
}

/// A writer that appends to the current thread's capture.
struct Captured;

impl Write for Captured {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        CAPTURED.with_borrow_mut(|captured| {
            if let Some((_, text)) = captured {
                text.extend_from_slice(bytes);
            }
        });
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// Installs one global subscriber. With scoped ones, `tracing` could cache a callsite as disabled
/// because another test's thread reached it first.
fn subscribe() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let wanted = dynamic_filter_fn(|line, _| {
            CAPTURED.with_borrow(|captured| {
                captured.as_ref().is_some_and(|(level, _)| line.level() <= level)
            })
        });
        let lines = tracing_subscriber::fmt::layer()
            .with_ansi(false)
            .with_writer(|| Captured)
            .with_filter(wanted.with_max_level_hint(LevelFilter::TRACE));
        tracing::subscriber::set_global_default(tracing_subscriber::registry().with(lines))
            .expect("nothing else in this program subscribes");
    });
    // A callsite reached before the subscriber existed may be cached as disabled.
    tracing::callsite::rebuild_interest_cache();
}

/// Lines that `act` logs on this thread, at this level and above. An outer capture gets them too.
pub fn capture<T>(level: Level, act: impl FnOnce() -> T) -> (T, Vec<String>) {
    subscribe();
    let outer = CAPTURED.replace(Some((level, Vec::new())));
    let done = catch_unwind(AssertUnwindSafe(act));
    let (_, text) = CAPTURED.replace(outer).expect("captures until here");
    Captured.write_all(&text).unwrap();
    let text = String::from_utf8(text).unwrap();
    (done.unwrap_or_else(|panic| resume_unwind(panic)), text.lines().map(String::from).collect())
}

/// Lines that `act` logs on this thread as warnings or errors.
pub fn warnings<T>(act: impl FnOnce() -> T) -> (T, Vec<String>) {
    capture(Level::WARN, act)
}

/// The lines that contain `part`.
pub fn with<'a>(lines: &'a [String], part: &str) -> Vec<&'a String> {
    lines.iter().filter(|line| line.contains(part)).collect()
}
