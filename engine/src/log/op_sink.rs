//! The operations that a log wants submitted. A tag routes each completion back to its part.

use super::shared_file::SharedFile;
use crate::io::Op;
use crate::policy::bandwidth::Transfers;

const KIND_SHIFT: u32 = 28;
const ID_MASK: u32 = (1 << KIND_SHIFT) - 1;

/// Identifies an operation in flight within its partition.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash)]
pub struct LocalTag(pub u32);

impl LocalTag {
    #[inline]
    pub(crate) fn writes_records(self) -> bool {
        matches!(Task::of(self), Task::Write(_))
    }
}

/// The purpose of an operation. The payload is a write or segment number, modulo 2^28.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum Task {
    Write(u32),
    Flush(u32),
    Create(u32),
    SyncDir(u32),
    Seal,
    Rollback,
    Close,
    /// Reads a segment's modification time.
    Stat,
    Remove,
    /// Writes the leader-epoch checkpoint.
    Epochs,
    DamageList,
    /// Preallocates space in a segment.
    Preallocate(u32),
    /// Truncates a segment's file to its records.
    Truncate(u32),
    /// Reads the partial block in which the next `O_DIRECT` write starts.
    FirstBlock(u32),
    /// Preallocates the next segment's file.
    NextFile,
    Reindex,
    /// Starts write-back with `sync_file_range`. This is only a hint, so the result is ignored.
    WriteBack,
}

impl Task {
    pub(super) fn tag(self) -> LocalTag {
        let (kind, id) = match self {
            Task::Write(id) => (0, id),
            Task::Flush(id) => (1, id),
            Task::Create(id) => (2, id),
            Task::SyncDir(id) => (3, id),
            Task::Seal => (4, 0),
            Task::Rollback => (5, 0),
            Task::Close => (6, 0),
            Task::WriteBack => (6, 1),
            Task::Stat => (7, 0),
            Task::Remove => (8, 0),
            Task::Epochs => (9, 0),
            Task::DamageList => (10, 0),
            Task::Preallocate(id) => (11, id),
            Task::Truncate(id) => (12, id),
            Task::FirstBlock(id) => (13, id),
            Task::NextFile => (14, 0),
            Task::Reindex => (15, 0),
        };
        LocalTag(kind << KIND_SHIFT | id & ID_MASK)
    }

    /// # Panics
    /// If no partition has issued the tag.
    pub(super) fn of(tag: LocalTag) -> Task {
        let id = tag.0 & ID_MASK;
        match tag.0 >> KIND_SHIFT {
            0 => Task::Write(id),
            1 => Task::Flush(id),
            2 => Task::Create(id),
            3 => Task::SyncDir(id),
            4 => Task::Seal,
            5 => Task::Rollback,
            6 if id == 0 => Task::Close,
            6 => Task::WriteBack,
            7 => Task::Stat,
            8 => Task::Remove,
            9 => Task::Epochs,
            10 => Task::DamageList,
            11 => Task::Preallocate(id),
            12 => Task::Truncate(id),
            13 => Task::FirstBlock(id),
            14 => Task::NextFile,
            15 => Task::Reindex,
            kind => panic!("no task of kind {kind}"),
        }
    }

    /// Returns true if `id` is `number` truncated to the width of a tag.
    pub(super) fn is(id: u32, number: u32) -> bool {
        number & ID_MASK == id
    }
}

/// The operations of one event-loop iteration, in submission order.
#[derive(Debug, Default)]
pub struct OpSink {
    ops: Vec<(LocalTag, Op)>,
    /// The files that `ops` closes although readers still hold them.
    still_read: Vec<SharedFile>,
    /// The work that `ops` gives the drive.
    pub(super) transfers: Transfers,
}

impl OpSink {
    pub fn new() -> OpSink {
        OpSink::default()
    }

    pub(super) fn push(&mut self, task: Task, op: Op) {
        self.ops.push((task.tag(), op));
    }

    /// Closes a file of a closing log, whoever holds it.
    pub(super) fn close(&mut self, file: &SharedFile) {
        self.still_read.extend(file.is_shared().then(|| file.clone()));
        self.push(Task::Close, Op::Close { file: file.id() });
    }

    /// Lets the caller postpone the closes of the files that are still being read.
    pub(crate) fn take_still_read(&mut self) -> Vec<SharedFile> {
        std::mem::take(&mut self.still_read)
    }

    pub(crate) fn take_transfers(&mut self) -> Transfers {
        std::mem::take(&mut self.transfers)
    }

    pub fn drain(&mut self) -> impl Iterator<Item = (LocalTag, Op)> + '_ {
        self.still_read.clear();
        self.ops.drain(..)
    }

    pub fn len(&self) -> usize {
        self.ops.len()
    }

    pub fn is_empty(&self) -> bool {
        self.ops.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tag_comes_back_as_its_task() {
        for task in [Task::Write(7), Task::Flush(ID_MASK), Task::Create(0), Task::SyncDir(1)] {
            assert_eq!(Task::of(task.tag()), task);
        }
        assert_eq!(Task::of(Task::Write(ID_MASK + 1 + 5).tag()), Task::Write(5));
        assert!(Task::is(5, ID_MASK + 1 + 5));
    }
}
