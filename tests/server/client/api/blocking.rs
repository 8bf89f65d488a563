//! The scenarios through the blocking API.

face!(ringlog_client::blocking, ());
pub use super::face::run;

pub async fn wait(producer: &mut Producer, delivery: Delivery) -> Result<Appended> {
    producer.wait(delivery)
}

#[path = "scenarios.rs"]
mod scenarios;
