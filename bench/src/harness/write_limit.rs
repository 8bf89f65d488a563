//! Enforces `--max-write`, write amplification included.
//!
//! Trials are planned to fit. Where they do not, as under a fixed rate or with tiny durable
//! appends, a watchdog ends the run shortly before the limit, or before a disk is full.

use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

use crate::machine::device::{TestDevice, free_bytes};
use crate::machine::meter::own_io;
use crate::sys;

/// The watchdog acts at this share of the limit, because appends are still in flight then.
const HALT_SHARE: f64 = 0.9;
/// The watchdog sleeps as long as the rest of the limit would last at this rate for each drive.
const BYTES_PER_SECOND_MAX: f64 = 20e9;
/// The watchdog leaves the free space of the start, divided by this.
const SPARED_PARTS: u64 = 20;
const PAUSE_MIN: Duration = Duration::from_millis(5);

pub(super) struct WriteLimit {
    pub limit: u64,
    device_before: Option<u64>,
    /// The bytes that were free at the start.
    pub free_before: u64,
    /// Bytes of the records that finished trials have appended.
    payload: u64,
}

impl WriteLimit {
    pub fn new(limit: u64, device: &TestDevice) -> Self {
        let device_before = device.counters().map(|disk| disk.written_bytes);
        Self { limit, device_before, free_before: free_bytes(&device.dirs), payload: 0 }
    }

    pub fn count_payload(&mut self, bytes: u64) {
        self.payload += bytes;
    }

    /// Bytes that the run has written. The device's counter includes other programs, and the
    /// processes' counters charge a whole folio for each write, so the lower value is more
    /// accurate.
    pub fn spent(&self, device: &TestDevice) -> u64 {
        let now = device.counters().map(|disk| disk.written_bytes);
        let by_device = now.zip(self.device_before).map(|(now, before)| now.saturating_sub(before));
        let counted = by_device.into_iter().chain(own_io("write_bytes")).min();
        counted.unwrap_or(0).max(self.payload)
    }

    pub fn left(&self, device: &TestDevice) -> u64 {
        ((self.limit as f64 * HALT_SHARE) as u64).saturating_sub(self.spent(device))
    }

    /// Runs `body`, and halts the run if the limit is reached meanwhile.
    pub fn enforce<T>(&self, device: &TestDevice, body: impl FnOnce() -> T) -> T {
        let (running, ended) = channel::<()>();
        std::thread::scope(|scope| {
            scope.spawn(move || {
                loop {
                    let free =
                        free_bytes(&device.dirs).saturating_sub(self.free_before / SPARED_PARTS);
                    let left = self.left(device).min(free);
                    if left == 0 {
                        return sys::halt();
                    }
                    let rate =
                        BYTES_PER_SECOND_MAX * device.drives.len().max(device.dirs.len()) as f64;
                    let pause = Duration::from_secs_f64(left as f64 / rate);
                    if ended.recv_timeout(pause.max(PAUSE_MIN)) != Err(RecvTimeoutError::Timeout) {
                        return;
                    }
                }
            });
            let result = body();
            drop(running);
            result
        })
    }
}
