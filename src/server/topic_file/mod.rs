//! The topic file, `ringlog-topics.toml` in the first data directory. It lists topics with their
//! settings and partition placement, all data directories, and unfinished deletions. Recent changes
//! may be in its change log only.
//!
//! It is a plain file because Kafka brokers ignore unknown files but refuse unknown directories.

pub(crate) mod change_log;

pub(crate) mod placement;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::format::identity::{parse_uuid, render_uuid};
use crate::format::random;

/// The entry in [`StoredTopic::dirs`] for a partition whose directory is unknown.
pub const NOWHERE: u16 = u16::MAX;
pub const FILE_NAME: &str = "ringlog-topics.toml";
/// Size limit for reading the topic file.
pub const FILE_BYTES_MAX: usize = 256 << 20;
const VERSION: u32 = 1;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TopicFile {
    version: u32,
    /// Incremented at every startup and deletion. Partition handles carry its low bits, so that
    /// stale handles are rejected.
    pub generation: u32,
    /// The id of the change log that continues this file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) change_log: Option<String>,
    /// Ids of adopted topics that are not compacted until an operator sets `cleanup.policy`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) compaction_paused: BTreeSet<String>,
    /// Every data directory that was used, and that `ringlog dirs remove` has not removed.
    #[serde(default, rename = "directory", skip_serializing_if = "Vec::is_empty")]
    pub directories: Vec<Directory>,
    /// The ids of the directories that it has removed. What they still have is outdated.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub given_up: BTreeSet<String>,
    /// Deleted topics whose partition directories or committed offsets may still exist.
    #[serde(default, rename = "deleted", skip_serializing_if = "Vec::is_empty")]
    pub deleted: Vec<Deleted>,
    #[serde(default, rename = "topic")]
    pub topics: Vec<StoredTopic>,
    /// Those of unlisted topics mean nothing, and go with the next rewrite.
    #[serde(skip)]
    pub(super) placements: placement::Placements,
    /// A copy has stood in for the change log, which the drive cannot read.
    #[serde(skip)]
    pub has_unreadable_log: bool,
}

/// A data directory, recognized by its id wherever it is mounted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Directory {
    /// The directory's number in [`StoredTopic::dirs`]. Numbers are never reused.
    pub number: u16,
    /// The `directory.id` in its `meta.properties`.
    pub id: String,
    /// The path at which it was last used.
    pub path: PathBuf,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Deleted {
    pub name: String,
    pub id: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StoredTopic {
    pub name: String,
    /// The topic id as in `partition.metadata`: base64url, 22 characters.
    pub id: String,
    pub partitions: u32,
    /// True while the creation may be incomplete. Startup then creates the missing partitions.
    #[serde(default, skip_serializing_if = "is_false")]
    pub making: bool,
    /// The directory number of each partition. Empty if there has only ever been one directory.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub dirs: Vec<u16>,
    /// The topic's setting overrides.
    #[serde(default)]
    pub configs: BTreeMap<String, String>,
    /// The unflushed window: the most bytes that can be written but not durable at a power cut.
    /// `None` means unbounded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unflushed_bytes: Option<u64>,
    /// True if consumers have seen only durable records since the last recovery.
    #[serde(default, skip_serializing_if = "is_false")]
    pub shows_durable: bool,
}

/// Returns a random id whose text, as in Kafka, does not begin with a dash.
pub(crate) fn random_id() -> Uuid {
    loop {
        let id = random::uuid();
        if !render_uuid(id).starts_with('-') {
            return id;
        }
    }
}

/// Parses a topic id. An invalid one, from an edited file, counts as zero.
pub(crate) fn topic_id(text: &str) -> Uuid {
    parse_uuid(text).unwrap_or_default()
}

/// Makes a path independent of the working directory.
pub(crate) fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf())
}

fn is_false(flag: &bool) -> bool {
    !flag
}

impl Default for TopicFile {
    fn default() -> Self {
        TopicFile {
            has_unreadable_log: false,
            version: VERSION,
            generation: 0,
            change_log: None,
            compaction_paused: BTreeSet::new(),
            directories: Vec::new(),
            given_up: BTreeSet::new(),
            deleted: Vec::new(),
            topics: Vec::new(),
            placements: BTreeMap::new(),
        }
    }
}

impl TopicFile {
    pub fn parse(bytes: &[u8]) -> Result<TopicFile, String> {
        let text = std::str::from_utf8(bytes).map_err(|e| e.to_string())?;
        let file: TopicFile = toml::from_str(text).map_err(|e| e.to_string())?;
        if file.version != VERSION {
            return Err(format!("version {} (this server reads {VERSION})", file.version));
        }
        Ok(TopicFile { placements: placement::parse(text), ..file })
    }

    pub fn render(&self) -> String {
        let body = toml::to_string(self).expect("strings, numbers and maps always render");
        let head = "# Topics of this ringlog data directory. Change them with `ringlog topic`.";
        let placed = self.topics.iter().filter_map(|it| self.placements.get_key_value(&it.id));
        format!("{head}\n{body}{}", String::from_iter(placed.map(placement::render)))
    }

    pub fn find(&self, name: &str) -> Option<&StoredTopic> {
        self.topics.iter().find(|topic| topic.name == name)
    }

    /// The index of a topic that is in the catalogue.
    pub(super) fn position(&self, name: &str) -> usize {
        let at = self.topics.iter().position(|topic| topic.name == name);
        at.expect("the catalogue has only topics of the topic file")
    }

    pub(crate) fn has_given_up(&self, id: Option<Uuid>) -> bool {
        id.is_some_and(|id| self.given_up.contains(&render_uuid(id)))
    }

    pub fn directory_at(&self, path: &Path) -> Option<&Directory> {
        let path = absolute(path);
        self.directories.iter().find(|dir| dir.path == path)
    }

    pub fn directory(&self, number: u16) -> Option<&Directory> {
        self.directories.iter().find(|dir| dir.number == number)
    }

    /// Returns the number of the directory with this id, and updates its path. Registers a new
    /// directory under the next free number.
    pub fn number_of(&mut self, id: &str, path: &Path) -> u16 {
        let path = absolute(path);
        // Another entry may have the same path: that directory moved or is gone, and stays listed.
        if let Some(known) = self.directories.iter_mut().find(|dir| dir.id == id) {
            known.path = path;
            return known.number;
        }
        let used = self.topics.iter().flat_map(|topic| &topic.dirs).copied();
        let used = used.filter(|number| *number != NOWHERE);
        let number = self.directories.iter().map(|dir| dir.number).chain(used).max();
        let number = number.map_or(0, |highest| highest.saturating_add(1));
        self.directories.push(Directory { number, id: id.to_string(), path });
        number
    }

    /// Returns [`StoredTopic::dirs`] for a new topic.
    pub fn numbers_of(&self, numbers: impl Iterator<Item = u16>) -> Vec<u16> {
        if self.directories.len() < 2 { Vec::new() } else { numbers.collect() }
    }

    /// The number of the directory that this file lists for a partition, which may be unknown.
    pub(crate) fn listed_number(&self, topic: &StoredTopic, index: u32) -> Option<u16> {
        let number = match topic.dirs.get(index as usize) {
            Some(number) => *number,
            None if topic.dirs.is_empty() => self.directories.first()?.number,
            None => NOWHERE,
        };
        (index < topic.partitions && number != NOWHERE).then_some(number)
    }

    /// The directory that holds a partition, according to this file.
    pub fn place_of(&self, topic: &StoredTopic, index: u32) -> Option<&Directory> {
        match (topic.dirs.get(index as usize), self.directories.as_slice()) {
            (Some(number), _) => self.directory(*number),
            (None, [only]) if topic.dirs.is_empty() => Some(only),
            (None, _) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_read_back() {
        let topic = StoredTopic {
            name: "a.b".into(),
            id: "AAAAAAAAAAAAAAAAAAAAAQ".into(),
            partitions: 3,
            making: true,
            dirs: vec![0, 1, 0],
            configs: [("segment.bytes".to_string(), "1048576".to_string())].into(),
            unflushed_bytes: Some(7),
            shows_durable: true,
        };
        let mut file = TopicFile { generation: 9, topics: vec![topic], ..TopicFile::default() };
        file.deleted.push(Deleted { name: "b".into(), id: "AAAAAAAAAAAAAAAAAAAAAg".into() });
        assert_eq!(file.number_of("one", Path::new("/a")), 2, "0 and 1 are taken");
        assert_eq!(file.number_of("one", Path::new("/moved")), 2);
        assert_eq!(file.directory_at(Path::new("/moved")).map(|dir| dir.number), Some(2));
        assert_eq!(TopicFile::parse(file.render().as_bytes()), Ok(file));
        assert_eq!(
            TopicFile::parse(TopicFile::default().render().as_bytes()),
            Ok(TopicFile::default())
        );
    }

    #[test]
    fn a_damaged_file_is_an_error_never_an_empty_list() {
        for text in ["", "version = 2\ngeneration = 1", "version = 1\ngen", "\u{0}"] {
            assert!(TopicFile::parse(text.as_bytes()).is_err(), "{text:?}");
        }
    }
}
