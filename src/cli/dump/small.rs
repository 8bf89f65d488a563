//! Prints the files that `ringlog dump` reads whole: producer snapshots, transaction indexes,
//! checkpoints and text files.

use std::io::Read;
use std::path::Path;

use super::json;
use crate::cli::output::StdoutWriter;
use crate::format::checkpoint::{EpochCache, parse_offsets};
use crate::format::dump;
use crate::format::index::IndexFault;
use crate::format::name::FileKind;
use crate::format::{snapshot, txn_index};
use crate::tools::source;

/// No valid file of these kinds is larger.
const FILE_BYTES_MAX: u64 = crate::format::STATE_BYTES_MAX as u64;

/// Prints a file and returns its faults.
pub fn print(
    path: &Path,
    name: &str,
    kind: Option<FileKind>,
    json: bool,
    out: &mut StdoutWriter,
) -> Vec<String> {
    let bytes = match read(path) {
        Ok(bytes) => bytes,
        Err(fault) => return vec![fault],
    };
    match kind {
        Some(FileKind::TxnIndex) => return transactions(&bytes, json, out),
        Some(_) => snapshot(&bytes, json, out),
        None if name == "leader-epoch-checkpoint" => epochs(&bytes, json, out),
        None => offsets(&bytes, json, out),
    }
    .err()
    .into_iter()
    .collect()
}

/// Prints a text file verbatim and returns its faults.
pub fn text(path: &Path, json: bool, out: &mut StdoutWriter) -> Vec<String> {
    let bytes = match read(path) {
        Ok(bytes) => bytes,
        Err(fault) => return vec![fault],
    };
    if json {
        json::text(out, &bytes);
    } else if bytes.is_empty() || bytes.ends_with(b"\n") {
        out.bytes(&bytes);
    } else {
        out.line(&bytes);
    }
    Vec::new()
}

pub fn read(path: &Path) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    source::open(path)
        .and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes))
        .map_err(|error| error.to_string())?;
    if bytes.len() as u64 > FILE_BYTES_MAX {
        return Err(format!("longer than {FILE_BYTES_MAX} bytes, too large for this kind of file"));
    }
    Ok(bytes)
}

fn snapshot(bytes: &[u8], json: bool, out: &mut StdoutWriter) -> Result<(), String> {
    for entry in snapshot::parse_all(bytes).map_err(|error| error.to_string())? {
        if json {
            json::producer(out, &entry)
        } else {
            out.line(dump::snapshot_line(&entry).as_bytes())
        }
    }
    Ok(())
}

fn transactions(bytes: &[u8], json: bool, out: &mut StdoutWriter) -> Vec<String> {
    let mut faults = Vec::new();
    for (entry, txn) in txn_index::entries(bytes).enumerate() {
        match txn {
            Ok(txn) if json => json::aborted(out, &txn),
            Ok(txn) => out.line(dump::txn_line(&txn).as_bytes()),
            Err(error) => faults.push(format!("entry {entry}: {error}")),
        }
    }
    let (len, entry_len) = (bytes.len(), txn_index::TXN_ENTRY_LEN);
    if !len.is_multiple_of(entry_len) {
        faults.push(IndexFault::Length { len, entry_len }.to_string());
    }
    faults
}

fn offsets(bytes: &[u8], json: bool, out: &mut StdoutWriter) -> Result<(), String> {
    for row in parse_offsets(bytes).map_err(|error| error.to_string())? {
        let (topic, partition, offset) = (&row.topic, row.partition, row.offset);
        if json {
            json::checkpoint(out, &row)
        } else {
            let line = format!("topic: {topic} partition: {partition} offset: {offset}");
            out.line(line.as_bytes());
        }
    }
    Ok(())
}

fn epochs(bytes: &[u8], json: bool, out: &mut StdoutWriter) -> Result<(), String> {
    for entry in EpochCache::parse(bytes).map_err(|error| error.to_string())?.entries() {
        let (epoch, start) = (entry.epoch, entry.start_offset);
        if json {
            json::epoch(out, epoch, start)
        } else {
            out.line(format!("epoch: {epoch} startOffset: {start}").as_bytes())
        }
    }
    Ok(())
}
