//! A client's connection. In both protocols, a frame begins with its length in four bytes.

use std::net::SocketAddr;

use ringlog_engine::io::sim::{SimSocket, World};
use ringlog_wire::protocol::api::{Request, ResponseHeader, encode_request};
use ringlog_wire::protocol::frame::{Frame, PREFIX};

pub struct Connection {
    socket: SimSocket,
    received: Vec<u8>,
}

/// A response of the native protocol.
#[derive(Debug)]
pub struct Response {
    pub api: u8,
    pub error: i16,
    pub body: Vec<u8>,
}

impl Response {
    pub fn parse(frame: &[u8]) -> Response {
        let (header, body) = ResponseHeader::split(&Frame { content: &frame[PREFIX..] }).unwrap();
        Response { api: header.api, error: header.error, body: body.to_vec() }
    }

    /// Returns the body, unless the request has failed.
    pub fn ok(self) -> Option<Vec<u8>> {
        (self.error == 0).then_some(self.body)
    }
}

impl Connection {
    pub fn open(world: &World, listener: SocketAddr) -> Connection {
        Connection { socket: world.connect(listener), received: Vec::new() }
    }

    pub fn send(&self, bytes: &[u8]) {
        self.socket.send(bytes);
    }

    pub fn send_request<'a>(&self, request: &impl Request<'a>) {
        let mut frame = Vec::new();
        encode_request(request, 0, &mut frame).unwrap();
        self.send(&frame);
    }

    /// Takes the next frame, if all of it has arrived.
    pub fn next_frame(&mut self) -> Option<Vec<u8>> {
        if self.socket.is_readable() {
            self.received.extend(self.socket.recv());
        }
        let len = PREFIX + u32::from_be_bytes(*self.received.first_chunk()?) as usize;
        (len <= self.received.len()).then(|| self.received.drain(..len).collect())
    }

    pub fn next_response(&mut self) -> Option<Response> {
        self.next_frame().map(|frame| Response::parse(&frame))
    }

    /// Returns true if the server has closed the connection, and nothing more will arrive.
    pub fn is_lost(&self) -> bool {
        self.socket.at_end()
    }
}
