//! Groups the data directories by their drive, and gives each drive its I/O budget.

use std::collections::BTreeMap;

use crate::io::drive_budget::{DriveBudget, QUANTUM_BYTES};
use crate::io::probe::DirFacts;
use crate::shard::DriveSetup;

/// A volume of LVM or md counts as a drive, and so does a file system without a block device.
pub(crate) fn group(dirs: &[DirFacts], shards: u16) -> Vec<DriveSetup> {
    let mut drives: BTreeMap<&str, Vec<_>> = BTreeMap::new();
    for dir in dirs {
        let name = dir.device.as_ref().map_or(&dir.source, |device| &device.name);
        drives.entry(name).or_default().push(dir.path.clone());
    }
    let floor = QUANTUM_BYTES * u64::from(shards).div_ceil(drives.len().max(1) as u64);
    drives.into_values().map(|dirs| DriveSetup { dirs, budget: DriveBudget::new(floor) }).collect()
}
