//! The records of a load: their sizes, payload and codec.

mod events;
mod payload_file;

use std::io;
use std::str::FromStr;

use clap::Args;
use clap::builder::{PathBufValueParser, TypedValueParser};
use serde::{Deserialize, Serialize};

use ringlog_engine::format::batch::Codec;

use crate::text::significant;

pub use payload_file::PayloadFile;

/// Seed of the random payload, which is the same in every run.
const SEED: u64 = 0x7269_6e67_6c6f_6721;
/// Longer lines of a payload file are cut to this length. It is also the largest record size.
const LINE_BYTES_MAX: usize = 64 << 10;

/// An inclusive range from which sizes in bytes are drawn. Both ends are equal for a fixed size.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct SizeRange {
    pub low: u32,
    pub high: u32,
}

impl SizeRange {
    pub fn mean(self) -> f64 {
        (f64::from(self.low) + f64::from(self.high)) / 2.0
    }
}

impl FromStr for SizeRange {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (low, high) = text.split_once('-').unwrap_or((text, text));
        match (low.trim().parse(), high.trim().parse()) {
            (Ok(low), Ok(high)) if low <= high && high <= LINE_BYTES_MAX as u32 => {
                Ok(Self { low, high })
            }
            _ => {
                Err(format!("'{text}' is neither a size up to 65536 nor a range such as 100-2000"))
            }
        }
    }
}

impl TryFrom<String> for SizeRange {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        // A workload file may have one size that is larger than the flags allow.
        text.parse().map(|size| Self { low: size, high: size }).or_else(|_| text.parse())
    }
}

impl From<SizeRange> for String {
    fn from(sizes: SizeRange) -> String {
        if sizes.low == sizes.high {
            sizes.low.to_string()
        } else {
            format!("{}-{}", sizes.low, sizes.high)
        }
    }
}

// No doc comment: clap would show it as the help text of every command that takes these flags.
#[derive(Args, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct RecordSpec {
    /// Size of each record's value in bytes, or a range to draw it from, such as 100-2000
    #[arg(long, default_value = "1024", value_name = "BYTES")]
    pub record: SizeRange,
    /// Size of each record's key in bytes, or a range to draw it from; 0 for no key. With
    /// --kafka, a record goes to the partition of its key, as from Kafka's Java producer
    #[arg(long, default_value = "0", value_name = "BYTES")]
    pub key: SizeRange,
    /// Number of records in each request; they form one batch for each of its partitions
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub batch: u32,
    /// Use the lines of this file as values, over and over, instead of random bytes
    #[arg(long, value_name = "FILE")]
    #[arg(value_parser = PathBufValueParser::new().try_map(PayloadFile::read))]
    pub payload_file: Option<PayloadFile>,
    /// Send made-up JSON events of about 300 bytes with keys, instead of random bytes of the
    /// sizes --record and --key
    #[arg(long)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub events: bool,
    /// Share of each random value that a codec can compress away, in percent
    #[arg(long, default_value_t = 0, value_parser = clap::value_parser!(u8).range(0..=100))]
    pub compressible: u8,
    /// Codec that compresses the batches: none, gzip, snappy, lz4 or zstd
    #[arg(long, default_value = "none", value_parser = parse_codec)]
    pub codec: String,
}

pub fn parse_codec(name: &str) -> Result<String, String> {
    match Codec::from_name(name) {
        Some(_) => Ok(name.to_string()),
        None => Err(format!("'{name}' is not a codec: use none, gzip, snappy, lz4 or zstd")),
    }
}

impl RecordSpec {
    /// Says how long a batch takes to fill at two rates, in records per second. In an open loop
    /// that time is part of the records' latency. Empty if each record is sent alone.
    pub fn filling(&self, low: f64, high: f64) -> String {
        let ms = |rate: f64| significant(f64::from(self.batch) / rate * 1e3);
        match self.batch {
            ..2 => String::new(),
            n => format!(
                "a batch of {n} takes {} ms to fill at {low}/s and {} ms at {high}/s, and the \
                 latency of its records includes that",
                ms(low),
                ms(high)
            ),
        }
    }

    /// Records with random values of one size, without keys or compression.
    pub fn plain(record: u32, batch: u32) -> Self {
        let of = |size| SizeRange { low: size, high: size };
        let (payload_file, compressible, codec) = (None, 0, "none".to_string());
        let (record, key, events) = (of(record), of(0), false);
        Self { record, key, batch, payload_file, events, compressible, codec }
    }

    /// Sizes of the values: those of the payload file's lines, if there is one.
    pub fn sizes(&self) -> SizeRange {
        let generated = if self.events { events::VALUE_SIZES } else { self.record };
        self.payload_file.as_ref().map_or(generated, PayloadFile::sizes)
    }

    pub fn key_sizes(&self) -> SizeRange {
        if self.events { events::KEY_SIZES } else { self.key }
    }

    pub fn codec(&self) -> Codec {
        Codec::from_name(&self.codec).unwrap_or(Codec::None)
    }

    pub fn payload(&self) -> String {
        let what = match (&self.payload_file, self.compressible) {
            (Some(file), _) => file.label(),
            (None, _) if self.events => "JSON events".to_string(),
            (None, 0) => "random bytes".to_string(),
            (None, share) => format!("{share} % repeated bytes"),
        };
        format!("{what}, codec {}", self.codec)
    }
}

pub struct RecordGenerator<'a> {
    records: &'a RecordSpec,
    noise: Xorshift,
    lines: Vec<Vec<u8>>,
    next: usize,
}

impl<'a> RecordGenerator<'a> {
    pub fn open(records: &'a RecordSpec) -> io::Result<Self> {
        let file = records.payload_file.as_ref();
        let lines = file.map_or(Ok(Vec::new()), PayloadFile::lines)?;
        Ok(Self { records, noise: Xorshift(SEED), lines, next: 0 })
    }

    pub fn key(&mut self, out: &mut Vec<u8>) {
        if self.records.events {
            return events::key(&mut self.noise, out);
        }
        let len = self.noise.size(self.records.key);
        self.noise.fill(len, out);
    }

    pub fn value(&mut self, out: &mut Vec<u8>) {
        if !self.lines.is_empty() {
            out.extend_from_slice(&self.lines[self.next % self.lines.len()]);
            self.next += 1;
            return;
        }
        if self.records.events {
            self.next += 1;
            return events::value(self.next, &mut self.noise, out);
        }
        let len = self.noise.size(self.records.record);
        let repeated = len * usize::from(self.records.compressible) / 100;
        self.noise.fill(len - repeated, out);
        out.resize(out.len() + repeated, b'r');
    }
}

/// A xorshift64 generator. Its bytes hardly compress, and are the same on every machine.
pub struct Xorshift(u64);

impl Xorshift {
    pub fn fill(&mut self, len: usize, out: &mut Vec<u8>) {
        let end = out.len() + len;
        while out.len() < end {
            let word = self.draw().to_le_bytes();
            let take = word.len().min(end - out.len());
            out.extend_from_slice(&word[..take]);
        }
    }

    fn draw(&mut self) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0
    }

    fn size(&mut self, sizes: SizeRange) -> usize {
        let span = u64::from(sizes.high - sizes.low) + 1;
        let extra = if span == 1 { 0 } else { self.draw() % span };
        sizes.low as usize + extra as usize
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values(records: &RecordSpec, count: usize) -> Vec<Vec<u8>> {
        let mut source = RecordGenerator::open(records).unwrap();
        let value = |_| {
            let mut out = Vec::new();
            source.value(&mut out);
            out
        };
        (0..count).map(value).collect()
    }

    #[test]
    fn sizes_are_one_number_or_a_range() {
        assert_eq!("100".parse(), Ok(SizeRange { low: 100, high: 100 }));
        assert_eq!("100-2000".parse::<SizeRange>().map(SizeRange::mean), Ok(1050.0));
        for wrong in ["2000-100", "", "1-", "99999999"] {
            assert!(wrong.parse::<SizeRange>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn values_have_the_sizes_asked_for_and_all_of_a_range_come() {
        let sizes = SizeRange { low: 3, high: 7 };
        let records = RecordSpec { record: sizes, ..RecordSpec::plain(0, 1) };
        let mut seen: Vec<usize> = values(&records, 500).iter().map(Vec::len).collect();
        seen.sort_unstable();
        seen.dedup();
        assert_eq!(seen, [3, 4, 5, 6, 7]);
    }

    /// The default payload must not compress, and another only by the share that it states.
    #[test]
    fn a_payload_compresses_as_far_as_it_says() {
        let packed = |compressible| {
            let records = RecordSpec { compressible, ..RecordSpec::plain(10_000, 1) };
            let value = values(&records, 1).concat();
            let mut builder = ringlog_engine::format::builder::BatchBuilder::new();
            builder.append(None, Some(&value), &[], 0);
            builder.finish(Codec::Zstd, None).unwrap().len() as f64 / value.len() as f64
        };
        assert!(packed(0) > 0.99);
        assert!((0.25..0.35).contains(&packed(70)), "{}", packed(70));
    }

    #[test]
    fn events_are_json_of_the_stated_sizes_and_compress_like_real_ones() {
        let records = RecordSpec { events: true, ..RecordSpec::plain(1024, 1) };
        let (all, sizes) = (values(&records, 2000), records.sizes());
        for value in &all {
            assert!(serde_json::from_slice::<serde_json::Value>(value).unwrap().is_object());
            assert!((sizes.low..=sizes.high).contains(&(value.len() as u32)), "{}", value.len());
        }
        let mut key = Vec::new();
        RecordGenerator::open(&records).unwrap().key(&mut key);
        assert_eq!(key.len() as f64, records.key_sizes().mean());
        let (plain, mut packed) = (all.concat(), Vec::new());
        ringlog_engine::format::codec::compress(Codec::Zstd, None, &plain, &mut packed).unwrap();
        assert!((3..6).contains(&(plain.len() / packed.len())), "{}", packed.len());
    }

    #[test]
    fn a_payload_file_gives_its_lines_again_and_again() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("lines");
        std::fs::write(&path, "one\nthree\n").unwrap();
        let lines = PayloadFile::read(path.clone()).unwrap();
        let records = RecordSpec { payload_file: Some(lines), ..RecordSpec::plain(5, 1) };
        assert_eq!(records.sizes(), SizeRange { low: 3, high: 5 });
        assert_eq!(values(&records, 3), [&b"one"[..], b"three", b"one"]);
        std::fs::write(&path, vec![b'x'; 2 * LINE_BYTES_MAX]).unwrap();
        let long = PayloadFile::read(path.clone()).unwrap();
        let records = RecordSpec { payload_file: Some(long), ..RecordSpec::plain(5, 1) };
        assert!(records.payload().contains("cut at 65536"), "{}", records.payload());
        std::fs::write(&path, "").unwrap();
        assert!(PayloadFile::read(path).unwrap_err().contains("no lines"));
        assert!(PayloadFile::read("/no/such/file".into()).is_err());
    }
}
