//! "End offset for epoch" (api 13), with which a consumer detects log truncation.

use super::api::{Api, Message, Request};
use super::cursor::{Reader, WireError, Writer};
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
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let request = EpochEndRequest {
            handle: Handle(reader.u32("handle")?),
            epoch: reader.i32("leader epoch")?,
        };
        reader.end("end offset for epoch request")?;
        Ok(request)
    }

    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        let mut writer = Writer::new(out);
        writer.u32(self.handle.0);
        writer.i32(self.epoch);
        Ok(())
    }
}

impl<'a> Request<'a> for EpochEndRequest {
    const API: Api = Api::EpochEnd;
    type Response<'r> = EpochEndResponse;
}

impl<'a> Message<'a> for EpochEndResponse {
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let response =
            EpochEndResponse { epoch: reader.i32("leader epoch")?, end: reader.i64("end offset")? };
        reader.end("end offset for epoch response")?;
        Ok(response)
    }

    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        let mut writer = Writer::new(out);
        writer.i32(self.epoch);
        writer.i64(self.end);
        Ok(())
    }
}
