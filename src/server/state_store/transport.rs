//! Carries a state store's requests to the shards and the control thread. Only this file waits for
//! a reply or reads a clock, so a test can run the sender on a simulated machine.
//!
//! The sender blocks on full mailboxes and on replies. This cannot deadlock as long as neither a
//! shard nor the control thread waits for the sender. A thread that exits drops its mailbox and the
//! reply channels in it, which wakes the sender.

use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, TryRecvError, sync_channel};
use std::time::{SystemTime, UNIX_EPOCH};

use crate::clock::ExpiryClock;
use crate::messages::internal::{InternalCall, InternalError, InternalRequest, InternalResult};
use crate::messages::{InternalTopic, ShardBox, ToControl, ToDispatcher, ToShard};
use crate::metadata::catalogue::TopicEntry;
use crate::types::{Micros, ShardId, WallMs};

/// Milliseconds on the monotonic clock.
pub(crate) type MonotonicMs = i64;

#[derive(Copy, Clone, Debug)]
pub(crate) struct Clocks {
    /// For sessions and timeouts, which a jump of the wall clock must not affect.
    pub now: MonotonicMs,
    /// For stored timestamps.
    pub wall: WallMs,
    /// For retention: `wall` without its recent jumps.
    pub trusted: WallMs,
}

impl Clocks {
    /// Readings of a wall clock that has not jumped.
    pub fn new(now: MonotonicMs, wall: WallMs) -> Clocks {
        Clocks { now, wall, trusted: wall }
    }
}

/// The results of submitted requests, in their order. Each step waits for one.
pub(super) type PendingResults = Box<dyn Iterator<Item = InternalResult>>;

/// Tests implement this with a shard on the simulator.
pub(crate) trait StoreTransport {
    /// Sends all requests, then waits for their results, returned in the same order.
    fn exchange(&self, requests: Vec<(ShardId, InternalRequest)>) -> Vec<InternalResult>;

    /// Like [`StoreTransport::exchange`], but need not wait.
    fn submit(&self, requests: Vec<(ShardId, InternalRequest)>) -> PendingResults {
        Box::new(self.exchange(requests).into_iter())
    }

    /// Creates the topic with one partition, or adds the settings that an existing one lacks.
    fn prepare(&self, topic: InternalTopic) -> Result<Arc<TopicEntry>, InternalError>;
}

/// A simulated machine, on which all threads of the server take turns.
pub(crate) trait Simulation {
    fn clocks(&self) -> Clocks;

    /// Runs the shards and the control thread for a moment. Returns false if they have stopped.
    fn run_others(&self) -> bool;
}

#[derive(Clone)]
pub(crate) struct Mailboxes {
    pub shards: Vec<ShardBox>,
    pub control: SyncSender<ToDispatcher>,
}

/// A thread's link to the rest of the server, and its clocks.
pub(crate) struct ServerLink {
    mailboxes: Mailboxes,
    simulation: Option<Rc<dyn Simulation>>,
    clock: ExpiryClock,
}

impl ServerLink {
    pub fn new(
        mailboxes: Mailboxes,
        clock: ExpiryClock,
        simulation: Option<Rc<dyn Simulation>>,
    ) -> ServerLink {
        ServerLink { mailboxes, simulation, clock }
    }

    pub fn clocks(&self) -> Clocks {
        let real = || {
            let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
            Clocks::new((crate::io::now().0 / 1000) as i64, wall.as_millis() as i64)
        };
        let Clocks { now, wall, .. } = self.simulation.as_ref().map_or_else(real, |it| it.clocks());
        Clocks { now, wall, trusted: self.clock.trusted(Micros::from_ms(now as u64), wall) }
    }

    pub fn shards(&self) -> &[ShardBox] {
        &self.mailboxes.shards
    }

    /// Sends a request without waiting for its reply.
    pub fn post(&self, shard: ShardId, request: InternalRequest) -> Receiver<InternalResult> {
        let (call, reply) = InternalCall::new(request);
        self.shards()[usize::from(shard.0)].send(ToShard::Internal(call));
        reply
    }

    pub fn tell_control(&self, request: impl Into<ToDispatcher>) {
        // This fails only if the control thread has already exited.
        let _ = self.mailboxes.control.send(request.into());
    }

    /// Sends the request that `request` makes of a reply channel, and waits for the reply.
    pub fn ask_control<T>(
        &self,
        request: impl FnOnce(SyncSender<Result<T, InternalError>>) -> ToDispatcher,
    ) -> Result<T, InternalError> {
        let (sender, reply) = sync_channel(1);
        self.tell_control(request(sender));
        receive(&reply, self.simulation.as_deref())
    }
}

fn receive<T>(
    reply: &Receiver<Result<T, InternalError>>,
    simulation: Option<&dyn Simulation>,
) -> Result<T, InternalError> {
    let Some(simulation) = simulation else {
        return reply.recv().unwrap_or_else(|_| Err(InternalError::stopping()));
    };
    loop {
        match reply.try_recv() {
            Ok(result) => return result,
            Err(TryRecvError::Empty) if simulation.run_others() => {}
            Err(_) => return Err(InternalError::stopping()),
        }
    }
}

impl StoreTransport for ServerLink {
    fn exchange(&self, requests: Vec<(ShardId, InternalRequest)>) -> Vec<InternalResult> {
        self.submit(requests).collect()
    }

    fn submit(&self, requests: Vec<(ShardId, InternalRequest)>) -> PendingResults {
        let post = |(shard, request)| self.post(shard, request);
        let replies: Vec<_> = requests.into_iter().map(post).collect();
        let simulation = self.simulation.clone();
        Box::new(replies.into_iter().map(move |reply| receive(&reply, simulation.as_deref())))
    }

    fn prepare(&self, topic: InternalTopic) -> Result<Arc<TopicEntry>, InternalError> {
        self.ask_control(|reply| ToControl::PrepareTopic { topic, reply }.into())
    }
}
