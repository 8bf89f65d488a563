//! Collects the shards' counters and histograms for Stats requests and Prometheus scrapes. A shard
//! swaps its histograms for empty ones, so it never copies them or blocks.

use std::time::Instant;

use tokio::sync::oneshot;

use super::busiest::busiest;
use crate::messages::{ReturnAddress, ShardBox, ToShard};
use crate::metadata::rights::Rights;
use crate::metrics::counters::Counters;
use crate::metrics::histograms::Stages;
use crate::metrics::reports::{Scrape, ShardScrape};
use crate::protocol::stats::{
    Counter, Histogram, PARTITIONS_MAX, StatsRequest, StatsResponse, flags,
};
use crate::server::context::encode;
use crate::server::published::Published;
use crate::types::{Micros, ShardId};

enum Recipient {
    Client(ReturnAddress, StatsRequest, Rights),
    Prometheus(oneshot::Sender<Scrape>),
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
    totals: Vec<(Stages, Counters)>,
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
        from: ReturnAddress,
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

    pub fn on_scrape(&mut self, to: oneshot::Sender<Scrape>) {
        self.request_snapshots(Recipient::Prometheus(to), (0..self.shards.len()).collect());
    }

    fn request_snapshots(&mut self, recipient: Recipient, shards: Vec<usize>) {
        for &shard in &shards {
            self.shards[shard].send(ToShard::Snapshot(self.spare.pop().unwrap_or_default()));
        }
        self.pending.push(PendingRequest { recipient, missing: shards.clone(), shards });
    }

    /// Snapshots carry no request id: each counts for the oldest request that lacks its shard.
    pub fn on_snapshot(
        &mut self,
        shard: ShardId,
        mut delta: Stages,
        counters: Counters,
        now: Micros,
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
                    self.respond(to, &request, &rights, &shards, now)
                }
                // The send fails only if the scrape has timed out.
                Recipient::Prometheus(to) => drop(to.send(self.scrape())),
            }
        }
    }

    fn respond(
        &self,
        to: ReturnAddress,
        request: &StatsRequest,
        rights: &Rights,
        shards: &[usize],
        now: Micros,
    ) {
        let totals = || shards.iter().filter_map(|&shard| self.totals.get(shard));
        let (mut counters, mut histograms) = (Vec::new(), Vec::new());
        if request.flags & flags::COUNTERS != 0 {
            let mut sum = Counters::default();
            totals().for_each(|(_, counters)| sum.add(counters));
            counters = sum.named();
            counters.push(("spare_cores", self.spare_cores as u64));
        }
        if request.flags & flags::HISTOGRAMS != 0 {
            let mut sum = Stages::default();
            totals().for_each(|(stages, _)| sum.merge(stages));
            histograms = sum.export();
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

    fn scrape(&self) -> Scrape {
        let shards = self.totals.iter().map(|(stages, counters)| ShardScrape {
            counters: *counters,
            stages: stages.buckets(),
            iterations: stages.iteration_buckets(),
        });
        Scrape {
            uptime: self.started.elapsed(),
            dirs: self.published.dirs(),
            catalogue: self.published.catalogue(),
            shards: shards.collect(),
            spare_cores: self.spare_cores,
        }
    }
}
