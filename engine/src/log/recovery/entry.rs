//! The entry points of recovery: on the thread that will drive the log, or on another.

use std::path::Path;

use super::open::{ActiveFile, recover};
use super::{OpenError, OpenParams, OpenReport};
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::log::partition::{Partition, Recovered};

/// Opens the log in `dir`, and recovers it as far as `params` require. `pool` provides the buffers
/// for the open log's writes.
pub fn open<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    params: &OpenParams,
    pool: &Pool,
) -> Result<(Partition, OpenReport), OpenError> {
    let (recovered, report) = recover(fs, dir, params, ActiveFile::StaysOpen)?;
    Ok((Partition::recovered(recovered, pool.clone()), report))
}

/// A recovered log without open files or buffers, so that it can move to another thread.
pub struct DetachedLog(Recovered);

impl DetachedLog {
    /// Recovers a log as [`open`] does.
    pub fn recover<I: Io>(
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        params: &OpenParams,
    ) -> Result<(DetachedLog, OpenReport), OpenError> {
        let (recovered, report) = recover(fs, dir, params, ActiveFile::IsClosed)?;
        Ok((DetachedLog(recovered), report))
    }

    /// Builds the partition, which reopens its files on demand through its shard's engine.
    pub fn attach(self, pool: &Pool) -> Partition {
        Partition::recovered(self.0, pool.clone())
    }
}
