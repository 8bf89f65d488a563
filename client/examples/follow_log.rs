//! Tails a log file into a topic, and counts its lines by their first word.
//!
//! Each line is stored exactly once across restarts: a record header holds the file position at
//! which the line ends, and the next run resumes from the last one.
//!
//! `cargo run --example follow_log -- 127.0.0.1:7440 /var/log/syslog`

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader, Seek, SeekFrom};
use std::thread;
use std::time::Duration;

use ringlog_client::blocking::Client;
use ringlog_client::{Record, Start};

type Failure = Box<dyn std::error::Error + Send + Sync>;

const TOPIC: &str = "log-lines";
/// The header with the position in the file.
const ENDS_AT: &str = "ends-at";

fn main() -> Result<(), Failure> {
    let mut args = std::env::args().skip(1);
    let (Some(server), Some(file)) = (args.next(), args.next()) else {
        return Err("usage: follow_log HOST:PORT FILE".into());
    };
    let client = Client::connect(&server)?;
    // One partition, so that the lines stay in order.
    client.ensure_topic(TOPIC, 1, &[])?;
    let sender = client.clone();
    let follower = thread::spawn(move || follow(&sender, &file));

    let mut consumer = client.consumer(TOPIC).from(Start::Earliest).open()?;
    let (mut counts, mut is_shown) = (BTreeMap::<String, u64>::new(), true);
    while !follower.is_finished() {
        match consumer.recv_within(Duration::from_secs(1))? {
            Some(record) => {
                let word = record.text().split_whitespace().next().unwrap_or("").to_owned();
                *counts.entry(word).or_default() += 1;
                is_shown = false;
            }
            // Nothing new for a second: time to show what was counted.
            None if !is_shown => {
                println!("{counts:?}");
                is_shown = true;
            }
            None => {}
        }
    }
    follower.join().map_err(|_| "the follower has panicked")?
}

/// Sends each line of the file that is not in the topic yet, and waits for more.
fn follow(client: &Client, path: &str) -> Result<(), Failure> {
    let mut position = resume(client)?;
    let mut file = BufReader::new(File::open(path)?);
    file.seek(SeekFrom::Start(position))?;
    let mut producer = client.producer(TOPIC).open()?;
    let mut line = Vec::new();
    loop {
        let len = file.read_until(b'\n', &mut line)?;
        position += len as u64;
        if line.ends_with(b"\n") {
            let ends_at = position.to_string();
            let text = line.trim_ascii_end();
            drop(producer.queue(Record::new(text).header(ENDS_AT, &ends_at))?);
            line.clear();
        } else {
            // End of file, perhaps in mid-line. Flush, so that queued records do not wait for more.
            producer.flush()?;
            thread::sleep(Duration::from_millis(100));
        }
    }
}

/// The file position after the last line in the topic.
fn resume(client: &Client) -> Result<u64, Failure> {
    let end = client.offset_at(TOPIC, 0, &Start::Latest)?;
    if end == 0 {
        return Ok(0);
    }
    let last = Start::Offset(end - 1);
    let mut consumer = client.consumer(TOPIC).from(last).stop_at_end().open()?;
    let record = consumer.recv()?.ok_or("the last record is gone")?;
    let header = record.headers.iter().find(|(name, _)| name == ENDS_AT);
    let ends_at = header.and_then(|(_, value)| value.as_deref()).ok_or("not a line from here")?;
    Ok(std::str::from_utf8(ends_at)?.parse()?)
}
