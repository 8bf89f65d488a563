//! Makes records of the input of `ringlog produce`: applies the flags for keys, headers and
//! tombstones, and chooses partitions.

use memchr::memmem::Finder;
use ringlog_client::Record;

use super::destinations::Destinations;
use super::json_line::JsonLine;
use super::{IgnoredField, InputFormat, ProduceArgs};
use crate::cli::Failure;
use crate::client::partition_for_key;
use crate::format::batch::HEADER_LEN;
use crate::format::builder::{BatchBuilder, NewHeader};

/// JSON needs up to six bytes for one: `\u0000`.
const JSON_EXPANSION_MAX: usize = 6;
/// An allowance for the field names and numbers of a JSON line.
const JSON_OVERHEAD_BYTES: usize = 1 << 10;

/// The reason why a line is not sent. Its text continues the words "line 7".
pub(super) enum BadLine {
    /// Another run can only skip the line.
    Invalid(String),
    /// Another run can send the line once `when` holds.
    Unroutable { reason: String, when: &'static str },
}

/// Combines lines with the parts of a record that the flags determine.
pub(super) struct RecordFactory<'a> {
    separator: Option<Finder<'a>>,
    key: Option<&'a [u8]>,
    headers: Vec<NewHeader<'a>>,
    is_empty_null: bool,
    keeps_partition: bool,
    keeps_timestamp: bool,
    batch_bytes_max: usize,
}

impl<'a> RecordFactory<'a> {
    pub(super) fn new(args: &'a ProduceArgs, batch_bytes_max: usize) -> RecordFactory<'a> {
        let headers = args.header.iter().map(|one| (one.name.as_slice(), one.value.as_deref()));
        RecordFactory {
            separator: args.key_separator.as_ref().map(|separator| Finder::new(&separator.0)),
            key: args.key.as_ref().map(|key| key.as_encoded_bytes()),
            headers: headers.collect(),
            is_empty_null: args.tombstone,
            keeps_partition: args.keeps_partitions(),
            keeps_timestamp: !args.ignore.contains(&IgnoredField::Timestamp),
            batch_bytes_max,
        }
    }

    /// The headers from `--header`.
    pub(super) fn headers(&self) -> &[NewHeader<'a>] {
        &self.headers
    }

    /// The length of the longest line or file that may fit into a batch.
    pub(super) fn line_bytes_max(&self, args: &ProduceArgs) -> Result<usize, Failure> {
        let (limit, topic) = (self.batch_bytes_max, &args.topic);
        let overhead = HEADER_LEN + BatchBuilder::record_len_max(self.key, None, &self.headers);
        let max = limit.checked_sub(overhead).filter(|max| *max > 0).ok_or_else(|| {
            Failure(format!("topic {topic}: max.message.bytes {limit} is too small for any record"))
        })?;
        Ok(match args.input {
            InputFormat::Lines => max,
            InputFormat::Json => max * JSON_EXPANSION_MAX + JSON_OVERHEAD_BYTES,
        })
    }

    /// The record for a plain line or a whole file.
    #[inline(always)]
    pub(super) fn of_text<'l>(
        &'l self,
        line: &'l [u8],
        destinations: &Destinations,
    ) -> Result<Record<'l>, BadLine> {
        let (mut key, mut value) = (self.key, line);
        if let Some(separator) = &self.separator {
            if let Some(at) = separator.find(line) {
                (key, value) = (Some(&line[..at]), &line[at + separator.needle().len()..]);
            } else if key.is_none() {
                let separator = String::from_utf8_lossy(separator.needle());
                let reason = format!("has no key: the separator {separator:?} is not in it");
                return Err(BadLine::Invalid(reason));
            }
        }
        route(self.record(key, Some(value), &self.headers), key, destinations)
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
        let len = HEADER_LEN + BatchBuilder::record_len_max(key, line.value, headers);
        let max = self.batch_bytes_max;
        if len > max {
            let reason = format!("needs a batch of {len} bytes, but the maximum is {max}");
            return Err(BadLine::Invalid(reason));
        }
        let mut record = self.record(key, line.value, headers);
        if let Some(timestamp) = line.timestamp.filter(|_| self.keeps_timestamp) {
            record = record.timestamp_ms(timestamp);
        }
        match line.partition.filter(|_| self.keeps_partition) {
            Some(partition) => Ok(record.partition(checked(partition, destinations)?)),
            None => route(record, key, destinations),
        }
    }

    #[inline(always)]
    fn record<'l>(
        &self,
        key: Option<&'l [u8]>,
        value: Option<&'l [u8]>,
        headers: &'l [NewHeader<'l>],
    ) -> Record<'l> {
        let value = value.filter(|value| !(self.is_empty_null && value.is_empty()));
        let record = value.map_or_else(Record::default, Record::new).headers(headers);
        match key {
            Some(key) => record.key(key),
            None => record,
        }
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
            "was not sent: it names partition {partition}, but the topic has {count}, counted \
             from 0"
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
