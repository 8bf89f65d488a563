//! Finds the data directories that have a copy of the users and ACLs. Any of them may become the
//! first one, so a copy that misses a change could undo it.

use std::fs;
use std::path::{Path, PathBuf};

use crate::format::identity::{MetaProperties, render_uuid};
use crate::log::datadir::{META, UNFINISHED_MARKER};
use crate::server::copies::FileCopy;
use crate::server::topic_file::{self, Directory, TopicFile};

pub(super) struct Drives {
    /// The directory of the file, and then the others that get a copy.
    pub present: Vec<PathBuf>,
    /// The server's other directories, which have failed or are not mounted.
    pub absent: Vec<PathBuf>,
}

impl Drives {
    pub fn new(present: Vec<PathBuf>) -> Drives {
        let ids = Vec::from_iter(present.iter().filter_map(|dir| id_in(dir)));
        let absent = listed(&present[0]).into_iter().filter(|dir| !ids.contains(&dir.id));
        Drives { absent: absent.map(|dir| dir.path).collect(), present }
    }

    /// Looks for the other directories of a stopped server where it has last used them.
    pub fn find(first: &Path) -> Drives {
        let is_there = |dir: &Directory| id_in(&dir.path).as_ref() == Some(&dir.id);
        let is_first = |path: &PathBuf| path.canonicalize().ok() == first.canonicalize().ok();
        let found = listed(first).into_iter().filter(is_there).map(|dir| dir.path);
        let (own, others): (Vec<_>, Vec<_>) = found.partition(is_first);
        // A backup of the first directory lists the paths of the live server.
        let others = others.into_iter().filter(|_| !own.is_empty());
        Drives::new([first.to_path_buf()].into_iter().chain(others).collect())
    }
}

/// Returns true if a standby or a restore will replace the file in `dir`.
pub(crate) fn is_being_filled(dir: &Path) -> bool {
    dir.join(UNFINISHED_MARKER).exists()
}

/// Returns true if `dir` is one of a server's directories, but has never been its first.
pub(crate) fn is_later_dir(dir: &Path) -> bool {
    !dir.join(topic_file::FILE_NAME).exists()
        && FileCopy::load(dir, topic_file::FILE_NAME).is_some_and(|copy| !copy.is_beside_original)
}

fn listed(first: &Path) -> Vec<Directory> {
    let original = fs::read(first.join(topic_file::FILE_NAME)).unwrap_or_default();
    let copied = || TopicFile::parse(&FileCopy::load(first, topic_file::FILE_NAME)?.content).ok();
    TopicFile::parse(&original).ok().or_else(copied).map_or(Vec::new(), |file| file.directories)
}

fn id_in(dir: &Path) -> Option<String> {
    MetaProperties::parse(&fs::read(dir.join(META)).ok()?).ok()?.directory_id.map(render_uuid)
}
