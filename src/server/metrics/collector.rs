//! Collects the shards' counters and histograms for Stats requests and Prometheus scrapes. A shard
//! swaps its histograms for empty ones, so it never copies them or blocks.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use tokio::sync::oneshot;

use super::busiest::busiest;
use crate::io::Io;
use crate::protocol::stats::{
    Counter, Histogram, PARTITIONS_MAX, StatsRequest, StatsResponse, flags,
};
use crate::server::context::{Context, Requester, encode};
use crate::shard::catalogue::{Catalogue, STATE_NAMES};
use crate::shard::guard::Rights;
use crate::shard::histograms::{Counters, Stages};
use crate::shard::mailbox::{MetricsSnapshot, ToShard};
use crate::types::ShardId;

enum Recipient {
    Client(Requester, StatsRequest, Rights),
    Prometheus(oneshot::Sender<MetricsSnapshot>),
}

/// A request that waits for a snapshot from each of its shards.
struct PendingRequest {
    recipient: Recipient,
    shards: Vec<usize>,
    missing: Vec<usize>,
}

pub(in crate::server) struct StatsCollector {
    started: Instant,
    /// Each shard's totals up to its latest snapshot.
    totals: Vec<(Stages, Counters)>,
    /// Empty histograms for the next swaps.
    spare: Vec<Stages>,
    pending: Vec<PendingRequest>,
}

impl StatsCollector {
    pub fn new() -> StatsCollector {
        let (totals, spare, pending) = Default::default();
        StatsCollector { started: Instant::now(), totals, spare, pending }
    }

    pub fn on_request<I: Io>(
        &mut self,
        cx: &Context<I>,
        catalogue: &Arc<Catalogue>,
        from: Requester,
        request: StatsRequest,
        rights: Rights,
    ) {
        let shards = match request.flags & flags::THIS_SHARD {
            0 => (0..cx.shards.len()).collect(),
            _ => vec![usize::from(from.shard.0)],
        };
        match request.flags & (flags::COUNTERS | flags::HISTOGRAMS) {
            // Shards publish partition metrics continuously, so no snapshot is needed.
            0 => self.respond(cx, &rights.visible(catalogue), from, &request, &shards),
            _ => self.request_snapshots(cx, Recipient::Client(from, request, rights), shards),
        }
    }

    pub fn on_scrape<I>(&mut self, cx: &Context<I>, to: oneshot::Sender<MetricsSnapshot>) {
        self.request_snapshots(cx, Recipient::Prometheus(to), (0..cx.shards.len()).collect());
    }

    fn request_snapshots<I>(&mut self, cx: &Context<I>, recipient: Recipient, shards: Vec<usize>) {
        for &shard in &shards {
            cx.shards[shard].send(ToShard::Snapshot(self.spare.pop().unwrap_or_default()));
        }
        self.pending.push(PendingRequest { recipient, missing: shards.clone(), shards });
    }

    /// Snapshots carry no request id: each counts for the oldest request that lacks its shard.
    pub fn on_snapshot<I: Io>(
        &mut self,
        cx: &Context<I>,
        catalogue: &Arc<Catalogue>,
        shard: ShardId,
        mut delta: Stages,
        counters: Counters,
    ) {
        let shard = usize::from(shard.0);
        if self.totals.len() <= shard {
            self.totals.resize_with(shard + 1, Default::default);
        }
        self.totals[shard].0.merge(&delta);
        self.totals[shard].1 = counters;
        if self.spare.len() < self.totals.len() {
            delta.clear();
            self.spare.push(delta);
        }
        let Some(at) = self.pending.iter().position(|one| one.missing.contains(&shard)) else {
            return;
        };
        self.pending[at].missing.retain(|one| *one != shard);
        if self.pending[at].missing.is_empty() {
            let PendingRequest { recipient, shards, .. } = self.pending.remove(at);
            match recipient {
                Recipient::Client(to, request, rights) => {
                    self.respond(cx, &rights.visible(catalogue), to, &request, &shards)
                }
                // The send fails only if the scrape has timed out.
                Recipient::Prometheus(to) => drop(to.send(self.server_metrics(cx, catalogue))),
            }
        }
    }

    fn respond<I: Io>(
        &self,
        cx: &Context<I>,
        catalogue: &Catalogue,
        to: Requester,
        request: &StatsRequest,
        shards: &[usize],
    ) {
        let totals = || shards.iter().filter_map(|&shard| self.totals.get(shard));
        let (mut counters, mut histograms) = (Vec::new(), Vec::new());
        if request.flags & flags::COUNTERS != 0 {
            let mut sum = Counters::default();
            totals().for_each(|(_, counters)| sum.add(counters));
            counters = sum.named();
        }
        if request.flags & flags::HISTOGRAMS != 0 {
            let mut sum = Stages::default();
            totals().for_each(|(stages, _)| sum.merge(stages));
            histograms = sum.export();
        }
        let histograms = histograms.iter().map(|(name, data)| Histogram { name, unit: "us", data });
        let partitions_max = request.partitions_max.map(|max| max.min(PARTITIONS_MAX));
        let response = StatsResponse {
            uptime_ms: self.started.elapsed().as_millis() as u64,
            shards: shards.len() as u16,
            counters: counters.iter().map(|&(name, value)| Counter { name, value }).collect(),
            histograms: histograms.collect(),
            busiest: partitions_max.map(|max| busiest(catalogue, usize::from(max), cx.disk.now())),
        };
        cx.respond(to, encode(&response));
    }

    fn server_metrics<I>(&self, cx: &Context<I>, catalogue: &Arc<Catalogue>) -> MetricsSnapshot {
        let mut states = [0; STATE_NAMES.len()];
        for partition in catalogue.topics().iter().flat_map(|topic| &topic.partitions) {
            states[partition.marks.state.load(Ordering::Relaxed) as usize] += 1;
        }
        let (dirs, shards) = (cx.dirs.dirs().iter(), self.totals.iter());
        MetricsSnapshot {
            states,
            catalogue: Arc::clone(catalogue),
            dirs: dirs.map(|dir| (dir.path.clone(), dir.failure().is_none())).collect(),
            uptime: self.started.elapsed(),
            partitions: states.iter().sum(),
            shards: shards.map(|(stages, counters)| (*counters, stages.buckets())).collect(),
        }
    }
}
