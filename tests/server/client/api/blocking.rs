//! The scenarios through the blocking API.

use std::time::Duration;

face!(ringlog_client::blocking, ());
pub use super::face::run;

pub async fn wait(producer: &mut Producer, delivery: Delivery) -> Result<Appended> {
    producer.wait(delivery)
}

pub async fn recv_within(
    consumer: &mut Consumer,
    time: Duration,
) -> Result<Option<ConsumerRecord>> {
    consumer.recv_within(time)
}

#[path = "groups.rs"]
mod groups;
#[path = "scenarios.rs"]
mod scenarios;
#[path = "transactions.rs"]
mod transactions;
