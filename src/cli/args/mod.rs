//! Argument parsers that several commands share.

pub mod time;

use std::path::PathBuf;

/// Parses the path of an existing directory. Anything else is a usage error (exit code 2).
pub fn directory(text: &str) -> Result<PathBuf, String> {
    let path = PathBuf::from(text);
    match std::fs::metadata(&path) {
        Ok(found) if found.is_dir() => Ok(path),
        Ok(_) => Err("it is not a directory".to_owned()),
        Err(error) => Err(error.to_string()),
    }
}

/// Parses a leader epoch, which is 0 or more.
pub fn epoch() -> clap::builder::RangedI64ValueParser<i32> {
    clap::value_parser!(i32).range(0..)
}
