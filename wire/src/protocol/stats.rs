//! Stats (api 12): the server's counters, histograms and busiest partitions.

use super::api::{Api, Message, Request};
use super::cursor::{Reader, WireError, Writer};
use crate::types::ShardId;

/// Bits of [`StatsRequest::flags`].
pub mod flags {
    pub const COUNTERS: u32 = 1;
    pub const HISTOGRAMS: u32 = 2;
    /// Reports only this connection's shard, instead of merging all shards.
    pub const THIS_SHARD: u32 = 4;
    /// Set if the request has a `partitions_max`. The encoder sets it, not the caller.
    pub(super) const PARTITIONS: u32 = 8;
    pub(super) const ASKED: u32 = COUNTERS | HISTOGRAMS | THIS_SHARD;
}

/// The greatest number of partitions in a response.
pub const PARTITIONS_MAX: u16 = 1024;

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct StatsRequest {
    pub flags: u32,
    /// If set, the response lists up to this many of the busiest partitions.
    pub partitions_max: Option<u16>,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Counter<'a> {
    pub name: &'a str,
    pub value: u64,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Histogram<'a> {
    pub name: &'a str,
    /// The unit of the values: "us", "bytes" or "batches".
    pub unit: &'a str,
    /// The histogram in the compressed V2 format of HdrHistogram.
    pub data: &'a [u8],
}

/// A partition with its end offsets, and its traffic since the server's start.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Busy<'a> {
    pub topic: &'a str,
    pub partition: u32,
    pub shard: ShardId,
    /// End offset of the accepted records, written or not.
    pub staged: i64,
    /// End offset of the written records, which may be only in the page cache.
    pub written: i64,
    /// End offset of the durable records.
    pub durable: i64,
    /// Bytes of record batches that producers have sent.
    pub bytes_in: u64,
    /// Bytes of record batches that consumers have received.
    pub bytes_out: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Busiest<'a> {
    /// The total number of partitions.
    pub of: u32,
    /// The busiest partitions, in descending order.
    pub partitions: Vec<Busy<'a>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatsResponse<'a> {
    pub uptime_ms: u64,
    /// Number of shards whose metrics are merged here.
    pub shards: u16,
    pub counters: Vec<Counter<'a>>,
    pub histograms: Vec<Histogram<'a>>,
    /// The busiest partitions, if the request asked for them.
    pub busiest: Option<Busiest<'a>>,
}

impl<'a> Message<'a> for StatsRequest {
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let flags = reader.u32("stats flags")?;
        let partitions_max = match flags & flags::PARTITIONS {
            0 => None,
            _ => Some(reader.u16("partitions max")?),
        };
        reader.end("stats request")?;
        match flags & !(flags::ASKED | flags::PARTITIONS) {
            0 => Ok(StatsRequest { flags: flags & flags::ASKED, partitions_max }),
            unknown => Err(WireError::Value { field: "stats flags", got: u64::from(unknown) }),
        }
    }

    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        let mut writer = Writer::new(out);
        match self.partitions_max {
            None => writer.u32(self.flags),
            Some(max) => {
                writer.u32(self.flags | flags::PARTITIONS);
                writer.u16(max);
            }
        }
        Ok(())
    }
}

impl<'a> Request<'a> for StatsRequest {
    const API: Api = Api::Stats;
    type Response<'r> = StatsResponse<'r>;
}

impl<'a> Busiest<'a> {
    fn parse(reader: &mut Reader<'a>) -> Result<Busiest<'a>, WireError> {
        Ok(Busiest {
            of: reader.u32("partitions")?,
            partitions: reader.list("busiest partitions", 2 + 4 + 2 + 5 * 8, |reader| {
                Ok(Busy {
                    topic: reader.string("topic name")?,
                    partition: reader.u32("partition")?,
                    shard: ShardId(reader.u16("shard")?),
                    staged: reader.i64("staged end")?,
                    written: reader.i64("written end")?,
                    durable: reader.i64("durable end")?,
                    bytes_in: reader.u64("bytes in")?,
                    bytes_out: reader.u64("bytes out")?,
                })
            })?,
        })
    }

    fn encode(&self, writer: &mut Writer<'_>) -> Result<(), WireError> {
        writer.u32(self.of);
        writer.list("busiest partitions", &self.partitions, |writer, busy| {
            writer.string("topic name", busy.topic)?;
            writer.u32(busy.partition);
            writer.u16(busy.shard.0);
            for end in [busy.staged, busy.written, busy.durable] {
                writer.i64(end);
            }
            writer.u64(busy.bytes_in);
            writer.u64(busy.bytes_out);
            Ok(())
        })
    }
}

impl<'a> Message<'a> for StatsResponse<'a> {
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let response = StatsResponse {
            uptime_ms: reader.u64("uptime ms")?,
            shards: reader.u16("shards")?,
            counters: reader.list("counters", 2 + 8, |reader| {
                Ok(Counter {
                    name: reader.string("counter name")?,
                    value: reader.u64("counter value")?,
                })
            })?,
            histograms: reader.list("histograms", 2 + 2 + 4, |reader| {
                Ok(Histogram {
                    name: reader.string("histogram name")?,
                    unit: reader.string("histogram unit")?,
                    data: reader.bytes("histogram data")?,
                })
            })?,
            busiest: match reader.left() {
                0 => None,
                _ => Some(Busiest::parse(&mut reader)?),
            },
        };
        reader.end("stats response")?;
        Ok(response)
    }

    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        let mut writer = Writer::new(out);
        writer.u64(self.uptime_ms);
        writer.u16(self.shards);
        writer.list("counters", &self.counters, |writer, counter| {
            writer.string("counter name", counter.name)?;
            writer.u64(counter.value);
            Ok(())
        })?;
        writer.list("histograms", &self.histograms, |writer, histogram| {
            writer.string("histogram name", histogram.name)?;
            writer.string("histogram unit", histogram.unit)?;
            writer.bytes("histogram data", histogram.data)
        })?;
        match &self.busiest {
            Some(busiest) => busiest.encode(&mut writer),
            None => Ok(()),
        }
    }
}
