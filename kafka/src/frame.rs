//! Whole frames: length prefix, header, and request or response body.

use crate::api::{ApiKey, Request, Response};
use crate::field::{EncodedFrame, Field, ITEMS_MAX, Malformed, Reader, Writer};

/// The initial capacity of a frame's buffer. Most responses fit.
const INITIAL_CAPACITY: usize = 128;

/// The part of a request's header that its response depends on.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct RequestHead {
    pub api: ApiKey,
    pub version: i16,
    pub correlation: i32,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParsedRequest {
    pub head: RequestHead,
    pub client_id: String,
    pub request: Request,
}

/// Why a request frame cannot be served.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnservedRequest {
    #[error("this is not a Kafka request: {0}")]
    Header(#[from] Malformed),
    #[error("client {client_id:?} asks for Kafka API {key}, which ringlog does not have")]
    Api { key: i16, client_id: String },
    #[error(
        "client {client_id:?} asks for version {} of {:?}; ringlog has {:?}, as Kafka 4 has",
        head.version, head.api, head.api.versions()
    )]
    Version { head: RequestHead, client_id: String },
    #[error("{:?} version {}: {fault}", head.api, head.version)]
    Body { head: RequestHead, fault: Malformed },
}

impl ParsedRequest {
    /// Parses a request frame, including its length prefix. Trailing bytes are ignored as in a
    /// broker, because librdkafka sends some.
    pub fn read(frame: &[u8]) -> Result<ParsedRequest, UnservedRequest> {
        ParsedRequest::read_bounded(frame, ITEMS_MAX)
    }

    /// Like [`ParsedRequest::read`], with another bound than [`ITEMS_MAX`].
    pub fn read_bounded(frame: &[u8], items_max: usize) -> Result<ParsedRequest, UnservedRequest> {
        let mut from = Reader::new(frame, items_max);
        let (head, client_id) = read_header(&mut from)?;
        match Request::read(head.api, &mut from) {
            Ok(request) => Ok(ParsedRequest { head, client_id, request }),
            Err(fault) => Err(UnservedRequest::Body { head, fault }),
        }
    }
}

/// Reads a request's length prefix and header. Returns the head and the client id.
pub(crate) fn read_header(from: &mut Reader<'_>) -> Result<(RequestHead, String), UnservedRequest> {
    from.field::<i32>("the length")?;
    let (key, version) = (from.field("the API key")?, from.field("the version")?);
    let correlation = from.field("the correlation id")?;
    // The client id has a two-byte length even in flexible versions.
    let client_id = from.field::<Option<String>>("the client id")?.unwrap_or_default();
    let Some(api) = ApiKey::from_wire(key) else {
        return Err(UnservedRequest::Api { key, client_id });
    };
    let head = RequestHead { api, version, correlation };
    if !api.versions().contains(&version) {
        return Err(UnservedRequest::Version { head, client_id });
    }
    head.request_layout().skip_tags(from)?;
    Ok((head, client_id))
}

impl RequestHead {
    pub fn respond(self, response: &Response) -> EncodedFrame {
        self.response_layout().write(&[&self.correlation], response.body())
    }

    pub fn request(self, client_id: &str, request: &Request) -> EncodedFrame {
        let (key, client_id, body) = (self.api as i16, client_id.to_owned(), request.body());
        self.request_layout().write(&[&key, &self.version, &self.correlation, &client_id], body)
    }

    /// Parses the response frame to this request, including its length prefix.
    pub fn read_response(self, frame: &[u8]) -> Result<Response, Malformed> {
        let mut body = self.response_layout().response_body(frame, self.correlation)?;
        Response::read(self.api, &mut body)
    }

    pub(crate) fn request_layout(self) -> FrameLayout {
        let is_flexible = self.version >= self.api.flexible_from();
        FrameLayout { version: self.version, is_flexible, has_tags: true }
    }

    /// The ApiVersions response always has header v0, because versions are not negotiated yet.
    pub(crate) fn response_layout(self) -> FrameLayout {
        FrameLayout { has_tags: self.api != ApiKey::ApiVersions, ..self.request_layout() }
    }
}

/// The encoding of a frame after the fixed fields of its header.
#[derive(Copy, Clone)]
pub(crate) struct FrameLayout {
    pub version: i16,
    pub is_flexible: bool,
    /// In flexible versions, the header ends with tagged fields.
    pub has_tags: bool,
}

impl FrameLayout {
    /// Reads the end of a header, and prepares the reader for the body.
    pub fn skip_tags(self, from: &mut Reader<'_>) -> Result<(), Malformed> {
        from.set_version(self.version, self.is_flexible);
        if self.has_tags { from.tagged(&mut |_, _| Ok(())) } else { Ok(()) }
    }

    pub fn response_body(self, frame: &[u8], correlation: i32) -> Result<Reader<'_>, Malformed> {
        let mut from = Reader::new(frame, usize::MAX);
        from.field::<i32>("the length")?;
        let field = "the correlation id";
        if from.field::<i32>(field)? != correlation {
            return Err(Malformed { field, pos: 4, why: "is that of another request" });
        }
        self.skip_tags(&mut from).map(|()| from)
    }

    pub fn write(self, header: &[&dyn Field], body: &dyn Field) -> EncodedFrame {
        let mut to = self.begin(Vec::with_capacity(INITIAL_CAPACITY), header);
        body.write(&mut to);
        end_frame(to, 0)
    }

    /// Appends a frame's header to `bytes`, and returns the writer for its body.
    #[inline]
    pub fn begin(self, bytes: Vec<u8>, header: &[&dyn Field]) -> Writer {
        let mut to = Writer::behind(bytes);
        0_i32.write(&mut to);
        header.iter().for_each(|field| field.write(&mut to));
        to.set_version(self.version, self.is_flexible);
        if self.has_tags {
            to.tagged(&[]);
        }
        to
    }
}

/// Fills in the length prefix of the frame that begins at `start`.
pub(crate) fn end_frame(to: Writer, start: usize) -> EncodedFrame {
    let mut frame = to.finish();
    let records: usize = frame.gaps.iter().map(|(_, records)| records.len).sum();
    if let Some((length, rest)) =
        frame.bytes.get_mut(start..).and_then(<[u8]>::split_first_chunk_mut)
    {
        *length = ((rest.len() + records) as u32).to_be_bytes();
    }
    frame
}
