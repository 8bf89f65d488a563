//! The parts of a shard that every handler of a request may use.

use super::connections::Connections;
use super::context::Context;
use super::event_loop::ids::ConnId;
use super::guard::Guard;
use super::partitions::Partitions;
use crate::io::Io;
use crate::metadata::rights::Rights;

/// The [`Context`] together with the parts that request handlers work with.
pub(super) struct ShardRefs<'a, I: Io> {
    pub cx: Context<'a, I>,
    pub connections: &'a mut Connections,
    pub partitions: &'a mut Partitions,
    pub guard: &'a mut Guard,
}

impl<I: Io> ShardRefs<'_, I> {
    /// The rights of a connection under the current rules.
    #[inline]
    pub fn rights(&mut self, conn: ConnId) -> Rights {
        self.guard.rights(conn, self.connections.identity(conn))
    }
}
