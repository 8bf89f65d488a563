//! The mixed load: producers and consumers together, on any number of topics and partitions, in
//! ringlog's protocol or Kafka's.
//!
//! Each value begins with a stamp: its due time, its producer, its partition and a sequence number.
//! Consumers take the end-to-end latency from it, and fail on a record that is missing, repeated or
//! out of order. [`run`] starts the threads, and its caller steers them through [`RunningLoad`].

pub mod commits;
mod consumer;
pub mod plan;
mod producer;
mod queue;
mod send_buffer;
mod worker;

use std::io;
use std::ops::Range;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use crate::machine::placement::Placement;
use crate::metrics::timeline::MixedTally;
use crate::sys;
pub use plan::CHECK_FAILED;
use plan::{Flow, SharedState};
use queue::QueueHistory;
use worker::Worker;

/// Kafka's `request.timeout.ms`. A shorter pause of the server is measured, not an error.
const SILENCE_MAX: Duration = Duration::from_secs(30);
/// The interval at which [`RunningLoad::wait`] checks its condition.
const CHECK_INTERVAL: Duration = Duration::from_millis(2);

/// A span begins this long after it was set, so that every thread knows it by then.
const SPAN_DELAY: Duration = Duration::from_millis(3);

/// Connects the clients of `flows`, gives each flow one thread for each of the load's CPUs, and
/// runs `script`. Producers start at once, consumers when they are resumed. Only the first flow is
/// measured. The others run at the lowest priority, on any CPU that has no shard.
pub fn run<T>(
    flows: &[Flow],
    Placement { shards, clients: cpus, .. }: &Placement,
    script: impl FnOnce(&mut RunningLoad<'_>) -> io::Result<T>,
) -> io::Result<T> {
    let shared = &SharedState::default();
    let workers = flows.iter().map(|flow| Worker::connect_all(flow, cpus.len()));
    let workers = workers.collect::<io::Result<Vec<_>>>()?;
    let mut spare = sys::allowed_cpus()?;
    spare.retain(|cpu| cpus.contains(cpu) || !shards.contains(cpu));
    let (sender, tallies) = channel();
    let start = Instant::now();
    std::thread::scope(|scope| {
        for (at, mut worker) in workers.into_iter().flatten().enumerate() {
            let (sender, spare, cpu) = (sender.clone(), &spare, cpus.get(at));
            scope.spawn(move || {
                let placed = match cpu {
                    Some(cpu) => sys::pin_to(*cpu),
                    None => sys::confine_to(spare).and_then(|()| sys::idle_priority()),
                };
                let outcome =
                    placed.and_then(|()| worker.run(start, shared, cpu.and(Some(&sender))));
                outcome.unwrap_or_else(|error| drop(sender.send(Err(error))));
            });
        }
        let (threads, progress) = (cpus.len(), (0, start));
        let (queue, spans) = Default::default();
        script(&mut RunningLoad { start, flows, shared, threads, tallies, progress, queue, spans })
    })
}

/// Dropping it ends the threads.
pub struct RunningLoad<'a> {
    pub start: Instant,
    flows: &'a [Flow],
    shared: &'a SharedState,
    threads: usize,
    tallies: Receiver<io::Result<MixedTally>>,
    /// The records that were acked or read so far, and when that number last changed.
    progress: (u64, Instant),
    queue: QueueHistory,
    /// The calls of [`Self::send_for`] so far.
    spans: u64,
}

impl RunningLoad<'_> {
    /// Takes what was measured since the last call. The threads also apply a change of
    /// [`Flow::set_reading`] now.
    pub fn take(&mut self) -> io::Result<MixedTally> {
        self.exchange(self.fresh_tallies())
    }

    fn fresh_tallies(&self) -> Vec<MixedTally> {
        (0..self.threads).map(|_| MixedTally::new(self.flows[0].sliced_over)).collect()
    }

    fn exchange(&mut self, fresh: Vec<MixedTally>) -> io::Result<MixedTally> {
        *self.shared.fresh.lock().expect("no thread panics while it takes a tally") = fresh;
        self.shared.epoch.fetch_add(1, SeqCst);
        let next = || self.tallies.recv_timeout(SILENCE_MAX).map_err(io::Error::other)?;
        let mut sum = next()?;
        for _ in 1..self.threads {
            sum.add_thread(&next()?);
        }
        Ok(sum)
    }

    /// Makes the producers begin their schedule anew, and end it after `time`. What was measured
    /// until now is dropped. Returns the start and the end.
    pub fn send_for(&mut self, time: Duration) -> io::Result<Range<Instant>> {
        let fresh = self.fresh_tallies();
        let from = self.start.elapsed() + SPAN_DELAY;
        let span = from.as_nanos() as u64..(from + time).as_nanos() as u64;
        *self.shared.span.lock().expect("no thread panics with the span") = Some(span);
        self.spans += 1;
        self.exchange(fresh)?;
        std::thread::sleep(from.saturating_sub(self.start.elapsed()));
        Ok(self.start + from..self.start + from + time)
    }

    pub fn stop_sending(&self) {
        self.shared.is_finishing.store(true, SeqCst);
    }

    /// Waits until the producers have sent their span and have all its acks, or until `deadline`.
    pub fn wait_for_acks(&mut self, deadline: Instant) -> io::Result<()> {
        let flow = &self.flows[0];
        let spans = self.spans * (flow.production.producers * flow.topics.len()) as u64;
        self.wait(deadline, || flow.counts.spans.load(SeqCst) >= spans && flow.unacked() == 0)
            .map(drop)
    }

    /// Like [`Self::take`], at the end of a load whose records may still lack their acks.
    pub fn abandon(&mut self) -> io::Result<MixedTally> {
        self.shared.is_abandoning.store(true, SeqCst);
        self.take()
    }

    /// The records of the first flow that are overdue now.
    pub fn behind(&self) -> u64 {
        self.flows[0].behind(self.start.elapsed())
    }

    /// The records by which the queue of those has grown for good since `since`.
    pub fn queue_growth(&self, since: Instant) -> Option<u64> {
        let since = since.saturating_duration_since(self.start);
        self.queue.growth(since.as_secs_f64(), self.start.elapsed().as_secs_f64())
    }

    /// Lets the load run until `deadline` or a signal. Returns true as soon as `is_done` does.
    pub fn wait(&mut self, deadline: Instant, is_done: impl Fn() -> bool) -> io::Result<bool> {
        while !is_done() {
            let now = Instant::now();
            if now >= deadline || sys::is_interrupted() {
                return Ok(false);
            }
            if let Ok(Err(error)) = self.tallies.recv_timeout(CHECK_INTERVAL.min(deadline - now)) {
                return Err(error);
            }
            self.check_progress(now)?;
            self.queue.add(self.start.elapsed().as_secs_f64(), self.behind());
        }
        Ok(true)
    }

    fn check_progress(&mut self, now: Instant) -> io::Result<()> {
        let flow = &self.flows[0];
        let unread = if flow.is_reading() { flow.backlog() } else { 0 };
        let (unacked, count) = (flow.unacked(), flow.acked() + flow.read());
        if count != self.progress.0 || unacked + unread == 0 {
            self.progress = (count, now);
        }
        let what = match unacked {
            _ if now - self.progress.1 < SILENCE_MAX => return Ok(()),
            0 => format!("{CHECK_FAILED}: {unread} acked records were not delivered"),
            _ => format!("{unacked} records got no ack"),
        };
        Err(io::Error::other(format!("{what} within {} s", SILENCE_MAX.as_secs())))
    }

    /// Stops the producers, and waits until every record is acked, and every subscription of the
    /// first flow has read them all. Returns what was measured since the last [`Self::take`].
    pub fn finish(&mut self) -> io::Result<MixedTally> {
        let flows = self.flows;
        self.stop_sending();
        flows.iter().enumerate().for_each(|(at, flow)| flow.set_reading(at == 0));
        let mut tally = self.take()?;
        let is_done = || flows[0].unacked() == 0 && flows[0].backlog() == 0;
        while !self.wait(Instant::now() + SILENCE_MAX, is_done)? && !sys::is_interrupted() {}
        // A background load's last appends would otherwise be written during the next trial.
        self.wait(Instant::now() + SILENCE_MAX, || flows.iter().all(|flow| flow.unacked() == 0))?;
        tally.add(&self.take()?);
        Ok(tally)
    }
}

impl Drop for RunningLoad<'_> {
    fn drop(&mut self) {
        self.shared.is_over.store(true, SeqCst);
    }
}
