//! Watches the wall clock for the [`ExpiryClock`], and keeps its history in each data directory.

use std::path::Path;
use std::time::Duration;

use super::{checked_line, copies};
use crate::clock::{ClockHistory, ExpiryClock, GRACE_MS, RESTART_MS};
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::log::datadir::Checkpoint;
use crate::throttle::log_seldom;
use crate::types::Micros;

pub(crate) const FILE_NAME: &str = "ringlog-clock";
const FILE_BYTES_MAX: usize = 4096;
const SAVE_INTERVAL: Micros = Micros(RESTART_MS as u64 * 1000 / 2);
const RETRY_INTERVAL: Micros = Micros(10_000_000);

pub(super) struct ClockWatch {
    clock: ExpiryClock,
    save_at: Micros,
    /// Each directory has every jump so far.
    is_saved: bool,
}

impl ClockWatch {
    /// Starts the clock from the history in `dirs`. No log may be open yet.
    pub fn start<I: Io>(
        fs: &mut BlockingFs<'_, I>,
        dirs: &[&Path],
        clock: ExpiryClock,
    ) -> ClockWatch {
        let history = load(fs, dirs);
        match clock.start(history, fs.io.now(), fs.io.wall_ms()) {
            0 => {}
            back_ms @ ..0 => {
                tracing::warn!("the wall clock is {} behind that of the last run", shown(back_ms))
            }
            ahead_ms => tracing::info!(
                "the wall clock is {} ahead of the last run, after a downtime or a jump. {}",
                shown(ahead_ms.saturating_add(RESTART_MS)),
                consequence()
            ),
        }
        let mut watch = ClockWatch { clock, save_at: Micros(0), is_saved: false };
        watch.step(fs, dirs);
        watch
    }

    /// Reads the clocks, and saves the history if that is due. Returns false while a restart would
    /// not know of a jump.
    pub fn step<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>, dirs: &[&Path]) -> bool {
        let now = fs.io.now();
        let jump_ms = self.clock.observe(now, fs.io.wall_ms());
        if jump_ms > 0 {
            let (jump, consequence) = (shown(jump_ms), consequence());
            tracing::warn!("the wall clock has jumped ahead by {jump}: check it. {consequence}");
        } else if jump_ms < 0 {
            tracing::warn!("the wall clock has jumped back by {}: check it", shown(jump_ms));
        }
        if jump_ms != 0 || now >= self.save_at {
            self.is_saved = self.save(fs, dirs);
            self.save_at = now.plus(if self.is_saved { SAVE_INTERVAL } else { RETRY_INTERVAL });
        }
        self.is_saved
    }

    fn save<I: Io>(&self, fs: &mut BlockingFs<'_, I>, dirs: &[&Path]) -> bool {
        let text = render(&self.clock.history().expect("the clock is started"));
        let mut is_saved = true;
        for path in dirs.iter().map(|dir| dir.join(FILE_NAME)) {
            if let Err(errno) = copies::replace_or_overwrite(fs, &path, text.as_bytes()) {
                log_seldom!(debug, "cannot write {}: {errno}", path.display());
                is_saved = false;
            }
        }
        is_saved
    }
}

pub(crate) fn render(history: &ClockHistory) -> String {
    checked_line::render(&serde_json::to_string(history).expect("numbers always render"))
}

/// A directory may have missed a write, so the history that lets the least expire is taken.
fn load<I: Io>(fs: &mut BlockingFs<'_, I>, dirs: &[&Path]) -> ClockHistory {
    let (mut found, mut is_damaged) = (Vec::new(), false);
    for path in dirs.iter().map(|dir| dir.join(FILE_NAME)) {
        let Some(read) = fs.read_file(&path, FILE_BYTES_MAX).transpose() else { continue };
        let json = read.as_ref().ok().and_then(|it| checked_line::parse(it.trim_ascii_end()));
        if let Some(history) = json.and_then(|json| serde_json::from_slice(json).ok()) {
            found.push(history);
        } else {
            tracing::warn!("{} is damaged or unreadable, and is written again", path.display());
            is_damaged = true;
        }
    }
    if let Some(history) = found.into_iter().min_by_key(ClockHistory::trusted) {
        return history;
    }
    if is_damaged {
        // The clock may have shown any time.
        return ClockHistory::at(0);
    }
    // A broker or an older version has served these directories, or nobody has.
    let paths = dirs.iter().map(|dir| dir.join(Checkpoint::RecoveryPoint.file_name()));
    let last_ms = paths.filter_map(|path| Some(fs.stat(&path).ok()?.modified_ms)).max();
    ClockHistory::at(last_ms.unwrap_or(fs.io.wall_ms()))
}

fn consequence() -> String {
    format!(
        "Nothing expires by that time until the server has run for {} more, or for a topic's \
         retention.ms if that is shorter",
        shown(GRACE_MS)
    )
}

fn shown(ms: i64) -> String {
    let seconds = (ms.unsigned_abs().saturating_add(500)) / 1000;
    match seconds / 86_400 {
        days @ 2.. => format!("{days} days"),
        _ => humantime::format_duration(Duration::from_secs(seconds)).to_string(),
    }
}
