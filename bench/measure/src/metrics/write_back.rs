//! Charges a trial for the write-back that it has left to the kernel.
//!
//! The kernel may begin its write-back long after the acks. A trial therefore ends with `syncfs`,
//! and that shows how fast the drive writes back. Adding its time to that of the load would count
//! an idle drive as a busy one, so the trial is charged the longer of two times: that of its load,
//! and that which the drive needs for all its bytes at this speed.

use super::timeline::{AFTERMATH, Timeline};
use crate::machine::meter::MachineUsage;

/// The `syncfs` after a trial may take this many seconds even if the drive has kept up.
const SYNCFS_S_USUAL: f64 = 0.25;

/// The seconds after a trial's last ack that say nothing about the drive.
pub fn usual_drain_s(timeline: Option<&Timeline>) -> f64 {
    let has_consumers = timeline.iter().flat_map(|it| &it.intervals).any(|it| it.read.records > 0);
    SYNCFS_S_USUAL + if has_consumers { AFTERMATH.as_secs_f64() } else { 0.0 }
}

/// The seconds in which a trial's `bytes` can be both acked and written back. `accepted` ends with
/// the last ack, and `drained` after the `syncfs`.
pub fn sustained_seconds(bytes: u64, accepted: &MachineUsage, drained: &MachineUsage) -> f64 {
    let [load_s, whole_s] = [accepted, drained].map(|usage| usage.wall.as_secs_f64());
    let written = accepted.disk.zip(drained.disk);
    let written = written.map(|(early, all)| (early.written_bytes, all.written_bytes));
    let Some((early, all)) = written.filter(|(early, all)| all > early) else { return whole_s };
    let drive_s = (whole_s - load_s) * all as f64 / (all - early) as f64;
    // Retention may have deleted records before their write-back, which a lasting load cannot rely
    // on.
    let unwritten = (bytes as f64 / all as f64).max(1.0);
    load_s.max(drive_s.min(whole_s) * unwritten)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::machine::device::DiskCounters;

    /// Each argument is a time in seconds, and the bytes that the drive had written by then.
    fn seconds(bytes: u64, accepted: (u64, u64), drained: (u64, u64)) -> f64 {
        let [accepted, drained] =
            [accepted, drained].map(|(seconds, written_bytes)| MachineUsage {
                wall: Duration::from_secs(seconds),
                disk: Some(DiskCounters { written_bytes, ..DiskCounters::default() }),
                cpu: None,
            });
        sustained_seconds(bytes, &accepted, &drained)
    }

    #[test]
    fn a_trial_takes_as_long_as_the_drive_needs_for_all_its_bytes() {
        // The drive writes 10 bytes a second.
        assert_eq!(seconds(90, (10, 0), (19, 90)), 10.0, "it was idle, and would have kept up");
        assert_eq!(seconds(200, (10, 0), (30, 200)), 20.0);
        assert_eq!(seconds(70, (10, 80), (16, 140)), 14.0, "a journal writes twice");
        assert_eq!(seconds(200, (10, 100), (11, 110)), 20.0, "retention has spared it the rest");
        assert_eq!(seconds(50, (10, 99), (11, 100)), 11.0, "a small sync shows no bandwidth");
    }
}
