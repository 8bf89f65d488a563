//! Helpers for tests against the fake server: timeouts, batches, and a one-log server.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use ringlog_engine::format::batch::Codec;
use ringlog_engine::format::builder::BatchBuilder;

use super::{Log, start_shards};

/// Timeout of requests that must succeed, also on a loaded machine. No test waits this long.
pub const LONG: Duration = Duration::from_secs(30);
/// Timeout of requests that must fail: a test waits for all of it.
pub const SHORT: Duration = Duration::from_millis(40);

pub fn batch_of(values: &[&str], codec: Codec) -> Vec<u8> {
    let mut builder = BatchBuilder::new();
    for value in values {
        builder.append(None, Some(value.as_bytes()), &[], 1);
    }
    builder.finish(codec, None).unwrap().to_vec()
}

/// Starts a fake server whose shards all answer from `log`, and returns their addresses.
pub fn log_server(log: &Arc<Mutex<Log>>, shards: u16) -> Vec<String> {
    let log = Arc::clone(log);
    start_shards(shards, move |_, mut peer| {
        while let Some((header, body)) = peer.next_after_hello() {
            log.lock().unwrap().serve(&mut peer, &header, &body);
        }
    })
}
