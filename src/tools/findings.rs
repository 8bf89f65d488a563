//! The problems that `verify` reports, each with its effect and the operator's next step.

use std::path::PathBuf;

/// The kinds of findings. Each kind has one effect and one next step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FindingKind {
    /// The last segment ends in an incomplete or invalid batch.
    TornTail,
    /// A range inside the log is not a valid batch.
    Damage,
    /// A valid batch has offsets that overlap earlier ones.
    Order,
    /// A batch with a valid checksum has malformed records.
    Records,
    Index,
    TimeIndex,
    TxnIndex,
    Snapshot,
    Epochs,
    Metadata,
    /// A checkpoint or `meta.properties` is invalid.
    Checkpoint,
    /// The partition's `ringlog-damage` file is invalid.
    DamageList,
    /// A KRaft metadata file is invalid.
    NodeFile,
    /// The server's topic file or producer id file is invalid.
    OwnFile,
    /// The log ends before a checkpointed offset.
    LogEnd,
    /// The topic file or a checkpoint names a partition whose directory is missing.
    MissingPartition,
    /// Offsets are in no segment, and neither retention nor compaction explains that.
    MissingSegment,
    /// An index has no `.log`.
    Orphan,
    /// An interrupted compaction left this file.
    Unfinished,
    Foreign,
    Unreadable,
    /// The journal has acked records that the segments lack.
    Unreplayed,
    /// A journal file has a bad header, or a bad commit in front of valid ones.
    JournalDamage,
    /// The saved manifest of a tiered partition is invalid, or contradicts the local files.
    Manifest,
}

impl FindingKind {
    pub const fn name(self) -> &'static str {
        match self {
            Self::TornTail => "torn tail",
            Self::Damage => "damage",
            Self::Order => "offset order",
            Self::Records => "records",
            Self::Index => "offset index",
            Self::TimeIndex => "time index",
            Self::TxnIndex => "transaction index",
            Self::Snapshot => "producer snapshot",
            Self::Epochs => "leader epochs",
            Self::Metadata => "partition metadata",
            Self::Checkpoint => "checkpoint",
            Self::DamageList => "list of damage",
            Self::NodeFile => "Kafka's own file",
            Self::OwnFile => "the server's own file",
            Self::LogEnd => "log end",
            Self::MissingPartition => "missing partition",
            Self::MissingSegment => "missing segment",
            Self::Orphan => "orphan",
            Self::Unfinished => "unfinished compaction",
            Self::Foreign => "foreign file",
            Self::Unreadable => "unreadable",
            Self::Unreplayed => "journal not replayed",
            Self::JournalDamage => "journal damage",
            Self::Manifest => "saved manifest",
        }
    }

    pub const fn effect(self) -> &'static str {
        match self {
            Self::TornTail => {
                "not served; the next start of the server cuts these bytes off the log and keeps \
                 them beside it in a file that `ringlog cuts` lists"
            }
            Self::Damage => {
                "these offsets are lost: a fetch of them gets an error; the records before and \
                 after them are served"
            }
            Self::Order => "a batch has a damaged base offset, and a fetch of it gets an error",
            Self::Records => "consumers that read this batch fail on it",
            Self::Index => {
                "lookups by offset in this segment may miss, or read more than they need"
            }
            Self::TimeIndex => "lookups by time and retention by time may go wrong here",
            Self::TxnIndex => "readers of committed records may be shown aborted ones",
            Self::Snapshot => {
                "not used: the state of idempotent producers is read from an older snapshot and \
                 the log"
            }
            Self::Epochs => "readers may miss a loss of records; the next start repairs the file",
            Self::Metadata => {
                "a Kafka broker does not serve this partition; ringlog does if the file is \
                 missing, or if its topic file lists the partition here"
            }
            Self::Checkpoint => {
                "the next start rebuilds the file if a copy or the logs have all that it says; \
                 otherwise this data directory stays offline, and if it is the first one, the \
                 server does not start"
            }
            Self::DamageList => "ignored: the next start reads the whole log",
            Self::NodeFile => "none on the logs; a Kafka node may not start with it",
            Self::OwnFile => {
                "if the drive has damaged it, the next start takes its copy; otherwise the server \
                 does not start"
            }
            Self::LogEnd => {
                "records that were flushed or shown to readers are missing from the log"
            }
            Self::MissingPartition => "it stays offline, unless another data directory has it",
            Self::MissingSegment => "consumers miss its records",
            Self::Orphan => "none: the next start removes it",
            Self::Unfinished => "records may be in two files until the next start",
            Self::Foreign => "none on the log; a broker may refuse a directory with foreign files",
            Self::Unreadable => "its contents could not be checked",
            Self::Unreplayed => {
                "none is lost, but the segments are incomplete, and may have other findings, until \
                 the next start replays the journal"
            }
            Self::JournalDamage => {
                "the next start replays the valid commits; what only the others had is lost"
            }
            Self::Manifest => {
                "the partition stays offline, or, for a transaction index, committed reads fail"
            }
        }
    }

    /// The next step in words. `dir` is the directory to use in commands.
    pub fn next_step(self, dir: &str) -> String {
        match self {
            Self::Manifest => {
                format!("stop the server and run `ringlog repair --remote URL {dir}`")
            }
            Self::TornTail => {
                "if a server is running here, it may be writing this batch: run this again; if \
                 not, start the server, then see `ringlog cuts list`"
                    .to_owned()
            }
            Self::Damage | Self::Order => format!("stop the server and run `ringlog repair {dir}`"),
            Self::Records => {
                "restore the file from a copy, or let consumers skip these offsets".to_owned()
            }
            Self::Index | Self::TimeIndex | Self::TxnIndex | Self::Snapshot => {
                format!("stop the server and run `ringlog index-rebuild {dir}`")
            }
            Self::LogEnd => {
                "look for the missing records first: a started server appends at the log's end"
                    .to_owned()
            }
            Self::MissingPartition => format!(
                "put its directory back; if it is lost, give it up with `ringlog dirs remove {dir}`"
            ),
            Self::MissingSegment => "stop the server, and copy its files back".to_owned(),
            Self::Epochs | Self::Orphan => {
                "none: the server repairs this when it starts after an unclean stop".to_owned()
            }
            Self::Metadata => {
                "put a valid copy in its place, or remove it: ringlog then writes a new one when \
                 it starts"
                    .to_owned()
            }
            Self::Checkpoint | Self::OwnFile => {
                "put a valid copy in its place; if there is none, start the server: its error says \
                 what else to do, and what that costs"
                    .to_owned()
            }
            Self::NodeFile => {
                "leave it where it is; the other controllers of its cluster have the same metadata"
                    .to_owned()
            }
            Self::DamageList => "none: the server writes a new one when it starts".to_owned(),
            Self::Unfinished => "start the server: it finishes or undoes the swap".to_owned(),
            Self::Unreplayed => {
                "start the server, and stop it cleanly before you copy the segments. If it is \
                 running, it cannot write them, and its log says why. Never remove the journal"
                    .to_owned()
            }
            Self::JournalDamage => "check the disk, then start the server. If an unreadable block \
                 prevents that, run `ringlog repair` on the data directory"
                .to_owned(),
            Self::Foreign => "move it out of the directory".to_owned(),
            Self::Unreadable => "check its permissions and the disk".to_owned(),
        }
    }
}

/// One problem in one file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finding {
    pub kind: FindingKind,
    pub path: PathBuf,
    /// Position in the file at which the fault begins, in bytes.
    pub pos: Option<u64>,
    /// The offsets that are affected: the first one, and the one after the last if it is known.
    pub offsets: Option<(i64, Option<i64>)>,
    /// The fault in words.
    pub fault: String,
}

impl Finding {
    pub fn new(kind: FindingKind, path: impl Into<PathBuf>, fault: impl ToString) -> Finding {
        Finding { kind, path: path.into(), pos: None, offsets: None, fault: fault.to_string() }
    }

    #[must_use]
    pub fn at(mut self, pos: u64) -> Finding {
        self.pos = Some(pos);
        self
    }

    #[must_use]
    pub fn offsets(mut self, first: i64, next: Option<i64>) -> Finding {
        self.offsets = Some((first, next));
        self
    }
}

/// Receives the findings and the progress of a check.
pub trait Reporter {
    fn finding(&mut self, finding: Finding);
    /// Reports something unusual but valid.
    fn note(&mut self, path: &std::path::Path, text: String);
    /// Reports how many bytes of logs were read since the last call.
    fn progress(&mut self, bytes: u64);
}
