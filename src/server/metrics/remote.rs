//! The metrics of uploads, of a standby and of the object store. Those of remote reads are the
//! shards' counters.

use std::collections::BTreeMap;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;

use super::family::{counter, counters, gauge, gauges};
use crate::server::remote::{LeaseStatus, RemoteMonitor, RemoteState, StandbyStatus};

/// All metrics of a standby, which has no shards.
#[derive(Debug)]
pub(super) struct StandbyPage(RemoteMonitor, StandbyStatus);

impl StandbyPage {
    pub fn of(monitor: &RemoteMonitor) -> Option<StandbyPage> {
        monitor.standby().map(|status| StandbyPage(monitor.clone(), status))
    }
}

impl Collector for StandbyPage {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        let (StandbyPage(monitor, status), encoder) = (self, &mut encoder);
        let help = "Time since the standby last had all that the bucket had.";
        gauge(encoder, "standby_lag_seconds", help, status.caught_up_at.elapsed().as_secs_f64())?;
        let help = "Time since the standby last saw a write of the owner.";
        gauge(encoder, "standby_silence_seconds", help, status.heard_at.elapsed().as_secs_f64())?;
        let help = "Age of the owner's last tick if the next one is long overdue, and otherwise 0.";
        let stale = status.stale_since.map_or(0.0, |since| since.elapsed().as_secs_f64());
        gauge(encoder, "standby_stale_seconds", help, stale)?;
        let help = "Partitions that have no copy, or whose copy ends before the last tick.";
        gauge(encoder, "standby_unprotected_partitions", help, status.unprotected as u64)?;
        encode_for_both_roles(encoder, monitor)
    }
}

pub(super) fn encode(
    encoder: &mut DescriptorEncoder<'_>,
    monitor: &RemoteMonitor,
) -> std::fmt::Result {
    let status = monitor.status();
    let states = RemoteState::NAMES
        .map(|state| ([("state", state)], u64::from(state == status.state.name())));
    gauges(encoder, "remote_state", "1 for the current state of tiered storage.", states)?;
    let help = "Time for which the oldest record that is not in the object store has waited.";
    gauge(encoder, "remote_lag_seconds", help, status.lag_ms() as f64 / 1e3)?;
    let help = "Bytes of records that wait for their upload.";
    gauge(encoder, "remote_pending_bytes", help, status.pending_bytes())?;
    counter(
        encoder,
        "remote_commits",
        "Ticks of the remote journal, and commits of the root.",
        status.commits,
    )?;
    if let Some(lease) = monitor.lease_status() {
        let states =
            LeaseStatus::NAMES.map(|state| ([("state", state)], u64::from(state == lease.name())));
        gauges(encoder, "lease_state", "1 for the current state of the owner's lease.", states)?;
    }
    encode_for_both_roles(encoder, monitor)
}

fn encode_for_both_roles(
    encoder: &mut DescriptorEncoder<'_>,
    monitor: &RemoteMonitor,
) -> std::fmt::Result {
    let help = "Directories with acked records that a failover has lost, and that await salvage.";
    gauge(encoder, "remote_salvage_dirs", help, monitor.salvage_dirs().len() as u64)?;
    let (mut requests, mut bytes) = (Vec::new(), BTreeMap::<_, u64>::new());
    for row in monitor.counters().rows() {
        requests.push(([("operation", row.operation), ("result", row.result)], row.requests));
        *bytes.entry([("operation", row.operation)]).or_default() += row.bytes;
    }
    counters(encoder, "remote_requests", "Requests to the object store.", requests)?;
    counters(encoder, "remote_bytes", "Bytes sent to or received from the object store.", bytes)
}
