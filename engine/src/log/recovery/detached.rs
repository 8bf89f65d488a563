//! Recovery on another thread than the one that will drive the log.

use std::path::Path;

use super::open::{ActiveFile, recover};
use super::{OpenError, OpenParams, OpenReport, Visibility};
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::log::partition::{Partition, Recovered};

/// A recovered log without open files or buffers, so that it can move to another thread.
pub struct DetachedLog(Recovered);

impl DetachedLog {
    /// Recovers a log as [`super::open_with_visibility`] does.
    pub fn recover<I: Io>(
        b: &mut BlockingFs<'_, I>,
        dir: &Path,
        params: &OpenParams,
        visibility: Visibility,
    ) -> Result<(DetachedLog, OpenReport), OpenError> {
        let (recovered, report) = recover(b, dir, params, visibility, ActiveFile::IsClosed)?;
        Ok((DetachedLog(recovered), report))
    }

    /// Builds the partition, which reopens its files on demand through its shard's engine.
    pub fn attach(self, pool: &Pool) -> Partition {
        Partition::recovered(self.0, pool.clone())
    }
}
