//! Groups the data directories by their drive, and gives each drive its I/O budget.

use std::collections::BTreeMap;

use crate::io::drive_budget::{DriveBudget, QUANTUM_BYTES};
use crate::io::probe::DirFacts;
use crate::log::datadir::META;
use crate::shard::{DriveSetup, SharedSync};

/// A volume of LVM or md counts as a drive, and so does a file system without a block device.
pub(crate) fn group(dirs: &[DirFacts], shards: u16, tries_syncfs: bool) -> Vec<DriveSetup> {
    let mut drives: BTreeMap<&str, Vec<_>> = BTreeMap::new();
    for dir in dirs {
        let name = dir.device.as_ref().map_or(&dir.source, |device| &device.name);
        drives.entry(name).or_default().push(dir);
    }
    let floor = QUANTUM_BYTES * u64::from(shards).div_ceil(drives.len().max(1) as u64);
    let setup = |dirs: Vec<&DirFacts>| {
        let is_one_file_system = dirs.iter().all(|dir| dir.source == dirs[0].source);
        let paths = dirs.iter().map(|dir| dir.path.clone()).collect();
        let syncfs_by = (tries_syncfs && is_one_file_system).then(|| dirs[0].path.join(META));
        let is_cheaper = syncfs_by.is_some() && dirs[0].has_journal != Some(true);
        DriveSetup {
            syncfs_by,
            shared_sync: if is_cheaper { SharedSync::Syncfs } else { SharedSync::Fdatasyncs },
            ..DriveSetup::new(paths, DriveBudget::new(floor))
        }
    };
    drives.into_values().map(setup).collect()
}
