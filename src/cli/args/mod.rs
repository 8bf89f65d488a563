//! Argument parsers that several commands share.

pub mod time;

use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use crate::server::config::paths::check_expanded;

/// Parses the path of an existing directory. Anything else is a usage error (exit code 2).
pub fn directory(text: &str) -> Result<PathBuf, String> {
    let path = PathBuf::from(text);
    check_expanded(&path)?;
    match std::fs::metadata(&path) {
        Ok(found) if found.is_dir() => Ok(path),
        Ok(_) => Err("it is not a directory".to_owned()),
        Err(error) => Err(error.to_string()),
    }
}

/// Refuses to create a `--data-dir` whose name looks like a list. `serve` splits its own at commas,
/// so it would never look into that directory.
pub fn refuse_list(dir: &Path) -> Result<(), String> {
    let has_comma = |name: &OsStr| name.as_encoded_bytes().contains(&b',');
    if dir.ancestors().any(|step| step.file_name().is_some_and(has_comma) && !step.exists()) {
        return Err(format!(
            "--data-dir {dir:?} looks like a list, but would be one new directory. Give `user` and \
             `acl` only the first data directory, and repeat the flag for a restore"
        ));
    }
    Ok(())
}

/// Parses a leader epoch, which is 0 or more.
pub fn epoch() -> clap::builder::RangedI64ValueParser<i32> {
    clap::value_parser!(i32).range(0..)
}
