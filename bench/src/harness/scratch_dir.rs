//! The temporary directories of a run, on the disks under test, and their capacity.

use std::path::{Path, PathBuf};

use crate::machine::device::free_bytes;
use crate::server::target::{ServerSpec, SplitFlags};
use crate::sys;
use crate::text::at_path;

/// The share of the free space that a run may use. Other programs need some, too.
const FREE_SHARE: f64 = 0.7;

/// Runs `body` with a new directory below each of `parents`, and removes these afterwards unless
/// `keep` is set. From here on, a signal such as Ctrl-C stops the run in an orderly way.
pub fn in_scratch_dirs<T>(
    parents: &[PathBuf],
    keep: bool,
    body: impl FnOnce(&[PathBuf]) -> Result<T, String>,
) -> Result<T, String> {
    sys::catch_stop_signals().map_err(|error| format!("signals: {error}"))?;
    let create = |parent: &PathBuf| {
        // Only the default directory may be missing here.
        std::fs::create_dir_all(parent).map_err(at_path(parent))?;
        let scratch = tempfile::Builder::new().prefix("ringlog-bench-").tempdir_in(parent);
        scratch.map_err(at_path(parent))
    };
    let all = or_default(parents).iter().map(create).collect::<Result<Vec<_>, _>>()?;
    let paths: Vec<PathBuf> = all.iter().map(|scratch| scratch.path().into()).collect();
    let outcome = body(&paths);
    for (scratch, path) in all.into_iter().zip(&paths) {
        if keep {
            note!("kept: {}", scratch.keep().display())
        } else {
            scratch.close().map_err(at_path(path))?
        }
    }
    outcome
}

/// Checks the directories, and adds those that the flags of single servers name, as one side of
/// `compare` may.
pub fn with_data_dirs<'a>(
    parents: &[PathBuf],
    targets: impl Iterator<Item = &'a ServerSpec>,
) -> Result<Vec<PathBuf>, String> {
    parents.iter().try_for_each(|parent| check(parent))?;
    let mut all = parents.to_vec();
    for dir in targets.flat_map(|target| SplitFlags::of(&target.flags).data_dirs) {
        check(dir)?;
        all = or_default(&all);
        if !all.iter().any(|known| known == dir) {
            all.push(dir.into());
        }
    }
    Ok(all)
}

/// The default is in the build's target directory, or else the current directory.
fn or_default(parents: &[PathBuf]) -> Vec<PathBuf> {
    let exe = std::env::current_exe().unwrap_or_default();
    let target = exe.ancestors().find(|dir| dir.file_name().is_some_and(|name| name == "target"));
    let default = target.map_or_else(|| PathBuf::from("."), |target| target.join("bench-data"));
    if parents.is_empty() { vec![default] } else { parents.to_vec() }
}

/// A missing directory is refused, because a mistyped or unmounted one would measure and wear
/// another drive.
fn check(dir: &Path) -> Result<(), String> {
    let why = match dir.metadata() {
        Ok(found) if found.is_dir() => return Ok(()),
        Ok(_) => "this is not a directory".into(),
        Err(error) => format!("{error}; check its name, and mount the drive or create it first"),
    };
    Err(format!("--dir {}: {why}", dir.display()))
}

/// The space that a run may use below `parents`, which need not exist yet.
pub fn usable_space(parents: &[PathBuf]) -> u64 {
    let existing = |dir: PathBuf| {
        std::path::absolute(dir).ok()?.ancestors().find(|it| it.exists()).map(PathBuf::from)
    };
    let dirs: Vec<PathBuf> = or_default(parents).into_iter().filter_map(existing).collect();
    (free_bytes(&dirs) as f64 * FREE_SHARE) as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_fits_the_free_space_with_a_rest_for_others() {
        let dir = tempfile::tempdir().unwrap();
        let (free, new) = (sys::free_bytes(dir.path()).unwrap(), dir.path().join("new"));
        assert!((free / 2..free).contains(&usable_space(&[new.clone(), new])));
    }
}
