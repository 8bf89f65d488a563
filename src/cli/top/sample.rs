//! Reads the server's cumulative counters and histograms, shard by shard.

use hdrhistogram::Histogram;
use ringlog_client::blocking::Client;
use ringlog_client::internals::BusiestPartitions;

use crate::cli::Failure;
use crate::cli::connection::failed;
use crate::cli::output::latency::decode;
use crate::protocol::stats::PARTITIONS_MAX;
use crate::types::ShardId;

/// More partitions are sampled than shown, so that one that becomes busy already has a baseline.
const PARTITIONS_MIN: u16 = 256;

pub struct Sample {
    /// The server's version, address and flush policy, as text.
    pub server: String,
    pub shards: Vec<ShardSample>,
    pub busiest: BusiestPartitions,
}

pub struct ShardSample {
    /// Rates are computed from this clock.
    pub uptime_ms: u64,
    pub counters: Vec<(String, u64)>,
    /// Name, unit and samples of each stage.
    pub stages: Vec<(String, String, Histogram<u64>)>,
}

impl Sample {
    pub fn take(client: &Client, partitions: u16) -> Result<Sample, Failure> {
        let info = client.info();
        let version = info.server.split(';').next().unwrap_or_default();
        let address = info.shards.get(usize::from(info.shard.0)).map_or("", String::as_str);
        let server = format!("{version} at {address}, flush {}", info.flush_policy);
        let shards = (0..info.shards.len() as u16).map(|at| ShardSample::ask(client, ShardId(at)));
        let shards = shards.collect::<Result<_, _>>()?;
        let partitions = partitions.saturating_mul(4).clamp(PARTITIONS_MIN, PARTITIONS_MAX);
        Ok(Sample { server, shards, busiest: client.busiest(partitions).map_err(failed)? })
    }
}

impl ShardSample {
    fn ask(client: &Client, shard: ShardId) -> Result<ShardSample, Failure> {
        let stats = client.stats_of(shard).map_err(failed)?;
        let stages = stats.histograms.into_iter().map(|export| match decode(&export.data) {
            Ok(histogram) => Ok((export.name, export.unit, histogram)),
            Err(error) => Err(Failure(format!("histogram {}: {error}", export.name))),
        });
        let stages = stages.collect::<Result<_, _>>()?;
        Ok(ShardSample { uptime_ms: stats.uptime_ms, counters: stats.counters, stages })
    }

    /// The value of a counter; 0 if the server does not have it.
    pub fn counter(&self, name: &str) -> u64 {
        self.counters.iter().find(|(known, _)| known == name).map_or(0, |(_, value)| *value)
    }
}
