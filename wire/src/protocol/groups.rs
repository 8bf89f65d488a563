//! "Groups" (api 17), which tunnels Kafka frames, so that clients of both protocols can share a
//! consumer group.

use super::api::{Api, Message, Request};
use super::cursor::WireError;

/// A Kafka group request or response, including its length prefix.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct GroupsFrame<'a>(pub &'a [u8]);

impl<'a> Message<'a> for GroupsFrame<'a> {
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        Ok(GroupsFrame(body))
    }

    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        out.extend_from_slice(self.0);
        Ok(())
    }
}

impl<'a> Request<'a> for GroupsFrame<'a> {
    const API: Api = Api::Groups;
    type Response<'r> = GroupsFrame<'r>;
}
