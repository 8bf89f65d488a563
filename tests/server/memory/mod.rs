//! The memory budget, large requests and the listeners of a real server.
//!
//! The servers here get their memory limit from `ulimit -d`, which needs no root.
//! `scripts/memory_limit.sh` has the same in a cgroup, under a mix of clients.

mod budget;
mod large_requests;
mod listeners;

use std::time::{SystemTime, UNIX_EPOCH};

use ringlog_engine::format::batch::Codec;
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_kafka::messages::*;

use crate::kafka::{Peer, Served};
use crate::support::confine::with_data_limit;
use crate::support::kafka::{produce, response};
use crate::support::process::Server;

const MIB: usize = 1 << 20;

/// A server with one shard in 128 MiB, with the topic `t`.
fn small_server(partitions: u32, flags: &[&'static str]) -> Served {
    let served = small_server_on(tempfile::tempdir().unwrap(), flags);
    served.server.client().create_topic("t", partitions, &[]).unwrap();
    served
}

fn small_server_on(dir: tempfile::TempDir, flags: &[&'static str]) -> Served {
    let flags = [&["--kafka=127.0.0.1:0", "--flush=os"], flags].concat();
    let limit = |command: &mut _| with_data_limit(command, 128 << 20);
    Served { server: Server::start(&dir.path().join("data"), 1, &flags, limit), flags, dir }
}

/// The most memory that the server has had resident.
fn peak_bytes(served: &Served) -> usize {
    let status = std::fs::read_to_string(format!("/proc/{}/status", served.server.child.id()));
    let status = status.unwrap();
    let kib = status.split_once("VmHWM:").unwrap().1.split_whitespace().next().unwrap();
    kib.parse::<usize>().unwrap() << 10
}

/// A batch with one record of zeros; -1 stands for no producer.
fn batch(value_len: usize, codec: Codec, producer_id: i64) -> Vec<u8> {
    let now_ms = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as i64;
    let mut builder = BatchBuilder::new();
    if producer_id >= 0 {
        builder.producer(producer_id, 0, 0);
    }
    builder.append(None, Some(&vec![0; value_len]), &[], now_ms);
    builder.finish(codec, None).unwrap().to_vec()
}

/// Appends batches to partitions of `t` in one request.
fn append(peer: &mut Peer, batches: &[(i32, &[u8])]) -> Vec<PartitionProduceResponse> {
    let answer = peer.call(&produce(9, 1, batches)).expect("a response");
    response::<ProduceRequest>(9, &answer).responses.remove(0).partition_responses
}
