//! The shard's side of uploads: it describes logs to the upload thread (in `server`), and applies
//! what that thread reports.

use std::sync::mpsc::Sender;
use std::time::Duration;

use super::{Closing, NOBODY, OpenPartition, Partitions};
use crate::shard::upload::{LogOrder, LogView, UploadOrder};
use crate::types::{Micros, WallMs};

/// What a shard remembers of the upload thread.
#[derive(Default)]
pub(super) struct Uploads {
    is_fenced: bool,
    closed: Option<Sender<LogView>>,
}

impl Uploads {
    pub fn apply_refusal(&self, partition: &mut OpenPartition) {
        partition.apply_refusal(self.is_fenced);
    }

    pub fn report_closed(&self, partition: &OpenPartition, now: Micros) {
        if let Some(closed) = &self.closed {
            // The send fails only if the upload thread has exited.
            let _ = closed.send(view(partition, now));
        }
    }
}

impl Partitions {
    pub fn upload(&mut self, order: UploadOrder, now: Micros, wall: WallMs) {
        match order {
            UploadOrder::Survey { handles, to } => {
                let slots = handles.iter().filter_map(|handle| self.find(*handle));
                let open = slots.filter_map(|slot| self.slots[slot as usize].as_ref());
                let open = open.filter(|partition| partition.closing() == Closing::No);
                let _ = to.send(open.map(|partition| view(partition, now)).collect());
            }
            UploadOrder::ReportClosed(to) => self.uploads.closed = Some(to),
            UploadOrder::Fence => {
                self.uploads.is_fenced = true;
                self.slots.iter_mut().flatten().for_each(|one| self.uploads.apply_refusal(one));
            }
            UploadOrder::Log(handle, order) => {
                let Some(slot) = self.find(handle) else { return };
                let Some(partition) = &mut self.slots[slot as usize] else { return };
                apply(partition, order, now, wall);
                self.uploads.apply_refusal(partition);
                self.schedule(slot);
            }
        }
    }
}

fn apply(partition: &mut OpenPartition, order: LogOrder, now: Micros, wall: WallMs) {
    let (closing, log) = (partition.closing(), partition.log_mut());
    match order {
        LogOrder::Pin(is_pinned) => log.swap_gate_mut().set_uploading(is_pinned),
        LogOrder::Throttle(is_throttled) => partition.set_throttled(is_throttled),
        _ if closing != Closing::No => {}
        LogOrder::Flush => log.flush(NOBODY, now),
        // A log that cannot roll is asked again after its next tail piece.
        LogOrder::Roll => drop(log.roll(wall)),
        LogOrder::Committed(manifest) => log.set_remote(manifest, wall),
    }
}

fn view(partition: &OpenPartition, now: Micros) -> LogView {
    let log = partition.log();
    let state = log.to_copy();
    LogView {
        handle: partition.handle(),
        lag: Duration::from_micros(state.uncopied_since.map_or(0, |since| now.since(since).0)),
        state,
        manifest: log.remote_manifest().cloned(),
        has_had_manifest: log.has_had_manifest(),
        is_direct: log.config().direct,
        swaps: log.swap_gate().swaps(),
    }
}
