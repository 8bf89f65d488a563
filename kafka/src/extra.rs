//! The frames of the APIs that [`ApiKey`](crate::ApiKey) lacks. That enum is released and
//! exhaustive, so new APIs are variants of [`ExtraApi`].

use crate::api::{ExtraApi, ExtraRequest, ExtraResponse};
use crate::field::{Malformed, Reader};
use crate::frame::{FrameLayout, RawHeader};

/// The part of a request's header that its response depends on.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ExtraHead {
    pub api: ExtraApi,
    pub version: i16,
    pub correlation: i32,
}

#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ParsedExtraRequest {
    pub head: ExtraHead,
    pub client_id: String,
    pub request: ExtraRequest,
}

impl ParsedExtraRequest {
    /// Parses a request frame, including its length prefix. Returns `None` for one of another API.
    /// An error is a message for the log.
    pub fn read(frame: &[u8], items_max: usize) -> Option<Result<ParsedExtraRequest, String>> {
        let mut from = Reader::new(frame, items_max);
        let RawHeader { key, version, correlation, client_id } = RawHeader::read(&mut from).ok()?;
        let api = ExtraApi::from_wire(key)?;
        if !api.versions().contains(&version) {
            return Some(Err(format!(
                "client {client_id:?} asks for version {version} of {api:?}; ringlog has {:?}",
                api.versions()
            )));
        }
        let head = ExtraHead { api, version, correlation };
        let request = head.layout().skip_tags(&mut from);
        Some(match request.and_then(|()| ExtraRequest::read(api, &mut from)) {
            Ok(request) => Ok(ParsedExtraRequest { head, client_id, request }),
            Err(fault) => Err(format!("{api:?} version {version}: {fault}")),
        })
    }
}

impl ExtraHead {
    pub fn new(request: &ExtraRequest, version: i16, correlation: i32) -> ExtraHead {
        ExtraHead { api: request.api(), version, correlation }
    }

    pub fn respond(self, response: &ExtraResponse) -> Vec<u8> {
        self.layout().write(&[&self.correlation], response.body()).bytes
    }

    pub fn request(self, client_id: &str, request: &ExtraRequest) -> Vec<u8> {
        let (key, client_id) = (self.api as i16, client_id.to_owned());
        let body = request.body();
        self.layout().write(&[&key, &self.version, &self.correlation, &client_id], body).bytes
    }

    /// Parses the response frame to this request, including its length prefix.
    pub fn read_response(self, frame: &[u8]) -> Result<ExtraResponse, Malformed> {
        ExtraResponse::read(self.api, &mut self.layout().response_body(frame, self.correlation)?)
    }

    fn layout(self) -> FrameLayout {
        let is_flexible = self.version >= self.api.flexible_from();
        FrameLayout { version: self.version, is_flexible, has_tags: true }
    }
}
