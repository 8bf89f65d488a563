//! Users and ACLs: what the rules mean, their file, Kafka's requests, and the two commands.

use std::fs;
use std::io::Write;
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};

use aws_lc_rs::pbkdf2;
use ringlog::server::config::LoginFlag;
use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, SecretBytes};

use super::Secured;
use crate::kafka::{Peer, TIMEOUT};

const FILE: &str = "data/ringlog-access.toml";
// The numbers of Kafka's protocol.
const ANY: i8 = 1;
const MATCH: i8 = 2;
const LITERAL: i8 = 3;
const PREFIXED: i8 = 4;
const TOPIC: i8 = 2;
const DENY: i8 = 2;
const ALLOW: i8 = 3;
const ALL: i8 = 2;
const READ: i8 = 3;
const WRITE: i8 = 4;
const DESCRIBE: i8 = 8;
const DESCRIBE_CONFIGS: i8 = 10;
const ALTER_CONFIGS: i8 = 11;
const SHA_512: i8 = 2;

/// Runs the program. Returns its standard output, or its standard error if it fails.
fn try_ringlog(args: &[&str], stdin: &str) -> Result<String, String> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ringlog"));
    command.args(args).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    let _may_have_exited = child.stdin.take().unwrap().write_all(stdin.as_bytes());
    let output = child.wait_with_output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
}

pub(super) fn ringlog(args: &[&str], stdin: &str) -> String {
    try_ringlog(args, stdin).unwrap()
}

/// Runs a command, given as words, against the native listener.
fn online(server: &Secured, words: &str) -> Result<String, String> {
    let line = format!("{words} --server {}", server.native());
    try_ringlog(&line.split(' ').collect::<Vec<_>>(), "")
}

/// Kafka's listener admits anonymous clients as administrators of the cluster, without a right on
/// any topic. The native one is unsecured.
fn administered() -> Secured {
    Secured::start(LoginFlag::Optional, |flags, dir| {
        flags.unsecured = Some(vec!["native".into()]);
        let data = dir.join("data");
        let data = data.to_str().unwrap();
        ringlog(&["acl", "grant", "ANONYMOUS", "admin", "--cluster", "--data-dir", data], "");
    })
}

fn connect(server: &Secured) -> Peer {
    let stream = TcpStream::connect(server.kafka()).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    Peer(stream)
}

/// An ACL on topics for anonymous clients.
fn acl(permission_type: i8, operation: i8, pattern: i8, name: &str) -> AclCreation {
    AclCreation {
        resource_type: TOPIC,
        resource_name: name.into(),
        resource_pattern_type: pattern,
        principal: "User:ANONYMOUS".into(),
        host: "*".into(),
        operation,
        permission_type,
    }
}

fn create(peer: &mut Peer, creations: &[AclCreation]) -> Vec<Code> {
    let response = peer.ask(3, CreateAclsRequest { creations: creations.to_vec() });
    response.results.iter().map(|one| one.error_code).collect()
}

fn topic_filter(pattern_type_filter: i8, name: Option<&str>) -> DescribeAclsRequest {
    DescribeAclsRequest {
        resource_type_filter: TOPIC,
        resource_name_filter: name.map(str::to_owned),
        pattern_type_filter,
        operation: ANY,
        permission_type: ANY,
        ..Default::default()
    }
}

/// The names of the ACLs that a filter selects; a prefix ends with `~`.
fn described(peer: &mut Peer, filter: DescribeAclsRequest) -> String {
    let response = peer.ask(3, filter);
    assert_eq!(response.error_code, Code::NONE);
    let names = response.resources.iter().flat_map(|one| {
        let mark = if one.pattern_type == PREFIXED { "~" } else { "" };
        one.acls.iter().map(move |_| format!("{}{mark}", one.resource_name))
    });
    names.collect::<Vec<_>>().join(" ")
}

fn upsertion(name: &str, password: &str) -> ScramCredentialUpsertion {
    let (mut salted, iterations) = (vec![0; 64], 5000.try_into().unwrap());
    let password = password.as_bytes();
    pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA512, iterations, b"salt", password, &mut salted);
    ScramCredentialUpsertion {
        name: name.into(),
        mechanism: SHA_512,
        iterations: 5000,
        salt: b"salt".into(),
        salted_password: SecretBytes(salted),
    }
}

fn upsert(peer: &mut Peer, upsertions: Vec<ScramCredentialUpsertion>) -> Code {
    let request = AlterUserScramCredentialsRequest { upsertions, deletions: Vec::new() };
    let results = peer.ask(0, request).results;
    assert_eq!(results.len(), 1, "each user has one result");
    results[0].error_code
}

fn logs_in_by_plain(server: &Secured, user: &str, password: &str) -> bool {
    let mut peer = connect(server);
    let greeted = peer.ask(1, SaslHandshakeRequest { mechanism: "PLAIN".into() });
    assert_eq!(greeted.error_code, Code::NONE);
    let auth_bytes = SecretBytes(format!("\0{user}\0{password}").into());
    peer.ask(2, SaslAuthenticateRequest { auth_bytes }).error_code == Code::NONE
}

#[test]
fn plain_is_checked_against_the_one_scram_verifier_that_a_user_has() {
    let server = administered();
    assert_eq!(
        upsert(&mut connect(&server), vec![upsertion("alice", "p\u{e4}ssword")]),
        Code::NONE
    );
    assert!(logs_in_by_plain(&server, "alice", "p\u{e4}ssword"));
    assert!(!logs_in_by_plain(&server, "alice", "password"));
}

#[test]
fn a_password_that_is_replaced_for_one_mechanism_ends_for_both() {
    let server = administered();
    let old = online(&server, "user add alice").unwrap();
    assert_eq!(upsert(&mut connect(&server), vec![upsertion("alice", "new")]), Code::NONE);
    assert!(!logs_in_by_plain(&server, "alice", old.trim()));
    assert!(online(&server, "user list").unwrap().ends_with("alice  SCRAM-SHA-512\n"));
}

#[test]
fn denials_win_and_only_permissions_imply_other_operations() {
    let server = administered();
    online(&server, "topic create orders-eu").unwrap();
    let peer = &mut connect(&server);
    let allow = |operation, pattern, name| acl(ALLOW, operation, pattern, name);
    let read = || allow(READ, LITERAL, "orders-eu");
    let cases: [(&[AclCreation], &[i8]); 11] = [
        (&[], &[]),
        (&[read()], &[READ, DESCRIBE]),
        (&[allow(WRITE, PREFIXED, "orders-"), allow(READ, PREFIXED, "ox")], &[WRITE, DESCRIBE]),
        (&[allow(READ, LITERAL, "orders-"), allow(READ, PREFIXED, "orders-eu2")], &[]),
        (&[allow(READ, PREFIXED, "*"), allow(READ, PREFIXED, "\u{e9}")], &[]),
        (
            &[allow(DESCRIBE, LITERAL, "*"), allow(ALTER_CONFIGS, PREFIXED, "orders-eu")],
            &[DESCRIBE, DESCRIBE_CONFIGS, ALTER_CONFIGS],
        ),
        (&[read(), acl(DENY, READ, PREFIXED, "o")], &[DESCRIBE]),
        (
            &[read(), AclCreation { principal: "User:*".into(), ..acl(DENY, ALL, LITERAL, "*") }],
            &[],
        ),
        (&[AclCreation { principal: "User:alice".into(), ..read() }], &[]),
        (&[AclCreation { host: "127.0.0.1".into(), ..read() }], &[READ, DESCRIBE]),
        (&[AclCreation { host: "127.0.0.2".into(), ..read() }], &[]),
    ];
    for (acls, expected) in cases {
        peer.ask(3, DeleteAclsRequest { filters: vec![topic_filter(ANY, None)] });
        assert!(create(peer, acls).iter().all(|code| *code == Code::NONE));
        let request =
            MetadataRequest { include_topic_authorized_operations: true, ..Default::default() };
        let topics = peer.ask(12, request).topics;
        let topic = topics.iter().find(|topic| topic.name.as_deref() == Some("orders-eu"));
        let bits = topic.map_or(0, |topic| topic.topic_authorized_operations);
        assert_eq!(bits, expected.iter().map(|bit| 1 << bit).sum::<i32>(), "{acls:?}");
    }
}

#[test]
fn filters_select_as_in_kafka_and_changes_survive_a_restart() {
    let mut server = administered();
    let names =
        [(LITERAL, "*"), (LITERAL, "ab"), (PREFIXED, "ab"), (PREFIXED, "a"), (LITERAL, "a")];
    let acls = names.map(|(pattern, name)| acl(ALLOW, READ, pattern, name));
    create(&mut connect(&server), &[&acls[..], &acls[..]].concat());
    server.restart(|_| {});
    let peer = &mut connect(&server);
    assert_eq!(described(peer, topic_filter(ANY, None)), "* a a~ ab ab~");
    assert_eq!(described(peer, topic_filter(ANY, Some("ab"))), "ab ab~");
    assert_eq!(described(peer, topic_filter(MATCH, Some("ab"))), "* a~ ab ab~");
    assert_eq!(described(peer, topic_filter(PREFIXED, None)), "a~ ab~");
    let denials = DescribeAclsRequest { permission_type: DENY, ..topic_filter(ANY, None) };
    assert_eq!(described(peer, denials), "");

    let filters = vec![topic_filter(0, None), topic_filter(MATCH, Some("ab"))];
    let results = peer.ask(1, DeleteAclsRequest { filters }).filter_results;
    let results: Vec<_> =
        results.iter().map(|it| (it.error_code, it.matching_acls.len())).collect();
    assert_eq!(results, [(Code::INVALID_REQUEST, 0), (Code::NONE, 4)]);
    server.restart(|_| {});
    assert_eq!(described(&mut connect(&server), topic_filter(ANY, None)), "a");
}

#[test]
fn invalid_acls_and_credentials_are_refused_and_not_stored() {
    let server = administered();
    let (peer, before) = (&mut connect(&server), fs::read(server.path(FILE)).unwrap());
    let invalid = [
        acl(ANY, READ, LITERAL, "a"),
        acl(ALLOW, ANY, LITERAL, "a"),
        acl(ALLOW, READ, MATCH, "a"),
        acl(ALLOW, READ, PREFIXED, ""),
        acl(ALLOW, READ, LITERAL, &"a".repeat(2000)),
        AclCreation { principal: "alice".into(), ..acl(ALLOW, READ, LITERAL, "a") },
        AclCreation { resource_type: 4, ..acl(ALLOW, READ, LITERAL, "another-cluster") },
    ];
    assert_eq!(create(peer, &invalid), [Code::INVALID_REQUEST; 7]);
    let valid = upsertion("alice", "secret");
    let with = |change: fn(&mut ScramCredentialUpsertion)| {
        let mut changed = valid.clone();
        change(&mut changed);
        changed
    };
    for unacceptable in [
        with(|it| it.name.clear()),
        with(|it| it.name = "a:b".into()),
        with(|it| it.name = "ANONYMOUS".into()),
        with(|it| it.iterations = -1),
        with(|it| it.iterations = 16385),
        with(|it| it.salt.clear()),
        with(|it| it.salted_password.0.clear()),
    ] {
        assert_eq!(upsert(peer, vec![unacceptable]), Code::UNACCEPTABLE_CREDENTIAL);
    }
    let unknown = with(|it| it.mechanism = 9);
    assert_eq!(upsert(peer, vec![valid.clone(), unknown]), Code::UNSUPPORTED_SASL_MECHANISM);
    assert_eq!(upsert(peer, vec![valid.clone(), valid]), Code::DUPLICATE_RESOURCE);
    assert_eq!(fs::read(server.path(FILE)).unwrap(), before);
}

#[test]
fn a_change_that_cannot_be_stored_takes_no_effect() {
    let server = administered();
    fs::create_dir(server.path("data/ringlog-access.toml.tmp")).unwrap();
    let peer = &mut connect(&server);
    assert_eq!(create(peer, &[acl(ALLOW, READ, LITERAL, "a")]), [Code::KAFKA_STORAGE_ERROR]);
    assert_eq!(described(peer, topic_filter(ANY, None)), "");
}

#[test]
fn the_commands_manage_users_and_levels_and_the_file_keeps_no_password() {
    let server = administered();
    let first = online(&server, "user add alice").unwrap();
    assert!(logs_in_by_plain(&server, "alice", first.trim()));
    assert!(online(&server, "user add alice").unwrap_err().contains("exists"));
    let second = online(&server, "user password alice").unwrap();
    assert!(logs_in_by_plain(&server, "alice", second.trim()));
    assert!(!logs_in_by_plain(&server, "alice", first.trim()));
    assert!(!fs::read_to_string(server.path(FILE)).unwrap().contains(second.trim()));
    assert_eq!(fs::metadata(server.path(FILE)).unwrap().permissions().mode() & 0o777, 0o600);
    let listed = online(&server, "user list").unwrap();
    assert!(listed.ends_with("alice  SCRAM-SHA-256, SCRAM-SHA-512\n"), "{listed}");

    online(&server, "acl grant alice read --topic orders-* --group billing").unwrap();
    online(&server, "acl grant alice write --topic log --exact").unwrap();
    online(&server, "acl revoke alice read --group billing").unwrap();
    let listed = online(&server, "acl list alice").unwrap();
    assert_eq!(
        listed.lines().skip(1).collect::<Vec<_>>(),
        [
            "User:alice  Allow       Write            Topic     Literal   log      *",
            "User:alice  Allow       Read             Topic     Prefixed  orders-  *",
            "User:alice  Allow       DescribeConfigs  Topic     Prefixed  orders-  *",
        ]
    );
    for (mistake, advice) in [
        ("acl revoke alice read --topic other", "no such ACL"),
        ("acl grant alice write --group billing", "does not apply to --group"),
        ("acl grant alice read --topic *-orders", "can match no topic"),
        ("user remove bob", "no user \"bob\""),
        ("user password alice --password-stdin", "one line of 1 to"),
        (&format!("user list --data-dir {}", server.path("data").display()), "running server"),
    ] {
        let error = online(&server, mistake).unwrap_err();
        assert!(error.contains(advice), "{mistake}: {error}");
    }
    online(&server, "user remove alice").unwrap();
    assert!(!logs_in_by_plain(&server, "alice", second.trim()));
    assert_eq!(online(&server, "acl list alice --json").unwrap(), "");
}

#[test]
fn a_damaged_or_misplaced_file_stops_the_start_and_a_missing_one_allows_nothing() {
    let mut server = administered();
    online(&server, "user add alice").unwrap();
    server.running.take().unwrap().stop().unwrap();
    let refusal = |flags| ringlog::server::start(flags).err().expect("it started").to_string();
    let text = fs::read_to_string(server.path(FILE)).unwrap();
    let key = text.lines().find(|line| line.starts_with("stored_key")).unwrap();
    for damaged in [
        String::new(),
        text.replace(key, &key[..key.len() - 1]),
        text.replace("Allow", "Alow"),
        text.replace("iterations = 4096", "iterations = 0"),
    ] {
        fs::write(server.path(FILE), damaged).unwrap();
        let error = refusal(server.flags.clone());
        assert!(error.contains(FILE) && !error.contains(&key[14..30]), "{error}");
    }
    fs::remove_file(server.path(FILE)).unwrap();
    let (mut flags, second) = (server.flags.clone(), server.path("second"));
    fs::create_dir(&second).unwrap();
    fs::write(second.join("ringlog-access.toml"), text).unwrap();
    flags.data_dir.as_mut().unwrap().push(second);
    assert!(refusal(flags).contains("belong in the first --data-dir"));

    server.running = Some(ringlog::server::start(server.flags.clone()).unwrap());
    let refused = connect(&server).ask(3, topic_filter(ANY, None));
    assert_eq!(refused.error_code, Code::CLUSTER_AUTHORIZATION_FAILED);
}

#[test]
fn without_logins_nothing_is_managed_and_no_file_appears() {
    let server = Secured::start(LoginFlag::Off, |_, _| {});
    let peer = &mut connect(&server);
    assert_eq!(create(peer, &[acl(ALLOW, READ, LITERAL, "a")]), [Code::SECURITY_DISABLED]);
    assert_eq!(upsert(peer, vec![upsertion("alice", "secret")]), Code::SECURITY_DISABLED);
    assert!(online(&server, "user add alice").unwrap_err().contains("--data-dir"));
    assert!(!server.path(FILE).exists());
}

#[test]
fn a_right_on_all_topics_cannot_expire_the_offsets_of_all_groups() {
    use ringlog_client::blocking::Client;

    let server = Secured::start(LoginFlag::Required, |_, dir| {
        let data = format!("--data-dir={}", dir.join("data").display());
        ringlog(&["user", "add", "root", "--admin", "--password-stdin", &data], "sesame");
        ringlog(&["user", "add", "alice", "--password-stdin", &data], "sesame");
        ringlog(&["acl", "grant", "alice", "admin", "--topic", "*", &data], "");
    });
    let is_denied = |user, topic| {
        let client = Client::builder().login(user, "sesame").connect(&server.native().to_string());
        let altered = client.unwrap().alter_topic(topic, &[("retention.ms", Some("1"))]);
        altered.is_err_and(|error| error.to_string().contains("not authorized"))
    };
    assert!(is_denied("alice", "__consumer_offsets"));
    assert!(!is_denied("alice", "orders") && !is_denied("root", "__consumer_offsets"));
}
