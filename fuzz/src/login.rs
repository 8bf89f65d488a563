//! Fuzz test of the login dialogue of both protocols, on a shard that requires a login. The input's
//! first byte chooses the listener and a chunk size, and each part after it is a request.
//!
//! Only a client that has the password logs in, and that does not depend on how its bytes are
//! split. Any other gets no data, is disconnected, and does not keep the next client out. The
//! target `sasl` fuzzes the tokens alone, which is much faster.

use aws_lc_rs::{digest, hmac};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ringlog::internals::login::SimulatedLoginThread;
use ringlog_kafka::SecretBytes;
use ringlog_kafka::messages as kafka;
use ringlog_wire::protocol::api::{Api, Request, encode_request};
use ringlog_wire::protocol::hello::HelloRequest;
use ringlog_wire::protocol::metadata::MetadataRequest;
use ringlog_wire::types::Micros;

use super::kafka_frames::{frame, produce};
use super::parts::{join, split};
use super::shard::{Setup, SimShard, Wire, batch};

const USER: &str = "user";
const PASSWORD: &[u8] = b"pencil";
/// The bit of the first byte that chooses Kafka's listener.
const KAFKA: u8 = 1;
/// The correlation id of the last request, which asks for data. No part may have it.
const PROBE_ID: [u8; 4] = *b"\xfe\xfd\xfc\xfb";
const LOGIN_TIMEOUT: Micros = Micros(10_000_000);

// The kinds of parts. Any other part is sent as it is.
/// A frame without its length.
const FRAME: u8 = b'F';
/// The token of a SaslAuthenticate request, or of a native hello.
const TOKEN: u8 = b'T';
/// The client's first SCRAM message without its GS2 header. The client sends it, and then answers
/// the challenge with a valid proof for SCRAM-SHA-256.
const SCRAM: u8 = b'S';

fn prefixed(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u32).to_be_bytes(), bytes].concat()
}

fn native<'a, R: Request<'a>>(request: &R) -> Vec<u8> {
    let mut frame = Vec::new();
    encode_request(request, 1, &mut frame).map_or(Vec::new(), |_| frame)
}

fn handshake(version: i16, mechanism: &str) -> (u8, Vec<u8>) {
    let request = kafka::SaslHandshakeRequest { mechanism: mechanism.into() };
    (FRAME, frame(version, request, &[])[4..].to_vec())
}

fn position(bytes: &[u8], wanted: &[u8]) -> Option<usize> {
    bytes.windows(wanted.len()).position(|found| found == wanted)
}

/// The final message of RFC 5802, for a response that has a challenge with one iteration.
fn scram_final(first_bare: &[u8], response: &[u8]) -> Option<Vec<u8>> {
    let end = format!(",s={},i=1", STANDARD.encode(USER));
    let challenge = response.get(position(response, b"r=")?..)?;
    let nonce = &challenge[..position(challenge, end.as_bytes())?];
    let mac = |key: &[u8], text: &[u8]| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text);
    let salted = mac(PASSWORD, &[USER.as_bytes(), &[0, 0, 0, 1]].concat());
    let client_key = mac(salted.as_ref(), b"Client Key");
    let stored_key = digest::digest(&digest::SHA256, client_key.as_ref());
    let message = [b"c=biws,", nonce].concat();
    let signed = [first_bare, b",", nonce, end.as_bytes(), b",", &message].concat();
    let signature = mac(stored_key.as_ref(), &signed);
    let proof = client_key.as_ref().iter().zip(signature.as_ref()).map(|(a, b)| a ^ b);
    Some([&message[..], b",p=", STANDARD.encode(Vec::from_iter(proof)).as_bytes()].concat())
}

/// One connection's client, and the shard that it talks to.
struct Dialogue<'a> {
    server: &'a mut SimShard,
    login_thread: &'a SimulatedLoginThread,
    wire: Wire,
    is_kafka: bool,
    chunk: usize,
    sent: Vec<u8>,
    received: Vec<u8>,
    has_sent_proof: bool,
}

impl Dialogue<'_> {
    /// Returns the bytes that arrive in answer.
    fn send(&mut self, bytes: &[u8]) -> Vec<u8> {
        self.sent.extend(bytes);
        for piece in bytes.chunks(self.chunk) {
            self.wire.raw(piece);
            self.server.run_us(50);
        }
        self.server.run_us(100);
        self.login_thread.step();
        self.server.run_us(200);
        let answer = self.wire.socket.recv();
        self.received.extend(&answer);
        answer
    }

    fn send_token(&mut self, token: &[u8]) -> Vec<u8> {
        self.send(&if self.is_kafka {
            let auth_bytes = SecretBytes(token.to_vec());
            frame(2, kafka::SaslAuthenticateRequest { auth_bytes }, &[])
        } else {
            native(&HelloRequest { client: "", token: Some(&String::from_utf8_lossy(token)) })
        })
    }

    fn send_part(&mut self, kind: u8, bytes: &[u8]) {
        match kind {
            FRAME => drop(self.send(&prefixed(bytes))),
            TOKEN => drop(self.send_token(bytes)),
            SCRAM => {
                let response = self.send_token(&[b"n,,", bytes].concat());
                if let Some(token) = scram_final(bytes, &response) {
                    self.has_sent_proof = true;
                    self.send_token(&token);
                }
            }
            _ => drop(self.send(bytes)),
        }
    }

    /// Asks for the topics, and waits out the login's timeout. Returns true if the client has
    /// logged in.
    fn finish(mut self, logins_before: u64) -> bool {
        let mut probe = match self.is_kafka {
            true => frame(12, kafka::MetadataRequest::default(), &[]),
            false => native(&MetadataRequest::All),
        };
        probe[8..12].copy_from_slice(&PROBE_ID);
        self.send(&probe);
        for wait in [Micros::from_ms(200), LOGIN_TIMEOUT] {
            self.server.world.advance(wait);
            self.send(&[]);
        }
        if self.server.counters().logins > logins_before {
            let has_password = self.has_sent_proof || position(&self.sent, PASSWORD).is_some();
            assert!(has_password, "a client has logged in without the password");
            return true;
        }
        assert!(self.wire.socket.at_end(), "a client stays connected without a login");
        let mut rest = &self.received[..];
        while let Some((len, behind)) = rest.split_first_chunk() {
            let response;
            (response, rest) = behind.split_at(u32::from_be_bytes(*len) as usize);
            let has_data = match self.is_kafka {
                true => response.starts_with(&PROBE_ID),
                false => response[2..4] == [0, 0],
            };
            assert!(!has_data, "a request is served without a login: {response:?}");
        }
        false
    }
}

/// The parts of a valid login.
fn valid(is_kafka: bool) -> Vec<(u8, Vec<u8>)> {
    match is_kafka {
        true => vec![handshake(1, "SCRAM-SHA-256"), (SCRAM, b"n=user,r=nonce".to_vec())],
        false => vec![(TOKEN, b"user:pencil".to_vec())],
    }
}

/// Returns true if the client of this input logs in.
pub fn logs_in(input: &[u8]) -> bool {
    let Some((&bits, parts)) = input.split_first() else { return false };
    let is_kafka = bits & KAFKA != 0;
    let (login_thread, security, users) = SimulatedLoginThread::start(USER, PASSWORD);
    let setup = Setup { kafka: is_kafka, security: Some(security), ..Setup::default() };
    let mut server = SimShard::create(0, &setup);
    server.mail.send(users);
    let mut connect = |parts: &[u8], chunk| {
        let (logins, wire) = (server.counters().logins, server.connect());
        let (sent, received, has_sent_proof) = Default::default();
        let (server, login_thread) = (&mut server, &login_thread);
        let mut dialogue = Dialogue {
            server,
            login_thread,
            wire,
            is_kafka,
            chunk,
            sent,
            received,
            has_sent_proof,
        };
        split(parts).into_iter().for_each(|(kind, bytes)| dialogue.send_part(kind, bytes));
        dialogue.finish(logins)
    };
    let has_logged_in = connect(parts, usize::MAX);
    assert_eq!(connect(parts, usize::from(bits / 2) + 1), has_logged_in, "in chunks");
    assert!(connect(&join(&valid(is_kafka)), usize::MAX), "the next client cannot log in");
    has_logged_in
}

pub fn run(input: &[u8]) {
    if position(input, &PROBE_ID).is_none() {
        logs_in(input);
    }
}

/// Inputs, each with whether its client logs in.
pub fn examples() -> Vec<(Vec<u8>, bool)> {
    let part = |kind, bytes: &[u8]| (kind, bytes.to_vec());
    let versions = part(FRAME, &frame(3, kafka::ApiVersionsRequest::default(), &[])[4..]);
    let append = part(FRAME, &produce(9, 1, &[(0, &batch(&[b"a"]))])[4..]);
    let (plain, scram) = (|| handshake(1, "PLAIN"), || handshake(1, "SCRAM-SHA-256"));
    let hello = |token| part(FRAME, &native(&HelloRequest { client: "c", token })[4..]);
    let later_hello = part(FRAME, &[Api::Hello.to_wire(), 9, 0, 0, 0, 0, 0, 1]);
    let first = || part(TOKEN, b"n,a=user,n=user,r=nonce");
    let examples = [
        (KAFKA, valid(true), true),
        (KAFKA, vec![versions, plain(), part(TOKEN, b"\0user\0pencil"), append.clone()], true),
        (KAFKA, vec![handshake(0, "PLAIN"), part(FRAME, b"user\0user\0pencil")], true),
        (KAFKA, vec![plain(), part(TOKEN, b"\0user\0pen"), append.clone()], false),
        (KAFKA, vec![plain(), scram()], false),
        (KAFKA, vec![scram(), first(), part(TOKEN, b"c=bixhPXVzZXIs,r=nonce,p=AAAA")], false),
        (KAFKA, vec![handshake(1, "SCRAM-SHA-512"), part(SCRAM, b"n=user,r=nonce")], false),
        (KAFKA, vec![handshake(0, "SCRAM-SHA-256"), part(FRAME, b"y,,n=no=2Cone,r=x")], false),
        (KAFKA, vec![first()], false),
        (KAFKA, vec![append], false),
        (0, valid(false), true),
        (0, vec![later_hello, hello(Some("user:pencil")), hello(None)], true),
        (0, vec![hello(Some("user:pen")), hello(Some("user:pencil"))], false),
        (0, vec![hello(None)], false),
        (0, vec![part(b'R', &native(&MetadataRequest::All)[..9])], false),
    ];
    let input = |(number, (listener, parts, logs_in)): (u8, (u8, Vec<_>, bool))| {
        ([&[number * 2 + listener][..], &join(&parts)].concat(), logs_in)
    };
    (0..).zip(examples).map(input).collect()
}

pub fn seeds() -> Vec<Vec<u8>> {
    examples().into_iter().map(|(input, _)| input).collect()
}
