//! The scenarios through the async API.

face!(ringlog_client, (.await));
pub use super::face::run;

pub async fn wait(_: &mut Producer, delivery: Delivery) -> Result<Appended> {
    delivery.await
}

#[path = "scenarios.rs"]
mod scenarios;
