//! Logins in both protocols, and the limits on peers that have none.

use std::io::Write;
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use aws_lc_rs::{digest, hmac, pbkdf2};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ringlog::server::config::{Flags, LoginFlag};
use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, SecretBytes};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::api::{BODY_AT, encode_request};
use ringlog_wire::protocol::hello::HelloRequest;
use ringlog_wire::protocol::metadata::MetadataRequest as NativeMetadata;

use super::Secured;
use super::access::ringlog;
use crate::kafka::{Peer, TIMEOUT};
use crate::support::certs::Authority;
use crate::support::kafka::frame;
use crate::support::process::{self, output_of};

const PASSWORD: &str = "p\u{e4}:ss, word";
const SHA_256: &str = "SCRAM-SHA-256";
const SHA_512: &str = "SCRAM-SHA-512";

/// A server whose administrator is `alice`.
fn server(login: LoginFlag) -> Secured {
    server_with(login, |_| {})
}

fn server_with(login: LoginFlag, change: impl FnOnce(&mut Flags)) -> Secured {
    Secured::start(login, |flags, dir| {
        change(flags);
        flags.connections_max = Some(200);
        let data = dir.join("data");
        let add = ["user", "add", "alice", "--admin", "--password-stdin", "--data-dir"];
        ringlog(&[&add[..], &[data.to_str().unwrap()]].concat(), PASSWORD);
    })
}

/// Runs `ringlog user` as `alice`.
fn manage_user(server: &Secured, args: &[&str], stdin: &str) {
    let (file, address) = (server.path("password"), server.native().to_string());
    std::fs::write(&file, PASSWORD).unwrap();
    let login =
        ["--server", &address, "--user", "alice", "--password-file", file.to_str().unwrap()];
    ringlog(&[&["user"], args, &login].concat(), stdin);
}

fn connect(address: SocketAddr) -> Peer {
    let stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    Peer(stream)
}

fn hello_frame(token: Option<&str>) -> Vec<u8> {
    let mut frame = Vec::new();
    encode_request(&HelloRequest { client: "test", token }, 1, &mut frame).unwrap();
    frame
}

fn metadata_frame() -> Vec<u8> {
    let mut frame = Vec::new();
    encode_request(&NativeMetadata::All, 2, &mut frame).unwrap();
    frame
}

fn native_error(response: &[u8]) -> ErrorCode {
    ErrorCode::from_code(i16::from_be_bytes([response[6], response[7]])).unwrap()
}

fn hello(server: &Secured, token: &str) -> (Peer, ErrorCode) {
    let mut peer = connect(server.native());
    let response = peer.call(&hello_frame(Some(token))).unwrap();
    (peer, native_error(&response))
}

/// A Kafka client whose SaslHandshake has succeeded.
struct SaslClient {
    peer: Peer,
    mechanism: &'static str,
    has_bare_tokens: bool,
}

impl SaslClient {
    fn new(server: &Secured, mechanism: &'static str, version: i16) -> SaslClient {
        let mut peer = connect(server.kafka());
        assert_eq!(peer.ask(3, ApiVersionsRequest::default()).error_code, Code::NONE);
        let response = peer.ask(version, SaslHandshakeRequest { mechanism: mechanism.into() });
        assert_eq!(response.error_code, Code::NONE);
        SaslClient { peer, mechanism, has_bare_tokens: version == 0 }
    }

    /// The server's token, or its reason for closing the connection.
    fn send(&mut self, token: &str) -> Result<String, String> {
        if self.has_bare_tokens {
            let frame = [&(token.len() as u32).to_be_bytes(), token.as_bytes()].concat();
            let response = self.peer.call(&frame).ok_or("closed")?;
            return Ok(String::from_utf8(response[4..].to_vec()).unwrap());
        }
        let auth_bytes = SecretBytes(token.into());
        let response = self.peer.ask(2, SaslAuthenticateRequest { auth_bytes });
        if response.error_code == Code::NONE {
            return Ok(String::from_utf8(response.auth_bytes.0).unwrap());
        }
        assert_eq!(response.error_code, Code::SASL_AUTHENTICATION_FAILED);
        assert_eq!(self.peer.next(), None, "a connection has one attempt");
        Err(response.error_message.unwrap())
    }

    fn log_in(&mut self, user: &str, password: &str) -> Result<(), String> {
        if self.mechanism == "PLAIN" {
            return self.send(&format!("\0{user}\0{password}")).map(drop);
        }
        self.scram(user, password, |nonce| format!("c=biws,r={nonce}"))
    }

    /// `last` makes the final message of the server's nonce. It gets a valid proof.
    fn scram(
        &mut self,
        user: &str,
        password: &str,
        last: impl Fn(&str) -> String,
    ) -> Result<(), String> {
        let (mac, kdf) = match self.mechanism {
            SHA_256 => (hmac::HMAC_SHA256, pbkdf2::PBKDF2_HMAC_SHA256),
            _ => (hmac::HMAC_SHA512, pbkdf2::PBKDF2_HMAC_SHA512),
        };
        let sign = |key: &[u8], text: &str| hmac::sign(&hmac::Key::new(mac, key), text.as_bytes());
        let first = format!("n={},r=mine", user.replace('=', "=3D").replace(',', "=2C"));
        let challenge = self.send(&format!("n,,{first}"))?;
        let fields: Vec<_> = challenge.split(',').map(|field| &field[2..]).collect();
        let (salt, iterations) = (STANDARD.decode(fields[1]).unwrap(), fields[2].parse().unwrap());
        let mut salted = vec![0; mac.digest_algorithm().output_len()];
        pbkdf2::derive(kdf, iterations, &salt, password.as_bytes(), &mut salted);

        let last = last(fields[0]);
        let signed = format!("{first},{challenge},{last}");
        let key = sign(&salted, "Client Key");
        let signature =
            sign(digest::digest(mac.digest_algorithm(), key.as_ref()).as_ref(), &signed);
        let proof: Vec<u8> =
            key.as_ref().iter().zip(signature.as_ref()).map(|(a, b)| a ^ b).collect();
        let verifier = self.send(&format!("{last},p={}", STANDARD.encode(proof)))?;
        let expected = sign(sign(&salted, "Server Key").as_ref(), &signed);
        assert_eq!(verifier, format!("v={}", STANDARD.encode(expected)));
        Ok(())
    }
}

/// The result of a request that needs a right on the cluster.
fn describe_acls(peer: &mut Peer) -> Code {
    let request = DescribeAclsRequest {
        resource_type_filter: 1,
        pattern_type_filter: 1,
        operation: 1,
        permission_type: 1,
        ..Default::default()
    };
    peer.ask(3, request).error_code
}

#[test]
fn every_mechanism_logs_in_with_one_stored_password_in_both_framings() {
    let server = server(LoginFlag::Required);
    for mechanism in ["PLAIN", SHA_256, SHA_512] {
        for version in [0, 1] {
            let mut client = SaslClient::new(&server, mechanism, version);
            assert_eq!(client.log_in("alice", PASSWORD), Ok(()), "{mechanism} {version}");
            assert_eq!(describe_acls(&mut client.peer), Code::NONE);
        }
    }
    assert!(SaslClient::new(&server, "PLAIN", 0).log_in("a", "b").is_err());
    manage_user(&server, &["add", "a=b,c", "--password-stdin"], "other password");
    assert_eq!(SaslClient::new(&server, SHA_256, 1).log_in("a=b,c", "other password"), Ok(()));
}

#[test]
fn scram_refuses_a_valid_proof_with_another_nonce_or_channel_binding() {
    let server = server(LoginFlag::Required);
    let refusal = |last: &dyn Fn(&str) -> String| {
        SaslClient::new(&server, SHA_256, 1).scram("alice", PASSWORD, last).unwrap_err()
    };
    assert!(refusal(&|_| "c=biws,r=mine".into()).contains("nonce"));
    assert!(refusal(&|nonce| format!("c=biws,r=other{nonce}")).contains("nonce"));
    assert!(refusal(&|nonce| format!("c=biws,r={nonce}x")).contains("nonce"));
    assert!(refusal(&|nonce| format!("c=eSws,r={nonce}")).contains("channel binding"));
}

#[test]
fn scram_accepts_the_repeated_nonce_of_old_librdkafka() {
    let server = server(LoginFlag::Required);
    let log_in = |front: &str| {
        let last = |nonce: &str| format!("c=biws,r={front}{nonce}");
        SaslClient::new(&server, SHA_512, 1).scram("alice", PASSWORD, last)
    };
    assert_eq!(log_in("mine"), Ok(()));
    assert!(log_in("minemine").is_err());
}

#[test]
fn an_unknown_user_looks_like_one_with_another_password() {
    let mut server = server(LoginFlag::Required);
    for mechanism in ["PLAIN", SHA_256] {
        let refusal = |user| SaslClient::new(&server, mechanism, 1).log_in(user, "no").unwrap_err();
        assert_eq!(refusal("alice"), refusal("nobody"));
    }
    let challenge = |server: &Secured, user: &str| {
        let token = SaslClient::new(server, SHA_256, 1).send(&format!("n,,n={user},r=x")).unwrap();
        let (nonce, salt) = token.split_once(',').unwrap();
        (nonce.to_owned(), salt.to_owned())
    };
    let (nonce, salt) = challenge(&server, "nobody");
    assert_eq!(salt.len(), challenge(&server, "alice").1.len());
    assert_ne!(salt, challenge(&server, "no one").1);
    server.restart(|_| {});
    let again = challenge(&server, "nobody");
    assert!(again.0 != nonce && again.1 == salt);
}

#[test]
fn size_and_api_key_are_checked_before_a_frame_has_arrived() {
    let server = server(LoginFlag::Required);
    let began = Instant::now();
    let too_long = (16u32 << 10).to_be_bytes();
    assert_eq!(connect(server.kafka()).call(&too_long), None);
    assert_eq!(connect(server.native()).call(&too_long), None);
    assert_eq!(SaslClient::new(&server, "PLAIN", 0).peer.call(&too_long), None);
    let metadata = frame(12, MetadataRequest::default(), &[]);
    assert_eq!(connect(server.kafka()).call(&metadata[..6]), None);
    assert_eq!(SaslClient::new(&server, "PLAIN", 1).peer.call(&metadata), None);
    assert!(began.elapsed() < Duration::from_secs(10), "only the login timeout has closed one");

    let (mut peer, versions) =
        (connect(server.kafka()), frame(0, ApiVersionsRequest::default(), &[]));
    assert_eq!((0..20).map_while(|_| peer.call(&versions)).count(), 8);
}

#[test]
fn steps_out_of_order_and_unknown_mechanisms_get_kafkas_errors() {
    let server = server(LoginFlag::Required);
    let handshake = |name: &str| SaslHandshakeRequest { mechanism: name.into() };
    let mut peer = connect(server.kafka());
    let response = peer.ask(1, handshake("GSSAPI"));
    assert_eq!(response.error_code, Code::UNSUPPORTED_SASL_MECHANISM);
    assert_eq!(response.mechanisms, ["PLAIN", SHA_256, SHA_512]);
    assert_eq!(peer.next(), None);

    let early = connect(server.kafka()).ask(1, SaslAuthenticateRequest::default());
    assert_eq!(early.error_code, Code::ILLEGAL_SASL_STATE);
    let second = SaslClient::new(&server, "PLAIN", 1).peer.ask(1, handshake("PLAIN"));
    assert_eq!(second.error_code, Code::ILLEGAL_SASL_STATE);
    let as_other = SaslClient::new(&server, "PLAIN", 1).send(&format!("bob\0alice\0{PASSWORD}"));
    assert!(as_other.unwrap_err().contains("authorization id"));
}

#[test]
fn requests_behind_a_hello_wait_for_its_result() {
    let server = server(LoginFlag::Required);
    let good = format!("alice:{PASSWORD}");
    // The first login is hashed, and the second one recalled.
    for _ in 0..2 {
        let mut peer = connect(server.native());
        let response = peer.call(&[hello_frame(Some(&good)), metadata_frame()].concat()).unwrap();
        assert_eq!((response[4], native_error(&response)), (0, ErrorCode::None));
        assert_eq!(native_error(&peer.next().unwrap()), ErrorCode::None);
        let again = peer.call(&hello_frame(Some(&good))).unwrap();
        assert_eq!(native_error(&again), ErrorCode::IllegalSaslState);
    }
    let firsts = [Some("alice:sesame"), Some("sesame"), None].map(hello_frame);
    for first in firsts.into_iter().chain([metadata_frame()]) {
        let mut peer = connect(server.native());
        let response = peer.call(&[first, hello_frame(Some(&good))].concat()).unwrap();
        assert_eq!(native_error(&response), ErrorCode::SaslAuthenticationFailed);
        assert!(!String::from_utf8_lossy(&response[BODY_AT..]).contains("sesame"));
        assert_eq!(peer.next(), None);
    }
}

#[test]
fn failures_are_delayed_and_hold_up_neither_requests_nor_known_passwords() {
    let server = server(LoginFlag::Required);
    let good = format!("alice:{PASSWORD}");
    let (mut working, _) = hello(&server, &good);
    let connected_at = Instant::now();
    let mut stale: Vec<_> = (0..30).map(|_| connect(server.native())).collect();
    let began = Instant::now();
    for peer in &mut stale {
        peer.0.write_all(&hello_frame(Some("alice:stale"))).unwrap();
    }
    assert_eq!(native_error(&working.call(&metadata_frame()).unwrap()), ErrorCode::None);
    assert_eq!(hello(&server, &good).1, ErrorCode::None);
    for peer in &mut stale {
        match peer.next() {
            Some(refusal) => {
                assert_eq!(native_error(&refusal), ErrorCode::SaslAuthenticationFailed)
            }
            // Hashing has a low priority, so on a busy machine the login timeout may come first.
            None => assert!(connected_at.elapsed() >= Duration::from_secs(10)),
        }
        assert!(began.elapsed() >= Duration::from_millis(100));
    }
}

#[test]
fn a_connection_and_a_remembered_password_end_with_a_new_password_or_with_the_user() {
    let server = server(LoginFlag::Required);
    manage_user(&server, &["add", "bob", "--password-stdin"], "first password");
    let (mut native, code) = hello(&server, "bob:first password");
    assert_eq!(code, ErrorCode::None);
    let (mut other, _) = hello(&server, &format!("alice:{PASSWORD}"));

    let mut kafka = SaslClient::new(&server, SHA_512, 1);
    assert_eq!(kafka.log_in("bob", "first password"), Ok(()));

    manage_user(&server, &["password", "bob", "--password-stdin"], "second password");
    assert_eq!((native.next(), kafka.peer.next()), (None, None));
    assert_eq!(hello(&server, "bob:first password").1, ErrorCode::SaslAuthenticationFailed);
    let (mut native, _) = hello(&server, "bob:second password");
    let mut kafka = SaslClient::new(&server, SHA_256, 1);
    assert_eq!(kafka.log_in("bob", "second password"), Ok(()));

    manage_user(&server, &["remove", "bob"], "");
    assert_eq!((native.next(), kafka.peer.next()), (None, None));
    assert!(other.call(&metadata_frame()).is_some());

    // The command fails unless it gets its response on a connection with the old password.
    manage_user(&server, &["password", "alice", "--password-stdin"], "her second password");
    assert_eq!(other.next(), None);
}

#[test]
fn a_thousand_peers_without_a_login_lock_nobody_out() {
    ringlog_engine::io::process::signal::raise_nofile().unwrap();
    let server = server(LoginFlag::Required);
    let good = format!("alice:{PASSWORD}");
    let (mut earlier, _) = hello(&server, &good);
    let stranger = |_| {
        let mut peer = connect(server.kafka());
        peer.ask(0, ApiVersionsRequest::default());
        peer.0.write_all(&[0, 0, 0x3f, 0, 0, 17]).unwrap();
        peer
    };
    let mut crowd: Vec<_> = (0..1000).map(stranger).collect();
    assert_eq!(hello(&server, &good).1, ErrorCode::None);
    assert_eq!(SaslClient::new(&server, SHA_512, 1).log_in("alice", PASSWORD), Ok(()));
    assert!(earlier.call(&metadata_frame()).is_some());
    assert!(crowd[..950].iter_mut().all(|peer| peer.next().is_none()), "the oldest go first");
}

#[test]
fn an_optional_login_admits_strangers_without_rights_but_no_wrong_password() {
    let server = server(LoginFlag::Optional);
    assert_eq!(describe_acls(&mut connect(server.kafka())), Code::CLUSTER_AUTHORIZATION_FAILED);
    let response = connect(server.native()).call(&hello_frame(None)).unwrap();
    assert_eq!(native_error(&response), ErrorCode::None);
    assert_eq!(hello(&server, "alice:no").1, ErrorCode::SaslAuthenticationFailed);

    let mut client = SaslClient::new(&server, "PLAIN", 1);
    assert_eq!(client.log_in("alice", PASSWORD), Ok(()));
    assert_eq!(describe_acls(&mut client.peer), Code::NONE);
    let metadata = frame(12, MetadataRequest::default(), &[]);
    assert_eq!(SaslClient::new(&server, "PLAIN", 1).peer.call(&metadata), None);
}

#[test]
fn a_certificates_name_is_a_login_which_a_password_overrides() {
    let authority = Authority::new();
    let server = server_with(LoginFlag::Required, |flags| {
        let issued = authority.server();
        flags.tls_cert = Some(issued.cert.display().to_string());
        flags.tls_key = Some(issued.key.display().to_string());
        flags.tls_client_ca = Some(authority.path().display().to_string());
    });
    let stats = |name: &str, login: &[&str], password: &str| {
        let issued = authority.client(name);
        let mut command = process::ringlog(&["stats", "--server", &server.native().to_string()]);
        command.arg("--tls-ca").arg(authority.path()).args(login);
        command.arg("--client-cert").arg(issued.cert).arg("--client-key").arg(issued.key);
        command.envs(login.first().map(|_| ("RINGLOG_PASSWORD", password)));
        let output = command.output().unwrap();
        if output.status.success() { Ok(()) } else { Err(output_of(&output)) }
    };
    assert_eq!(stats("alice", &[], ""), Ok(()));
    assert!(stats("carol", &[], "").unwrap_err().contains("cluster"));
    assert_eq!(stats("carol", &["--user", "alice"], PASSWORD), Ok(()));
    let refused = stats("alice", &["--user", "alice"], "no").unwrap_err();
    assert!(refused.contains("wrong user name or password"), "{refused}");
}

#[test]
fn an_unfinished_login_times_out_but_an_idle_stranger_may_stay() {
    let server = server(LoginFlag::Optional);
    let mut idle = connect(server.kafka());
    assert_eq!(SaslClient::new(&server, SHA_256, 1).peer.next(), None);
    assert_eq!(describe_acls(&mut idle), Code::CLUSTER_AUTHORIZATION_FAILED);
}
