//! The scenarios through the async API.

use std::time::Duration;

face!(ringlog_client, (.await));
pub use super::face::run;

pub async fn wait(_: &mut Producer, delivery: Delivery) -> Result<Appended> {
    delivery.await
}

pub async fn recv_within(
    consumer: &mut Consumer,
    time: Duration,
) -> Result<Option<ConsumerRecord>> {
    tokio::time::timeout(time, consumer.recv()).await.unwrap_or(Ok(None))
}

#[path = "groups.rs"]
mod groups;
#[path = "scenarios.rs"]
mod scenarios;
#[path = "transactions.rs"]
mod transactions;
