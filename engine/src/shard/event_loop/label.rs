//! The label of an operation names the part that awaits it. It is packed into the operation's tag
//! (io_uring's `user_data`), and routes the completion.

use super::ids::ConnId;
use crate::io::Tag;
use crate::log::LocalTag;

/// A listening socket. It determines the protocol of the connections that it accepts.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(in crate::shard) enum Listener {
    Native,
    /// The number is its position in `--kafka`.
    Kafka(u8),
}

impl Listener {
    /// The position in lists of all listeners, which begin with the native one.
    pub fn index(self) -> usize {
        match self {
            Listener::Native => 0,
            Listener::Kafka(at) => usize::from(at) + 1,
        }
    }

    pub fn at(index: usize) -> Listener {
        index.checked_sub(1).map_or(Listener::Native, |at| Listener::Kafka(at as u8))
    }
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(in crate::shard) enum Label {
    /// The completion is dropped.
    Ignore,
    Accept(Listener),
    /// The timeout after a failed accept.
    AcceptAgain(Listener),
    Receive(ConnId),
    Send(ConnId),
    /// An operation of a partition's log; `local` is the log's own tag for it.
    Log {
        slot: u32,
        local: LocalTag,
    },
    /// A read or open of a fetch or a search.
    Fetch(u32),
    /// A cold read of a fetch, charged to the cold-read budget.
    DiskRead {
        drive: u16,
        task: u32,
    },
    /// The load of a file range into a cache, by its number among those in flight.
    Load(u32),
    /// A `syncfs` of the drive with this number.
    SyncFs(u16),
    /// A write-back that precedes the flushes of that drive.
    WriteBack(u16),
    /// A `syncfs` for the logs that a shutdown closes.
    StopSyncFs,
    /// A read or open for an internal request.
    InternalRead,
    /// A commit of the journal with this index.
    JournalCommit(u16),
    /// An operation on the files of the journal with this index.
    JournalFile(u16),
}

const KIND_SHIFT: u32 = 56;
const SLOT_SHIFT: u32 = 32;
const SLOT_MASK: u64 = (1 << (KIND_SHIFT - SLOT_SHIFT)) - 1;

impl Label {
    pub fn to_tag(self) -> Tag {
        let (kind, rest) = match self {
            Label::Ignore => (0u64, 0u64),
            Label::Accept(listener) => (1, listener.index() as u64),
            Label::AcceptAgain(listener) => (2, listener.index() as u64),
            Label::Receive(id) => (3, u64::from(id.to_bits())),
            Label::Send(id) => (4, u64::from(id.to_bits())),
            Label::Log { slot, local } => {
                assert!(u64::from(slot) <= SLOT_MASK, "partition slot {slot} beyond its bits");
                (5, u64::from(slot) << SLOT_SHIFT | u64::from(local.0))
            }
            Label::Fetch(id) => (6, u64::from(id)),
            Label::DiskRead { drive, task } => {
                (7, u64::from(drive) << SLOT_SHIFT | u64::from(task))
            }
            Label::Load(number) => (8, u64::from(number)),
            Label::SyncFs(drive) => (9, u64::from(drive)),
            Label::InternalRead => (10, 0),
            Label::JournalCommit(index) => (11, u64::from(index)),
            Label::JournalFile(index) => (12, u64::from(index)),
            Label::StopSyncFs => (13, 0),
            Label::WriteBack(drive) => (14, u64::from(drive)),
        };
        Tag(kind << KIND_SHIFT | rest)
    }

    pub fn of(tag: Tag) -> Label {
        let low = tag.0 as u32;
        match tag.0 >> KIND_SHIFT {
            0 => Label::Ignore,
            1 => Label::Accept(Listener::at(low as usize)),
            2 => Label::AcceptAgain(Listener::at(low as usize)),
            3 => Label::Receive(ConnId::from_bits(low)),
            4 => Label::Send(ConnId::from_bits(low)),
            5 => {
                Label::Log { slot: (tag.0 >> SLOT_SHIFT & SLOT_MASK) as u32, local: LocalTag(low) }
            }
            6 => Label::Fetch(low),
            7 => Label::DiskRead { drive: (tag.0 >> SLOT_SHIFT) as u16, task: low },
            8 => Label::Load(low),
            9 => Label::SyncFs(low as u16),
            10 => Label::InternalRead,
            11 => Label::JournalCommit(low as u16),
            12 => Label::JournalFile(low as u16),
            13 => Label::StopSyncFs,
            14 => Label::WriteBack(low as u16),
            kind => unreachable!("no op of a shard has kind {kind}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_survive_the_tag() {
        let id = ConnId::new(9, 3);
        for label in [
            Label::Ignore,
            Label::Accept(Listener::Native),
            Label::AcceptAgain(Listener::Kafka(3)),
            Label::Receive(id),
            Label::Send(id),
            Label::Log { slot: SLOT_MASK as u32, local: LocalTag(u32::MAX) },
            Label::Fetch(u32::MAX),
            Label::DiskRead { drive: u16::MAX, task: u32::MAX },
            Label::Load(u32::MAX),
            Label::SyncFs(3),
            Label::WriteBack(2),
            Label::InternalRead,
            Label::JournalCommit(u16::MAX),
            Label::JournalFile(1),
        ] {
            assert_eq!(Label::of(label.to_tag()), label);
        }
    }
}
