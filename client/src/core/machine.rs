//! The sans-IO protocol state of one connection: it encodes requests and decodes responses.
//!
//! The server responds in request order, so a FIFO queue matches responses to requests. An
//! abandoned request stays in the queue and its response is discarded, which keeps the connection
//! usable after a timeout.

use std::collections::VecDeque;
use std::fmt;

use ringlog_wire::protocol::api::{BODY_AT, ResponseHeader, encode_request};
use ringlog_wire::protocol::frame::{
    self, FRAME_BYTES_CEILING, FRAME_BYTES_DEFAULT, FrameError, Scan,
};
use ringlog_wire::protocol::produce;
use ringlog_wire::protocol::{Api, Request, WireError};
use ringlog_wire::types::{AckLevel, Handle};

/// Minimum buffer space offered for a read.
const READ_BYTES: usize = 64 << 10;

/// Identifies a request on its connection.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash)]
pub struct Ticket(u32);

/// A response header. The body stays in [`Machine::body`] until the next call that receives bytes
/// or takes a response.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    pub ticket: Ticket,
    pub api: Api,
    /// The raw error code. If it is not 0, the body describes the error.
    pub error: i16,
}

/// A protocol violation by the server. The connection must be closed.
#[derive(Copy, Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MachineError {
    #[error("{0}")]
    Frame(#[from] FrameError),
    #[error("the server sent a response that cannot be read: {0}")]
    Wire(#[from] WireError),
    #[error("the server sent response {got}, which matches no request")]
    Unasked { got: u32 },
    #[error("the server sent response {got}, but response {want} is due")]
    Order { got: u32, want: u32 },
    #[error("the server sent a response of api {got} to a request of api {want}")]
    Api { got: u8, want: u8 },
}

/// The reason why a request was not queued. The connection is unaffected.
#[derive(Copy, Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    #[error("{in_flight} requests are unanswered; the limit is {max}")]
    Full { in_flight: usize, max: usize },
    #[error("{0}")]
    Wire(#[from] WireError),
}

#[derive(Copy, Clone, Debug)]
struct Unanswered {
    ticket: Ticket,
    api: Api,
    abandoned: bool,
}

pub struct Machine {
    unanswered: VecDeque<Unanswered>,
    in_flight_max: usize,
    request_bytes_max: u32,
    next: u32,
    output: Vec<u8>,
    output_sent: usize,
    input: Vec<u8>,
    /// `input[start..end]` holds the received bytes that are still needed.
    start: usize,
    end: usize,
    /// Length of the last returned response. It lies at `start` until the next one is requested.
    held: usize,
    /// Bytes missing from the current frame, according to its length prefix.
    missing: usize,
}

/// Omits the buffer contents, which include the token and records.
impl fmt::Debug for Machine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Machine")
            .field("unanswered", &self.unanswered)
            .field("output_bytes", &self.output().len())
            .field("input_bytes", &(self.end - self.start))
            .finish_non_exhaustive()
    }
}

impl Machine {
    pub fn new(in_flight_max: usize) -> Machine {
        Machine {
            unanswered: VecDeque::with_capacity(in_flight_max.min(1024)),
            in_flight_max: in_flight_max.max(1),
            request_bytes_max: FRAME_BYTES_DEFAULT,
            next: 1,
            output: Vec::new(),
            output_sent: 0,
            input: Vec::new(),
            start: 0,
            end: 0,
            held: 0,
            missing: 0,
        }
    }

    /// Applies the limits from the server's Hello response.
    pub fn limit(&mut self, in_flight_max: usize, request_bytes_max: u32) {
        self.in_flight_max = self.in_flight_max.min(in_flight_max.max(1));
        self.request_bytes_max = request_bytes_max;
    }

    /// Number of unanswered requests, abandoned ones included.
    pub fn in_flight(&self) -> usize {
        self.unanswered.len()
    }

    pub fn in_flight_max(&self) -> usize {
        self.in_flight_max
    }

    /// Maximum bytes of batches in one produce request.
    pub fn batches_bytes_max(&self) -> usize {
        (self.request_bytes_max as usize).saturating_sub(produce::BATCHES_AT - frame::PREFIX)
    }

    /// Appends a request to the output.
    pub fn request<'a, R: Request<'a>>(&mut self, request: &R) -> Result<Ticket, SendError> {
        self.room()?;
        let ticket = Ticket(self.next);
        let start = self.output.len();
        encode_request(request, ticket.0, &mut self.output)?;
        let len = self.output.len() - start;
        if let Err(error) = self.fits(len) {
            self.output.truncate(start);
            return Err(error);
        }
        Ok(self.admit(ticket, R::API))
    }

    /// Appends the header of a produce request to the output. The caller must send the batches
    /// right after it, which saves a copy.
    pub fn produce(
        &mut self,
        handle: Handle,
        ack: AckLevel,
        batches_len: usize,
    ) -> Result<Ticket, SendError> {
        self.room()?;
        self.fits(batches_len.saturating_add(produce::BATCHES_AT))?;
        let ticket = Ticket(self.next);
        let head = produce::request_head(handle, ack, ticket.0, batches_len);
        self.output.extend_from_slice(&head);
        Ok(self.admit(ticket, Api::Produce))
    }

    fn room(&self) -> Result<(), SendError> {
        let (in_flight, max) = (self.unanswered.len(), self.in_flight_max);
        if in_flight < max { Ok(()) } else { Err(SendError::Full { in_flight, max }) }
    }

    /// Checks a frame of `wire_len` bytes, prefix included, against the server's limit.
    fn fits(&self, wire_len: usize) -> Result<(), SendError> {
        let (len, max) = (wire_len - frame::PREFIX, self.request_bytes_max as usize);
        if len <= max { Ok(()) } else { Err(WireError::TooLong { field: "frame", len, max })? }
    }

    fn admit(&mut self, ticket: Ticket, api: Api) -> Ticket {
        self.next = self.next.wrapping_add(1);
        self.unanswered.push_back(Unanswered { ticket, api, abandoned: false });
        ticket
    }

    /// Abandons a request: its response will be discarded.
    pub fn abandon(&mut self, ticket: Ticket) {
        if let Some(entry) = self.unanswered.iter_mut().find(|entry| entry.ticket == ticket) {
            entry.abandoned = true;
        }
    }

    /// Number of unanswered requests that were not abandoned.
    pub fn awaited(&self) -> usize {
        self.unanswered.iter().filter(|entry| !entry.abandoned).count()
    }

    /// The bytes waiting to be sent. Report progress with [`Self::sent`].
    pub fn output(&self) -> &[u8] {
        self.output.get(self.output_sent..).unwrap_or_default()
    }

    /// Removes `len` sent bytes from the output.
    pub fn sent(&mut self, len: usize) {
        self.output_sent += len;
        assert!(self.output_sent <= self.output.len(), "more sent than there was");
        if self.output_sent == self.output.len() {
            self.output.clear();
            self.output_sent = 0;
        }
    }

    /// Buffer space to receive into. Report the bytes read with [`Self::received`].
    ///
    /// The buffer at most doubles per call. It is never sized by a length prefix, which could claim
    /// gigabytes.
    pub fn room_to_receive(&mut self) -> &mut [u8] {
        if self.start == self.end {
            (self.start, self.end) = (0, 0);
        }
        let want = self.missing.clamp(READ_BYTES, READ_BYTES.max(self.end - self.start));
        if self.input.len() - self.end < want {
            self.input.copy_within(self.start..self.end, 0);
            (self.start, self.end) = (0, self.end - self.start);
            if self.input.len() - self.end < want {
                self.input.resize(self.end + want, 0);
            }
        }
        self.input.get_mut(self.end..).unwrap_or_default()
    }

    /// Marks the first `len` bytes of [`Self::room_to_receive`] as received.
    pub fn received(&mut self, len: usize) {
        self.end += len;
        assert!(self.end <= self.input.len(), "more received than there was room");
        self.missing = self.missing.saturating_sub(len);
    }

    /// Copies in received bytes, for transports with their own receive buffers.
    pub fn feed(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let room = self.room_to_receive();
            let len = room.len().min(bytes.len());
            let (now, later) = bytes.split_at(len);
            if let Some(room) = room.get_mut(..len) {
                room.copy_from_slice(now);
            }
            self.received(len);
            bytes = later;
        }
    }

    /// Returns the next complete response in request order, or `None` if more bytes are needed.
    /// Releases the previous body. An error is fatal for the connection.
    pub fn next_answer(&mut self) -> Result<Option<Answer>, MachineError> {
        loop {
            self.start += std::mem::take(&mut self.held);
            let received = self.input.get(self.start..self.end).unwrap_or_default();
            let frame = match frame::scan_response(received, FRAME_BYTES_CEILING)? {
                Scan::Frame(frame) => frame,
                Scan::NeedMore(more) => {
                    self.missing = more;
                    return Ok(None);
                }
            };
            let (header, _) = ResponseHeader::split(&frame)?;
            let held = frame.wire_len();
            let due = self.match_up(&header)?;
            self.held = held;
            if !due.abandoned {
                let Unanswered { ticket, api, .. } = due;
                return Ok(Some(Answer { ticket, api, error: header.error }));
            }
        }
    }

    fn match_up(&mut self, header: &ResponseHeader) -> Result<Unanswered, MachineError> {
        let got = header.correlation;
        let due = *self.unanswered.front().ok_or(MachineError::Unasked { got })?;
        if got != due.ticket.0 {
            return Err(MachineError::Order { got, want: due.ticket.0 });
        }
        if header.api != due.api.to_wire() {
            return Err(MachineError::Api { got: header.api, want: due.api.to_wire() });
        }
        self.unanswered.pop_front();
        Ok(due)
    }

    /// The body of the last response.
    pub fn body(&self) -> &[u8] {
        self.input.get(self.start + BODY_AT..self.start + self.held).unwrap_or_default()
    }
}
