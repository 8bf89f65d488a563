//! The list of operations that a log wants done. Each has a tag, by which its completion finds the
//! part that asked for it.

use crate::io::Op;

const KIND_SHIFT: u32 = 28;
const ID_MASK: u32 = (1 << KIND_SHIFT) - 1;

/// A partition's own name for an operation under way.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash)]
pub struct LocalTag(pub u32);

/// The purpose of an operation. The number is that of a write or of a segment, modulo 2^28.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum Task {
    Write(u32),
    Flush(u32),
    Create(u32),
    Name(u32),
    Seal,
    TakeBack,
    Close,
    /// Asks for the age of a segment's file.
    Age,
    Remove,
    /// Writes the file of leader epochs.
    Epochs,
    /// Writes the list of damage.
    DamageList,
    /// Prepares space behind a segment's records.
    Room(u32),
    /// Cuts a segment's file to its records.
    Cut(u32),
    /// Reads the block of a segment in which the next direct write begins.
    FirstBlock(u32),
    /// Prepares the next segment's file.
    NextFile,
    /// Makes a false index anew.
    Reindex,
    /// Starts the write-back of a range. It is only a hint, so its result does not matter.
    WriteBack,
}

impl Task {
    pub(super) fn tag(self) -> LocalTag {
        let (kind, id) = match self {
            Task::Write(id) => (0, id),
            Task::Flush(id) => (1, id),
            Task::Create(id) => (2, id),
            Task::Name(id) => (3, id),
            Task::Seal => (4, 0),
            Task::TakeBack => (5, 0),
            Task::Close => (6, 0),
            Task::WriteBack => (6, 1),
            Task::Age => (7, 0),
            Task::Remove => (8, 0),
            Task::Epochs => (9, 0),
            Task::DamageList => (10, 0),
            Task::Room(id) => (11, id),
            Task::Cut(id) => (12, id),
            Task::FirstBlock(id) => (13, id),
            Task::NextFile => (14, 0),
            Task::Reindex => (15, 0),
        };
        LocalTag(kind << KIND_SHIFT | id & ID_MASK)
    }

    /// # Panics
    /// For a tag that no partition gave out.
    pub(super) fn of(tag: LocalTag) -> Task {
        let id = tag.0 & ID_MASK;
        match tag.0 >> KIND_SHIFT {
            0 => Task::Write(id),
            1 => Task::Flush(id),
            2 => Task::Create(id),
            3 => Task::Name(id),
            4 => Task::Seal,
            5 => Task::TakeBack,
            6 if id == 0 => Task::Close,
            6 => Task::WriteBack,
            7 => Task::Age,
            8 => Task::Remove,
            9 => Task::Epochs,
            10 => Task::DamageList,
            11 => Task::Room(id),
            12 => Task::Cut(id),
            13 => Task::FirstBlock(id),
            14 => Task::NextFile,
            15 => Task::Reindex,
            kind => panic!("no task of kind {kind}"),
        }
    }

    /// Says whether `id` stands for `number`, which is counted without a bound.
    pub(super) fn is(id: u32, number: u32) -> bool {
        number & ID_MASK == id
    }
}

/// The operations of one turn, in the order in which they were wanted.
#[derive(Debug, Default)]
pub struct OpSink {
    ops: Vec<(LocalTag, Op)>,
}

impl OpSink {
    pub fn new() -> OpSink {
        OpSink::default()
    }

    pub(super) fn push(&mut self, task: Task, op: Op) {
        self.ops.push((task.tag(), op));
    }

    pub fn drain(&mut self) -> impl Iterator<Item = (LocalTag, Op)> + '_ {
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
        for task in [Task::Write(7), Task::Flush(ID_MASK), Task::Create(0), Task::Name(1)] {
            assert_eq!(Task::of(task.tag()), task);
        }
        assert_eq!(Task::of(Task::Write(ID_MASK + 1 + 5).tag()), Task::Write(5));
        assert!(Task::is(5, ID_MASK + 1 + 5));
    }
}
