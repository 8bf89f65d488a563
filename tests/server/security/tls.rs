//! The server's TLS, seen by a plain rustls client: records, certificates and the metrics page.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine};
use ringlog::server::config::{FetchPathFlag, Flags, LoginFlag, TopicDefault};
use ringlog::server::start;
use ringlog_engine::format::batch::Codec;
use ringlog_kafka::messages::*;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::{TLS12, TLS13};
use rustls::{ClientConfig, ClientConnection, StreamOwned, SupportedProtocolVersion};
use socket2::{Domain, Socket, Type};

use super::Secured;
use crate::kafka::TIMEOUT;
use crate::support::certs::{Authority, Issued};
use crate::support::log_capture::warnings;
use crate::support::process::Server;
use crate::support::wait::wait_until;
use crate::support::{batch, kafka};

type Stream = StreamOwned<ClientConnection, TcpStream>;

fn text(path: &Path) -> Option<String> {
    Some(path.to_str().unwrap().to_owned())
}

fn use_tls(flags: &mut Flags, server: &Issued) {
    (flags.tls_cert, flags.tls_key) = (text(&server.cert), text(&server.key));
}

fn der(pem: &str) -> CertificateDer<'static> {
    CertificateDer::from_pem_slice(pem.as_bytes()).unwrap()
}

struct Dialer<'a> {
    ca: &'a Authority,
    host: &'static str,
    version: &'static SupportedProtocolVersion,
    client: Option<Issued>,
}

impl Dialer<'_> {
    fn new(ca: &Authority) -> Dialer<'_> {
        Dialer { ca, host: "localhost", version: &TLS13, client: None }
    }

    /// The handshake happens with the first read or write.
    fn dial(&self, address: SocketAddr) -> Stream {
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let mut roots = rustls::RootCertStore::empty();
        roots.add(der(&self.ca.pem())).unwrap();
        let builder = ClientConfig::builder_with_provider(Arc::clone(&provider));
        let builder = builder.with_protocol_versions(&[self.version]).unwrap();
        let mut config = builder.with_root_certificates(roots).with_no_client_auth();
        if let Some(client) = &self.client {
            let key = PrivateKeyDer::from_pem_slice(client.key_pem.as_bytes()).unwrap();
            let key = provider.key_provider.load_private_key(key).unwrap();
            let pair = CertifiedKey::new(vec![der(&client.cert_pem)], key);
            config.client_auth_cert_resolver = Arc::new(SingleCertAndKey::from(pair));
        }
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        // A small buffer makes the server's sends short.
        socket.set_recv_buffer_size(4096).unwrap();
        socket.set_read_timeout(Some(TIMEOUT)).unwrap();
        socket.set_tcp_nodelay(true).unwrap();
        socket.connect(&address.into()).unwrap();
        let session = ClientConnection::new(config.into(), self.host.try_into().unwrap());
        StreamOwned::new(session.unwrap(), socket.into())
    }
}

fn next_frame(stream: &mut impl Read) -> std::io::Result<Vec<u8>> {
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let mut frame = length.to_vec();
    frame.resize(4 + u32::from_be_bytes(length) as usize, 0);
    stream.read_exact(&mut frame[4..]).map(|()| frame)
}

fn call(stream: &mut (impl Read + Write), frame: &[u8]) -> std::io::Result<Vec<u8>> {
    stream.write_all(frame)?;
    stream.flush()?;
    next_frame(stream)
}

/// Asks for the topic `t`, which creates it.
fn metadata_request() -> Vec<u8> {
    let topics = Some(vec![MetadataRequestTopic { name: Some("t".into()), topic_id: [0; 16] }]);
    let request = MetadataRequest { topics, allow_auto_topic_creation: true, ..Default::default() };
    kafka::frame(12, request, &[])
}

fn metadata(stream: &mut (impl Read + Write)) -> std::io::Result<MetadataResponse> {
    Ok(kafka::response::<MetadataRequest>(12, &call(stream, &metadata_request())?))
}

/// A batch with one record of bytes that do not repeat soon.
fn batch_of(bytes: usize) -> Vec<u8> {
    let value: Vec<u8> = (0..bytes).map(|at| (at % 251) as u8).collect();
    let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as i64;
    batch(&[&value], Codec::None, now)
}

fn fetch(stream: &mut Stream, offset: i64) -> Vec<u8> {
    let frame = kafka::frame(12, kafka::fetch(&[(0, offset)]), &[]);
    kafka::fetched(12, &call(stream, &frame).unwrap()).remove(0).0
}

/// The server sets the fields in front of a batch's CRC.
const CRC_AT: usize = 17;

#[test]
fn no_byte_stays_behind_in_either_direction_whatever_the_fetch_path() {
    let ca = Authority::new();
    for (version, path) in [(&TLS13, FetchPathFlag::Sendfile), (&TLS12, FetchPathFlag::Splice)] {
        let server = Secured::start(LoginFlag::Off, |flags, _| {
            use_tls(flags, &ca.server());
            flags.fetch_path = Some(path);
        });
        let mut stream = Dialer { version, ..Dialer::new(&ca) }.dial(server.kafka());
        metadata(&mut stream).unwrap();
        // The sizes lie around those of a window and of a record, and beyond that of a send.
        let sizes = [1, 3980, 4096, 16_270, 16_384, 70_000, 600_000, 2];
        let batches = sizes.map(batch_of);
        let requests = batches.iter().flat_map(|batch| kafka::produce(9, -1, &[(0, batch)]));
        stream.write_all(&requests.collect::<Vec<u8>>()).unwrap();
        for offset in 0..sizes.len() as i64 {
            assert_eq!(kafka::produced(9, &next_frame(&mut stream).unwrap()), [(0, offset)]);
        }
        for offset in [0, 6, 7] {
            let mut fetched = &fetch(&mut stream, offset as i64)[..];
            for sent in &batches[offset..] {
                let got = fetched.split_off(..sent.len()).unwrap();
                assert!(got[CRC_AT..] == sent[CRC_AT..], "{} bytes", sent.len());
            }
        }
    }
}

#[test]
fn a_handshake_may_arrive_byte_by_byte_and_share_a_segment_with_a_request() {
    let ca = Authority::new();
    let server = Secured::start(LoginFlag::Off, |flags, _| use_tls(flags, &ca.server()));
    let mut stream = Dialer::new(&ca).dial(server.kafka());
    stream.conn.writer().write_all(&metadata_request()).unwrap();
    let mut bytes = Vec::new();
    stream.conn.write_tls(&mut bytes).unwrap();
    bytes.drain(..).for_each(|byte| stream.sock.write_all(&[byte]).unwrap());
    while stream.conn.is_handshaking() {
        assert!(stream.conn.read_tls(&mut stream.sock).unwrap() > 0);
        stream.conn.process_new_packets().unwrap();
    }
    stream.conn.write_tls(&mut bytes).unwrap();
    stream.sock.write_all(&bytes).unwrap();
    let response = kafka::response::<MetadataRequest>(12, &next_frame(&mut stream).unwrap());
    assert_eq!(response.brokers.len(), 1);
}

#[test]
fn a_stored_batch_that_is_larger_than_the_pool_is_fetched() {
    let (ca, batch) = (Authority::new(), batch_of(5 << 20));
    let mut server = Secured::start(LoginFlag::Off, |flags, _| {
        use_tls(flags, &ca.server());
        flags.topic_default =
            Some(vec![TopicDefault("max.message.bytes".into(), "6000000".into())]);
    });
    let mut stream = Dialer::new(&ca).dial(server.kafka());
    metadata(&mut stream).unwrap();
    let response = call(&mut stream, &kafka::produce(9, -1, &[(0, &batch)])).unwrap();
    assert_eq!(kafka::produced(9, &response), [(0, 0)]);
    server.restart(|flags| {
        let size = |text: &str| Some(text.parse().unwrap());
        (flags.frame_max, flags.fetch_max) = (size("1MiB"), size("1MiB"));
        flags.shard_memory = size("4MiB");
    });
    let mut stream = Dialer::new(&ca).dial(server.kafka());
    socket2::SockRef::from(&stream.sock).set_recv_buffer_size(1 << 20).unwrap();
    assert!(fetch(&mut stream, 0)[CRC_AT..] == batch[CRC_AT..]);
}

/// A server process, whose log can be read, and its Kafka address.
fn serve(dir: &Path, server: &Issued, more: &[&str]) -> (Server, SocketAddr) {
    let (cert, key) = (server.cert.to_str().unwrap(), server.key.to_str().unwrap());
    let args = ["--kafka=127.0.0.1:0", "--fetch-path=send", "--tls-cert", cert, "--tls-key", key];
    let server = Server::start(&dir.join("data"), 1, &[&args, more].concat(), |_| {});
    let line = server.lines("Kafka's clients are served on").remove(0);
    (server, line.split_once(" on ").unwrap().1.parse().unwrap())
}

fn await_line(server: &Server, part: &str) {
    wait_until(part, || !server.lines(part).is_empty());
}

#[test]
fn a_plain_client_gets_no_alert_that_it_could_read_as_a_length() {
    let (ca, dir) = (Authority::new(), tempfile::tempdir().unwrap());
    let (server, address) = serve(dir.path(), &ca.server(), &[]);
    let (mut socket, mut answer) = (TcpStream::connect(address).unwrap(), Vec::new());
    socket.set_read_timeout(Some(TIMEOUT)).unwrap();
    socket.write_all(&metadata_request()).unwrap();
    assert_eq!(socket.read_to_end(&mut answer).unwrap(), 0);
    await_line(&server, "plain client on a TLS port");
}

#[test]
fn the_start_says_which_certificate_it_serves() {
    let (ca, dir) = (Authority::new(), tempfile::tempdir().unwrap());
    let issued = ca.server();
    let (server, _) = serve(dir.path(), &issued, &[]);
    await_line(&server, &format!("TLS is on, with the certificate in {}", issued.cert.display()));
}

#[test]
fn a_certificate_behind_a_swapped_link_is_loaded_once_its_key_matches() {
    let (ca, dir) = (Authority::new(), tempfile::tempdir().unwrap());
    let (old, new) = (ca.server(), ca.server());
    let links = Issued { cert: dir.path().join("crt"), key: dir.path().join("key"), ..old.clone() };
    let swap = |link: &Path, target: &Path| {
        std::os::unix::fs::symlink(target, dir.path().join("next")).unwrap();
        std::fs::rename(dir.path().join("next"), link).unwrap();
    };
    swap(&links.cert, &old.cert);
    swap(&links.key, &old.key);
    let (server, address) = serve(dir.path(), &links, &[]);
    let connect = |expected: &Issued| {
        let mut stream = Dialer::new(&ca).dial(address);
        metadata(&mut stream).unwrap();
        assert_eq!(stream.conn.peer_certificates().unwrap(), [der(&expected.cert_pem)]);
        stream
    };
    swap(&links.cert, &new.cert);
    await_line(&server, "the previous TLS files stay in use");
    let mut earlier = connect(&old);
    swap(&links.key, &new.key);
    await_line(&server, "reloaded the TLS files");
    connect(&new);
    metadata(&mut earlier).unwrap();
}

#[test]
fn kafka_clients_are_told_the_host_that_they_asked_for_unless_one_is_advertised() {
    let ca = Authority::new();
    let certificate = ca.server_for(&["log.example", "127.0.0.1"]);
    let mut server = Secured::start(LoginFlag::Off, |flags, _| use_tls(flags, &certificate));
    let told = |server: &Secured, host| {
        let mut stream = Dialer { host, ..Dialer::new(&ca) }.dial(server.kafka());
        metadata(&mut stream).unwrap().brokers.remove(0).host
    };
    assert_eq!(told(&server, "log.example"), "log.example");
    assert_eq!(told(&server, "127.0.0.1"), "127.0.0.1");
    for (host, expected) in [("other.example", 1), ("127.0.0.1", 0)] {
        let advertise = |flags: &mut Flags| flags.kafka_advertise = Some(vec![host.into()]);
        let ((), lines) = warnings(|| server.restart(advertise));
        let lines = lines.iter().filter(|line| line.contains("not in its subjectAltName"));
        assert_eq!((told(&server, "log.example").as_str(), lines.count()), (host, expected));
    }
}

/// Overwrites the first bytes that equal `old` in a certificate, which breaks its signature.
fn patched(pem: &str, old: &[u8], new: &[u8]) -> String {
    let mut bytes = der(pem).to_vec();
    let at = bytes.windows(old.len()).position(|field| field == old).unwrap();
    bytes[at..at + old.len()].copy_from_slice(new);
    let body = BASE64_STANDARD.encode(bytes);
    format!("-----BEGIN CERTIFICATE-----\n{body}\n-----END CERTIFICATE-----\n")
}

fn rewritten(mut issued: Issued, change: impl FnOnce(&str) -> String) -> Issued {
    issued.cert_pem = change(&issued.cert_pem);
    std::fs::write(&issued.cert, &issued.cert_pem).unwrap();
    issued
}

/// Rewrites the version field, which is checked before the signature.
fn as_version_1(issued: Issued) -> Issued {
    rewritten(issued, |pem| patched(pem, &[0xa0, 3, 2, 1, 2], &[0xa0, 3, 2, 1, 0]))
}

/// Puts a SEQUENCE, as explicit parameters are, in the place of the name of P-384.
fn with_explicit_curve(pem: &str) -> String {
    patched(pem, &[6, 5, 0x2b, 0x81, 4, 0, 0x22], &[0x30, 5, 2, 1, 1, 4, 0])
}

#[test]
fn a_client_and_the_log_name_explicit_curve_parameters_as_the_cause() {
    let (ca, dir) = (Authority::new(), tempfile::tempdir().unwrap());
    let client = rewritten(ca.client("alice"), with_explicit_curve);
    let refused =
        ca.tls().client_certificate(client.cert_pem.as_bytes(), client.key_pem.as_bytes());
    assert!(refused.unwrap_err().to_string().contains("explicit curve parameters"));

    let odd_ca = with_explicit_curve(&ca.pem());
    std::fs::write(ca.path(), &odd_ca).unwrap();
    let client_ca = format!("--tls-client-ca={}", ca.path().display());
    let (server, address) = serve(dir.path(), &ca.server(), &[&client_ca]);
    let dialer = Dialer { client: Some(ca.client("alice")), ..Dialer::new(&ca) };
    metadata(&mut dialer.dial(address)).unwrap_err();
    await_line(&server, "explicit curve parameters");

    let tls = ringlog_client::Tls::with_ca(odd_ca.as_bytes()).unwrap();
    let refused =
        ringlog_client::blocking::Client::builder().tls(tls).connect(&address.to_string());
    assert!(refused.err().unwrap().to_string().contains("explicit curve parameters"));
}

#[test]
fn a_session_ends_with_close_notify_or_with_the_alert_of_its_error() {
    let ca = Authority::new();
    let mut server = Secured::start(LoginFlag::Off, |flags, _| use_tls(flags, &ca.server()));
    for version in [&TLS12, &TLS13] {
        let [mut closing, mut damaged, mut idle] = [(); 3].map(|()| {
            let mut stream = Dialer { version, ..Dialer::new(&ca) }.dial(server.kafka());
            metadata(&mut stream).map(|_| stream).unwrap()
        });
        // Without `close_notify`, rustls reports the end of the stream as an error.
        closing.conn.send_close_notify();
        assert_eq!(closing.read(&mut [0]).unwrap(), 0);

        let mut record = Vec::new();
        damaged.conn.writer().write_all(&metadata_request()).unwrap();
        damaged.conn.write_tls(&mut record).unwrap();
        *record.last_mut().unwrap() ^= 1;
        damaged.sock.write_all(&record).unwrap();
        assert!(damaged.read(&mut [0]).unwrap_err().to_string().contains("BadRecordMac"));

        server.restart(|_| {});
        assert_eq!(idle.read(&mut [0]).unwrap(), 0);
    }
}

#[test]
fn a_common_name_of_any_string_type_is_a_login() {
    use rcgen::DnValue::{BmpString, TeletexString, UniversalString};
    let ca = Authority::new();
    let server = Secured::start(LoginFlag::Required, |flags, dir| {
        use_tls(flags, &ca.server());
        flags.tls_client_ca = text(&ca.path());
        let data = format!("--data-dir={}", dir.join("data").display());
        super::access::ringlog(&["user", "add", "admin", "--admin", &data], "");
        super::access::ringlog(&["acl", "grant", "orders_app", "admin", "--all", &data], "");
    });
    let name = "orders_app";
    for value in [
        TeletexString(name.try_into().unwrap()),
        BmpString(name.try_into().unwrap()),
        UniversalString(name.try_into().unwrap()),
    ] {
        let mut params = rcgen::CertificateParams::default();
        params.distinguished_name.push(rcgen::DnType::CommonName, value);
        let dialer = Dialer { client: Some(ca.issue(params)), ..Dialer::new(&ca) };
        assert_eq!(metadata(&mut dialer.dial(server.kafka())).unwrap().topics[0].error_code.0, 0);
    }
}

#[test]
fn the_expiry_is_that_of_the_first_certificate_of_the_chain_to_end() {
    let ca = Authority::new();
    let mut params = rcgen::CertificateParams::default();
    params.not_after = rcgen::date_time_ymd(2001, 1, 1);
    let chain = rewritten(ca.server(), |own| format!("{own}{}", ca.issue(params).cert_pem));
    let (server, lines) =
        warnings(|| Secured::start(LoginFlag::Off, |flags, _| use_tls(flags, &chain)));
    assert!(lines.iter().any(|line| line.contains("certificate 2 is valid from")), "{lines:?}");
    let page = get(Dialer::new(&ca).dial(server.metrics()), "/metrics", "");
    assert!(page.contains("\nringlog_tls_certificate_expiry_seconds 978307200\n"), "{page}");
}

#[test]
fn unusable_files_stop_the_start_with_the_cause_and_without_the_key() {
    let (ca, dir) = (Authority::new(), tempfile::tempdir().unwrap());
    let good = ca.server();
    let with_key = |name: &str, pem: String| {
        std::fs::write(dir.path().join(name), pem).unwrap();
        Issued { key: dir.path().join(name), ..good.clone() }
    };
    let encrypted = good.key_pem.replace("PRIVATE", "ENCRYPTED PRIVATE");
    for (files, cause) in [
        (as_version_1(ca.server()), "version 1, which cannot name hosts: issue it again"),
        (rewritten(ca.server(), with_explicit_curve), "explicit curve parameters"),
        (with_key("other", ca.server().key_pem), "not the key of the first certificate"),
        (with_key("encrypted", encrypted), "the key is encrypted"),
        (with_key("cut", good.key_pem[..150].into()), "a PEM block is incomplete"),
        (Issued { cert: good.key.clone(), ..good.clone() }, "no PEM certificate"),
        (Issued { cert: dir.path().join("missing"), ..good.clone() }, "No such file"),
    ] {
        let mut flags = Flags { data_dir: Some(vec![dir.path().join("data")]), ..Flags::default() };
        flags.listen = Some("127.0.0.1:0".parse().unwrap());
        use_tls(&mut flags, &files);
        let why = start(flags).err().expect(cause).to_string();
        assert!(why.starts_with("--tls-") && why.contains(cause), "{why}");
        assert!(!why.contains(good.key_pem.lines().nth(1).unwrap()), "{why}");
    }
}

#[test]
fn only_client_certificates_from_the_ca_are_admitted_and_the_log_says_why() {
    let (ca, dir) = (Authority::new(), tempfile::tempdir().unwrap());
    let client_ca = format!("--tls-client-ca={}", ca.path().display());
    let (server, address) = serve(dir.path(), &ca.server(), &[&client_ca]);
    let ask = |client| metadata(&mut Dialer { client, ..Dialer::new(&ca) }.dial(address));
    let old = as_version_1(ca.client("alice"));
    for client in [Some(old), Some(Authority::new().client("alice")), None] {
        let why = ask(client).unwrap_err().to_string();
        assert!(why.contains("received fatal alert"), "{why}");
    }
    await_line(&server, "the client's certificate is X.509 version 1: issue it again");
    ask(Some(ca.client("alice"))).unwrap();
}

/// The whole response to a GET, with HTTP Basic unless `login` is empty.
fn get(mut stream: impl Read + Write, path: &str, login: &str) -> String {
    let header = format!("Authorization: Basic {}\r\n", BASE64_STANDARD.encode(login));
    let header = if login.is_empty() { "" } else { &header };
    stream.write_all(format!("GET {path} HTTP/1.1\r\n{header}\r\n").as_bytes()).unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    response
}

#[test]
fn the_page_has_the_expiry_and_needs_a_client_certificate_that_probes_do_not() {
    let ca = Authority::new();
    let mut params = rcgen::CertificateParams::new(["localhost".to_owned()]).unwrap();
    params.not_after = rcgen::date_time_ymd(2100, 1, 1);
    let server = Secured::start(LoginFlag::Off, |flags, _| {
        use_tls(flags, &ca.issue(params));
        flags.tls_client_ca = text(&ca.path());
    });
    let probe = |path| get(Dialer::new(&ca).dial(server.metrics()), path, "");
    assert!(probe("/readyz").starts_with("HTTP/1.1 200"));
    assert!(probe("/metrics").starts_with("HTTP/1.1 403"));
    let scraper = Dialer { client: Some(ca.client("scraper")), ..Dialer::new(&ca) };
    metadata(&mut scraper.dial(server.kafka())).unwrap();
    let page = get(scraper.dial(server.metrics()), "/metrics", "");
    assert!(page.contains("\nringlog_tls_certificate_expiry_seconds 4102444800\n"), "{page}");
    assert!(page.contains("\nringlog_tls_handshakes_total{shard=\"0\"} 1\n"), "{page}");
    // A program that links two providers has no default one.
    assert!(rustls::crypto::CryptoProvider::get_default().is_none());
}

#[test]
fn the_page_needs_a_login_that_may_describe_the_cluster_unless_it_is_unsecured() {
    let ca = Authority::new();
    let mut server = Secured::start(LoginFlag::Required, |flags, dir| {
        use_tls(flags, &ca.server());
        let data = format!("--data-dir={}", dir.join("data").display());
        for user in ["scraper", "other"] {
            super::access::ringlog(&["user", "add", user, "--password-stdin", &data], "pass:word");
        }
        super::access::ringlog(&["acl", "grant", "scraper", "read", "--cluster", &data], "");
    });
    for (path, login, status) in [
        ("/healthz", "", "200"),
        ("/metrics", "", "401"),
        ("/metrics", "scraper:pass:word", "200"),
        ("/metrics", "scraper:wrong", "401"),
        ("/metrics", "nobody:pass:word", "401"),
        ("/metrics", "other:pass:word", "403"),
    ] {
        let response = get(Dialer::new(&ca).dial(server.metrics()), path, login);
        assert_eq!(&response[9..12], status, "{path} {login}");
        assert_eq!(response.contains("WWW-Authenticate: Basic"), status == "401");
    }
    server.restart(|flags| flags.unsecured = Some(vec!["metrics".into(), "kafka".into()]));
    let page = get(TcpStream::connect(server.metrics()).unwrap(), "/metrics", "");
    assert!(page.starts_with("HTTP/1.1 200"), "{page}");
    assert_eq!(
        metadata(&mut TcpStream::connect(server.kafka()).unwrap()).unwrap().topics[0].error_code.0,
        0
    );
}

#[test]
fn a_failed_login_to_the_page_is_logged_without_its_words() {
    let (ca, dir) = (Authority::new(), tempfile::tempdir().unwrap());
    let (server, _) =
        serve(dir.path(), &ca.server(), &["--login=required", "--metrics=127.0.0.1:0"]);
    let line = server.lines("metrics on https://").remove(0);
    let address = line.split_once("https://").unwrap().1.split_once('/').unwrap().0;
    let ask = || get(Dialer::new(&ca).dial(address.parse().unwrap()), "/metrics", "sesame:sesame");
    wait_until("the page is ready", || ask().starts_with("HTTP/1.1 401"));
    await_line(&server, "127.0.0.1 failed to log in to the metrics page");
    assert!(!server.log_text().contains("sesame"));
}
