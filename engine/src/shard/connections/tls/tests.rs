//! Holds a session against rustls's client, with buffers of all sizes between them.

use std::io::{Read, Write};
use std::sync::Arc;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use rustls::crypto::aws_lc_rs::cipher_suite::{
    TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256 as TLS12, TLS13_AES_128_GCM_SHA256 as TLS13,
};
use rustls::crypto::aws_lc_rs::{ALL_CIPHER_SUITES, default_provider, kx_group};
use rustls::crypto::{CipherSuiteCommon, CryptoProvider};
use rustls::{AlertDescription, ClientConfig, ClientConnection, Error, SupportedCipherSuite};

use super::*;

/// Every cipher in both versions. The suites for RSA certificates have the same records.
fn suites() -> Vec<SupportedCipherSuite> {
    let algorithm = rustls::SignatureAlgorithm::ECDSA;
    let all = ALL_CIPHER_SUITES.iter().copied();
    all.filter(|suite| suite.usable_for_signature_algorithm(algorithm)).collect()
}

fn with_records_max(suite: SupportedCipherSuite, limit: u64) -> SupportedCipherSuite {
    let common = |old: &_| CipherSuiteCommon { confidentiality_limit: limit, ..*old };
    match suite {
        SupportedCipherSuite::Tls12(old) => {
            SupportedCipherSuite::Tls12(Box::leak(Box::new(rustls::Tls12CipherSuite {
                common: common(&old.common),
                ..*old
            })))
        }
        SupportedCipherSuite::Tls13(old) => {
            SupportedCipherSuite::Tls13(Box::leak(Box::new(rustls::Tls13CipherSuite {
                common: common(&old.common),
                ..*old
            })))
        }
    }
}

struct Server {
    session: TlsSession,
    config: ServerConfig,
    pool: Pool,
    /// The most bytes of a receive, and of the window that is decrypted into.
    receive_len: usize,
    window_len: usize,
    plaintext: Vec<u8>,
}

impl Server {
    /// Returns false at the end of the stream.
    fn receive(&mut self, mut bytes: &[u8]) -> Result<bool, String> {
        loop {
            if self.session.needs_receive() {
                if bytes.is_empty() {
                    return Ok(true);
                }
                let mut window = self.session.ciphertext().prepare(&self.pool, 0, true).unwrap();
                let len = bytes.len().min(window.spare_len()).min(self.receive_len);
                window.extend_from_slice(bytes.split_off(..len).unwrap());
                self.session.ciphertext().filled(window, len);
            } else if self.session.phase() == TlsPhase::Handshaking {
                let result = self.session.begin_step().run(&self.config);
                self.session.end_step(result)?;
            } else {
                let mut window = self.pool.window_past_bound(self.window_len);
                window.limit_spare(self.window_len);
                let result = self.session.decrypt(&mut window);
                self.plaintext.extend(window.bytes());
                if !result? {
                    return Ok(false);
                }
            }
        }
    }

    /// Returns the plaintext that the client gets.
    fn send(&mut self, pieces: &[Vec<u8>], client: &mut ClientConnection) -> Vec<u8> {
        let piece = |bytes: &Vec<u8>| Piece::Bytes(self.pool.copied_past_bound(bytes).into());
        let mut output: VecDeque<_> = pieces.iter().map(piece).collect();
        let (mut unsent, mut plaintext) = (output.iter().map(Piece::len).sum(), Vec::new());
        while let Some(ciphertext) = self.session.encrypt(&mut output, unsent, &self.pool) {
            unsent -= self.session.take_sent_bytes() as usize;
            let mut rest = &ciphertext[..];
            while !rest.is_empty() {
                client.read_tls(&mut rest).unwrap();
                client.process_new_packets().unwrap();
                client.reader().read_to_end(&mut plaintext).expect_err("the session continues");
            }
        }
        assert_eq!(unsent, 0);
        plaintext
    }
}

/// The server lacks the client's first group, so TLS 1.3 needs a HelloRetryRequest.
fn pair(suite: SupportedCipherSuite, fragment_len: Option<usize>) -> (Server, ClientConnection) {
    let issued = rcgen::generate_simple_self_signed(["log.example".into()]).unwrap();
    let (cipher_suites, kx_groups) = (vec![suite], vec![kx_group::SECP256R1]);
    let provider = CryptoProvider { cipher_suites, kx_groups, ..default_provider() };
    let builder = ServerConfig::builder_with_provider(provider.into());
    let builder = builder.with_protocol_versions(&[suite.version()]).unwrap().with_no_client_auth();
    let key = issued.signing_key.serialize_der().try_into().unwrap();
    let server = Server {
        session: TlsSession::default(),
        config: builder.with_single_cert(vec![issued.cert.der().clone()], key).unwrap(),
        pool: Pool::new(64 << 20),
        receive_len: usize::MAX,
        window_len: 64 << 10,
        plaintext: Vec::new(),
    };
    let mut roots = rustls::RootCertStore::empty();
    roots.add(issued.cert.der().clone()).unwrap();
    let builder = ClientConfig::builder_with_provider(default_provider().into());
    let builder = builder.with_safe_default_protocol_versions().unwrap();
    let mut config = builder.with_root_certificates(roots).with_no_client_auth();
    config.max_fragment_size = fragment_len;
    let client = ClientConnection::new(Arc::new(config), "log.example".try_into().unwrap());
    (server, client.unwrap())
}

/// Returns all ciphertext that the client has to send, with that of `plaintext`.
fn written(client: &mut ClientConnection, plaintext: &[u8]) -> Vec<u8> {
    client.set_buffer_limit(None);
    client.writer().write_all(plaintext).unwrap();
    let mut bytes = Vec::new();
    while client.wants_write() {
        client.write_tls(&mut bytes).unwrap();
    }
    bytes
}

fn shake_hands(server: &mut Server, client: &mut ClientConnection) {
    while client.wants_write() {
        assert_eq!(server.receive(&written(client, &[])), Ok(true));
        server.send(&[], client);
    }
    assert_eq!(server.session.server_name(), Some("log.example"));
}

fn established(suite: SupportedCipherSuite) -> (Server, ClientConnection) {
    let (mut server, mut client) = pair(suite, None);
    shake_hands(&mut server, &mut client);
    (server, client)
}

/// Returns true if `bytes` end the session with `close_notify`.
fn is_closed_by(mut bytes: &[u8], client: &mut ClientConnection) -> Result<bool, Error> {
    client.read_tls(&mut bytes).unwrap();
    Ok(client.process_new_packets()?.peer_has_closed())
}

fn any_len() -> impl Strategy<Value = usize> {
    prop_oneof![1usize..40, 4090usize..4100, 16_370usize..16_420, 1usize..100_000]
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 120,
        rng_seed: RngSeed::Fixed(1),
        ..Default::default()
    })]

    #[test]
    fn all_bytes_arrive_in_every_cipher_wherever_buffers_end_and_keys_change(
        suite in prop::sample::select(suites()),
        fragment_len in prop::option::of(32usize..2000),
        (receive_len, window_len) in (any_len(), any_len()),
        turns in prop::collection::vec((prop::collection::vec(any_len(), 1..8), 0..3), 1..4),
    ) {
        let (mut server, mut client) = pair(suite, fragment_len);
        (server.receive_len, server.window_len) = (receive_len, window_len);
        shake_hands(&mut server, &mut client);
        for (lens, key_updates) in turns {
            let piece = |len: &usize| Vec::from_iter((0..*len).map(|at| (at % 251) as u8));
            let pieces = Vec::from_iter(lens.iter().map(piece));
            for _ in 0..key_updates {
                prop_assert_eq!(client.refresh_traffic_keys().is_ok(), suite.tls13().is_some());
            }
            let ciphertext = Vec::from_iter(pieces.iter().map(|it| written(&mut client, it)));
            prop_assert_eq!(server.receive(&ciphertext.concat()), Ok(true));
            prop_assert!(std::mem::take(&mut server.plaintext) == pieces.concat());
            prop_assert!(server.send(&pieces, &mut client) == pieces.concat());
        }
        client.writer().write_all(b"last").unwrap();
        client.send_close_notify();
        prop_assert_eq!(server.receive(&written(&mut client, &[])), Ok(false));
        prop_assert_eq!(&server.plaintext, b"last");
        prop_assert_eq!(is_closed_by(&server.session.finish(), &mut client), Ok(true));
    }

    #[test]
    fn a_damaged_handshake_ends_with_an_error(
        fragment_len in prop::option::of(32usize..200),
        (at, byte) in (0usize..200, any::<u8>()),
    ) {
        let (mut server, mut client) = pair(TLS13, fragment_len);
        let mut hello = written(&mut client, &[]);
        hello[at] = byte;
        prop_assert!(server.receive(&hello.repeat(100)).is_err());
    }

    #[test]
    fn a_damaged_stream_yields_only_bytes_that_were_sent(
        suite in prop::sample::select(suites()),
        (receive_len, window_len) in (any_len(), any_len()),
        (at, noise) in (0usize..300, prop::collection::vec(any::<u8>(), 1..20)),
    ) {
        let (mut server, mut client) = established(suite);
        (server.receive_len, server.window_len) = (receive_len, window_len);
        let records = [20, 100, 200, 70_000].map(|len| written(&mut client, &vec![7; len]));
        let mut stream = records.concat();
        stream.splice(at..at, noise);
        prop_assert!(server.receive(&stream).is_err());
        prop_assert!([7; 320].starts_with(&server.plaintext));
    }
}

#[test]
fn a_changed_repeated_or_missing_record_yields_an_alert_and_no_byte() {
    for suite in suites() {
        let len = written(&mut established(suite).1, b"data").len();
        // A record begins with three bytes for its type and version, which have other alerts.
        for case in 3..len + 2 {
            let (mut server, mut client) = established(suite);
            let [first, mut second, third] =
                [&b"first"[..], b"data", &[7; 2000]].map(|it| written(&mut client, it));
            match case.checked_sub(len) {
                None => second[case] ^= 4,
                Some(0) => second.clone_from(&first),
                Some(_) => second.clear(),
            }
            assert!(server.receive(&[first, second, third].concat()).is_err(), "{suite:?} {case}");
            assert_eq!(server.plaintext, b"first");
            let alert = is_closed_by(&server.session.finish(), &mut client);
            assert_eq!(alert, Err(Error::AlertReceived(AlertDescription::BadRecordMac)));
        }
    }
}

fn exchange(server: &mut Server, client: &mut ClientConnection, times: usize) {
    for _ in 0..times {
        assert_eq!(server.receive(&written(client, b"ping")), Ok(true));
        assert_eq!(server.send(&[b"pong".to_vec()], client), b"pong");
    }
}

#[test]
fn a_key_is_updated_at_its_limit_or_else_the_session_ends() {
    let (mut server, mut client) = established(with_records_max(TLS13, 20));
    exchange(&mut server, &mut client, 100);

    let (mut server, mut client) = established(with_records_max(TLS12, 20));
    exchange(&mut server, &mut client, 19);
    let mut output = VecDeque::from([Piece::Bytes(server.pool.copied_past_bound(b"a").into())]);
    let last = server.session.encrypt(&mut output, 1, &server.pool).unwrap();
    assert_eq!(is_closed_by(&last, &mut client), Ok(true));
    assert_eq!((server.session.phase(), output.len()), (TlsPhase::Ended, 1));
    assert!(server.session.encrypt(&mut output, 1, &server.pool).is_none());
}

#[test]
fn a_key_is_updated_before_java_would_ask_for_it() {
    for suite in [TLS12, TLS13] {
        let (mut server, mut client) = established(suite);
        server.session.endpoint.as_mut().unwrap().key_bytes = 1 << 36;
        exchange(&mut server, &mut client, 1);
        // The client's next record comes behind its own KeyUpdate.
        let lens = [(); 2].map(|()| written(&mut client, b"ping").len());
        assert_eq!(lens[0] > lens[1], suite == TLS13);
    }
}

#[test]
fn a_message_that_never_ends_takes_bounded_memory() {
    let (mut server, _) = pair(TLS13, None);
    // This is a ClientHello of 65,535 bytes, in records of one byte.
    let message = [1, 0, 0xff, 0xff].into_iter().chain([0; 12_000]);
    let records = Vec::from_iter(message.flat_map(|byte| [22, 3, 3, 0, 1, byte]));
    assert!(server.receive(&records).unwrap_err().contains("TooLarge"));
}
