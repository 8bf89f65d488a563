//! Collects the shards' counters and histograms for Stats requests and Prometheus scrapes. A shard
//! swaps its histograms for empty ones, so it never copies them or blocks.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use super::busiest::busiest;
use crate::io::Io;
use crate::protocol::stats::{
    Counter, Histogram, PARTITIONS_MAX, StatsRequest, StatsResponse, flags,
};
use crate::server::context::{Context, Requester, encode};
use crate::shard::catalogue::{Catalogue, STATE_NAMES};
use crate::shard::counters::ShardCounters;
use crate::shard::guard::Rights;
use crate::shard::histograms::Stages;
use crate::shard::mailbox::{MetricsSnapshot, Scrape, ToShard};
use crate::types::ShardId;

enum Recipient {
    Client(Requester, StatsRequest, Rights),
    Prometheus(Box<dyn FnOnce(Scrape) + Send>),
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
    totals: Vec<(Stages, ShardCounters)>,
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

    pub fn on_scrape<I>(&mut self, cx: &Context<I>, reply: impl FnOnce(Scrape) + Send + 'static) {
        let recipient = Recipient::Prometheus(Box::new(reply));
        self.request_snapshots(cx, recipient, (0..cx.shards.len()).collect());
    }

    fn request_snapshots<I>(&mut self, cx: &Context<I>, recipient: Recipient, shards: Vec<usize>) {
        for &shard in &shards {
            cx.shards[shard].send(ToShard::Snapshot(self.spare.pop().unwrap_or_default()));
        }
        self.pending.push(PendingRequest { recipient, missing: shards.clone(), shards });
    }

    pub fn on_counters(&mut self, shard: ShardId, counters: ShardCounters) {
        self.totals_of(shard).1 = counters;
    }

    fn totals_of(&mut self, shard: ShardId) -> &mut (Stages, ShardCounters) {
        let shard = usize::from(shard.0);
        if self.totals.len() <= shard {
            self.totals.resize_with(shard + 1, Default::default);
        }
        &mut self.totals[shard]
    }

    /// Snapshots carry no request id: each counts for the oldest request that lacks its shard.
    pub fn on_snapshot<I: Io>(
        &mut self,
        cx: &Context<I>,
        catalogue: &Arc<Catalogue>,
        shard: ShardId,
        mut delta: Stages,
    ) {
        self.totals_of(shard).0.merge(&delta);
        let shard = usize::from(shard.0);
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
                Recipient::Prometheus(reply) => reply(Scrape {
                    snapshot: self.server_metrics(cx, catalogue),
                    counters: self.totals.iter().map(|(_, counters)| *counters).collect(),
                }),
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
            let mut sum = ShardCounters::default();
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
            shards: shards
                .map(|(stages, counters)| (counters.released(), stages.buckets()))
                .collect(),
        }
    }
}
