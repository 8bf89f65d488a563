//! Commits the offsets of a flow's subscriptions, each as a consumer group without members.

use std::io;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

use super::plan::{Flow, FlowPartition};
use crate::load::kafka::GroupCoordinators;

/// Kafka's `auto.commit.interval.ms`.
pub const COMMIT_INTERVAL: Duration = Duration::from_secs(5);

/// Commits in another thread while `body` runs. Returns its result, and how the commits ended.
pub fn during<T>(flow: &Flow, body: impl FnOnce() -> T) -> (T, io::Result<()>) {
    let mut coordinators = GroupCoordinators::default();
    let mut commit = move || {
        for (topic, number) in
            flow.topics.iter().flat_map(|topic| (0..flow.subscriptions).map(move |n| (topic, n)))
        {
            let offsets = topic.partitions.iter().map(|it| it.positions[number].load(Relaxed));
            let FlowPartition { addr, log, .. } = &topic.partitions[0];
            let group = format!("{}-subscription-{number}", topic.name);
            coordinators.commit((*addr, log.protocol()), group, &topic.name, offsets)?;
        }
        Ok(())
    };
    // The first commit may create the topic of the offsets, which must not be measured.
    let first: io::Result<()> = commit();
    let (running, ended) = channel::<()>();
    std::thread::scope(|scope| {
        let thread = scope.spawn(move || {
            first?;
            while ended.recv_timeout(COMMIT_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                commit()?;
            }
            Ok(())
        });
        let result = body();
        drop(running);
        (result, crate::load::threads::join(thread))
    })
}
