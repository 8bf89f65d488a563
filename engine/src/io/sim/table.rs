//! The file table of one simulated engine.

use std::cell::Cell;
use std::path::PathBuf;
use std::rc::Rc;

use super::net::{ConnId, ListenerId};
use super::tree::Inode;
use crate::io::op::{Errno, FileId};

#[derive(Debug)]
pub(super) struct OpenFile {
    pub inode: Inode,
    pub path: PathBuf,
    pub write: bool,
    pub direct: bool,
    /// True if write-back failed while the file was open. The next sync reports that once.
    pub write_error: Cell<bool>,
    /// This file's cursor in the file system's error sequence, for syncfs(2).
    pub error_cursor: Cell<u64>,
}

/// An open file, socket or listener. Ops in flight share it, and keep it open after a `Close`.
#[derive(Debug)]
pub(super) enum Open {
    File(OpenFile),
    Socket(ConnId),
    Listener(ListenerId),
}

impl Open {
    pub fn file(&self) -> Option<&OpenFile> {
        match self {
            Open::File(file) => Some(file),
            _ => None,
        }
    }
}

#[derive(Debug, Default)]
struct Slot {
    generation: u32,
    open: Option<Rc<Open>>,
}

#[derive(Debug, Default)]
pub(super) struct Table(Vec<Slot>);

impl Table {
    pub fn get(&self, id: FileId) -> Result<&Rc<Open>, Errno> {
        let slot = self.0.get(id.slot as usize).filter(|slot| slot.generation == id.generation);
        slot.and_then(|slot| slot.open.as_ref()).ok_or(Errno::EBADF)
    }

    /// Returns EMFILE if `files_max` slots are taken. Call this before creating anything.
    pub fn check_limit(&self, files_max: usize) -> Result<(), Errno> {
        let open = self.0.iter().filter(|slot| slot.open.is_some()).count();
        if open < files_max { Ok(()) } else { Err(Errno(libc::EMFILE)) }
    }

    pub fn insert(&mut self, open: Open) -> FileId {
        let free = self.0.iter().position(|slot| slot.open.is_none());
        let at = free.unwrap_or_else(|| {
            self.0.push(Slot::default());
            self.0.len() - 1
        });
        let slot = &mut self.0[at];
        slot.open = Some(Rc::new(open));
        FileId { slot: at as u32, generation: slot.generation }
    }

    pub fn remove(&mut self, id: FileId) -> Result<Rc<Open>, Errno> {
        self.get(id)?;
        let slot = &mut self.0[id.slot as usize];
        slot.generation += 1;
        Ok(slot.open.take().expect("checked above"))
    }

    pub fn files(&self) -> impl Iterator<Item = &OpenFile> {
        self.0.iter().filter_map(|slot| slot.open.as_ref()?.file())
    }

    pub fn drain(&mut self) -> Vec<Rc<Open>> {
        self.0.drain(..).filter_map(|slot| slot.open).collect()
    }
}
