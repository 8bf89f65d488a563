//! Makes records of the input of `ringlog produce`: applies the flags for keys, headers and
//! tombstones, and chooses partitions.

use std::cell::Cell;

use ringlog_client::Record;
use ringlog_client::internals::partition_for_key;

use super::destinations::Destinations;
use super::json_line::JsonLine;
use super::separator::KeySeparator;
use super::size_limit::{DECOMPRESSED_BYTES_MAX, Oversize, SizeLimit};
use super::{IgnoredField, InputFormat, ProduceArgs};
use crate::cli::Failure;
use crate::format::batch::Codec;
use crate::format::builder::NewHeader;

/// JSON needs up to six bytes for one: `\u0000`.
const JSON_EXPANSION_MAX: usize = 6;
/// An allowance for the field names and numbers of a JSON line.
const JSON_OVERHEAD_BYTES: usize = 1 << 10;

/// The reason why a line is not sent. Its text continues the words "line 7".
pub(super) enum BadLine {
    /// The line is skipped, and the run continues.
    Blank,
    TooLarge(Oversize),
    /// Another run can only skip the line.
    Invalid(String),
    /// Another run can send the line once `when` holds.
    Unroutable {
        reason: String,
        when: &'static str,
    },
}

/// Combines lines with the parts of a record that the flags determine.
pub(super) struct RecordFactory<'a> {
    separator: Option<&'a KeySeparator>,
    key: Option<&'a [u8]>,
    headers: Vec<NewHeader<'a>>,
    is_empty_null: bool,
    keeps_partition: bool,
    keeps_timestamp: bool,
    limit: SizeLimit<'a>,
    empty_keys: Cell<u64>,
}

impl<'a> RecordFactory<'a> {
    pub(super) fn new(args: &'a ProduceArgs, limit: SizeLimit<'a>) -> RecordFactory<'a> {
        let headers = args.header.iter().map(|one| (one.name.as_slice(), one.value.as_deref()));
        RecordFactory {
            separator: args.key_separator.as_ref(),
            key: args.key.as_ref().map(|key| key.as_encoded_bytes()),
            headers: headers.collect(),
            is_empty_null: args.tombstone,
            keeps_partition: args.keeps_partitions(),
            keeps_timestamp: !args.ignore.contains(&IgnoredField::Timestamp),
            limit,
            empty_keys: Cell::new(0),
        }
    }

    /// The headers from `--header`.
    pub(super) fn headers(&self) -> &[NewHeader<'a>] {
        &self.headers
    }

    pub(super) fn limit(&self) -> &SizeLimit<'a> {
        &self.limit
    }

    /// The number of lines that were sent with an empty key because nothing precedes the separator.
    pub(super) fn empty_keys(&self) -> u64 {
        self.empty_keys.get()
    }

    /// The length of the longest line or file that may fit into a batch.
    pub(super) fn line_bytes_max(&self, args: &ProduceArgs) -> Result<usize, Failure> {
        let (limit, topic) = (self.limit.batch_bytes_max(), &args.topic);
        if self.limit.check(self.key, None, &self.headers).is_err() {
            let why = format!("max.message.bytes {limit} is too small for any record");
            return Err(Failure(format!("topic {topic}: {why}")));
        }
        let uncompressed = match args.input {
            InputFormat::Lines => limit,
            InputFormat::Json => limit * JSON_EXPANSION_MAX + JSON_OVERHEAD_BYTES,
        };
        let compresses = self.limit.codec() != Codec::None || args.compresses_on_demand();
        Ok(if compresses { uncompressed.max(DECOMPRESSED_BYTES_MAX) } else { uncompressed })
    }

    /// The record for a plain line or a whole file.
    #[inline(always)]
    pub(super) fn of_text<'l>(
        &'l self,
        line: &'l [u8],
        destinations: &Destinations,
    ) -> Result<Record<'l>, BadLine> {
        let (mut key, mut value) = (self.key, line);
        if let Some(separator) = self.separator {
            match separator.split(line) {
                Some(([], rest)) if self.is_empty_null => value = rest,
                Some((own, rest)) => {
                    self.empty_keys.update(|count| count + u64::from(own.is_empty()));
                    (key, value) = (Some(own), rest);
                }
                None if key.is_some() => {}
                None if line.trim_ascii().is_empty() => return Err(BadLine::Blank),
                None => {
                    let separator = String::from_utf8_lossy(separator.bytes());
                    let reason = format!("has no key: the separator {separator:?} is not in it");
                    return Err(BadLine::Invalid(reason));
                }
            }
        }
        route(self.record(key, Some(value), &self.headers)?, key, destinations)
    }

    /// The record for a JSON line. `headers` is the list that the line's range refers to.
    #[inline(always)]
    pub(super) fn of_json<'l>(
        &'l self,
        line: &JsonLine<'l>,
        headers: &'l [NewHeader<'l>],
        destinations: &Destinations,
    ) -> Result<Record<'l>, BadLine> {
        let (key, headers) = (line.key.or(self.key), &headers[line.headers.clone()]);
        let mut record = self.record(key, line.value, headers)?;
        if let Some(timestamp) = self.timestamp_of(line) {
            record = record.timestamp_ms(timestamp);
        }
        match line.partition.filter(|_| self.keeps_partition) {
            Some(partition) => Ok(record.partition(checked(partition, destinations)?)),
            None => route(record, key, destinations),
        }
    }

    /// The timestamp of a JSON line's record, unless that is the current time.
    #[inline(always)]
    pub(super) fn timestamp_of(&self, line: &JsonLine<'_>) -> Option<i64> {
        line.timestamp.filter(|_| self.keeps_timestamp)
    }

    #[inline(always)]
    fn record<'l>(
        &self,
        key: Option<&'l [u8]>,
        value: Option<&'l [u8]>,
        headers: &'l [NewHeader<'l>],
    ) -> Result<Record<'l>, BadLine> {
        let value = value.filter(|value| !(self.is_empty_null && value.is_empty()));
        self.limit.check(key, value, headers).map_err(BadLine::TooLarge)?;
        let record = value.map_or_else(Record::default, Record::new).headers(headers);
        Ok(match key {
            Some(key) => record.key(key),
            None => record,
        })
    }
}

/// Chooses a record's partition, unless any will do.
#[inline(always)]
fn route<'l>(
    record: Record<'l>,
    key: Option<&[u8]>,
    destinations: &Destinations,
) -> Result<Record<'l>, BadLine> {
    let partition = match (key, &destinations.by_key, destinations.partitions.as_slice()) {
        (Some(key), Some((count, _)), _) => partition_for_key(key, *count),
        (_, _, [only]) => return Ok(record.partition(*only)),
        _ => return Ok(record),
    };
    match offline(partition, "its key belongs", destinations) {
        None => Ok(record.partition(partition)),
        Some(bad) => Err(bad),
    }
}

/// Checks that the partition which a line names exists and is online.
#[inline(always)]
fn checked(partition: u32, destinations: &Destinations) -> Result<u32, BadLine> {
    let count = destinations.by_key.as_ref().map_or(1, |(count, _)| *count);
    if partition >= count {
        let reason = format!(
            "was not sent: it names partition {partition}, but the topic's last one is {}",
            count.saturating_sub(1)
        );
        let when = ", after adding partitions or the flag --ignore partition";
        return Err(BadLine::Unroutable { reason, when });
    }
    offline(partition, "it belongs", destinations).map_or(Ok(partition), Err)
}

#[inline(always)]
fn offline(partition: u32, belongs: &str, destinations: &Destinations) -> Option<BadLine> {
    let why = destinations.by_key.as_ref()?.1.why(partition)?;
    let reason =
        format!("was not sent: {belongs} to partition {partition}, which is left out: {why}");
    Some(BadLine::Unroutable { reason, when: " when the partition is back" })
}
