//! Runs a short trial of the mixed load's producers, without consumers.

use std::io;
use std::time::{Duration, Instant};

use crate::ceiling::TrialContext;
use crate::load::mixed::{self, plan::Flow};
use crate::load::result::{LoadResult, LoadTally};
use crate::machine::meter::MachineSnapshot;
use crate::metrics::row::{OpenLoopMetrics, RawMetrics};

/// The longest wait for the acks at the end. A record without one then counts with its wait so far.
const DRAIN_MAX: Duration = Duration::from_secs(2);

/// Sends for `warm_up`, calls `on_start` once those records are acked, and measures the trial.
pub fn measure(
    ctx: &TrialContext<'_>,
    mut flow: Flow,
    warm_up: Duration,
    on_start: impl FnOnce() -> io::Result<()>,
) -> io::Result<RawMetrics> {
    flow.sliced_over = Some(ctx.seconds);
    let flows = [flow];
    let flow = &flows[0];
    mixed::run(&flows, ctx.placement, |load| {
        let until = load.send_for(warm_up)?.end;
        load.wait_for_acks(until + DRAIN_MAX)?;
        let (warm_up, acks) = (load.take()?.acks(), flow.requests_by_address());
        on_start()?;
        let bytes_max = flow.acked_bytes().saturating_add(ctx.bytes_max);
        let span = load.send_for(ctx.seconds)?;
        let begin = MachineSnapshot::take(ctx.device);
        let is_closed = flow.production.rate.is_none();
        let is_over = || crate::sys::stopped() || is_closed && flow.acked_bytes() >= bytes_max;
        if load.wait(span.end, is_over)? {
            load.stop_sending();
        }
        let (behind, growth) = (load.behind(), load.queue_growth(span.start));
        load.wait_for_acks(Instant::now() + DRAIN_MAX)?;
        let end = MachineSnapshot::take(ctx.device);
        let mut tally = load.abandon()?;
        let latencies = tally.slices.take().expect("the flow has asked for slices");
        let (acked, client_cpu) = (tally.acked, tally.load_cpu.as_secs_f64());
        let (requests, records, bytes) = (acked.requests, acked.records, acked.bytes);
        let counts = LoadTally { requests, records, bytes, latencies };
        let result =
            LoadResult { begin, end, tally: counts, client_cpu, busiest: tally.busiest.runnable() };
        let mut measured = match flow.production.rate {
            Some(offered) => {
                let (lag, warm_up) = (tally.delay.summary(), warm_up.summary());
                let open = OpenLoopMetrics { offered, behind, growth, lag, warm_up };
                result.into_open_loop_metrics(open)
            }
            None => result.into_metrics(),
        };
        let acks = flow.requests_by_address().into_iter().zip(acks);
        measured.requests_by_shard = acks.map(|(after, before)| after - before).collect();
        Ok(measured)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::closed_loop::ClosedLoopClient;
    use crate::load::fetch::PartitionRef;
    use crate::load::frames::{ProduceEndpoint, ProduceFrames};
    use crate::load::mixed::plan::{FlowPartition, FlowTopic, Production};
    use crate::load::records::RecordSpec;
    use crate::load::wire::{ANY_HANDLE, bare_ack};
    use crate::load::{Concurrency, batches};
    use crate::machine::device::TestDevice;
    use crate::machine::placement::Placement;
    use std::io::{Read, Write};
    use std::net::TcpListener;
    use std::sync::Arc;

    /// Acks each frame at once, but pauses before it acks frame `after`. Returns how long the pause
    /// really was.
    fn stalling(listener: &TcpListener, frame_len: usize, after: u64, pause: Duration) -> Duration {
        let (mut stream, _) = listener.accept().unwrap();
        let (mut frame, mut stalled) = (vec![0; frame_len], Duration::ZERO);
        for number in 0.. {
            if stream.read_exact(&mut frame).is_err() {
                return stalled;
            }
            if number == after {
                let began = Instant::now();
                std::thread::sleep(pause);
                stalled = began.elapsed();
            }
            stream.write_all(&bare_ack(&frame)).unwrap();
        }
        unreachable!("the client ends it")
    }

    fn open_loop(
        device: &TestDevice,
        to: &ProduceEndpoint,
        rate: f64,
        seconds: Duration,
    ) -> RawMetrics {
        let (old, number, positions, requests) = Default::default();
        let log = PartitionRef::Ringlog(ANY_HANDLE);
        let partitions =
            vec![FlowPartition { addr: to.addr, log, old, number, positions, requests }];
        let production = Production::of(&RecordSpec::plain(100, 1), None, Some(rate)).unwrap();
        let flow = Flow {
            production,
            ..Flow::new(vec![FlowTopic { name: String::new(), partitions }], 0, 0)
        };
        let placement = &Placement {
            clients: vec![crate::sys::allowed_cpus().unwrap()[0]],
            ..Placement::default()
        };
        let (prewritten_bytes, server_cpu, client_cpu, job) = Default::default();
        let ctx = TrialContext {
            device,
            seconds,
            bytes_max: u64::MAX,
            prewritten_bytes,
            placement,
            server_cpu,
            client_cpu,
            job,
        };
        measure(&ctx, flow, Duration::from_millis(200), || Ok(())).unwrap()
    }

    /// In an open loop, every record that was due during a server stall has a predictable latency.
    /// In a closed loop the stall delays only the few requests in flight.
    #[test]
    fn a_stall_shows_in_an_open_loop_and_hides_in_a_closed_one() {
        // A busy machine adds delays of its own, which matter less beside a longer stall.
        let pauses = [200, 800, 2000, 2000, 2000].map(Duration::from_millis);
        let misfits: Vec<_> = pauses.into_iter().map_while(excess_latency).collect();
        assert!(misfits.len() < pauses.len(), "{misfits:#?}");
    }

    /// Describes latencies that are higher than the stall explains. Lower ones are a failure.
    fn excess_latency(pause: Duration) -> Option<String> {
        const PER_SECOND: f64 = 10_000.0;
        let dir = tempfile::tempdir().unwrap();
        let device = TestDevice::open(&[dir.path().into()]).unwrap();
        let frames = Arc::new(ProduceFrames::new(&[ANY_HANDLE], &batches::of_one_record(100)));
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let seconds = Duration::from_millis(1800) + pause;
        let endpoints = [ProduceEndpoint {
            addr: listener.local_addr().unwrap().into(),
            frames: frames.clone(),
        }];
        let server = || stalling(&listener, frames.frame_len, 10_000, pause);
        let (stalled, paced) = std::thread::scope(|scope| {
            let server = scope.spawn(server);
            let paced = open_loop(&device, &endpoints[0], PER_SECOND, seconds);
            (server.join().unwrap(), paced)
        });
        let latency = paced.latencies.summary();
        // The slowest hundredth of all records waited at least this long.
        let expected = stalled.as_secs_f64() - 0.01 * latency.n as f64 / PER_SECOND;
        let p99 = latency.p99_us.unwrap() / 1e6;
        assert!(p99 > 0.85 * expected, "p99 {p99} s, by arithmetic {expected} s");
        assert!(latency.max_us.unwrap() / 1e6 >= 0.95 * stalled.as_secs_f64());
        let closed = std::thread::scope(|scope| {
            let server = scope.spawn(server);
            let shape = Concurrency { connections: 1, window: 4 };
            let mut client = ClosedLoopClient::connect(shape, None, &endpoints).unwrap();
            let load = client.run_trial(&device, seconds, u64::MAX).unwrap();
            drop(client);
            server.join().unwrap();
            load.tally.latencies.whole().summary()
        });
        let fits = p99 < 1.15 * expected && closed.p99_us.unwrap() / 1e6 < expected / 4.0;
        (!fits).then(|| format!("p99 {p99} s, by arithmetic {expected} s; closed loop {closed:?}"))
    }
}
