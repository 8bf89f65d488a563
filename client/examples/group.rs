//! Prints readings as a member of a consumer group. Start it several times: the processes share
//! the partitions, and take over from each other. After Ctrl-C a few records are repeated.
//!
//! `cargo run --example group -- 127.0.0.1:7440 dashboard`

use ringlog_client::blocking::Client;
use ringlog_client::{ErrorKind, Result};

fn main() -> Result<()> {
    let mut args = std::env::args().skip(1);
    let server = args.next().unwrap_or_else(|| "127.0.0.1:7440".to_owned());
    let group = args.next().unwrap_or_else(|| "dashboard".to_owned());

    let client = Client::builder().tell(|warning| eprintln!("{warning}")).connect(&server)?;
    let mut consumer = client.consumer("readings").group(&group).open()?;
    loop {
        // Asking for a record lets the consumer commit the one before it.
        match consumer.recv() {
            Ok(Some(record)) => {
                println!("{}/{}: {}", record.partition, record.offset, record.text());
            }
            Ok(None) => return consumer.close(),
            // The server is unreachable, or a crash has truncated the log. The next call continues.
            Err(error) if error.is_retriable() || matches!(error.kind(), ErrorKind::Cut { .. }) => {
                eprintln!("{error}");
            }
            Err(error) => return Err(error),
        }
    }
}
