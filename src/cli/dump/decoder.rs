//! The shared output of `ringlog dump`'s decoders: a record of an internal topic as the JSON that
//! `kafka-dump-log` prints, and that tool's message for a record that it skips.

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use ringlog_kafka::Malformed;
use serde::{Serialize, Serializer};
use serde_json::Value;

use crate::cli::output::controls::escape_controls;
use crate::format::record::Record;

/// The fields of a record's key and value, as one topic's decoder finds them.
pub(super) struct RecordFields {
    pub key: Node,
    pub value: Option<Node>,
}

/// Why a decoder skips a record.
pub(super) enum DecodeFault {
    UnknownType,
    UnknownVersion,
    Malformed(Malformed),
}

#[derive(Serialize)]
#[serde(untagged)]
pub(super) enum DecodedRecord {
    /// A tombstone has no value.
    Known {
        key: Node,
        value: Option<Node>,
    },
    Skipped {
        error: String,
    },
}

/// A JSON value whose objects keep the order of their fields, unlike [`Value`].
#[derive(Serialize)]
#[serde(untagged)]
pub(super) enum Node {
    Leaf(Value),
    List(Vec<Node>),
    #[serde(serialize_with = "in_order")]
    Object(Vec<(&'static str, Node)>),
}

fn in_order<S: Serializer>(fields: &[(&str, Node)], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(fields.iter().map(|(name, node)| (name, node)))
}

pub(super) fn leaf(value: impl Into<Value>) -> Option<Node> {
    Some(Node::Leaf(value.into()))
}

pub(super) fn base64(bytes: Option<&[u8]>) -> Option<Node> {
    leaf(bytes.map(|bytes| BASE64.encode(bytes)))
}

/// An object of the fields that are present.
pub(super) fn object<const N: usize>(fields: [(&'static str, Option<Node>); N]) -> Node {
    Node::Object(fields.into_iter().filter_map(|(name, node)| Some((name, node?))).collect())
}

/// The type of a key, or the version of a value.
pub(super) fn prefix(bytes: &[u8]) -> Option<i16> {
    bytes.first_chunk().copied().map(i16::from_be_bytes)
}

/// Returns a parsed record, or its first fault in the order of `kafka-dump-log`'s checks.
pub(super) fn checked<T>(
    parsed: Result<Option<T>, Malformed>,
    version: i16,
    version_max: i16,
) -> Result<T, DecodeFault> {
    let parsed = parsed.transpose().ok_or(DecodeFault::UnknownType)?;
    if !(0..=version_max).contains(&version) {
        return Err(DecodeFault::UnknownVersion);
    }
    parsed.map_err(DecodeFault::Malformed)
}

impl DecodedRecord {
    /// `decode` gets the record's key, its value and the value's version.
    pub(super) fn of(
        record: &Record<'_>,
        decode: impl Fn(&[u8], Option<&[u8]>, i16) -> Result<RecordFields, DecodeFault>,
    ) -> DecodedRecord {
        let (offset, key) = (record.offset, record.key.unwrap_or_default());
        let skipped = |why: &str| DecodedRecord::Skipped {
            error: format!("Error at offset {offset}, skipping. {why}"),
        };
        let Some(kind) = prefix(key) else {
            return skipped("Could not read version from key's buffer.");
        };
        let version = record.value.and_then(prefix).unwrap_or(0);
        let tagged = |tag, number: i16, data| {
            object([(tag, leaf(number.to_string())), ("data", Some(data))])
        };
        match decode(key, record.value, version) {
            Ok(RecordFields { key, value }) => DecodedRecord::Known {
                key: tagged("type", kind, key),
                value: value.map(|value| tagged("version", version, value)),
            },
            Err(DecodeFault::UnknownType) => DecodedRecord::Skipped {
                error: format!("Unknown record type {kind} at offset {offset}, skipping."),
            },
            Err(DecodeFault::UnknownVersion) => {
                skipped(&format!("Found an unknown record version {version} for {kind} type"))
            }
            Err(DecodeFault::Malformed(why)) => {
                skipped(&format!("Could not read the record: {why}."))
            }
        }
    }

    /// The end of the record's line in a text dump.
    pub(super) fn text(&self) -> String {
        // This can't fail: all field names are strings.
        let json =
            |node| escape_controls(&serde_json::to_string(node).unwrap_or_default()).into_owned();
        match self {
            DecodedRecord::Known { key, value } => {
                let payload = value.as_ref().map_or("<DELETE>".to_owned(), json);
                format!(" key: {} payload: {payload}", json(key))
            }
            DecodedRecord::Skipped { error } => format!(" key: {error}"),
        }
    }
}
