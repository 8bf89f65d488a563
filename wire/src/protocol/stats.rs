//! Stats (api 12): the server's counters, histograms, busiest partitions, consumer lag, and the
//! state of tiered storage.

use super::api::{Api, Message, Request};
use super::cursor::{Reader, WireError, Writer};
use super::field::Field;
use crate::types::ShardId;

/// Bits of [`StatsRequest::flags`].
pub mod flags {
    pub const COUNTERS: u32 = 1;
    pub const HISTOGRAMS: u32 = 2;
    /// Reports only this connection's shard, instead of merging all shards.
    pub const THIS_SHARD: u32 = 4;
    /// Set if the request has a `partitions_max`. The encoder sets it, not the caller.
    pub(super) const PARTITIONS: u32 = 8;
    /// Makes the request a [`LagRequest`](super::LagRequest). No other flag goes with it.
    pub(super) const LAG: u32 = 16;
    /// Makes the request a [`RemoteRequest`](super::RemoteRequest). No other flag goes with it.
    pub(super) const REMOTE: u32 = 32;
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

nested!(Counter<'a> { name: "counter name", value: "counter value" });

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Histogram<'a> {
    pub name: &'a str,
    /// The unit of the values: "us", "bytes" or "batches".
    pub unit: &'a str,
    /// The histogram in the compressed V2 format of HdrHistogram.
    pub data: &'a [u8],
}

nested!(Histogram<'a> { name: "histogram name", unit: "histogram unit", data: "histogram data" });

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

nested!(Busy<'a> {
    topic: "topic name",
    partition: "partition",
    shard: "shard",
    staged: "staged end",
    written: "written end",
    durable: "durable end",
    bytes_in: "bytes in",
    bytes_out: "bytes out",
});

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Busiest<'a> {
    /// The total number of partitions.
    pub of: u32,
    /// The busiest partitions, in descending order.
    pub partitions: Vec<Busy<'a>>,
}

nested!(Busiest<'a> { of: "partitions", partitions: "busiest partitions" });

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

impl<'a> Message<'a> for StatsResponse<'a> {
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let response = StatsResponse {
            uptime_ms: reader.u64("uptime ms")?,
            shards: reader.u16("shards")?,
            counters: Field::read(&mut reader, "counters")?,
            histograms: Field::read(&mut reader, "histograms")?,
            busiest: match reader.left() {
                0 => None,
                _ => Some(Busiest::read(&mut reader, "busiest")?),
            },
        };
        reader.end("stats response")?;
        Ok(response)
    }

    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        let mut writer = Writer::new(out);
        writer.u64(self.uptime_ms);
        writer.u16(self.shards);
        self.counters.write(&mut writer, "counters")?;
        self.histograms.write(&mut writer, "histograms")?;
        self.busiest.as_ref().map_or(Ok(()), |busiest| busiest.write(&mut writer, "busiest"))
    }
}

/// Asks for the lag of the consumer groups.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct LagRequest {
    /// The response lists up to this many of the largest lags.
    pub lags_max: u16,
}

/// The lag of a consumer group in a topic.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct GroupLag<'a> {
    pub group: &'a str,
    pub topic: &'a str,
    /// The members of the group, whichever topics they read.
    pub members: u32,
    /// High watermark minus committed offset, summed over the partitions that have both.
    pub records: u64,
}

nested!(GroupLag<'a> { group: "group", topic: "topic name", members: "members", records: "lag" });

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LagResponse<'a> {
    /// False if some stored groups are not served, and so are missing here.
    pub is_complete: bool,
    /// The number of groups.
    pub groups: u32,
    /// The sum of all lags, listed or not.
    pub records: u64,
    /// The largest lags, in descending order.
    pub lags: Vec<GroupLag<'a>>,
}

impl<'a> Message<'a> for LagRequest {
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let flags = reader.u32("stats flags")?;
        if flags != flags::LAG {
            return Err(WireError::Value { field: "stats flags", got: u64::from(flags) });
        }
        let lags_max = reader.u16("lags max")?;
        reader.end("lag request").map(|()| LagRequest { lags_max })
    }

    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        let mut writer = Writer::new(out);
        writer.u32(flags::LAG);
        writer.u16(self.lags_max);
        Ok(())
    }
}

impl<'a> Request<'a> for LagRequest {
    const API: Api = Api::Stats;
    type Response<'r> = LagResponse<'r>;
}

impl<'a> Message<'a> for LagResponse<'a> {
    message!("lag response" {
        is_complete: "complete",
        groups: "groups",
        records: "total lag",
        lags: "lags",
    });
}

/// Asks for the state of tiered storage. A server without `--remote` responds with INVALID_REQUEST.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct RemoteRequest<'a> {
    /// The response lists only this topic's partitions, or those of all topics if it is empty.
    pub topic: &'a str,
}

/// A partition that is copied to the object store.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct CopiedPartition<'a> {
    pub topic: &'a str,
    pub partition: u32,
    pub log_start: i64,
    /// The first offset on the server's disk.
    pub local_start: i64,
    /// End offset of the committed segments.
    pub segments_end: i64,
    /// End offset of the committed segments and tail pieces: a restore recovers the log up to here.
    pub copied_end: i64,
    /// End offset of the log.
    pub end: i64,
    /// Bytes of the committed segments and tail pieces.
    pub remote_bytes: u64,
    /// Bytes that wait for their upload. At least 1 while a restore would keep the log offline.
    pub pending_bytes: u64,
    /// The time for which the oldest uncopied record has waited.
    pub lag_ms: u64,
    /// The reason why the last upload failed. Empty if it succeeded.
    pub error: &'a str,
}

nested!(CopiedPartition<'a> {
    topic: "topic name",
    partition: "partition",
    log_start: "log start",
    local_start: "local start",
    segments_end: "segments end",
    copied_end: "copied end",
    end: "log end",
    remote_bytes: "remote bytes",
    pending_bytes: "pending bytes",
    lag_ms: "lag ms",
    error: "upload error",
});

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemoteResponse<'a> {
    /// The value of `--remote`.
    pub url: &'a str,
    /// "starting", "ok", "unreachable", "denied", "failed" or "fenced".
    pub state: &'a str,
    /// The reason for a state other than "starting" and "ok".
    pub error: &'a str,
    /// The greatest lag, and the sum of the pending bytes, of all copied partitions.
    pub lag_ms: u64,
    pub pending_bytes: u64,
    /// The number of partitions that the request matches, listed or not.
    pub of: u32,
    /// Up to [`PARTITIONS_MAX`] of them, by topic and index. Those with errors, and then those with
    /// the greatest lags, are the last to be left out.
    pub partitions: Vec<CopiedPartition<'a>>,
}

impl<'a> Message<'a> for RemoteRequest<'a> {
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let flags = reader.u32("stats flags")?;
        if flags != flags::REMOTE {
            return Err(WireError::Value { field: "stats flags", got: u64::from(flags) });
        }
        let topic = Field::read(&mut reader, "topic name")?;
        reader.end("remote request").map(|()| RemoteRequest { topic })
    }

    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        let mut writer = Writer::new(out);
        writer.u32(flags::REMOTE);
        self.topic.write(&mut writer, "topic name")
    }
}

impl<'a> Request<'a> for RemoteRequest<'a> {
    const API: Api = Api::Stats;
    type Response<'r> = RemoteResponse<'r>;
}

impl<'a> Message<'a> for RemoteResponse<'a> {
    message!("remote response" {
        url: "url",
        state: "state",
        error: "error",
        lag_ms: "lag ms",
        pending_bytes: "pending bytes",
        of: "partitions",
        partitions: "copied partitions",
    });
}
