//! "End offset for epoch" (api 13), with which a consumer detects log truncation.

use super::api::{Api, Message, Request};
use super::cursor::{Reader, WireError, Writer};
use super::field::Field;
use crate::types::Handle;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct EpochEndRequest {
    pub handle: Handle,
    pub epoch: i32,
}

/// Both fields are -1 if the requested epoch is newer than any in the log.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct EpochEndResponse {
    /// The requested epoch or, if the log does not have it, the greatest one before it.
    pub epoch: i32,
    /// The offset after the last record of that epoch.
    pub end: i64,
}

impl<'a> Message<'a> for EpochEndRequest {
    message!("end offset for epoch request" { handle: "handle", epoch: "leader epoch" });
}

impl<'a> Request<'a> for EpochEndRequest {
    const API: Api = Api::EpochEnd;
    type Response<'r> = EpochEndResponse;
}

impl<'a> Message<'a> for EpochEndResponse {
    message!("end offset for epoch response" { epoch: "leader epoch", end: "end offset" });
}
