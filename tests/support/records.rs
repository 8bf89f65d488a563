//! Writes and reads the records of one partition through the client library.

use std::time::Duration;

use ringlog_client::blocking::Client;
use ringlog_client::{Appended, AsRecord, ProducerBuilder};

/// Sends records with this timestamp in full batches, and returns their acks.
#[track_caller]
pub fn send_all(
    builder: ProducerBuilder<Client>,
    partition: u32,
    timestamp_ms: i64,
    records: impl IntoIterator<Item = impl AsRecord>,
) -> Vec<Appended> {
    let mut producer = builder.linger(Duration::from_secs(3600)).open().unwrap();
    let mut deliveries = Vec::new();
    for record in records {
        let record = record.as_record().partition(partition).timestamp_ms(timestamp_ms);
        deliveries.push(producer.queue(record).unwrap());
    }
    producer.flush().unwrap();
    deliveries.into_iter().map(|delivery| producer.wait(delivery).unwrap()).collect()
}

/// The values of all records in a partition, as text.
pub fn values_in(client: &Client, topic: &str, partition: u32) -> Vec<String> {
    let consumer = client.consumer(topic).partitions(&[partition]).stop_at_end().open().unwrap();
    consumer.map(|record| record.unwrap().text().into_owned()).collect()
}
