//! Counts the records of each key, and resumes from saved positions after a restart. Counts and
//! positions are saved atomically, so each record counts exactly once.
//!
//! `cargo run --example consumer -- 127.0.0.1:7440 counts.txt`

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, ErrorKind};

use ringlog_client::blocking::Client;
use ringlog_client::{Position, Start};

#[derive(Default)]
struct Counts {
    by_key: BTreeMap<String, u64>,
    positions: Vec<Position>,
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut args = std::env::args().skip(1);
    let server = args.next().unwrap_or_else(|| "127.0.0.1:7440".to_owned());
    let file = args.next().unwrap_or_else(|| "counts.txt".to_owned());
    let mut counts = load(&file)?;

    let client = Client::connect(&server)?;
    let begin = Start::Positions(counts.positions.clone());
    let mut consumer = client.consumer("readings").from(begin).stop_at_end().open()?;
    let mut records = 0;
    while let Some(record) = consumer.recv()? {
        let key = String::from_utf8_lossy(record.key.as_deref().unwrap_or_default()).into_owned();
        *counts.by_key.entry(key).or_default() += 1;
        records += 1;
    }
    counts.positions = consumer.positions();
    save(&file, &counts)?;
    println!("{records} new records; all in all {:?}", counts.by_key);
    Ok(())
}

/// Reads lines like `key 17 kitchen` and `position 0 1250 3`.
fn load(file: &str) -> Result<Counts, Box<dyn std::error::Error>> {
    let text = match fs::read_to_string(file) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Counts::default()),
        text => text?,
    };
    let mut counts = Counts::default();
    for line in text.lines() {
        match line.splitn(4, ' ').collect::<Vec<_>>()[..] {
            ["position", partition, offset, epoch] => counts.positions.push(Position {
                partition: partition.parse()?,
                offset: offset.parse()?,
                epoch: epoch.parse()?,
            }),
            _ => {
                let counted = line.strip_prefix("key ").and_then(|rest| rest.split_once(' '));
                let (count, key) = counted.ok_or("the file has a line that is not from here")?;
                counts.by_key.insert(key.to_owned(), count.parse()?);
            }
        }
    }
    Ok(counts)
}

/// Replaces the file atomically, so that a crash leaves either the old or the new one.
fn save(file: &str, counts: &Counts) -> io::Result<()> {
    let mut text = String::new();
    for Position { partition, offset, epoch } in &counts.positions {
        text.push_str(&format!("position {partition} {offset} {epoch}\n"));
    }
    for (key, count) in &counts.by_key {
        text.push_str(&format!("key {count} {key}\n"));
    }
    let new = format!("{file}.new");
    fs::write(&new, text)?;
    fs::rename(new, file)
}
