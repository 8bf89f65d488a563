//! The problems that `verify` reports, each with its effect and the operator's next step.

use std::path::PathBuf;

/// The kinds of findings. Each kind has one effect and one next step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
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
}

impl Kind {
    pub const fn name(self) -> &'static str {
        match self {
            Kind::TornTail => "torn tail",
            Kind::Damage => "damage",
            Kind::Order => "offset order",
            Kind::Records => "records",
            Kind::Index => "offset index",
            Kind::TimeIndex => "time index",
            Kind::TxnIndex => "transaction index",
            Kind::Snapshot => "producer snapshot",
            Kind::Epochs => "leader epochs",
            Kind::Metadata => "partition metadata",
            Kind::Checkpoint => "checkpoint",
            Kind::DamageList => "list of damage",
            Kind::NodeFile => "Kafka's own file",
            Kind::OwnFile => "the server's own file",
            Kind::LogEnd => "log end",
            Kind::Orphan => "orphan",
            Kind::Unfinished => "unfinished compaction",
            Kind::Foreign => "foreign file",
            Kind::Unreadable => "unreadable",
            Kind::Unreplayed => "journal not replayed",
            Kind::JournalDamage => "journal damage",
        }
    }

    pub const fn effect(self) -> &'static str {
        match self {
            Kind::TornTail => {
                "not served; the next start of the server cuts these bytes off the log and keeps \
                 them beside it in a file that `ringlog cuts` lists"
            }
            Kind::Damage => {
                "these offsets are lost: a fetch of them gets an error; the records before and \
                 after them are served"
            }
            Kind::Order => "readers may see an offset twice or out of order",
            Kind::Records => "consumers that read this batch fail on it",
            Kind::Index => {
                "lookups by offset in this segment may miss, or read more than they need"
            }
            Kind::TimeIndex => "lookups by time and retention by time may go wrong here",
            Kind::TxnIndex => "readers of committed records may be shown aborted ones",
            Kind::Snapshot => {
                "not used: the state of idempotent producers is read from an older snapshot and \
                 the log"
            }
            Kind::Epochs => "readers may miss a loss of records; the next start repairs the file",
            Kind::Metadata => {
                "a Kafka broker does not serve this partition; ringlog does, unless the file is \
                 there and damaged"
            }
            Kind::Checkpoint => {
                "the next start rebuilds the file if the logs have all that it says; otherwise \
                 this data directory stays offline, and if it is the first one, the server does \
                 not start"
            }
            Kind::DamageList => "ignored: the next start reads the whole log",
            Kind::NodeFile => "none on the logs; a Kafka node may not start with it",
            Kind::OwnFile => "the server does not start",
            Kind::LogEnd => {
                "records that were flushed or shown to readers are missing from the log"
            }
            Kind::Orphan => "none: the next start removes it",
            Kind::Unfinished => "records may be in two files until the next start",
            Kind::Foreign => "none on the log; a broker may refuse a directory with foreign files",
            Kind::Unreadable => "its contents could not be checked",
            Kind::Unreplayed => {
                "none is lost, but the segments are incomplete, and may have other findings, until \
                 the next start replays the journal"
            }
            Kind::JournalDamage => {
                "the next start replays the valid commits; what only the others had is lost"
            }
        }
    }

    /// The next step in words. `dir` is the directory to use in commands.
    pub fn next_step(self, dir: &str) -> String {
        match self {
            Kind::TornTail => {
                "if a server is running here, it may be writing this batch: run this again; if \
                 not, start the server, then see `ringlog cuts list`"
                    .to_owned()
            }
            Kind::Damage | Kind::Records => {
                "restore the file from a copy, or let consumers skip these offsets".to_owned()
            }
            Kind::Order => {
                "look at the batches with `ringlog dump`; restore the file from a copy".to_owned()
            }
            Kind::Index | Kind::TimeIndex | Kind::TxnIndex | Kind::Snapshot => {
                format!("stop the server and run `ringlog index-rebuild {dir}`")
            }
            Kind::LogEnd => {
                "look for the missing records first: a started server appends at the log's end"
                    .to_owned()
            }
            Kind::Epochs | Kind::Orphan => {
                "none: the server repairs this when it starts after an unclean stop".to_owned()
            }
            Kind::Metadata => {
                "put a valid copy in its place, or remove it: ringlog then writes a new one when \
                 it starts"
                    .to_owned()
            }
            Kind::Checkpoint | Kind::OwnFile => {
                "put a valid copy in its place; if there is none, start the server: its error says \
                 what else to do, and what that costs"
                    .to_owned()
            }
            Kind::NodeFile => {
                "leave it where it is; the other controllers of its cluster have the same metadata"
                    .to_owned()
            }
            Kind::DamageList => "none: the server writes a new one when it starts".to_owned(),
            Kind::Unfinished => "start the server: it finishes or undoes the swap".to_owned(),
            Kind::Unreplayed => {
                "if a server is running here, it is about to write them; if not, start it, and \
                 stop it cleanly before you copy the segments. Never remove the journal"
                    .to_owned()
            }
            Kind::JournalDamage => "check the disk, then start the server".to_owned(),
            Kind::Foreign => "move it out of the directory".to_owned(),
            Kind::Unreadable => "check its permissions and the disk".to_owned(),
        }
    }
}

/// One problem in one file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finding {
    pub kind: Kind,
    pub path: PathBuf,
    /// Position in the file at which the fault begins, in bytes.
    pub pos: Option<u64>,
    /// The offsets that are affected: the first one, and the one after the last if it is known.
    pub offsets: Option<(i64, Option<i64>)>,
    /// The fault in words.
    pub fault: String,
}

impl Finding {
    pub fn new(kind: Kind, path: impl Into<PathBuf>, fault: impl ToString) -> Finding {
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
pub trait Watch {
    fn finding(&mut self, finding: Finding);
    /// Reports something unusual but valid.
    fn note(&mut self, path: &std::path::Path, text: String);
    /// Reports how many bytes of logs were read since the last call.
    fn progress(&mut self, bytes: u64);
}
