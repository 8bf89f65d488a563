//! `ringlog dump --json`: one JSON object per line, with its `type` first.
//!
//! A batch can be rebuilt from its line, except for compression: the line has every header field
//! and, with `--records`, all records. A corrupt batch also includes its raw bytes.

use serde::Serialize;
use serde_json::json;

use super::Decoder;
use super::decoder::DecodedRecord;
use crate::cli::output::StdoutWriter;
use crate::cli::output::json::{Base64, StoredRecord};
use crate::format::batch::{BatchHeader, TimestampType};
use crate::format::checkpoint::OffsetRow;
use crate::format::record::Record;
use crate::format::snapshot::ProducerEntry;
use crate::format::txn_index::AbortedTxn;
use crate::format::unpack::UnpackError;
use crate::tools::records::RecordReader;
use crate::tools::walk::{InvalidRange, ScannedBatch};

fn line(out: &mut StdoutWriter, value: &impl Serialize) {
    out.json(value);
    out.bytes(b"\n");
}

pub fn file(out: &mut StdoutWriter, path: &str, name: &str, base_offset: Option<i64>) {
    line(out, &json!({"type": "file", "path": path, "name": name, "base_offset": base_offset}));
}

/// Writes a whole text file as one line.
pub fn text(out: &mut StdoutWriter, bytes: &[u8]) {
    line(out, &json!({"type": "text", "text": String::from_utf8_lossy(bytes)}));
}

pub fn bad(out: &mut StdoutWriter, bad: &InvalidRange) {
    let InvalidRange { pos, len, why, at_end, .. } = bad;
    let why = why.to_string();
    let value = json!({"type": "invalid", "position": pos, "size": len, "error": why,
        "at_end": at_end});
    line(out, &value);
}

#[derive(Serialize)]
struct BatchJson<'a> {
    r#type: &'a str,
    position: u64,
    size: usize,
    base_offset: i64,
    last_offset: i64,
    leader_epoch: i32,
    magic: i8,
    crc: u32,
    valid: bool,
    attributes: i16,
    codec: Option<&'a str>,
    timestamp_type: &'a str,
    transactional: bool,
    control: bool,
    delete_horizon: Option<i64>,
    last_offset_delta: i32,
    base_timestamp: i64,
    max_timestamp: i64,
    producer_id: i64,
    producer_epoch: i16,
    base_sequence: i32,
    records_count: i32,
}

fn head<'a>(batch: &ScannedBatch<'_>) -> BatchJson<'a> {
    let header = &batch.header;
    BatchJson {
        r#type: "batch",
        position: batch.pos,
        size: header.total_len(),
        base_offset: header.base_offset,
        last_offset: header.last_offset(),
        leader_epoch: header.leader_epoch,
        magic: header.magic,
        crc: header.crc,
        valid: batch.fault.is_none(),
        attributes: header.attributes.0,
        codec: header.codec().map(|codec| codec.name()),
        timestamp_type: header.timestamp_type().name(),
        transactional: header.is_transactional(),
        control: header.is_control(),
        delete_horizon: header.delete_horizon_ms(),
        last_offset_delta: header.last_offset_delta,
        base_timestamp: header.base_timestamp,
        max_timestamp: header.max_timestamp,
        producer_id: header.producer_id,
        producer_epoch: header.producer_epoch,
        base_sequence: header.base_sequence,
        records_count: header.records_count,
    }
}

/// Writes a batch as one line, with its records if `reader` is given.
pub fn batch(
    out: &mut StdoutWriter,
    batch: &ScannedBatch<'_>,
    reader: Option<&mut RecordReader>,
    decoder: Option<Decoder>,
    see: &mut dyn FnMut(&Record<'_>),
) -> Result<(), UnpackError> {
    let text = serde_json::to_string(&head(batch)).unwrap_or_default(); // can't fail: plain fields
    out.bytes(text.strip_suffix('}').unwrap_or(&text).as_bytes());
    let mut read = Ok(());
    if let Some(reader) = reader {
        out.bytes(b",\"records\":[");
        read = records(out, batch, reader, decoder, see);
        out.bytes(b"]");
    }
    if let Err(error) = &read {
        out.bytes(b",\"records_error\":");
        out.json(&error.to_string());
    }
    if let Some(fault) = batch.fault {
        out.bytes(b",\"error\":");
        out.json(&fault.to_string());
    }
    if batch.fault.is_some() || read.is_err() {
        out.bytes(b",\"bytes\":");
        out.json(&Base64(batch.bytes));
    }
    out.bytes(b"}\n");
    read
}

#[derive(Serialize)]
struct DumpedRecord<'a> {
    #[serde(flatten)]
    stored: StoredRecord<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    decoded: Option<DecodedRecord>,
}

/// Writes the records with their stored timestamps, plus the log append time if that applies.
fn records(
    out: &mut StdoutWriter,
    batch: &ScannedBatch<'_>,
    reader: &mut RecordReader,
    decoder: Option<Decoder>,
    see: &mut dyn FnMut(&Record<'_>),
) -> Result<(), UnpackError> {
    let told = &batch.header;
    let attributes = told.attributes.with_timestamp_type(TimestampType::CreateTime);
    let stored = BatchHeader { attributes, ..*told };
    let mut first = true;
    reader.each_as(&stored, batch.bytes, &mut |unpacked| {
        let record = &unpacked.record;
        see(record);
        if !std::mem::take(&mut first) {
            out.bytes(b",");
        }
        let append_time = told.timestamp_type() == TimestampType::LogAppendTime;
        let stored = StoredRecord {
            record,
            append_time: append_time.then_some(told.max_timestamp),
            is_control: told.is_control(),
            own_crc: unpacked.own_crc,
        };
        let decoded = decoder.filter(|_| !told.is_control()).map(|decode| decode(record));
        out.json(&DumpedRecord { stored, decoded });
    })
}

pub fn offset_entry(out: &mut StdoutWriter, offset: i64, pos: u32) {
    line(out, &json!({"type": "index", "offset": offset, "position": pos}));
}

pub fn time_entry(out: &mut StdoutWriter, timestamp: i64, offset: i64) {
    line(out, &json!({"type": "timeindex", "timestamp": timestamp, "offset": offset}));
}

pub fn producer(out: &mut StdoutWriter, entry: &ProducerEntry) {
    let ProducerEntry {
        producer_id,
        producer_epoch,
        last_sequence,
        last_offset,
        offset_delta,
        timestamp,
        coordinator_epoch,
        current_txn_first_offset,
    } = entry;
    line(
        out,
        &json!({"type": "producer", "producer_id": producer_id, "producer_epoch": producer_epoch,
            "last_sequence": last_sequence, "last_offset": last_offset,
            "offset_delta": offset_delta, "timestamp": timestamp,
            "coordinator_epoch": coordinator_epoch,
            "current_txn_first_offset": current_txn_first_offset}),
    );
}

pub fn aborted(out: &mut StdoutWriter, txn: &AbortedTxn) {
    let AbortedTxn { producer_id, first_offset, last_offset, last_stable_offset } = txn;
    line(
        out,
        &json!({"type": "aborted", "producer_id": producer_id, "first_offset": first_offset,
            "last_offset": last_offset, "last_stable_offset": last_stable_offset}),
    );
}

pub fn checkpoint(out: &mut StdoutWriter, row: &OffsetRow) {
    let OffsetRow { topic, partition, offset } = row;
    let kind = "checkpoint";
    line(out, &json!({"type": kind, "topic": topic, "partition": partition, "offset": offset}));
}

pub fn epoch(out: &mut StdoutWriter, epoch: i32, start_offset: i64) {
    line(out, &json!({"type": "epoch", "epoch": epoch, "start_offset": start_offset}));
}
