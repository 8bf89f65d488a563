//! The client library and the command line, on servers with TLS and logins.

use std::io::Write;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use rcgen::{CertificateParams, date_time_ymd};
use ringlog::server::config::LoginFlag;
use ringlog_client::blocking::Client;
use ringlog_client::{ClientBuilder, Error, ErrorKind, Fate, Security, Tls};
use ringlog_wire::format::batch::Codec;
use ringlog_wire::protocol::produce::ProduceRequest;
use ringlog_wire::types::AckLevel;

use super::Secured;
use crate::support::certs::{Authority, Issued};
use crate::support::fake::ends::batch_of;
use crate::support::ports::free_address;
use crate::support::process::{output_of, ringlog};

const PASSWORD: &str = "se:same \u{fc}";

/// Runs the program, and returns whether it succeeded and what it printed.
fn run(line: &str, variables: &[(&str, &str)], input: &str) -> (bool, String) {
    let mut command = ringlog(&line.split(' ').collect::<Vec<_>>());
    command.envs(variables.iter().copied());
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    let _ = child.stdin.take().unwrap().write_all(input.as_bytes()); // it may have failed already
    let output = child.wait_with_output().unwrap();
    (output.status.success(), output_of(&output))
}

/// Changes the users or the ACLs of a stopped server.
fn administer(data: &Path, line: &str, password: &str) {
    let (is_done, told) = run(&format!("{line} --data-dir {}", data.display()), &[], password);
    assert!(is_done, "{line}: {told}");
}

/// A server with two shards, TLS, the administrator `root`, and what `commands` add. Its
/// certificate names only `localhost`, while its shards advertise 127.0.0.1.
fn with_login(ca: &Authority, commands: &[&str]) -> Secured {
    let issued = ca.server_for(&["localhost"]);
    Secured::start(LoginFlag::Required, |flags, dir| {
        for line in ["user add root --admin --password-stdin"].iter().chain(commands) {
            administer(&dir.join("data"), line, PASSWORD);
        }
        (flags.tls_cert, flags.tls_key) = (flag(&issued.cert), flag(&issued.key));
        (flags.kafka, flags.metrics, flags.shards) = (None, None, Some(2));
        flags.listen = Some(free_address().parse().unwrap());
    })
}

fn flag(path: &Path) -> Option<String> {
    path.to_str().map(str::to_owned)
}

fn with_tls(issued: Issued, client_ca: Option<&Authority>) -> Secured {
    Secured::start(LoginFlag::Off, |flags, _| {
        (flags.tls_cert, flags.tls_key) = (flag(&issued.cert), flag(&issued.key));
        flags.tls_client_ca = client_ca.and_then(|ca| flag(&ca.path()));
    })
}

fn address(server: &Secured) -> String {
    format!("localhost:{}", server.native().port())
}

fn login(ca: &Authority, user: &str) -> ClientBuilder<Client> {
    Client::builder().tls(ca.tls()).login(user, PASSWORD)
}

fn presenting(tls: Tls, issued: &Issued) -> Tls {
    tls.client_certificate(issued.cert_pem.as_bytes(), issued.key_pem.as_bytes()).unwrap()
}

#[track_caller]
fn assert_refused<T>(result: Result<T, Error>, kind: ErrorKind, part: &str) {
    let Err(error) = result else { panic!("it succeeded instead of: {part}") };
    assert!(error.kind() == kind && !error.is_retriable(), "{error:?}");
    assert!(error.to_string().contains(part), "{error:?}");
}

#[test]
fn both_apis_and_a_dedicated_connection_use_tls_and_the_login_on_every_shard() {
    let ca = Authority::new();
    let server = with_login(&ca, &[]);
    let client = login(&ca, "root").connect(&address(&server)).unwrap();
    client.create_topic("t", 2, &[]).unwrap();
    // Each value spans many TLS records, and more than one write.
    let value = |key: usize| vec![b'a' + key as u8; 300_000];
    let mut producer = client.producer("t").open().unwrap();
    for key in 0..6 {
        drop(producer.queue((key.to_string(), value(key))).unwrap());
    }
    producer.flush().unwrap();

    let owners = [0, 1].map(|partition| client.partition("t", partition).unwrap());
    assert_ne!(owners[0].shard, owners[1].shard);
    for (key, owner) in (6..).zip(owners) {
        let batches = &batch_of(&[str::from_utf8(&value(key)).unwrap()], Codec::None);
        let request = ProduceRequest { handle: owner.handle, ack: AckLevel::Policy, batches };
        client.open(owner.shard).unwrap().call(&request).unwrap();
    }

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let mut read = runtime.block_on(async {
        let builder = ringlog_client::Client::builder().tls(ca.tls()).login("root", PASSWORD);
        let client = builder.connect(&address(&server)).await.unwrap();
        client.producer("t").open().await.unwrap().send(("8", value(8))).await.unwrap();
        let mut consumer = client.consumer("t").group("g").stop_at_end().open().await.unwrap();
        let mut read = Vec::new();
        while let Some(record) = consumer.recv().await.unwrap() {
            read.push(record.text().as_bytes().to_vec());
        }
        consumer.close().await.unwrap();
        read
    });
    read.sort();
    assert!(read == (0..9).map(value).collect::<Vec<_>>(), "{} records", read.len());
}

#[test]
fn a_reconnect_logs_in_again_and_gives_up_once_the_password_is_refused() {
    let ca = Authority::new();
    let mut server = with_login(&ca, &[]);
    let client = login(&ca, "root").connect(&address(&server)).unwrap();
    client.create_topic("t", 1, &[]).unwrap();
    let mut producer = client.producer("t").open().unwrap();
    let mut consumer = client.consumer("t").open().unwrap();
    for offset in 0..2 {
        assert_eq!(producer.send("x").unwrap().offset, Some(offset));
        assert_eq!(consumer.recv().unwrap().unwrap().offset, offset);
        server.restart(|_| {});
    }
    let data = server.path("data");
    server.restart(|_| administer(&data, "user password root --password-stdin", "another"));
    assert_refused(producer.send("x"), ErrorKind::Authentication, "SASL_AUTHENTICATION_FAILED");
    assert_refused(consumer.recv(), ErrorKind::Authentication, "SASL_AUTHENTICATION_FAILED");
}

#[test]
fn a_refused_certificate_is_explained_and_not_retried() {
    let (ca, other) = (Authority::new(), Authority::new());
    let connect = |tls: Tls, address: &str| {
        Client::builder().tls(tls).wait_for_server(Duration::from_secs(30)).connect(address)
    };
    let refused = |tls, address: &str, part| {
        assert_refused(connect(tls, address), ErrorKind::Authentication, part);
    };
    let server = with_tls(ca.server_for(&["localhost"]), Some(&ca));
    let (by_name, by_ip) = (address(&server), server.native().to_string());
    refused(other.tls(), &by_name, "not signed by a trusted CA");
    refused(ca.tls(), &by_ip, "not valid for name \"127.0.0.1\"");
    refused(ca.tls(), &by_name, "requires a client certificate");
    refused(presenting(ca.tls(), &other.client("alice")), &by_name, "refuses the client");
    let mut expired = CertificateParams::default();
    expired.not_after = date_time_ymd(2001, 1, 1);
    refused(presenting(ca.tls(), &ca.issue(expired)), &by_name, "CertificateExpired");
    connect(presenting(ca.tls(), &ca.client("alice")), &by_name).unwrap().topics().unwrap();
}

#[test]
fn a_client_and_a_server_that_disagree_about_tls_say_so() {
    let ca = Authority::new();
    let encrypted = with_tls(ca.server(), None);
    let error = Client::connect(&address(&encrypted)).err().unwrap();
    assert!(error.to_string().contains("Does it expect TLS?"), "{error}");
    let (is_done, told) = run(&format!("topic list --server {}", address(&encrypted)), &[], "");
    assert!(!is_done && told.contains("--tls-ca"), "{told}");

    let plain = Secured::start(LoginFlag::Off, |_, _| {});
    let error = Client::builder().tls(ca.tls()).connect(&address(&plain)).err().unwrap();
    let text = error.to_string();
    assert!(text.contains("does not answer in TLS") || text.contains("no TLS on this"), "{text}");
}

#[test]
fn unusable_pem_is_named_and_no_secret_is_shown() {
    let ca = Authority::new();
    let (alice, bob) = (ca.client("alice"), ca.client("bob"));
    let load = |cert: &str, key: &str| ca.tls().client_certificate(cert.as_bytes(), key.as_bytes());
    let assert_names = |loaded: std::io::Result<Tls>, part: &str| {
        let error = loaded.unwrap_err();
        assert!(error.to_string().contains(part), "{error}");
    };
    assert_names(Tls::with_ca(alice.key_pem.as_bytes()), "CA certificate is not in PEM");
    assert_names(load(&alice.cert_pem, &bob.key_pem), "does not belong");
    assert_names(load(&alice.cert_pem, &alice.cert_pem), "not an unencrypted private key");

    let security = Security::default().login("alice", PASSWORD).tls(presenting(ca.tls(), &alice));
    let cut = load(&alice.cert_pem, &alice.key_pem[..150]).unwrap_err();
    let shown = format!("{security:?} {cut:?}");
    assert!(shown.contains("alice") && !shown.contains(PASSWORD), "{shown}");
    assert!(shown.len() < 600 && !shown.contains(alice.key_pem.lines().nth(1).unwrap()), "{shown}");
}

/// `writer` may write to `t`. `reader` may read it, in the group `g`.
const LEAST_RIGHTS: &[&str] = &[
    "user add writer --password-stdin",
    "user add reader --password-stdin",
    "acl grant writer write --topic t",
    "acl grant reader read --topic t --group g",
];

#[test]
fn a_missing_right_is_an_authorization_error_and_not_a_missing_topic() {
    let ca = Authority::new();
    let server = with_login(&ca, LEAST_RIGHTS);
    let connect = |user| login(&ca, user).connect(&address(&server)).unwrap();
    let (root, reader, kind) = (connect("root"), connect("reader"), ErrorKind::Authorization);
    root.create_topic("t", 1, &[]).unwrap();
    root.create_topic("secret", 1, &[]).unwrap();
    assert_refused(reader.consumer("secret").open(), kind, "secret");
    assert_refused(reader.stats(), kind, "CLUSTER_AUTHORIZATION_FAILED");
    let joined = reader.consumer("t").group("other").open().and_then(|mut member| member.recv());
    assert_refused(joined, kind, "other");
    let sent = reader.producer("t").idempotence(false).open().unwrap().send("x");
    assert_eq!(sent.as_ref().err().map(Error::fate), Some(Fate::NotAppended));
    assert_refused(sent, kind, "TOPIC_AUTHORIZATION_FAILED");
    let sent = reader.producer("t").open().and_then(|mut producer| producer.send("x"));
    assert_refused(sent, kind, "AUTHORIZATION_FAILED");
    let read = connect("writer").consumer("t").open().and_then(|mut consumer| consumer.recv());
    assert_refused(read, kind, "TOPIC_AUTHORIZATION_FAILED");
}

#[test]
fn the_commands_log_in_and_need_no_more_than_the_level_for_their_job() {
    let ca = Authority::new();
    let server = with_login(&ca, LEAST_RIGHTS);
    let (address, ca_file) = (address(&server), ca.path().display().to_string());
    let common = [("RINGLOG_SERVER", address.as_str()), ("RINGLOG_TLS_CA", &ca_file)];
    let with_password = [common[0], common[1], ("RINGLOG_PASSWORD", PASSWORD)];
    let succeeds = |line: &str, input: &str| {
        let (is_done, told) = run(line, &with_password, input);
        assert!(is_done && !told.contains("AUTHORIZATION"), "{line}: {told}");
        told
    };
    succeeds("topic create t --partitions 2 --user root", "");
    succeeds("produce t --user writer", "first\n");
    for line in ["consume t", "consume t --group g"] {
        assert!(succeeds(&format!("{line} --user reader"), "").contains("first\n"));
    }
    for line in ["offsets t", "groups g", "topic list", "topic describe t"] {
        succeeds(&format!("{line} --user reader"), "");
    }
    succeeds("stats --user root", "");
    assert!(!succeeds("produce --help", "").contains(PASSWORD));

    // A pipe can be read only once, although `consume` opens two clients.
    let piped = "consume t --user reader --password-file /dev/stdin";
    let (is_done, told) = run(piped, &common, &format!("{PASSWORD}\r\n"));
    assert!(is_done && told.contains("first\n"), "{told}");
    for (line, input, part) in [
        (piped, "mistyped\n", "SASL_AUTHENTICATION_FAILED"),
        (piped, "", "first line must be the password"),
        ("consume t --user reader", "", "RINGLOG_PASSWORD"),
        ("topic list", "", "Log in with --user"),
        ("stats --tls-ca /dev/null", "", "--tls-ca \"/dev/null\""),
        ("stats --tls-ca /dev/zero", "", "over 4 MiB"),
    ] {
        let (is_done, told) = run(line, &common, input);
        assert!(!is_done && told.contains(part) && !told.contains("mistyped"), "{line}: {told}");
    }
}
