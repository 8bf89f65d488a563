//! The stall detector: logs an iteration that has held up the shard's clients, and names its cause.
//!
//! A read of the clock is too costly for each small append. So only the other steps are timed, and
//! the cheap ones before a step count as a part of it.

use ringlog_kafka::ApiKey;

use super::ids::ConnId;
use crate::protocol::api::Api;
use crate::throttle::LogThrottle;
use crate::types::{Micros, ShardId};

/// A shorter iteration shows only in the histogram.
pub(in crate::shard) const LOGGED_STALL_MIN: Micros = Micros(100_000);

/// The subject of a timed step.
#[derive(Copy, Clone, Debug)]
pub(in crate::shard) enum Activity {
    Native(ConnId, Api),
    Kafka(ConnId, ApiKey),
    Appends(ConnId),
    /// A fetch, a lookup by time, or a send.
    Reads(ConnId),
    /// A message of another thread, such as the order to open a partition.
    Message,
}

#[derive(Debug, Default)]
pub(in crate::shard) struct StallDetector {
    /// The end of the last timed step.
    timed_until: Micros,
    /// The longest step of the iteration in which that one ended.
    longest: Option<(Micros, Activity)>,
    throttle: LogThrottle,
}

impl StallDetector {
    pub fn end_step(&mut self, activity: Activity, iteration_began: Micros, now: Micros) {
        self.longest.take_if(|_| self.timed_until <= iteration_began);
        let took = now.since(self.timed_until.max(iteration_began));
        if self.longest.is_none_or(|(longest, _)| took > longest) {
            self.longest = Some((took, activity));
        }
        self.timed_until = now;
    }

    /// Logs the iteration that began at `began`. `peer` gives the address of a client.
    #[cold]
    pub fn report(
        &mut self,
        shard: ShardId,
        began: Micros,
        busy: Micros,
        peer: impl FnOnce(ConnId) -> String,
    ) {
        let Some(not_logged) = self.throttle.allow(began) else { return };
        let step = self.longest.filter(|(took, _)| self.timed_until > began && 2 * took.0 > busy.0);
        let cause = match step.map(|(_, activity)| activity) {
            Some(Activity::Native(conn, api)) => {
                format!("in the request {:?} of {}", api.name(), peer(conn))
            }
            Some(Activity::Kafka(conn, api)) => {
                format!("in the request {api:?} of {}", peer(conn))
            }
            Some(Activity::Appends(conn)) => format!("in the appends of {}", peer(conn)),
            Some(Activity::Reads(conn)) => format!("in a fetch or lookup of {}", peer(conn)),
            Some(Activity::Message) => "in work for another thread, such as opening a log".into(),
            None => "outside any long request, so it probably waited for a drive or a CPU".into(),
        };
        let (ms, not_logged) = (busy.0 / 1000, (not_logged > 0).then_some(not_logged));
        tracing::info!(not_logged, "shard {shard} stalled for {ms} ms {cause}");
    }
}
