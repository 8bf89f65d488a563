//! The topics of a running server.

mod add_partitions;
pub(crate) mod adoption;
pub(crate) mod groups_link;
mod startup;
pub(crate) mod window;

pub use super::topic_file::{Deleted, Directory, FILE_BYTES_MAX, FILE_NAME, NOWHERE};
pub use super::topic_file::{StoredTopic, TopicFile};
#[doc(hidden)]
pub use crate::compat::server_topics::*;
