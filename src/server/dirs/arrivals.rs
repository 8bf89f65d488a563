//! Completes or undoes the moves that an interrupted `ringlog dirs` has left.
//!
//! A move copies its partition to a `-future` directory, which has that name only once it is whole.
//! Then the topic file lists the new place, the source is removed, and the copy gets its final
//! name. So a source that still exists wins, and no start ever deletes one.

use std::collections::HashMap;

use super::DirResult;
use super::loaded_dir::LoadedDir;
use crate::format::identity::render_uuid;
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::server::topic_file::{TopicFile, topic_id};

pub(super) fn settle<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dirs: &mut [&mut LoadedDir],
    file: &TopicFile,
) -> DirResult {
    let by_id: HashMap<_, _> = file.topics.iter().map(|it| (topic_id(&it.id), it)).collect();
    for at in 0..dirs.len() {
        if !dirs[at].has_arrivals() {
            continue;
        }
        let id = render_uuid(dirs[at].id());
        let number = file.directories.iter().find(|dir| dir.id == id).map(|dir| dir.number);
        for arrival in dirs[at].take_arrivals() {
            let index = arrival.index;
            let topic = by_id.get(&arrival.topic_id).filter(|topic| {
                number.is_some()
                    && file.listed_number(topic, index) == number
                    && !dirs.iter().any(|dir| dir.holds(&topic.name, arrival.topic_id, index))
            });
            dirs[at].end_arrival(fs, arrival, topic.map(|topic| topic.name.as_str()))?;
        }
        dirs[at].sync(fs)?;
    }
    Ok(())
}
