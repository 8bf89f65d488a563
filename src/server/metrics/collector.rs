//! Collects the shards' counters and histograms for Stats requests and Prometheus scrapes. A shard
//! swaps its histograms for empty ones, so it never copies them or blocks.

use std::sync::atomic::Ordering;
use std::time::Instant;

use super::busiest::busiest;
use crate::protocol::stats::{
    Counter, Histogram, PARTITIONS_MAX, StatsRequest, StatsResponse, flags,
};
use crate::server::context::{Requester, encode};
use crate::server::published::Published;
use crate::shard::catalogue::STATE_NAMES;
use crate::shard::counters::ShardCounters;
use crate::shard::guard::Rights;
use crate::shard::histograms::Stages;
use crate::shard::mailbox::{MetricsSnapshot, Scrape, ShardBox, ToShard};
use crate::types::{Micros, ShardId};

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
    shards: Vec<ShardBox>,
    published: Published,
    spare_cores: usize,
    started: Instant,
    /// Each shard's totals up to its latest snapshot.
    totals: Vec<(Stages, ShardCounters)>,
    /// Empty histograms for the next swaps.
    spare: Vec<Stages>,
    pending: Vec<PendingRequest>,
}

impl StatsCollector {
    pub fn new(shards: Vec<ShardBox>, published: Published, spare_cores: usize) -> StatsCollector {
        let (totals, spare, pending) = Default::default();
        StatsCollector {
            shards,
            published,
            spare_cores,
            started: Instant::now(),
            totals,
            spare,
            pending,
        }
    }

    pub fn on_request(
        &mut self,
        from: Requester,
        request: StatsRequest,
        rights: Rights,
        now: Micros,
    ) {
        let shards = match request.flags & flags::THIS_SHARD {
            0 => (0..self.shards.len()).collect(),
            _ => vec![usize::from(from.shard.0)],
        };
        match request.flags & (flags::COUNTERS | flags::HISTOGRAMS) {
            // Shards publish partition metrics continuously, so no snapshot is needed.
            0 => self.respond(from, &request, &rights, &shards, now),
            _ => self.request_snapshots(Recipient::Client(from, request, rights), shards),
        }
    }

    pub fn on_scrape(&mut self, reply: impl FnOnce(Scrape) + Send + 'static) {
        let recipient = Recipient::Prometheus(Box::new(reply));
        self.request_snapshots(recipient, (0..self.shards.len()).collect());
    }

    fn request_snapshots(&mut self, recipient: Recipient, shards: Vec<usize>) {
        for &shard in &shards {
            self.shards[shard].send(ToShard::Snapshot(self.spare.pop().unwrap_or_default()));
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
    pub fn on_snapshot(&mut self, shard: ShardId, mut delta: Stages, now: Micros) {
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
                    self.respond(to, &request, &rights, &shards, now)
                }
                Recipient::Prometheus(reply) => reply(Scrape {
                    snapshot: self.server_metrics(),
                    spare_cores: self.spare_cores,
                    iterations: self.totals.iter().map(|(it, _)| it.iteration_buckets()).collect(),
                    counters: self.totals.iter().map(|(_, counters)| *counters).collect(),
                }),
            }
        }
    }

    fn respond(
        &self,
        to: Requester,
        request: &StatsRequest,
        rights: &Rights,
        shards: &[usize],
        now: Micros,
    ) {
        let totals = || shards.iter().filter_map(|&shard| self.totals.get(shard));
        let (mut counters, mut histograms) = (Vec::new(), Vec::new());
        if request.flags & flags::COUNTERS != 0 {
            let mut sum = ShardCounters::default();
            totals().for_each(|(_, counters)| sum.add(counters));
            counters = sum.named();
            counters.push(("spare_cores", self.spare_cores as u64));
        }
        if request.flags & flags::HISTOGRAMS != 0 {
            let mut sum = Stages::default();
            totals().for_each(|(stages, _)| sum.merge(stages));
            histograms = sum.export_all();
        }
        let histograms = histograms.iter().map(|(name, data)| Histogram { name, unit: "us", data });
        let partitions_max = request.partitions_max.map(|max| max.min(PARTITIONS_MAX));
        let catalogue = rights.visible(&self.published.catalogue());
        let response = StatsResponse {
            uptime_ms: self.started.elapsed().as_millis() as u64,
            shards: shards.len() as u16,
            counters: counters.iter().map(|&(name, value)| Counter { name, value }).collect(),
            histograms: histograms.collect(),
            busiest: partitions_max.map(|max| busiest(&catalogue, usize::from(max), now)),
        };
        to.respond(&self.shards, encode(&response));
    }

    fn server_metrics(&self) -> MetricsSnapshot {
        let (catalogue, mut states) = (self.published.catalogue(), [0; STATE_NAMES.len()]);
        for partition in catalogue.topics().iter().flat_map(|topic| &topic.partitions) {
            states[partition.marks.state.load(Ordering::Relaxed) as usize] += 1;
        }
        let shards = self.totals.iter();
        MetricsSnapshot {
            states,
            catalogue,
            dirs: self.published.dirs(),
            uptime: self.started.elapsed(),
            partitions: states.iter().sum(),
            shards: shards
                .map(|(stages, counters)| (counters.released(), stages.buckets()))
                .collect(),
        }
    }
}
