//! Object keys, relative to the prefix of `--remote`.

use std::fmt;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::format::identity::{parse_uuid, render_uuid};
use crate::format::name::{
    FileKind, FileState, SegmentFile, check_topic, file_name, parse_decimal,
};
use crate::format::random;

pub const ROOT_KEY: &str = "root";
const MANIFEST_NAME: &str = "manifest";
const CHUNKS_NAME: &str = "chunks";
/// Length of a topic id in Kafka's notation.
const TOPIC_ID_LEN: usize = 22;

/// The random id of an upload or a commit, written as 32 hexadecimal digits. No id is used twice,
/// so a delayed request cannot overwrite or delete a later object.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(try_from = "String", into = "String")]
pub struct UploadId(pub u128);

impl UploadId {
    pub fn random() -> UploadId {
        UploadId(random::uuid().as_u128())
    }

    pub fn parse(text: &str) -> Option<UploadId> {
        let is_hex = text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
        u128::from_str_radix(text, 16).ok().filter(|_| is_hex && text.len() == 32).map(UploadId)
    }
}

impl fmt::Display for UploadId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

impl From<UploadId> for String {
    fn from(id: UploadId) -> String {
        id.to_string()
    }
}

impl TryFrom<String> for UploadId {
    type Error = &'static str;

    fn try_from(text: String) -> Result<UploadId, &'static str> {
        UploadId::parse(&text).ok_or("an id must be 32 hexadecimal digits")
    }
}

/// The common start of a partition's keys: `TOPIC-TOPICID/PARTITION`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct PartitionPrefix(String);

impl PartitionPrefix {
    /// `topic` must be a valid topic name.
    pub fn new(topic: &str, topic_id: Uuid, partition: u32) -> PartitionPrefix {
        PartitionPrefix(format!("{topic}-{}/{partition}", render_uuid(topic_id)))
    }

    pub fn manifest(&self, upload: UploadId) -> String {
        format!("{self}/{upload}/{MANIFEST_NAME}")
    }

    pub fn chunks(&self, upload: UploadId) -> String {
        format!("{self}/{upload}/{CHUNKS_NAME}")
    }

    /// The key of a segment's file or, with [`FileKind::Log`], of a tail piece.
    pub fn file(&self, upload: UploadId, offset: i64, kind: FileKind) -> String {
        format!("{self}/{upload}/{}", file_name(offset, kind))
    }
}

impl fmt::Display for PartitionPrefix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Returns the upload that a key belongs to. `None` for the root and for keys of another layout,
/// which are never ours to delete.
pub fn upload_of_key(key: &str) -> Option<UploadId> {
    let parts: Vec<&str> = key.splitn(5, '/').collect();
    let [topic, partition, upload, name] = parts.as_slice() else { return None };
    let (topic, topic_id) = topic.split_at_checked(topic.len().checked_sub(TOPIC_ID_LEN)?)?;
    check_topic(topic.strip_suffix('-')?).ok()?;
    parse_uuid(topic_id)?;
    parse_decimal::<u32>(partition)?;
    let is_ours = [MANIFEST_NAME, CHUNKS_NAME].contains(name)
        || SegmentFile::parse(name).is_some_and(|file| file.state == FileState::Live);
    UploadId::parse(upload).filter(|_| is_ours)
}
