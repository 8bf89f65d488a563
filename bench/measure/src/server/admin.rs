//! The requests to a ringlog outside the load: topics, metadata and counters.

use std::io::{self, Write};
use std::net::{SocketAddr, TcpStream};
use std::ops::Range;
use std::time::{Duration, Instant};

use ringlog_client::blocking::Client;
use ringlog_wire::protocol::api::Request;
use ringlog_wire::protocol::metadata::{MetadataRequest, MetadataResponse};
use ringlog_wire::protocol::offsets::{ListOffsetsRequest, ListOffsetsResponse};
use ringlog_wire::protocol::stats::{
    RemoteRequest, RemoteResponse, StatsRequest, StatsResponse, flags,
};
use ringlog_wire::protocol::topics::{
    AlterRequest, AlterResponse, CreateRequest, CreateResponse, DeleteRequest, DeleteResponse,
    DescribeRequest, DescribeResponse,
};
use ringlog_wire::types::{Handle, ShardId};

use super::target::{Loss, ServerSpec};
use crate::load::address::ServerAddr;
use crate::load::kafka::{EARLIEST, LATEST};
use crate::load::stream::ServerStream;
use crate::load::{WireProtocol, wire};
use crate::machine::device::TestDevice;
use crate::metrics::histogram::Latencies;
use crate::metrics::row::{ServerCounters, SyscallCounts};
use crate::metrics::slices::CounterSample;
use crate::metrics::write_path::WritePathCounts;

/// The request timeout. It is enough to create a thousand partitions.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Clone, Debug)]
pub struct ServerIdentity {
    pub engine: String,
    /// Its version and its write method.
    pub server: String,
    pub shards: Vec<ServerAddr>,
}

/// Asks the server to describe itself, and checks that each shard's address leads to that shard.
pub fn identify(addr: ServerAddr) -> io::Result<ServerIdentity> {
    let builder = Client::builder().name("ringlog-bench").request_timeout(REQUEST_TIMEOUT);
    let client = builder.security(addr.library_security()).connect(&addr.name());
    let client = client.map_err(io::Error::other)?;
    let info = client.info();
    let shards = (0..=u16::MAX).take(info.shards.len()).map(|shard| {
        let connection = client.open(ShardId(shard)).map_err(io::Error::other)?;
        parse_address(connection.address()).map(|socket| addr.shard(socket))
    });
    let shards = shards.collect::<io::Result<_>>()?;
    Ok(ServerIdentity { engine: info.engine, server: info.server, shards })
}

/// Creates a topic. Returns the handle and the shard of each of its partitions, in order.
pub fn create_topic(
    addr: ServerAddr,
    name: &str,
    partitions: u32,
    configs: &[(&str, &str)],
) -> io::Result<Vec<(Handle, usize)>> {
    let request = CreateRequest { name, partitions, configs: configs.to_vec() };
    let placed: Vec<(Handle, usize)> = call(addr, &request, |made: CreateResponse<'_>| {
        made.partitions.iter().map(|placed| (placed.handle, placed.shard.0.into())).collect()
    })?;
    if placed.len() == partitions as usize {
        Ok(placed)
    } else {
        Err(io::Error::other(format!("{} of {partitions} partitions", placed.len())))
    }
}

pub fn delete_topic(addr: ServerAddr, name: &str) -> io::Result<()> {
    call(addr, &DeleteRequest { name }, |_: DeleteResponse| ())
}

pub fn alter_topic(addr: ServerAddr, name: &str, settings: &[(&str, &str)]) -> io::Result<()> {
    let changes = settings.iter().map(|(key, value)| (*key, Some(*value))).collect();
    call(addr, &AlterRequest { name, changes }, |_: AlterResponse<'_>| ())
}

/// The loss that the settings of a topic allow.
pub fn loss_of(addr: ServerAddr, name: &str) -> io::Result<Loss> {
    call(addr, &DescribeRequest { name }, |topic: DescribeResponse<'_>| {
        let topic_config = topic.configs.iter().map(|it| format!("{}={}", it.key, it.value));
        ServerSpec { topic_config: topic_config.collect(), ..ServerSpec::default() }.loss()
    })
}

/// Fails if a server with `--remote` cannot use its store.
pub fn has_begun_uploads(addr: ServerAddr) -> io::Result<bool> {
    call(addr, &RemoteRequest { topic: "" }, |status: RemoteResponse<'_>| match status.state {
        state @ ("starting" | "ok") => Ok(state == "ok"),
        state => Err(io::Error::other(format!("uploads are {state}: {}", status.error))),
    })?
}

/// The bytes that a server has exchanged with its object store since it started.
#[derive(Copy, Clone, Debug, Default)]
pub struct StoreTransfers {
    pub downloaded: u64,
    pub uploaded: u64,
}

/// Reads the transfers from the metrics page at `addr`.
pub fn transfers(addr: SocketAddr) -> io::Result<StoreTransfers> {
    let mut stream = TcpStream::connect_timeout(&addr, REQUEST_TIMEOUT)?;
    stream.set_read_timeout(Some(REQUEST_TIMEOUT))?;
    stream.write_all(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")?;
    let page = io::read_to_string(stream)?;
    let bytes = |operation: &str| {
        let series = format!("ringlog_remote_bytes_total{{operation=\"{operation}\"}} ");
        let value = page.lines().find_map(|line| line.strip_prefix(&series)?.parse().ok());
        value.ok_or_else(|| io::Error::other(format!("the metrics page lacks {series}")))
    };
    Ok(StoreTransfers { downloaded: bytes("get")?, uploaded: bytes("put")? })
}

/// Samples the counters that change during a trial. The device's are read on this machine.
pub fn sample(stream: &mut ServerStream, device: &TestDevice) -> io::Result<CounterSample> {
    let request = StatsRequest { flags: flags::COUNTERS, partitions_max: None };
    wire::call(stream, &request, |stats: StatsResponse<'_>| CounterSample {
        at: Instant::now(),
        flushes: find_counter(&stats, "flushes"),
        segments_rolled: find_counter(&stats, "segments_rolled"),
        unflushed_bytes: find_counter(&stats, "unflushed_bytes"),
        device_written: device.counters().map_or(0, |disk| disk.written_bytes),
    })
}

/// The server's cumulative counters and stage histograms at one moment.
#[derive(Clone, Default)]
pub struct CounterSnapshot {
    records: u64,
    bytes: u64,
    writes: u64,
    flushes: u64,
    write_path: WritePathCounts,
    journal_commits: u64,
    segments_rolled: u64,
    calls: SyscallCounts,
    write: Latencies,
    flush: Latencies,
}

impl CounterSnapshot {
    /// The difference to `earlier`, which was read `seconds` before, and the latencies of the
    /// flushes since then.
    pub fn since(&self, earlier: &Self) -> (ServerCounters, Latencies) {
        let served = ServerCounters {
            records: self.records.saturating_sub(earlier.records),
            bytes: self.bytes.saturating_sub(earlier.bytes),
            writes: self.writes.saturating_sub(earlier.writes),
            flushes: self.flushes.saturating_sub(earlier.flushes),
            write_path: Some(self.write_path.since(earlier.write_path)),
            journal_commits: self.journal_commits.saturating_sub(earlier.journal_commits),
            segments_rolled: self.segments_rolled.saturating_sub(earlier.segments_rolled),
        };
        (served, self.flush.without(&earlier.flush))
    }

    /// The time that the appends since `earlier` waited for a sync. The server times appends, not
    /// syncs. The wait for an `fdatasync` is in the stage `produce.flush`. A write with `RWF_DSYNC`
    /// and a write-behind journal commit are in `produce.write`, so durable appends use the slower
    /// of the two stages.
    pub fn sync_wait_since(&self, earlier: &Self, is_durable: bool) -> Latencies {
        let write = self.write.without(&earlier.write);
        let flush = self.flush.without(&earlier.flush);
        if is_durable && write.sum_s() > flush.sum_s() { write } else { flush }
    }

    pub fn calls_since(&self, earlier: &Self) -> SyscallCounts {
        SyscallCounts {
            enters: self.calls.enters.saturating_sub(earlier.calls.enters),
            others: self.calls.others.saturating_sub(earlier.calls.others),
            sleeps: self.calls.sleeps.saturating_sub(earlier.calls.sleeps),
        }
    }
}

/// Reads the server's counters, which start at 0 when it starts.
pub fn counts(addr: ServerAddr) -> io::Result<CounterSnapshot> {
    stats(addr, flags::COUNTERS | flags::HISTOGRAMS, |stats| {
        let of = |name| find_counter(&stats, name);
        let stage = |name| {
            let found = stats.histograms.iter().find(|one| one.name == name);
            found.and_then(|one| Latencies::from_server(one.data)).unwrap_or_default()
        };
        CounterSnapshot {
            records: of("records"),
            bytes: of("bytes_in"),
            writes: of("writes"),
            flushes: of("flushes"),
            write_path: WritePathCounts::read(|name| find_counter(&stats, name)),
            journal_commits: of("journal_commits"),
            segments_rolled: of("segments_rolled"),
            calls: SyscallCounts {
                enters: of("io_enters"),
                others: of("io_calls"),
                sleeps: of("sleeps"),
            },
            write: stage("produce.write"),
            flush: stage("produce.flush"),
        }
    })
}

pub fn counter(addr: ServerAddr, name: &str) -> io::Result<u64> {
    stats(addr, flags::COUNTERS, |stats| find_counter(&stats, name))
}

fn stats<T>(
    addr: ServerAddr,
    flags: u32,
    take: impl FnOnce(StatsResponse<'_>) -> T,
) -> io::Result<T> {
    call(addr, &StatsRequest { flags, partitions_max: None }, take)
}

fn find_counter(stats: &StatsResponse<'_>, name: &str) -> u64 {
    stats.counters.iter().find(|one| one.name == name).map_or(0, |one| one.value)
}

/// The handle of a topic's first partition. It changes when the server restarts.
pub fn handle(addr: ServerAddr, topic: &str) -> io::Result<Handle> {
    let found =
        call(addr, &MetadataRequest::Names(vec![topic]), |metadata: MetadataResponse<'_>| {
            Some(metadata.topics.first()?.partitions.first()?.handle)
        })?;
    found.ok_or_else(|| io::Error::other(format!("topic {topic} is gone")))
}

/// The offsets in a partition. `shard` must be the one that owns it.
pub fn ends(shard: ServerAddr, handle: Handle) -> io::Result<Range<i64>> {
    let mut stream = connect(shard)?;
    let mut offset = |timestamp| {
        let request = ListOffsetsRequest { handle, timestamp, isolation: Default::default() };
        wire::call(&mut stream, &request, |found: ListOffsetsResponse| found.offset)
    };
    Ok(offset(EARLIEST)?..offset(LATEST)?)
}

/// Sends a request on a new connection. `take` picks from the answer what the caller needs.
fn call<'a, R: Request<'a>, T>(
    addr: ServerAddr,
    request: &R,
    take: impl for<'r> FnOnce(R::Response<'r>) -> T,
) -> io::Result<T> {
    wire::call(&mut connect(addr)?, request, take)
}

pub fn connect(addr: ServerAddr) -> io::Result<ServerStream> {
    let stream = ServerStream::connect(addr, WireProtocol::Ringlog)?;
    stream.set_read_timeout(Some(REQUEST_TIMEOUT))?;
    Ok(stream)
}

pub fn parse_address(text: &str) -> io::Result<SocketAddr> {
    let word = text.split_whitespace().next().unwrap_or("");
    crate::load::address::resolve(word)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::wire::HEAD_LEN;
    use ringlog_wire::protocol::api::{Api, Message, encode_response};
    use ringlog_wire::protocol::topics::Placed;
    use std::io::Read;
    use std::net::TcpListener;

    const TOPIC: &str = "bench";

    /// Answers one request with `response`, whatever it is. Returns the number of the API that was
    /// called.
    fn answer<'m, M: Message<'m>>(
        api: Api,
        response: &M,
    ) -> (ServerAddr, std::thread::JoinHandle<u8>) {
        let mut frame = Vec::new();
        encode_response(api, 1, response, &mut frame).unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let addr = listener.local_addr().unwrap().into();
        let asked = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let mut head = [0; HEAD_LEN];
            stream.read_exact(&mut head).unwrap();
            let length = u32::from_be_bytes([head[0], head[1], head[2], head[3]]) as usize;
            let mut body = vec![0; length + 4 - HEAD_LEN];
            stream.read_exact(&mut body).unwrap();
            stream.write_all(&frame).unwrap();
            head[4]
        });
        (addr, asked)
    }

    #[test]
    fn a_new_topic_gives_its_handles() {
        let placed = |handle, shard| Placed { handle: Handle(handle), shard: ShardId(shard) };
        let partitions = vec![placed(77, 0), placed(78, 3)];
        let made = CreateResponse { id: [1; 16], partitions, notices: vec![] };
        let (addr, asked) = answer(Api::CreateTopic, &made);
        let placed = create_topic(addr, TOPIC, 2, &[]).unwrap();
        assert_eq!(placed, [(Handle(77), 0), (Handle(78), 3)]);
        assert_eq!(asked.join().unwrap(), Api::CreateTopic.to_wire());
        let (addr, _) = answer(Api::CreateTopic, &made);
        assert!(create_topic(addr, TOPIC, 3, &[]).unwrap_err().to_string().contains("2 of 3"));
    }

    #[test]
    fn an_address_is_the_word_behind_listening_on() {
        assert_eq!(parse_address("127.0.0.1:7440").unwrap().port(), 7440);
        assert_eq!(parse_address("127.0.0.1:7440 (shard 0)").unwrap().port(), 7440);
        assert!(parse_address("nowhere").is_err());
        assert!(parse_address("").is_err());
    }
}
