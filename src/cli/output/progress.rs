//! A progress bar for commands that scan many bytes.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

use super::render::bytes;

/// A progress bar on standard error, hidden unless that is a terminal. Clones share the bar.
#[derive(Clone)]
pub struct ScanProgress {
    bar: ProgressBar,
    total: u64,
    /// A copy of the bar's position. The bar stays locked while a print blocks on a full pipe, and
    /// the signal handler must still be able to report progress.
    done: Arc<AtomicU64>,
}

impl ScanProgress {
    pub fn new(total: u64) -> ScanProgress {
        let bar = ProgressBar::with_draw_target(Some(total), ProgressDrawTarget::stderr());
        let style =
            ProgressStyle::with_template("{bar:40} {decimal_bytes} of {decimal_total_bytes}");
        let bar = match style {
            Ok(style) => bar.with_style(style),
            Err(_) => bar,
        };
        ScanProgress { bar, total, done: Arc::default() }
    }

    pub fn add(&self, bytes: u64) {
        self.done.fetch_add(bytes, Ordering::Relaxed);
        self.bar.inc(bytes);
    }

    /// Hides the bar while `print` runs.
    pub fn suspend(&self, print: impl FnOnce()) {
        self.bar.suspend(print);
    }

    pub fn end(&self) {
        self.bar.finish_and_clear();
    }

    /// Describes how far an interrupted command got. Never blocks.
    pub fn describe(&self) -> String {
        let done = self.done.load(Ordering::Relaxed);
        format!("stopped after {} of {}", bytes(done), bytes(self.total))
    }
}
