//! An engine's file table: maps a [`FileId`] to its descriptor and counts the ops in flight on it.
//!
//! A closed file keeps its slot until its last op completes. io_uring resolves a fixed file only
//! when it issues the SQE, so reusing the slot earlier could direct an old op to a new file.

use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use crate::io::op::{Errno, FileId, Op, WriteHow};

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) enum FdKind {
    /// Buffered file.
    File,
    /// File opened with O_DIRECT.
    DirectFile,
    Socket,
    Listener,
}

impl FdKind {
    pub fn opened_by(op: &Op) -> FdKind {
        if matches!(op, Op::Open { how, .. } if how.direct) {
            FdKind::DirectFile
        } else {
            FdKind::File
        }
    }

    pub fn is_socket(self) -> bool {
        matches!(self, FdKind::Socket | FdKind::Listener)
    }
}

struct Slot {
    generation: u32,
    open: Option<Open>,
}

struct Open {
    fd: OwnedFd,
    kind: FdKind,
    /// Number of ops in flight on this file.
    held: u32,
    /// `Close` was submitted: new ops get EBADF.
    closed: bool,
}

#[derive(Default)]
pub(crate) struct FileTable {
    slots: Vec<Slot>,
    free: Vec<u32>,
}

impl FileTable {
    pub fn new() -> FileTable {
        FileTable::default()
    }

    pub fn insert(&mut self, fd: OwnedFd, kind: FdKind) -> FileId {
        let open = Some(Open { fd, kind, held: 0, closed: false });
        if let Some(slot) = self.free.pop() {
            let entry = &mut self.slots[slot as usize];
            assert!(entry.open.is_none(), "slot {slot} is free and taken");
            entry.open = open;
            return FileId { slot, generation: entry.generation };
        }
        let slot = u32::try_from(self.slots.len()).expect("fewer files than 2^32");
        self.slots.push(Slot { generation: 0, open });
        FileId { slot, generation: 0 }
    }

    fn find(&self, id: FileId) -> Option<&Open> {
        let slot = self.slots.get(id.slot as usize)?;
        slot.open.as_ref().filter(|open| slot.generation == id.generation && !open.closed)
    }

    /// The descriptor of an open file. EBADF if the id is stale or closed.
    pub fn fd(&self, id: FileId) -> Result<RawFd, Errno> {
        self.find(id).map(|open| open.fd.as_raw_fd()).ok_or(Errno::EBADF)
    }

    pub fn kind(&self, id: FileId) -> Result<FdKind, Errno> {
        self.find(id).map(|open| open.kind).ok_or(Errno::EBADF)
    }

    /// True if a write only copies into the page cache. Direct, RWF_DSYNC and background writes may
    /// wait for the device, so they never run on an engine's own thread.
    pub fn is_buffered_write(&self, id: FileId, how: WriteHow) -> bool {
        how == WriteHow::Plain && self.kind(id) != Ok(FdKind::DirectFile)
    }

    /// The descriptor of a file with an op in flight, even if the file was closed meanwhile.
    pub fn held_fd(&self, id: FileId) -> RawFd {
        let slot = &self.slots[id.slot as usize];
        assert_eq!(slot.generation, id.generation, "a held file keeps its slot");
        slot.open.as_ref().expect("a held file stays open").fd.as_raw_fd()
    }

    /// True if a file with an op in flight was opened with O_DIRECT.
    pub fn is_held_direct(&self, id: FileId) -> bool {
        self.slots[id.slot as usize].open.as_ref().is_some_and(|it| it.kind == FdKind::DirectFile)
    }

    /// The descriptor in a slot, of any generation.
    pub fn raw(&self, slot: u32) -> Option<RawFd> {
        let open = self.slots.get(slot as usize)?.open.as_ref();
        open.map(|open| open.fd.as_raw_fd())
    }

    /// True if the file still occupies its slot, closed or not.
    pub fn is_current(&self, id: FileId) -> bool {
        let slot = self.slots.get(id.slot as usize);
        slot.is_some_and(|slot| slot.generation == id.generation && slot.open.is_some())
    }

    /// Keeps the file open until [`FileTable::release`]. The id must belong to an open file.
    pub fn hold(&mut self, id: FileId) {
        let open = self.slots[id.slot as usize].open.as_mut().expect("hold of a checked id");
        open.held += 1;
    }

    /// Ends one [`FileTable::hold`]. Returns the descriptor after the last op on a closed file.
    pub fn release(&mut self, id: FileId) -> Option<(OwnedFd, FdKind)> {
        let slot = &mut self.slots[id.slot as usize];
        assert_eq!(slot.generation, id.generation, "a held file keeps its slot");
        let open = slot.open.as_mut().expect("a held file stays open");
        assert!(open.held > 0, "release without hold");
        open.held -= 1;
        (open.closed && open.held == 0).then(|| self.take(id.slot))
    }

    /// Closes a file for new ops. Returns the descriptor if no op holds it; otherwise the last
    /// [`FileTable::release`] does.
    pub fn close(&mut self, id: FileId) -> Result<Option<(OwnedFd, FdKind)>, Errno> {
        self.find(id).ok_or(Errno::EBADF)?;
        let open = self.slots[id.slot as usize].open.as_mut().expect("found above");
        open.closed = true;
        Ok((open.held == 0).then(|| self.take(id.slot)))
    }

    fn take(&mut self, slot: u32) -> (OwnedFd, FdKind) {
        let entry = &mut self.slots[slot as usize];
        let open = entry.open.take().expect("taken once");
        entry.generation = entry.generation.wrapping_add(1);
        self.free.push(slot);
        (open.fd, open.kind)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::sys;

    #[test]
    fn a_slot_is_not_reused_before_its_last_op_is_done() {
        let mut files = FileTable::new();
        let first = files.insert(sys::eventfd(true).unwrap(), FdKind::File);
        files.hold(first);
        assert!(files.close(first).unwrap().is_none());
        assert_eq!(files.fd(first), Err(Errno::EBADF));
        assert!(files.close(first).is_err());
        let second = files.insert(sys::eventfd(true).unwrap(), FdKind::File);
        assert_ne!(first.slot, second.slot);
        assert!(files.release(first).is_some());
        let third = files.insert(sys::eventfd(true).unwrap(), FdKind::File);
        assert_eq!(third.slot, first.slot);
        assert_ne!(third.generation, first.generation);
        assert_eq!(files.fd(first), Err(Errno::EBADF));
    }
}
