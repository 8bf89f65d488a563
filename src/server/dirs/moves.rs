//! Keeps a partition's checkpoint rows with it while an operator moves or restores its directory.
//!
//! The rows are in the data directory, not in the partition. Without its log start offset, a
//! partition would serve deleted records; without its recovery point, recovery would cut damage as
//! a torn tail.

use std::collections::HashMap;

use super::DataDirs;
use crate::server::topic_file::TopicFile;

/// A partition that is not in the directory that the topic file lists for it.
struct MovedPartition {
    topic: String,
    index: u32,
    /// The number of the listed directory.
    from: u16,
    to: usize,
}

impl DataDirs {
    /// Copies the rows of moved partitions to their new directories. The old ones keep them for one
    /// more run, so a crash cannot lose them. A partition stays offline while its rows are.
    pub(super) fn follow_moves(&mut self, file: &TopicFile) {
        for MovedPartition { topic, index, from, to } in self.find_moves(file) {
            let source = self.online_by_number(from).and_then(|from| self.online(from));
            let record = source.map(|source| source.record_of(&topic, index));
            let Some(dir) = self.dirs[to].online_mut() else { continue };
            if let (None, Some(source)) = (&record, file.directory(from)) {
                let (path, source) = (dir.log_dir(&topic, index), source.path.display());
                let why = format!(
                    "{} was moved from {source}, which is not online. That directory has its log \
                     start offset, and after a crash its last acked records: start with it once, \
                     or give both up with `ringlog dirs remove {source}`",
                    path.display()
                );
                self.placement.entry(topic.clone()).or_default().remove(&index);
                self.stranded.insert((topic, index), (to, why));
                continue;
            }
            if file.deleted.iter().any(|deleted| deleted.name == topic) {
                dir.drop_rows(&topic, index);
            }
            dir.take_over(&topic, index, record.unwrap_or_default());
            self.moves.insert((topic, index), from);
        }
    }

    /// The number of the directory that held a partition in the last run.
    pub(super) fn previous_place(&self, topic: &str, index: u32) -> Option<u16> {
        let moved_from = self.moves.get(&(topic.to_owned(), index)).copied();
        moved_from.or_else(|| self.number(self.place(topic, index)?))
    }

    fn find_moves(&self, file: &TopicFile) -> Vec<MovedPartition> {
        let mut moves = Vec::new();
        for topic in &file.topics {
            for (&index, &to) in self.placement.get(&topic.name).into_iter().flatten() {
                let listed = file.listed_number(topic, index);
                let Some(from) = listed.filter(|from| Some(*from) != self.number(to)) else {
                    continue;
                };
                // A directory that has lost its `meta.properties` gets a new number.
                let at_path = file.directory_at(&self.dirs[to].path).map(|dir| dir.number);
                if at_path != listed || self.online_by_number(from).is_some() {
                    moves.push(MovedPartition { topic: topic.name.clone(), index, from, to });
                }
            }
        }
        moves
    }

    /// Drops the rows of partitions that a directory neither holds nor held in the last run.
    pub(super) fn drop_stale_rows(&mut self, file: &TopicFile) {
        // An unfinished topic has no rows yet, but a deleted one of its name may have left some.
        let finished = file.topics.iter().filter(|topic| !topic.making);
        let by_name: HashMap<&str, _> = finished.map(|topic| (&*topic.name, topic)).collect();
        for (at, dir) in self.dirs.iter_mut().enumerate() {
            let number = dir.number;
            let Some(loaded) = dir.online_mut() else { continue };
            loaded.retain_rows(|topic, index| {
                let place = self.placement.get(topic).and_then(|places| places.get(&index));
                let listed = by_name.get(topic).and_then(|one| file.listed_number(one, index));
                place == Some(&at) || listed == number
            });
        }
    }
}
