//! Once it has warmed up, a log allocates nothing for appends, writes, flushes, acks and lookups at
//! its end.
//!
//! This test is in a file of its own because it counts the allocations of its process. It completes
//! the log's operations itself, so nothing else runs meanwhile.

use crate::counting::measured;
use crate::support::{Driver, batch, offset, sequenced, world};
use ringlog_engine::format::batch::Codec;
use ringlog_engine::io::{Op, Outcome};
use ringlog_engine::log::{
    AppendBatches, LocalTag, Located, LogAck, LogConfig, LookupStep, OffsetLookup, OpSink, Waiter,
};
use ringlog_wire::types::{AckLevel, Micros};

/// Number of rounds. Only the last hundred are counted.
const ROUNDS: u64 = 1500;

/// Buffers that every round uses, made before the count begins.
struct Buffers {
    sink: OpSink,
    ops: Vec<(LocalTag, Op)>,
    acks: Vec<LogAck>,
    at: u64,
}

/// Writes, flushes and acks everything that is staged.
fn round(driver: &mut Driver, buffers: &mut Buffers) {
    for _ in 0..6 {
        buffers.at += 1;
        driver.log.plan(Micros(buffers.at), &mut buffers.sink);
        buffers.ops.extend(buffers.sink.drain());
        for (tag, op) in buffers.ops.drain(..) {
            let outcome = match &op {
                Op::Write { bufs, .. } => Outcome::Bytes(bufs.len() as u32),
                _ => Outcome::Nothing,
            };
            driver.log.on_done(tag, op, Ok(outcome), Micros(buffers.at));
        }
        driver.log.drain_acks(&mut buffers.acks);
    }
}

/// This is a single test, because all tests of a process share one count.
#[test]
fn nothing_is_allocated_in_the_steady_state() {
    // An index entry for each batch would make a vector grow occasionally. So index entries are
    // rare here, as in real logs.
    let buffered = LogConfig { index_interval_bytes: 1 << 30, ..LogConfig::default() };
    let flush = "dsync".parse().unwrap();
    let direct = LogConfig {
        direct: true,
        flush,
        grows_durably: true,
        // The batches kept in memory for readers reach their limit before the count begins.
        tail_bytes_max: 16 << 10,
        ..buffered.clone()
    };
    for config in [buffered, direct] {
        nothing_is_allocated(config);
    }
}

fn nothing_is_allocated(config: LogConfig) {
    let (world, is_direct) = (world(1), config.direct);
    let mut driver = Driver::fresh(&world, config);
    let first =
        driver.append_acked(&batch(&[b"opens the file"], Codec::None, 1), AckLevel::Durable);
    first.unwrap().result.unwrap();
    let mut buffers =
        Buffers { sink: OpSink::new(), ops: Vec::new(), acks: Vec::new(), at: 1_000_000 };
    let sent = batch(&[b"a record"], Codec::None, 1);
    let (mut counted, mut peak_bytes) = (0, 0);
    for i in 0..ROUNDS {
        let batches: Vec<AppendBatches> = (0..12)
            .map(|at| {
                // Every second batch is from an idempotent producer.
                let sequence = (i * 6 + at / 2) as i32;
                let ours = sequenced(7, 0, sequence, &[b"a record"], 1);
                let sent = if at % 2 == 0 { &ours } else { &sent };
                AppendBatches::from_headers(driver.pool.copied(sent).unwrap()).unwrap()
            })
            .collect();
        let ((), asked) = measured(|| {
            for one in batches {
                let waiter = Waiter(i);
                driver.log.append(one, AckLevel::Policy, waiter, Micros(buffers.at), 0).unwrap();
            }
            round(&mut driver, &mut buffers);
            let end = driver.log.high_watermark();
            let mut lookup = OffsetLookup::new(offset(end.get() - 1), 1 << 20, true);
            let found = lookup.step(&mut driver.log, None);
            assert!(matches!(found, LookupStep::Ready(Located::Range(_))), "{found:?}");
        });
        if i >= ROUNDS - 100 {
            counted += asked.calls;
            peak_bytes = peak_bytes.max(asked.peak_bytes);
        }
        assert_eq!(buffers.acks.len(), 12, "every append is acked");
        buffers.acks.clear();
    }
    assert_eq!(driver.log.durable_end(), offset(1 + ROUNDS as i64 * 12));
    assert_eq!(
        (counted, peak_bytes),
        (0, 0),
        "allocations in a hundred rounds, direct: {is_direct}"
    );
}
