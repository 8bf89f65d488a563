//! The entry points of recovery: on the thread that will drive the log, or on another.

use std::path::Path;

use super::open::{ActiveFile, recover};
use super::{OpenError, OpenParams, OpenReport, PreviousRun, Visibility};
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::log::partition::{Partition, Recovered};

/// Opens the log in `dir`, and recovers it as far as `params` require. `pool` provides the buffers
/// for the open log's writes.
pub fn open<I: Io>(
    b: &mut BlockingFs<'_, I>,
    dir: &Path,
    params: &OpenParams,
    pool: &Pool,
) -> Result<(Partition, OpenReport), OpenError> {
    open_with_visibility(b, dir, params, Visibility::Written, pool)
}

/// Like [`open`], given which records were visible to readers during the previous run.
pub fn open_with_visibility<I: Io>(
    b: &mut BlockingFs<'_, I>,
    dir: &Path,
    params: &OpenParams,
    visibility: Visibility,
    pool: &Pool,
) -> Result<(Partition, OpenReport), OpenError> {
    open_after(b, dir, params, PreviousRun { visibility, leader: None }, pool)
}

pub(crate) fn open_after<I: Io>(
    b: &mut BlockingFs<'_, I>,
    dir: &Path,
    params: &OpenParams,
    previous: PreviousRun,
    pool: &Pool,
) -> Result<(Partition, OpenReport), OpenError> {
    let (recovered, report) = recover(b, dir, params, previous, ActiveFile::StaysOpen)?;
    Ok((Partition::recovered(recovered, pool.clone()), report))
}

/// A recovered log without open files or buffers, so that it can move to another thread.
pub struct DetachedLog(Recovered);

impl DetachedLog {
    /// Recovers a log as [`open_with_visibility`] does.
    pub fn recover<I: Io>(
        b: &mut BlockingFs<'_, I>,
        dir: &Path,
        params: &OpenParams,
        previous: PreviousRun,
    ) -> Result<(DetachedLog, OpenReport), OpenError> {
        let (recovered, report) = recover(b, dir, params, previous, ActiveFile::IsClosed)?;
        Ok((DetachedLog(recovered), report))
    }

    /// Builds the partition, which reopens its files on demand through its shard's engine.
    pub fn attach(self, pool: &Pool) -> Partition {
        Partition::recovered(self.0, pool.clone())
    }
}
