//! Draws the live view, and restores the terminal however the command exits.
//!
//! A separate thread samples the server, so keys work even while the server hangs.

use std::io::{Write, stdout};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, TryRecvError, sync_channel};
use std::thread;
use std::time::Duration;

use crossterm::cursor::{Hide, MoveTo, MoveToNextLine, Show};
use crossterm::event::{Event, KeyCode, KeyEvent, KeyModifiers, poll, read};
use crossterm::style::{Attribute, Print, SetAttribute};
use crossterm::terminal::{
    BeginSynchronizedUpdate, Clear, ClearType, EndSynchronizedUpdate, EnterAlternateScreen,
    LeaveAlternateScreen, disable_raw_mode, enable_raw_mode, size,
};
use crossterm::{execute, queue};

use super::metrics::IntervalMetrics;
use super::page::{self, ScreenLine, Viewport};
use crate::cli::Failure;
use crate::io::process::signal;

/// Polling interval for new metrics and signals.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Set by SIGTERM or SIGINT.
static IS_STOPPED: AtomicBool = AtomicBool::new(false);

/// Shows metrics until a key or a signal closes the view. `ask` runs in its own thread and passes
/// each interval's metrics to its argument, which returns false once the view is closed.
pub fn show(
    every: Duration,
    ask: impl FnOnce(&dyn Fn(IntervalMetrics) -> bool) -> Result<(), Failure> + Send + 'static,
) -> Result<(), Failure> {
    signal::on_stop(|_| IS_STOPPED.store(true, Ordering::Relaxed))?;
    let (sender, metrics) = sync_channel(1);
    // The thread is never joined: it may be blocked on a hung server.
    thread::Builder::new().name("asks".to_owned()).spawn(move || {
        let done = ask(&|next| sender.send(Ok(next)).is_ok());
        if let Err(failure) = done {
            let _ = sender.send(Err(failure)); // fails if the view has ended
        }
    })?;
    let _taken = RawTerminal::enter()?;
    draw(&[ScreenLine {
        text: format!("measuring the first interval: {every:?}"),
        is_heading: false,
    }])?;
    watch(&metrics)
}

fn watch(metrics: &Receiver<Result<IntervalMetrics, Failure>>) -> Result<(), Failure> {
    let mut last = None;
    loop {
        let mut is_new = match metrics.try_recv() {
            Ok(next) => {
                last = Some(next?);
                true
            }
            Err(TryRecvError::Empty) => false,
            Err(TryRecvError::Disconnected) => {
                return Err(Failure("the sampling thread has exited".to_owned()));
            }
        };
        if poll(POLL_INTERVAL)? {
            match read()? {
                Event::Key(key) if ends(key) => return Ok(()),
                Event::Resize(..) => is_new = true,
                _ => {}
            }
        }
        if IS_STOPPED.load(Ordering::Relaxed) {
            return Ok(());
        }
        if let Some(metrics) = last.as_ref().filter(|_| is_new) {
            let (columns, lines) = size()?;
            let viewport = Viewport { lines: lines.into(), columns: columns.into() };
            draw(&page::lines(metrics, viewport))?;
        }
    }
}

fn ends(key: KeyEvent) -> bool {
    match key.code {
        KeyCode::Char('q') | KeyCode::Esc => true,
        KeyCode::Char('c') => key.modifiers.contains(KeyModifiers::CONTROL),
        _ => false,
    }
}

/// Overwrites the old lines in one synchronized update, to avoid flicker.
fn draw(lines: &[ScreenLine]) -> Result<(), Failure> {
    let (width, height) = size()?;
    let mut out = stdout().lock();
    queue!(out, BeginSynchronizedUpdate, MoveTo(0, 0))?;
    for (at, line) in lines.iter().take(usize::from(height)).enumerate() {
        if at > 0 {
            queue!(out, MoveToNextLine(1))?;
        }
        let text: String = line.text.chars().take(usize::from(width)).collect();
        let weight = if line.is_heading { Attribute::Bold } else { Attribute::Reset };
        queue!(out, SetAttribute(weight), Print(text), SetAttribute(Attribute::Reset))?;
        queue!(out, Clear(ClearType::UntilNewLine))?;
    }
    if lines.len() < usize::from(height) {
        queue!(out, MoveToNextLine(1), Clear(ClearType::FromCursorDown))?;
    }
    queue!(out, EndSynchronizedUpdate)?;
    Ok(out.flush()?)
}

/// Guard for raw mode and the alternate screen. Dropping it restores the terminal.
struct RawTerminal;

impl RawTerminal {
    fn enter() -> Result<RawTerminal, Failure> {
        enable_raw_mode()?;
        let terminal = RawTerminal;
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            restore(); // otherwise the panic's message could not be read
            before(panic);
        }));
        execute!(stdout(), EnterAlternateScreen, Hide)?;
        Ok(terminal)
    }
}

impl Drop for RawTerminal {
    fn drop(&mut self) {
        restore();
    }
}

/// Restores the terminal. Errors are ignored, because the terminal may be gone.
fn restore() {
    let _ = execute!(stdout(), EndSynchronizedUpdate, Show, LeaveAlternateScreen);
    let _ = disable_raw_mode();
}
