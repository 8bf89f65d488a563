//! The temporary directories of a run, on the disks under test, and their capacity.

use std::path::{Path, PathBuf};

use ringlog_engine::io::host::mounts::{self, Mount};

use crate::machine::device::free_bytes;
use crate::server::target::{ServerSpec, SplitFlags};
use crate::sys;
use crate::text::at_path;

/// The share of the free space that a run may use. Other programs need some, too.
const FREE_SHARE: f64 = 0.7;
/// Names at least this similar suggest a typo; 1 means equal.
const ALIKE: f64 = 0.8;

/// Runs `body` with a new directory below each of `parents`, and removes these afterwards unless
/// `keep` is set. From here on, a signal such as Ctrl-C stops the run in an orderly way.
pub fn in_scratch_dirs(
    parents: &[PathBuf],
    keep: bool,
    body: impl FnOnce(&[PathBuf]) -> Result<(), String>,
) -> Result<(), String> {
    parents.iter().try_for_each(|parent| check(parent))?;
    sys::catch_stop_signals().map_err(|error| format!("signals: {error}"))?;
    let create = |parent: &PathBuf| {
        if !parent.exists() {
            note!("note       {} did not exist and is created now", parent.display());
        }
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

/// Adds the directories that the flags of single servers name, as one side of `compare` may. A
/// missing one is created whatever its name, as `ringlog serve` does.
pub fn with_data_dirs<'a>(
    parents: &[PathBuf],
    targets: impl Iterator<Item = &'a ServerSpec>,
) -> Result<Vec<PathBuf>, String> {
    let mut all = parents.to_vec();
    for dir in targets.flat_map(|target| SplitFlags::of(&target.flags).data_dirs) {
        std::fs::create_dir_all(dir).map_err(at_path(dir))?;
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

/// Checks that a directory exists or may be created. A missing one is refused if it looks like a
/// typo, because a mistyped mount point would measure the wrong disk.
fn check(dir: &Path) -> Result<(), String> {
    let mut missing = dir;
    while !missing.exists() {
        let above = missing.parent().filter(|above| !above.as_os_str().is_empty());
        match above {
            Some(above) if !above.exists() => missing = above,
            above => return check_name(dir, above.unwrap_or(Path::new(".")), missing),
        }
    }
    if !dir.is_dir() {
        return Err(format!("--dir {}: this is not a directory", dir.display()));
    }
    Ok(())
}

fn check_name(dir: &Path, above: &Path, missing: &Path) -> Result<(), String> {
    let name = missing.file_name().unwrap_or_default().to_string_lossy();
    let refuse =
        |tip: String| Err(format!("--dir {}: there is no such directory; {tip}", dir.display()));
    let beside =
        std::fs::read_dir(above).map_err(|error| format!("{}: {error}", above.display()))?;
    let folders = beside.flatten().filter(|found| found.path().is_dir());
    let alike = folders
        .map(|found| found.file_name().to_string_lossy().into_owned())
        .find(|other| strsim::normalized_damerau_levenshtein(&name, other) >= ALIKE);
    if let Some(alike) = alike {
        return refuse(format!("did you mean {}?", above.join(alike).display()));
    }
    if holds_mounts(&mounts::read(), above) {
        refuse("disks are mounted next to it, so mount yours or create the directory first".into())
    } else {
        Ok(())
    }
}

/// True if disks are mounted directly below a directory, as below `/mnt`.
fn holds_mounts(mounts: &[Mount], above: &Path) -> bool {
    above != Path::new("/") && mounts.iter().any(|mount| mount.point.parent() == Some(above))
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
    fn a_new_directory_is_made_and_a_mistyped_one_is_not() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("fast-disk")).unwrap();
        std::fs::write(dir.path().join("file"), "").unwrap();
        let tried = |name: &str| check(&dir.path().join(name));
        assert_eq!(tried("results"), Ok(()));
        assert_eq!(tried("fast-disk/below"), Ok(()));
        assert!(tried("fsat-disk").unwrap_err().contains("did you mean"));
        assert!(tried("fast-dsk/below").unwrap_err().contains("fast-disk"));
        assert!(tried("file").unwrap_err().contains("not a directory"));
    }

    #[test]
    fn a_directory_beside_mounted_disks_is_asked_about() {
        let mounts = mounts::parse("31 22 8:1 / /mnt/nvme rw - xfs /dev/sda1 rw\n");
        assert!(holds_mounts(&mounts, Path::new("/mnt")));
        assert!(!holds_mounts(&mounts, Path::new("/mnt/nvme")));
        assert!(!holds_mounts(&[], Path::new("/")));
    }

    #[test]
    fn a_run_fits_the_free_space_with_a_rest_for_others() {
        let dir = tempfile::tempdir().unwrap();
        let (free, new) = (sys::free_bytes(dir.path()).unwrap(), dir.path().join("new"));
        assert!((free / 2..free).contains(&usable_space(&[new.clone(), new])));
    }
}
