//! The state of one segment's `.log` file: its descriptor, and whether its name is durable.

use crate::io::FileId;
use crate::log::shared_file::SharedFile;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// The next plan creates the file.
    Missing,
    /// A stray file has the segment's name, and must be renamed first.
    Obstructed,
    /// The open, or the rename of a stray file, is in flight.
    Creating,
    /// The rename of a preallocated file is in flight.
    Renaming,
    Open(SharedFile),
    /// The file exists, and is opened on demand.
    Closed,
}

/// The `.log` file of a segment.
#[derive(Debug)]
pub(in crate::log) struct LogFile {
    stage: Stage,
    /// The directory entry is durable: the directory was synced after the file got its name.
    is_name_durable: bool,
    /// The directory's `fsync` is in flight.
    is_syncing_dir: bool,
    /// The LRU clock at the last lookup.
    last_use: u64,
}

impl LogFile {
    /// Creates the state of a file that is open, closed, or still to be created.
    pub fn new(file: Option<FileId>, is_missing: bool) -> LogFile {
        let stage = match file {
            Some(file) => Stage::Open(SharedFile::new(file)),
            None if is_missing => Stage::Missing,
            None => Stage::Closed,
        };
        LogFile { stage, is_name_durable: !is_missing, is_syncing_dir: false, last_use: 0 }
    }

    #[inline]
    pub fn held(&self) -> Option<&SharedFile> {
        match &self.stage {
            Stage::Open(file) => Some(file),
            _ => None,
        }
    }

    #[inline]
    pub fn id(&self) -> Option<FileId> {
        self.held().map(SharedFile::id)
    }

    pub fn is_direct(&self) -> bool {
        self.held().is_some_and(SharedFile::is_direct)
    }

    #[inline]
    pub fn is_name_durable(&self) -> bool {
        self.is_name_durable
    }

    /// Returns true while the preallocated file may still have its old name.
    pub fn is_being_renamed(&self) -> bool {
        self.stage == Stage::Renaming
    }

    /// Returns true if no open, rename or directory sync is in flight for the file.
    pub fn is_idle(&self) -> bool {
        let LogFile { stage, is_syncing_dir, is_name_durable: _, last_use: _ } = self;
        !is_syncing_dir && !matches!(stage, Stage::Creating | Stage::Renaming)
    }

    pub(super) fn stage(&self) -> &Stage {
        &self.stage
    }

    pub(super) fn set_stage(&mut self, stage: Stage) {
        self.stage = stage;
    }

    /// Takes the descriptor out if the file is open, and leaves the file closed.
    pub(super) fn take(&mut self) -> Option<SharedFile> {
        let file = self.held()?.clone();
        self.stage = Stage::Closed;
        Some(file)
    }

    pub(super) fn needs_dir_sync(&self) -> bool {
        !self.is_name_durable && !self.is_syncing_dir
    }

    pub(super) fn set_syncing_dir(&mut self, is_in_flight: bool) {
        self.is_syncing_dir = is_in_flight;
    }

    pub(super) fn set_name_durable(&mut self, is_durable: bool) {
        self.is_name_durable = is_durable;
    }

    pub(super) fn last_use(&self) -> u64 {
        self.last_use
    }

    pub(super) fn touch(&mut self, clock: u64) {
        self.last_use = clock;
    }
}
