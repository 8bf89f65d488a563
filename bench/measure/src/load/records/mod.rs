//! The records of a load: their sizes, payload and codec.

mod events;
mod payload_file;

use std::io;
use std::str::FromStr;

use clap::Args;
use clap::builder::{PathBufValueParser, TypedValueParser};
use serde::{Deserialize, Serialize};

use ringlog_engine::format::batch::Codec;
use ringlog_engine::policy::units::parse_size;

use super::stamps::STAMP_BYTES;

pub use payload_file::PayloadFile;

/// Seed of the random payload, which is the same in every run.
const SEED: u64 = 0x7269_6e67_6c6f_6721;
/// Longer lines of a payload file are cut to this length.
const LINE_BYTES_MAX: usize = 64 << 10;
const SIZE_MAX: u64 = 1 << 20;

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
        match (parse_size(low), parse_size(high)) {
            (Some(low), Some(high)) if low <= high && high <= SIZE_MAX => {
                Ok(Self { low: low as u32, high: high as u32 })
            }
            _ => Err(format!("'{text}' is neither a size up to 1MiB nor a range such as 100-2KiB")),
        }
    }
}

impl TryFrom<String> for SizeRange {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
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
#[serde(default, rename_all = "kebab-case")]
pub struct RecordSpec {
    /// Size of each record's value, such as 2KiB, or a range to draw it from, such as 100-2000
    #[arg(long, default_value = "1024", value_name = "BYTES")]
    pub record: SizeRange,
    /// Size of each record's key, or a range; 0 for no key. A record goes to the partition of its
    /// key, as from Kafka's Java producer
    #[arg(long, default_value = "0", value_name = "BYTES")]
    pub key: SizeRange,
    // The most records of a request. Several flags of a load decide it.
    #[arg(skip)]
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

fn parse_codec(name: &str) -> Result<String, String> {
    match Codec::from_name(name) {
        Some(_) => Ok(name.to_string()),
        None => Err(format!("'{name}' is not a codec: use none, gzip, snappy, lz4 or zstd")),
    }
}

impl Default for RecordSpec {
    fn default() -> Self {
        Self::plain(1024, 1)
    }
}

impl RecordSpec {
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

    /// The mean size of a value. A shorter one is lengthened for its stamp.
    pub fn value_bytes(&self) -> f64 {
        let generated = if self.events { events::VALUE_BYTES } else { self.record.mean() };
        let mean = self.payload_file.as_ref().map_or(generated, PayloadFile::mean_bytes);
        mean.max(STAMP_BYTES as f64)
    }

    /// The mean size of a record's key and value together.
    pub fn mean_bytes(&self) -> f64 {
        self.value_bytes() + self.key_sizes().mean()
    }

    pub fn key_sizes(&self) -> SizeRange {
        if self.events { events::KEY_SIZES } else { self.key }
    }

    pub fn codec(&self) -> Codec {
        Codec::from_name(&self.codec).unwrap_or(Codec::None)
    }

    /// Such as "2048 random bytes with keys, zstd".
    pub fn describe(&self) -> String {
        let [low, high] = [self.record.low, self.record.high].map(|it| it.max(STAMP_BYTES as u32));
        let size = String::from(SizeRange { low, high });
        let values = match (&self.payload_file, self.compressible) {
            (Some(file), _) => file.label(),
            (None, _) if self.events => "JSON events".to_string(),
            (None, 0) => format!("{size} random bytes"),
            (None, share) => format!("{size} bytes, {share} % of them repeated"),
        };
        let keys = if self.key_sizes().high > 0 { " with keys" } else { "" };
        match self.codec() {
            Codec::None => format!("{values}{keys}"),
            _ => format!("{values}{keys}, {}", self.codec),
        }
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

    /// Replaces `out` by the next value, which is long enough for a stamp.
    pub fn stampable_value(&mut self, out: &mut Vec<u8>) {
        out.clear();
        self.value(out);
        out.resize(out.len().max(STAMP_BYTES), 0);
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
        let mean = all.concat().len() as f64 / all.len() as f64;
        assert!((mean - records.value_bytes()).abs() < 1.0, "{mean}");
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
        assert!(records.describe().contains("cut at 65536"), "{}", records.describe());
        std::fs::write(&path, "").unwrap();
        assert!(PayloadFile::read(path).unwrap_err().contains("no lines"));
        assert!(PayloadFile::read("/no/such/file".into()).is_err());
    }
}
