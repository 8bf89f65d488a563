//! Prints a journal file for `ringlog dump`: one line for each entry.

use std::path::Path;

use serde_json::json;
use uuid::Uuid;

use super::small;
use crate::cli::output::StdoutWriter;
use crate::format::identity::render_uuid;
use crate::format::journal::{EntryHead, JournalFile};

/// Prints a file and returns its faults.
pub fn print(path: &Path, json: bool, out: &mut StdoutWriter) -> Result<(), String> {
    let bytes = small::read(path)?;
    let file = JournalFile::parse(&bytes).map_err(|error| error.to_string())?;
    for commit in &file.commits {
        for entry in &commit.entries {
            let EntryHead { partition, segment, pos, next_offset, len } = entry.head;
            let (id, index) = (render_uuid(Uuid::from_bytes(partition.topic_id)), partition.index);
            let (commit, last) = (commit.pos, next_offset - 1);
            let line = if json {
                json!({"type": "journal_entry", "commit": commit, "topic_id": id,
                    "partition": index, "segment": segment, "position": pos, "size": len,
                    "last_offset": last})
                .to_string()
            } else {
                format!(
                    "commit: {commit} topicId: {id} partition: {index} segment: {segment} \
                     position: {pos} size: {len} lastOffset: {last}"
                )
            };
            out.line(line.as_bytes());
        }
    }
    match file.damage {
        None => Ok(()),
        Some(0) => Err("its header is damaged".to_owned()),
        Some(pos) => Err(format!("the commit at position {pos} is damaged")),
    }
}
