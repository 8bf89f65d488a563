//! The apis, the request and response headers, and the encoding of whole frames.
//!
//! ```text
//! request   u32 length | u8 api | u8 version | u16 flags | u32 correlation | body
//! response  u32 length | u8 api | u8 version | i16 error | u32 correlation | body
//! ```

use super::cursor::{FixedWriter, Reader, WireError, Writer};
use super::error::{Detail, encode_error};
use super::frame::{Frame, HEADER, PREFIX, framed};
use crate::errors::ErrorCode;

/// Position of the body in a frame, in bytes: it follows the length prefix and the header.
pub const BODY_AT: usize = PREFIX + HEADER;
/// The maximum length of a request other than produce, without the prefix. Any fetch fits.
pub const CONTROL_BYTES_MAX: u32 = 2 << 20;

/// The request types. The discriminant is the number on the wire.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash)]
pub enum Api {
    Hello,
    Metadata,
    CreateTopic,
    DeleteTopic,
    DescribeTopic,
    AlterTopic,
    Produce,
    Fetch,
    ListOffsets,
    InitProducer,
    Flush,
    DeleteRecords,
    Stats,
    EpochEnd,
    LogDirs = 14,
    Roll = 15,
    Aborted = 16,
    Groups = 17,
    AddPartitions = 18,
    EndTransaction = 19,
}

impl Api {
    /// All apis in the order of their numbers.
    pub const ALL: &'static [Api] = &[
        Api::Hello,
        Api::Metadata,
        Api::CreateTopic,
        Api::DeleteTopic,
        Api::DescribeTopic,
        Api::AlterTopic,
        Api::Produce,
        Api::Fetch,
        Api::ListOffsets,
        Api::InitProducer,
        Api::Flush,
        Api::DeleteRecords,
        Api::Stats,
        Api::EpochEnd,
        Api::LogDirs,
        Api::Roll,
        Api::Aborted,
        Api::Groups,
        Api::AddPartitions,
        Api::EndTransaction,
    ];

    #[inline]
    pub const fn to_wire(self) -> u8 {
        self as u8
    }

    /// The api with this number on the wire, if any.
    #[inline]
    pub fn from_wire(raw: u8) -> Option<Api> {
        Api::ALL.iter().copied().find(|api| api.to_wire() == raw)
    }

    pub const fn name(self) -> &'static str {
        match self {
            Api::Hello => "hello",
            Api::Metadata => "metadata",
            Api::CreateTopic => "create topic",
            Api::DeleteTopic => "delete topic",
            Api::DescribeTopic => "describe topic",
            Api::AlterTopic => "alter topic",
            Api::Produce => "produce",
            Api::Fetch => "fetch",
            Api::ListOffsets => "list offsets",
            Api::InitProducer => "init producer",
            Api::Flush => "flush",
            Api::DeleteRecords => "delete records",
            Api::Stats => "stats",
            Api::Roll => "roll",
            Api::EpochEnd => "end offset for epoch",
            Api::LogDirs => "describe log dirs",
            Api::Aborted => "aborted transactions",
            Api::Groups => "groups",
            Api::AddPartitions => "add partitions",
            Api::EndTransaction => "end transaction",
        }
    }
}

/// The version that each api has in this build.
pub const VERSION: u8 = 0;

/// The header of a request as it was received. [`Self::admit`] checks it.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct RequestHeader {
    pub api: u8,
    pub version: u8,
    pub flags: u16,
    pub correlation: u32,
}

/// The error response to a rejected request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    pub header: RequestHeader,
    pub code: ErrorCode,
    pub detail: Detail,
    pub message: String,
    /// True if the server must close the connection after the response.
    pub close: bool,
}

impl RequestHeader {
    /// Splits a frame into the request's header and its body.
    #[inline]
    pub fn split<'a>(frame: &Frame<'a>) -> Result<(RequestHeader, &'a [u8]), WireError> {
        let mut reader = Reader::new(frame.content);
        let header = RequestHeader {
            api: reader.u8("api")?,
            version: reader.u8("version")?,
            flags: reader.u16("flags")?,
            correlation: reader.u32("correlation")?,
        };
        Ok((header, reader.rest()))
    }

    /// Returns the api if the request can be served, and otherwise the error response.
    pub fn admit(&self, body_len: usize) -> Result<Api, Refusal> {
        let Some(api) = Api::from_wire(self.api) else {
            return Err(self.unknown_api());
        };
        if self.version != VERSION {
            let message = format!(
                "{}: version {} is not supported, only {VERSION} is",
                api.name(),
                self.version
            );
            let detail = Detail::Versions { min: VERSION, max: VERSION };
            return Err(self.refuse(ErrorCode::UnsupportedVersion, detail, message, false));
        }
        if self.flags != 0 {
            let message = format!("{}: unknown request flags {:#06x}", api.name(), self.flags);
            return Err(self.refuse(ErrorCode::InvalidRequest, Detail::None, message, false));
        }
        if api != Api::Produce && body_len > CONTROL_BYTES_MAX as usize {
            let message =
                format!("{}: {body_len} bytes; the limit is {CONTROL_BYTES_MAX}", api.name());
            return Err(self.refuse(ErrorCode::InvalidRequest, Detail::None, message, false));
        }
        Ok(api)
    }

    fn unknown_api(&self) -> Refusal {
        let as_kafka = u16::from_be_bytes([self.api, self.version]);
        let message = format!(
            "unknown api {} (in the Kafka protocol: {as_kafka}); the connection is closed",
            self.api
        );
        self.refuse(ErrorCode::InvalidRequest, Detail::None, message, true)
    }

    /// Builds an error response to this request.
    #[inline]
    pub fn refuse(&self, code: ErrorCode, detail: Detail, message: String, close: bool) -> Refusal {
        Refusal { header: *self, code, detail, message, close }
    }
}

impl Refusal {
    /// Appends the response frame.
    #[inline]
    pub fn encode(&self, out: &mut Vec<u8>) {
        let RequestHeader { api, version, correlation, .. } = self.header;
        encode_error(api, version, self.code, correlation, &self.message, self.detail, out);
    }
}

/// The header of a response.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct ResponseHeader {
    pub api: u8,
    pub version: u8,
    /// The error code, or 0. It is a plain number, because a newer server may send unknown codes.
    pub error: i16,
    pub correlation: u32,
}

impl ResponseHeader {
    #[inline]
    pub fn split<'a>(frame: &Frame<'a>) -> Result<(ResponseHeader, &'a [u8]), WireError> {
        let mut reader = Reader::new(frame.content);
        let header = ResponseHeader {
            api: reader.u8("api")?,
            version: reader.u8("version")?,
            error: reader.i16("error")?,
            correlation: reader.u32("correlation")?,
        };
        Ok((header, reader.rest()))
    }

    #[inline]
    pub fn is_ok(&self) -> bool {
        self.error == ErrorCode::None.code()
    }

    /// Builds the length prefix and header for a body of `body_len` bytes.
    ///
    /// # Panics
    /// Panics if the body does not fit the 32-bit length. The server's responses always do.
    #[inline]
    pub fn head(&self, body_len: usize) -> [u8; BODY_AT] {
        let length = u32::try_from(HEADER + body_len).unwrap_or(u32::MAX);
        assert!(length < u32::MAX, "a body of {body_len} bytes does not fit a frame");
        FixedWriter::new()
            .put(length.to_be_bytes())
            .put([self.api, self.version])
            .put(self.error.to_be_bytes())
            .put(self.correlation.to_be_bytes())
            .done()
    }
}

/// The body of a request or a response.
pub trait Message<'a>: Sized {
    fn parse(body: &'a [u8]) -> Result<Self, WireError>;
    /// Appends the body to `out`, without a header. After an error, the caller must truncate `out`.
    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError>;
}

/// The body of a request, with its api and the type of its response.
pub trait Request<'a>: Message<'a> {
    const API: Api;
    type Response<'r>: Message<'r>;
}

/// Appends a whole request frame to `out`. On an error, `out` is unchanged.
#[inline]
pub fn encode_request<'a, R: Request<'a>>(
    request: &R,
    correlation: u32,
    out: &mut Vec<u8>,
) -> Result<(), WireError> {
    framed(out, |out| {
        let mut writer = Writer::new(out);
        writer.raw(&[R::API.to_wire(), VERSION, 0, 0]);
        writer.u32(correlation);
        request.encode(out)
    })
}

/// Appends a successful response frame to `out`. On an error, `out` is unchanged.
#[inline]
pub fn encode_response<'a, M: Message<'a>>(
    api: Api,
    correlation: u32,
    response: &M,
    out: &mut Vec<u8>,
) -> Result<(), WireError> {
    framed(out, |out| {
        let mut writer = Writer::new(out);
        writer.raw(&[api.to_wire(), VERSION, 0, 0]);
        writer.u32(correlation);
        response.encode(out)
    })
}
