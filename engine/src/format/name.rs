//! Names in a data directory: the files of segments, the directories of partitions, and topics.

/// The kinds of files that belong to a segment.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum FileKind {
    Log,
    OffsetIndex,
    TimeIndex,
    TxnIndex,
    Snapshot,
}

impl FileKind {
    pub const ALL: [FileKind; 5] = [
        FileKind::Log,
        FileKind::OffsetIndex,
        FileKind::TimeIndex,
        FileKind::TxnIndex,
        FileKind::Snapshot,
    ];

    pub const fn extension(self) -> &'static str {
        match self {
            FileKind::Log => "log",
            FileKind::OffsetIndex => "index",
            FileKind::TimeIndex => "timeindex",
            FileKind::TxnIndex => "txnindex",
            FileKind::Snapshot => "snapshot",
        }
    }
}

/// The state of a segment's file, which is a suffix of its name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum FileState {
    Live,
    /// Compaction is still writing the file. It is useless after a crash.
    Cleaned,
    /// Compaction has completed the file, and it is about to replace others.
    Swap,
    /// The file no longer belongs to the log and will be unlinked.
    Deleted,
}

impl FileState {
    pub const ALL: [FileState; 4] =
        [FileState::Live, FileState::Cleaned, FileState::Swap, FileState::Deleted];

    /// The suffix after the extension, with its dot.
    pub const fn suffix(self) -> &'static str {
        match self {
            FileState::Live => "",
            FileState::Cleaned => ".cleaned",
            FileState::Swap => ".swap",
            FileState::Deleted => ".deleted",
        }
    }
}

/// The parsed name of a segment's file.
///
/// The offset is the segment's base offset; no record in its `.log` has a lower one. For a
/// `.snapshot` it is the offset up to which the producers' state is complete.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct SegmentFile {
    pub offset: i64,
    pub kind: FileKind,
    pub state: FileState,
}

impl SegmentFile {
    pub const fn live(offset: i64, kind: FileKind) -> SegmentFile {
        SegmentFile { offset, kind, state: FileState::Live }
    }

    /// Parses a file name. None if it is not the name of a segment's file.
    pub fn parse(name: &str) -> Option<SegmentFile> {
        let (digits, rest) = name.split_once('.')?;
        let offset = parse_padded(digits, 20)?;
        let (extension, suffix) = match rest.find('.') {
            Some(dot) => rest.split_at_checked(dot)?,
            None => (rest, ""),
        };
        let kind = FileKind::ALL.into_iter().find(|kind| kind.extension() == extension)?;
        let state = FileState::ALL.into_iter().find(|state| state.suffix() == suffix)?;
        Some(SegmentFile { offset, kind, state })
    }
}

impl std::fmt::Display for SegmentFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (extension, suffix) = (self.kind.extension(), self.state.suffix());
        write!(f, "{:020}.{extension}{suffix}", self.offset)
    }
}

/// The name of a file of the live log, such as `00000000000000000042.log`.
pub fn file_name(offset: i64, kind: FileKind) -> String {
    SegmentFile::live(offset, kind).to_string()
}

/// The name of a file that will be unlinked, such as `00000000000000000042.log.deleted`.
pub fn deleted_name(offset: i64, kind: FileKind) -> String {
    SegmentFile { offset, kind, state: FileState::Deleted }.to_string()
}

/// Parses a number zero-padded to exactly `digits`, so that no two names mean the same offset.
pub(super) fn parse_padded(text: &str, digits: usize) -> Option<i64> {
    parse_decimal(text).filter(|_| text.len() == digits)
}

/// Parses a number that consists of digits only, without a sign.
pub(super) fn parse_decimal<T: std::str::FromStr>(text: &str) -> Option<T> {
    text.parse().ok().filter(|_| text.bytes().all(|byte| byte.is_ascii_digit()))
}

/// The state of a partition's directory, which is a suffix of its name.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DirState {
    Current,
    /// The directory will be deleted.
    Delete,
    /// The directory is being copied from another disk.
    Future,
    /// The directory is set aside, because its topic is unknown.
    Stray,
}

impl DirState {
    const MARKED: [DirState; 3] = [DirState::Delete, DirState::Future, DirState::Stray];

    pub const fn suffix(self) -> &'static str {
        match self {
            DirState::Current => "",
            DirState::Delete => "-delete",
            DirState::Future => "-future",
            DirState::Stray => "-stray",
        }
    }
}

/// The parsed name of a partition's directory.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PartitionDir<'a> {
    pub topic: &'a str,
    pub partition: i32,
    pub state: DirState,
}

/// The reason why a name is not that of a partition's directory.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("not the directory of a partition (<topic>-<number>): {0}")]
pub struct DirError(&'static str);

impl<'a> PartitionDir<'a> {
    pub fn parse(name: &'a str) -> Result<PartitionDir<'a>, DirError> {
        let state = DirState::MARKED
            .into_iter()
            .find(|s| name.ends_with(s.suffix()))
            .unwrap_or(DirState::Current);
        let plain = match state {
            DirState::Current => name,
            marked => cut_mark(name, marked).ok_or(DirError("no id before the suffix"))?,
        };
        let (topic, digits) = plain.rsplit_once('-').ok_or(DirError("no hyphen"))?;
        if topic.is_empty() {
            return Err(DirError("no topic"));
        }
        let partition = parse_decimal(digits).ok_or(DirError("no partition number"))?;
        Ok(PartitionDir { topic, partition, state })
    }
}

/// Removes the id and the suffix from a name such as `<topic>-<partition>.<id>-delete`.
fn cut_mark(name: &str, state: DirState) -> Option<&str> {
    let unmarked = name.strip_suffix(state.suffix())?;
    let (plain, id) = unmarked.rsplit_once('.')?;
    let blank = name.contains(char::is_whitespace);
    (!blank && !id.is_empty() && !plain.is_empty()).then_some(plain)
}

/// Names that file systems, snapshots, operating systems and file servers add to directories.
const SYSTEM_NAMES: &[&str] = &[
    "lost+found",
    ".snapshot",
    ".snapshots",
    "~snapshot",
    ".zfs",
    ".Trash",
    ".Trashes",
    ".DS_Store",
    ".Spotlight-V100",
    ".DocumentRevisions-V100",
    ".TemporaryItems",
    ".fseventsd",
    ".apdisk",
    ".glusterfs",
    "#recycle",
    "#snapshot",
    "@eaDir",
    "@Recycle",
    "@Recently-Snapshot",
    "$RECYCLE.BIN",
    "System Volume Information",
    "Thumbs.db",
    "desktop.ini",
    "aquota.user",
    "aquota.group",
];
/// Prefixes of such names, followed by a number or another file's name.
const SYSTEM_PREFIXES: &[&str] = &[".Trash-", ".nfs", ".fuse_hidden", ".smbdelete", "._"];

/// Returns true for names that an operating system or a common tool may create in any directory. A
/// few, such as `.Trash-0`, are valid partition names too; only the content tells them apart.
pub fn is_of_system(name: &str) -> bool {
    SYSTEM_NAMES.contains(&name) || SYSTEM_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

/// The name of a partition's directory: `<topic>-<partition>`.
pub fn dir_name(topic: &str, partition: i32) -> String {
    format!("{topic}-{partition}")
}

/// Length of the longest file name on common file systems, in bytes.
const DIR_NAME_LEN_MAX: usize = 255;

/// Returns a name such as `<topic>-<partition>.<id>-delete`. As in Kafka, the topic is shortened if
/// a `-delete` or `-stray` name would be too long. `topic` must be a valid topic name.
pub fn marked_dir_name(topic: &str, partition: i32, id: u128, state: DirState) -> String {
    let tail = format!("-{partition}.{id:032x}{}", state.suffix());
    let topic_len_max = match state {
        DirState::Delete | DirState::Stray => DIR_NAME_LEN_MAX.saturating_sub(tail.len()),
        DirState::Current | DirState::Future => topic.len(),
    };
    let kept: String = topic.chars().take(topic_len_max).collect();
    kept + &tail
}

pub const TOPIC_NAME_LEN_MAX: usize = 249;

/// The reason why a topic name is invalid. The rules are Kafka's.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum TopicError {
    #[error("a topic name may not be empty")]
    Empty,
    #[error("a topic name has at most 249 characters, not {len}")]
    TooLong { len: usize },
    #[error("a topic may not be named \".\" or \"..\"")]
    Dots,
    #[error("a topic name may only have letters, digits, '.', '_' and '-'; see byte {at}")]
    Character { at: usize },
}

/// Validates a topic name. A valid name is safe as a path component.
pub fn check_topic(name: &str) -> Result<(), TopicError> {
    if name.is_empty() {
        return Err(TopicError::Empty);
    }
    if name.len() > TOPIC_NAME_LEN_MAX {
        return Err(TopicError::TooLong { len: name.len() });
    }
    if name == "." || name == ".." {
        return Err(TopicError::Dots);
    }
    match name.bytes().position(|byte| !is_topic_byte(byte)) {
        Some(at) => Err(TopicError::Character { at }),
        None => Ok(()),
    }
}

/// Returns true for a byte that a topic's name may have.
pub fn is_topic_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn segment_files() {
        assert_eq!(file_name(32_000, FileKind::Log), "00000000000000032000.log");
        assert_eq!(file_name(i64::MAX, FileKind::Snapshot), "09223372036854775807.snapshot");
        for kind in FileKind::ALL {
            for state in FileState::ALL {
                let file = SegmentFile { offset: 42, kind, state };
                assert_eq!(SegmentFile::parse(&file.to_string()), Some(file));
            }
        }
        let swap = SegmentFile::parse("00000000000000000042.index.swap").expect("a segment file");
        assert_eq!((swap.kind, swap.state), (FileKind::OffsetIndex, FileState::Swap));
        for name in [
            "",
            ".log",
            "42.log",
            "0000000000000000042x.log",
            "+0000000000000000042.log",
            "99999999999999999999.log",
            "00000000000000000042.log.",
            "00000000000000000042.log.swap.deleted",
            "00000000000000000042.checkpoint",
            "00000000000000000042",
        ] {
            assert_eq!(SegmentFile::parse(name), None, "{name}");
        }
    }

    #[test]
    fn partition_directories() {
        let id = 0x0123_4567_89ab_cdef_0123_4567_89ab_cdef;
        let name = marked_dir_name("a-b.c", 7, id, DirState::Delete);
        assert_eq!(name, "a-b.c-7.0123456789abcdef0123456789abcdef-delete");
        let dir = |topic, partition, state| Ok(PartitionDir { topic, partition, state });
        assert_eq!(PartitionDir::parse(&name), dir("a-b.c", 7, DirState::Delete));
        assert_eq!(PartitionDir::parse(&dir_name("a-b", 12)), dir("a-b", 12, DirState::Current));
        assert_eq!(PartitionDir::parse("x-delete-0"), dir("x-delete", 0, DirState::Current));
        for name in [
            "",
            "tmp",
            "lost+found",
            "-1",
            "a-",
            "a-x",
            "a--1x",
            "a-3000000000",
            "a-0-delete",
            "a-0.-stray",
        ] {
            assert!(PartitionDir::parse(name).is_err(), "{name}");
        }
    }

    #[test]
    fn marked_names_fit_a_directory_entry() {
        let topic = "t".repeat(TOPIC_NAME_LEN_MAX);
        for state in [DirState::Delete, DirState::Stray] {
            let name = marked_dir_name(&topic, 100, u128::MAX, state);
            assert_eq!(name.len(), 255);
            assert_eq!(PartitionDir::parse(&name).map(|dir| dir.partition), Ok(100));
        }
        assert!(marked_dir_name(&topic, 100, 0, DirState::Future).starts_with(&topic));
    }
}
