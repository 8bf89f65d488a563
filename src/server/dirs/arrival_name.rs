//! The name of a partition's copy while `ringlog dirs` moves it.

use std::path::{Path, PathBuf};

use uuid::Uuid;

use crate::format::name::{DirState, PartitionDir, marked_dir_name};

/// Tells these directories from a broker's, whose ids are random.
const ARRIVAL_ID: u128 = u128::from_be_bytes(*b"ringlog-arriving");

/// The copy of a partition that awaits its final name.
#[derive(Debug)]
pub(super) struct Arrival {
    pub topic_id: Uuid,
    pub index: u32,
    pub path: PathBuf,
}

impl Arrival {
    /// The name has the topic's id, because a topic's name may be too long for the suffix.
    pub fn new(dir: &Path, topic_id: Uuid, index: u32) -> Arrival {
        let name = marked_dir_name(
            &topic_id.simple().to_string(),
            index as i32,
            ARRIVAL_ID,
            DirState::Future,
        );
        Arrival { topic_id, index, path: dir.join(name) }
    }

    pub fn parse(path: &Path) -> Option<Arrival> {
        let name = PartitionDir::parse(path.file_name()?.to_str()?).ok()?;
        let arrival = Arrival::new(path.parent()?, name.topic.parse().ok()?, name.partition as u32);
        (arrival.path == path).then_some(arrival)
    }
}
