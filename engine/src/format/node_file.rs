//! Names of a Kafka node's own files, such as KRaft metadata snapshots.

use super::name::parse_padded;

/// A file of a Kafka node that is not part of a segment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NodeFile {
    /// Record batches with the cluster's metadata up to `end_offset`, which is not included.
    MetadataSnapshot { end_offset: i64, epoch: i32 },
    /// Record batches with the first metadata of a new cluster.
    Bootstrap,
    /// A text file with ids, votes or a marker.
    Text,
    /// A temporary file: incomplete, or about to be deleted.
    Passing,
}

/// The text files. Each is written as `<name>.tmp` and renamed. Only Kafka 3 writes the last.
const TEXTS: [&str; 6] = [
    "meta.properties",
    "partition.metadata",
    "quorum-state",
    ".kafka_cleanshutdown",
    "kafka_cleanshutdown",
    "_rlmm_committed_offsets",
];
const BOOTSTRAP: &str = "bootstrap.checkpoint";

impl NodeFile {
    /// Parses a file name. None if it is not one of these files.
    pub fn parse(name: &str) -> Option<NodeFile> {
        if name == BOOTSTRAP {
            return Some(NodeFile::Bootstrap);
        }
        if TEXTS.contains(&name) {
            return Some(NodeFile::Text);
        }
        if let Some(final_name) = name.strip_suffix(".tmp") {
            let is_known = final_name == BOOTSTRAP || TEXTS.contains(&final_name);
            return is_known.then_some(NodeFile::Passing);
        }
        let (stem, suffix) = name.split_once(".checkpoint")?;
        let mut parts = stem.splitn(3, '-');
        let end_offset = parse_padded(parts.next()?, 20)?;
        let epoch = i32::try_from(parse_padded(parts.next()?, 10)?).ok()?;
        match (suffix, parts.next()) {
            ("", None) => Some(NodeFile::MetadataSnapshot { end_offset, epoch }),
            (".deleted", None) | (".part", Some(_)) => Some(NodeFile::Passing),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_nodes_files_are_known_by_their_names() {
        let snapshot = NodeFile::MetadataSnapshot { end_offset: 7, epoch: 3 };
        for (name, is) in [
            ("00000000000000000007-0000000003.checkpoint", Some(snapshot)),
            ("00000000000000000007-0000000003.checkpoint.deleted", Some(NodeFile::Passing)),
            ("00000000000000000007-0000000003-81.checkpoint.part", Some(NodeFile::Passing)),
            ("bootstrap.checkpoint", Some(NodeFile::Bootstrap)),
            ("bootstrap.checkpoint.tmp", Some(NodeFile::Passing)),
            ("quorum-state", Some(NodeFile::Text)),
            ("quorum-state.tmp", Some(NodeFile::Passing)),
            ("7-3.checkpoint", None),
            ("00000000000000000007-9999999999.checkpoint", None),
            ("00000000000000000007-0000000003.checkpoint.old", None),
            ("notes.checkpoint", None),
            ("notes.tmp", None),
            ("", None),
        ] {
            assert_eq!(NodeFile::parse(name), is, "{name}");
        }
    }
}
