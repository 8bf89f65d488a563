//! Holds a session against rustls's client, which has a record layer of its own.

use std::io::{Read, Write};
use std::sync::Arc;

use ContentType::{Alert, ApplicationData, ChangeCipherSpec, Handshake};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use rustls::crypto::aws_lc_rs::cipher_suite::{
    TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256 as TLS12, TLS13_AES_128_GCM_SHA256 as TLS13,
};
use rustls::crypto::aws_lc_rs::{ALL_CIPHER_SUITES, default_provider, kx_group};
use rustls::crypto::{CipherSuiteCommon, CryptoProvider};
use rustls::{ClientConfig, ClientConnection, SupportedCipherSuite};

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
    (config.enable_secret_extraction, config.max_fragment_size) = (true, fragment_len);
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
        prop_assert_eq!(server.plaintext, b"last");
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
}

#[test]
fn a_changed_repeated_or_missing_record_yields_no_byte() {
    for suite in suites() {
        let len = written(&mut established(suite).1, b"data").len();
        for case in 0..len + 2 {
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
        }
    }
}

/// The numbers of records under the client's current keys: those sent, and those received.
fn records_of(client: ClientConnection) -> (u64, u64) {
    let secrets = client.dangerous_extract_secrets().unwrap();
    (secrets.tx.0, secrets.rx.0)
}

#[test]
fn a_key_is_updated_at_its_limit_and_on_request_or_else_the_session_ends() {
    let exchange = |server: &mut Server, client: &mut ClientConnection, times| {
        (0..times).try_for_each(|_| {
            server.receive(&written(client, b"ping"))?;
            assert_eq!(server.send(&[b"pong".to_vec()], client), b"pong");
            Ok::<_, String>(())
        })
    };
    let (mut server, mut client) = established(with_records_max(TLS13, 20));
    exchange(&mut server, &mut client, 100).unwrap();
    assert!(matches!(records_of(client), (..20, ..20)));

    let (mut server, mut client) = established(TLS13);
    exchange(&mut server, &mut client, 5).unwrap();
    client.refresh_traffic_keys().unwrap();
    exchange(&mut server, &mut client, 2).unwrap();
    assert_eq!(records_of(client), (2, 2));

    let (mut server, mut client) = established(with_records_max(TLS12, 20));
    exchange(&mut server, &mut client, 19).unwrap();
    assert!(exchange(&mut server, &mut client, 1).unwrap_err().contains("only TLS 1.3"));
}

#[test]
fn a_client_may_update_its_key_for_each_record_of_a_large_response() {
    let (mut server, mut client) = established(TLS13);
    server.send(&[vec![7; 300 * PLAINTEXT_LEN_MAX]], &mut client);
    let secrets = client.dangerous_extract_secrets().unwrap().tx;
    let mut key = TrafficKey::new(secrets, rustls::ProtocolVersion::TLSv1_3).unwrap();
    // An empty record counts like a KeyUpdate, and needs no new key.
    let is_taken = |_: &u32| {
        let mut record = [0; OVERHEAD_LEN_MAX];
        let len = key.seal(ApplicationData, Plaintext::Borrowed(&[]), &mut record);
        server.receive(&record[..len]).is_ok()
    };
    assert!((400..500).contains(&(0..1000).take_while(is_taken).count()));
}

/// Sends authentic records that rustls would not, and returns the plaintext or the error.
fn outcome(suite: SupportedCipherSuite, records: &[(ContentType, &[u8])]) -> String {
    let (mut server, client) = established(suite);
    let secrets = client.dangerous_extract_secrets().unwrap().tx;
    let mut key = TrafficKey::new(secrets, suite.version().version).unwrap();
    for (kind, bytes) in records {
        let mut record = vec![0; bytes.len() + OVERHEAD_LEN_MAX];
        let len = key.seal(*kind, Plaintext::Borrowed(bytes), &mut record);
        if let Err(why) = server.receive(&record[..len]) {
            return why;
        }
    }
    format!("got {:?}", String::from_utf8_lossy(&server.plaintext))
}

#[test]
fn unusual_records_are_taken_or_refused_as_the_standards_say() {
    let (data, empty) = ((ApplicationData, &b"a"[..]), (ApplicationData, &[][..]));
    // In TLS 1.3 this content type is padding, and the last byte that is not 0 is the real one.
    let padded = ContentType::from(0);
    for (suite, records, wanted) in [
        (TLS13, &[(padded, &b"b\x17\0\0"[..]), data][..], "got \"ba\""),
        (TLS13, &[(padded, &[0, 0])], "IllegalTlsInnerPlaintext"),
        (TLS13, &[empty; 101], "without data"),
        (TLS13, &[&[empty; 100][..], &[data]].concat().repeat(2), "got \"aa\""),
        (TLS13, &[(Alert, &[1, 90]), data, (Alert, &[1, 0]), data], "got \"a\""),
        (TLS12, &[(Alert, &[1, 112]), data], "got \"a\""),
        (TLS13, &[(Alert, &[1, 112])], "UnrecognisedName"),
        (TLS12, &[(Alert, &[2, 80])], "InternalError"),
        (TLS13, &[(Alert, &[1])], "unexpected record"),
        (TLS13, &[(ChangeCipherSpec, &[1])], "unexpected record"),
        (TLS12, &[(Handshake, &[24, 0, 0, 1, 1])], "renegotiation"),
        (TLS13, &[(Handshake, &[24, 0, 0, 1, 2])], "unexpected record"),
        (TLS13, &[(Handshake, &[24, 0, 0, 1, 0, 24])], "unexpected record"),
        (TLS13, &[(Handshake, &[24, 0]), data], "unexpected record"),
        (TLS13, &[(Handshake, &[24, 0]), (Handshake, &[0, 1, 0]), data], "cannot decrypt"),
        (TLS13, &[(ApplicationData, &[b'a'; 16_385])], "excess record size"),
        (TLS12, &[(ApplicationData, &[b'a'; 16_385])], "excess record size"),
    ] {
        let got = outcome(suite, records);
        assert!(got.contains(wanted), "{got} lacks {wanted}");
    }
}
