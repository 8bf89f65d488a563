//! A thread of the mixed load: an event loop over its producers and consumers.
//!
//! One thread runs both kinds, because two threads on one core would measure the kernel's
//! scheduler. A background load has threads of its own, which never take a CPU from these.
//!
//! The thread sleeps whenever nothing is due. If it spun, a kernel worker that completes the
//! server's commit on its CPU would wait for the scheduler.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::io;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::mpsc::Sender;
use std::time::{Duration, Instant};

use super::consumer::MixedConsumer;
use super::plan::{Flow, NextStep, SharedState, StepContext};
use super::producer::MixedProducer;
use crate::load::channel::Channel;
use crate::load::frames::by_address;
use crate::machine::schedstat::ThreadTime;
use crate::metrics::timeline::MixedTally;
use crate::sys::{self, EdgePoller};

/// A change of the shared state is noticed within this time.
const SLEEP_MAX: Duration = Duration::from_millis(2);
/// All fetches in flight together ask for this many bytes, each for 64 KiB to 8 MiB. Paced
/// consumers ask for 10 ms of their pace, because larger bursts would decide what they disturb.
const FETCHES_BYTES: usize = 256 << 20;
const EVENTS_MAX: usize = 256;

enum Client<'a> {
    Producer(Box<MixedProducer<'a>>),
    Consumer(Box<MixedConsumer<'a>>),
}

impl Client<'_> {
    fn step(&mut self, cx: &mut StepContext<'_>) -> io::Result<NextStep> {
        match self {
            Self::Producer(producer) => producer.step(cx),
            Self::Consumer(consumer) => consumer.step(cx),
        }
    }

    fn channels(&mut self) -> &mut [Channel] {
        match self {
            Self::Producer(producer) => &mut producer.channels,
            Self::Consumer(consumer) => std::slice::from_mut(&mut consumer.channel),
        }
    }
}

struct Slot<'a> {
    client: Client<'a>,
    /// The time of its latest timer.
    wakes_at: u64,
}

pub(super) struct Worker<'a> {
    flow: &'a Flow,
    slots: Vec<Slot<'a>>,
    epoll: EdgePoller,
    /// The slot and the channel of each epoll token.
    owners: Vec<(usize, usize)>,
}

impl<'a> Worker<'a> {
    /// Connects the clients of a flow, and deals them to `threads` workers.
    pub fn connect_all(flow: &'a Flow, threads: usize) -> io::Result<Vec<Self>> {
        let worker = |epoll| Self { flow, slots: Vec::new(), epoll, owners: Vec::new() };
        let workers = (0..threads).map(|_| EdgePoller::new(EVENTS_MAX).map(worker));
        let (mut workers, mut count) = (workers.collect::<io::Result<Vec<_>>>()?, 0);
        let mut deal = |client| {
            count += 1;
            workers[(count - 1) % threads].add(client)
        };
        for index in 0..flow.production.producers * flow.topics.len() {
            deal(Client::Producer(Box::new(MixedProducer::connect(flow, index)?)))?;
        }
        let members = flow.subscriptions * flow.consumers;
        let together = flow
            .read_pace
            .map_or(FETCHES_BYTES, |pace| (pace as usize / 100).clamp(1 << 20, FETCHES_BYTES));
        let bytes = (together / (members * flow.topics.len()).max(1)).clamp(64 << 10, 8 << 20);
        for (topic, member) in flow.topics.iter().flat_map(|it| (0..members).map(move |n| (it, n)))
        {
            let all = topic.partitions.iter().map(|partition| partition.addr).zip(0..);
            let own = all.skip(member % flow.consumers).step_by(flow.consumers);
            for (_, partitions) in by_address(own) {
                let group = (topic, member / flow.consumers);
                let consumer = MixedConsumer::connect(flow, group, partitions, bytes)?;
                deal(Client::Consumer(Box::new(consumer)))?;
            }
        }
        Ok(workers)
    }

    fn add(&mut self, mut client: Client<'a>) -> io::Result<()> {
        for (at, channel) in client.channels().iter().enumerate() {
            self.epoll.add(&channel.stream, self.owners.len())?;
            self.owners.push((self.slots.len(), at));
        }
        self.slots.push(Slot { client, wakes_at: 0 });
        Ok(())
    }

    /// Only the measured flow has `tallies`, to which it hands over what it has counted.
    pub fn run(
        &mut self,
        start: Instant,
        shared: &SharedState,
        tallies: Option<&Sender<io::Result<MixedTally>>>,
    ) -> io::Result<()> {
        let Self { flow, slots, epoll, owners } = self;
        let mut tally = MixedTally::default();
        let (mut epoch, mut span) = (0, 0..u64::MAX);
        sys::precise_timers()?;
        let mut times = (sys::thread_cpu(), ThreadTime::own().waited);
        let (mut timers, mut ready, mut active) = (BinaryHeap::new(), Vec::new(), Vec::new());
        active.extend(0..slots.len());
        while !shared.is_over.load(SeqCst) {
            let timer = timers.peek().map(|Reverse((at, _))| Duration::from_nanos(*at));
            let sleep = timer.map_or(SLEEP_MAX, |at| at.saturating_sub(start.elapsed()));
            epoll.wait(
                if active.is_empty() { sleep.min(SLEEP_MAX) } else { Duration::ZERO },
                &mut ready,
            )?;
            if epoch != shared.epoch.load(SeqCst) {
                span = shared
                    .span
                    .lock()
                    .expect("no thread panics with the span")
                    .clone()
                    .unwrap_or(span);
                if shared.is_abandoning.load(SeqCst) {
                    let cx = &mut StepContext {
                        start,
                        flow,
                        span: &span,
                        is_finishing: true,
                        tally: &mut tally,
                    };
                    for slot in slots.iter() {
                        if let Client::Producer(producer) = &slot.client {
                            producer.count_unacked(cx);
                        }
                    }
                }
                if let Some(tallies) = tallies {
                    let fresh = shared.fresh.lock().ok().and_then(|mut all| all.pop());
                    let mut done = std::mem::replace(&mut tally, fresh.unwrap_or_default());
                    let now = (sys::thread_cpu(), ThreadTime::own().waited);
                    let (cpu, waited) = std::mem::replace(&mut times, now);
                    done.load_cpu = now.0 - cpu;
                    done.busiest =
                        ThreadTime { ran: done.load_cpu.as_secs_f64(), waited: now.1 - waited };
                    tallies.send(Ok(done)).ok();
                }
                epoch += 1;
                active.extend(0..slots.len());
            }
            for (slot, channel) in ready.iter().map(|token| owners[*token]) {
                slots[slot].client.channels()[channel].is_readable = true;
                active.push(slot);
            }
            let now = start.elapsed().as_nanos() as u64;
            while timers.peek().is_some_and(|Reverse((at, _))| *at <= now) {
                active.extend(timers.pop().map(|Reverse((_, slot))| slot));
            }
            active.sort_unstable();
            active.dedup();
            let (is_finishing, mut kept) = (shared.is_finishing.load(SeqCst), 0);
            for at in 0..active.len() {
                let Slot { client, wakes_at } = &mut slots[active[at]];
                let cx =
                    &mut StepContext { start, flow, span: &span, is_finishing, tally: &mut tally };
                match client.step(cx)? {
                    NextStep::Now => (active[kept], kept) = (active[at], kept + 1),
                    NextStep::At(next) if next != *wakes_at => {
                        *wakes_at = next;
                        timers.push(Reverse((next, active[at])));
                    }
                    NextStep::At(_) | NextStep::OnEvent => {}
                }
            }
            active.truncate(kept);
        }
        Ok(())
    }
}
