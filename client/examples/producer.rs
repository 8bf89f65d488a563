//! Sends 100,000 records and checks the ack of each.
//!
//! `cargo run --example producer -- 127.0.0.1:7440`

use std::time::Instant;

use ringlog_client::blocking::Client;
use ringlog_client::{AckLevel, ErrorKind, Record};

fn main() -> ringlog_client::Result<()> {
    let server = std::env::args().nth(1).unwrap_or_else(|| "127.0.0.1:7440".to_owned());
    let client = Client::connect(&server)?;
    client.ensure_topic("readings", 3, &[])?;
    let mut producer = client.producer("readings").acks(AckLevel::Durable).open()?;

    // One record: `send` waits until it is on the server's disk.
    let appended = producer.send(("kitchen", "20.5"))?;
    println!("the first is at offset {:?} of partition {}", appended.offset, appended.partition);

    // Many records: `queue` waits only while the buffer is full, and the acks are checked later.
    let began = Instant::now();
    let mut deliveries = Vec::new();
    for number in 0..100_000 {
        let (room, degrees) = (["kitchen", "cellar", "attic"][number % 3], number.to_string());
        let record = Record::new(&degrees).key(room).header("unit", "celsius");
        deliveries.push(producer.queue(record)?);
    }
    let mut stored = 0;
    for delivery in deliveries {
        match producer.wait(delivery) {
            Err(error) if error.kind() == ErrorKind::TooLarge => eprintln!("left out: {error}"),
            acked => stored += u32::from(acked?.level == AckLevel::Durable),
        }
    }
    println!("{stored} more are durable after {:?}", began.elapsed());
    Ok(())
}
