//! What becomes of a name's ACLs when its user comes and goes, and which hosts an ACL covers.

use std::net::TcpStream;

use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, SecretBytes};

use super::{PASSWORD, Site, assert_says};
use crate::kafka::{Peer, TIMEOUT};

const ADMINS: [&str; 2] =
    ["user add root --admin --password-stdin", "user add boss --admin --password-stdin"];
const WITH_KAFKA: &str = "--login required --kafka 127.0.0.1:0";

fn kafka_login(site: &Site, user: &str) -> Peer {
    let line = site.server.as_ref().unwrap().lines("Kafka's clients are served on").remove(0);
    let stream = TcpStream::connect(line.split_once(" on ").unwrap().1).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    let mut peer = Peer(stream);
    peer.ask(1, SaslHandshakeRequest { mechanism: "PLAIN".into() });
    let auth_bytes = SecretBytes(format!("\0{user}\0{PASSWORD}").into());
    assert_eq!(peer.ask(2, SaslAuthenticateRequest { auth_bytes }).error_code, Code::NONE);
    peer
}

#[test]
fn an_administrator_that_removes_itself_leaves_no_rights_to_its_name() {
    let mut site = Site::new(&ADMINS);
    site.serve("--login required");
    assert_says(&site.ok("user remove root --user root"), "ACLs removed: 4");
    assert_eq!(site.ok("acl list root --json --user boss"), "");
    assert!(!site.ok("user add root --password-stdin --user boss").contains("warning"));
    assert_says(&site.refused("topic create t --user root"), "not authorized");
}

#[test]
fn the_log_names_who_changed_users_or_acls_and_escapes_the_name() {
    let name = "eve\"\u{2028}forged";
    let mut site = Site::new(&[ADMINS[0], &format!("user add {name} --admin --password-stdin")]);
    site.serve("--login required");
    site.ok("user add bob --password-stdin --user root");
    site.await_log(r#" by "User:root": there are now 3 users"#);
    site.ok(&format!("acl grant bob admin --cluster --user {name}"));
    site.await_log(r#" by "User:eve\"\u{2028}forged": there are now 3 users"#);
}

#[test]
fn kafkas_tools_delete_credentials_but_no_acls_and_the_next_user_of_the_name_is_warned() {
    let mut site = Site::new(&ADMINS);
    site.serve(WITH_KAFKA);
    // Each deletion ends the caller's login, and the second its user. It still gets the responses.
    for mechanism in [1, 2] {
        let mut peer = kafka_login(&site, "root");
        let deletions = vec![ScramCredentialDeletion { name: "root".into(), mechanism }];
        let request = AlterUserScramCredentialsRequest { deletions, upsertions: Vec::new() };
        assert_eq!(peer.ask(0, request).results[0].error_code, Code::NONE);
        assert_eq!(peer.next(), None);
    }
    assert_says(&site.ok("user add root --password-stdin --user boss"), "already had ACLs (4)");
}

#[test]
fn a_deny_for_an_address_range_matches_and_one_that_could_never_match_is_refused() {
    let mut site = Site::new(&ADMINS);
    site.serve(WITH_KAFKA);
    site.ok("topic create t --user root");
    let (mut root, mut boss) = (kafka_login(&site, "root"), kafka_login(&site, "boss"));
    let mut deny = |principal: &str, host: &str| {
        let creation = AclCreation {
            resource_type: 2,
            resource_name: "t".into(),
            resource_pattern_type: 3,
            principal: principal.into(),
            host: host.into(),
            operation: 2,
            permission_type: 2,
        };
        let denials = DeleteAclsFilter {
            resource_type_filter: 1,
            pattern_type_filter: 1,
            operation: 1,
            permission_type: 2,
            ..Default::default()
        };
        root.ask(3, DeleteAclsRequest { filters: vec![denials] });
        root.ask(3, CreateAclsRequest { creations: vec![creation] }).results[0].error_code
    };
    for (host, is_denied) in [
        ("127.0.0.0/8", true),
        ("127.0.0.9/28", true),
        ("127.0.0.1/32", true),
        ("0.0.0.0/0", true),
        ("::ffff:127.0.0.0/104", true),
        ("127.0.0.2/31", false),
        ("126.0.0.0/8", false),
        ("::/0", false),
    ] {
        assert_eq!(deny("User:boss", host), Code::NONE);
        let topics = boss.ask(12, MetadataRequest::default()).topics;
        let sees_topic = topics.iter().any(|topic| topic.name.as_deref() == Some("t"));
        assert_eq!(sees_topic, !is_denied, "{host}");
    }
    for host in ["localhost", "127.0.0.*", "127.0.0.1/33", "127.0.0.1/", "[::1]", ""] {
        assert_eq!(deny("User:boss", host), Code::INVALID_REQUEST, "{host}");
    }
    assert_eq!(deny("user:boss", "*"), Code::INVALID_REQUEST);

    // Released versions have stored such ACLs.
    let stored = std::fs::read_to_string(site.path("d/ringlog-access.toml")).unwrap();
    let stored = stored.replacen("host = \"*\"", "host = \"db1\"", 1).replacen("Allow", "Deny", 1);
    site.write("d/ringlog-access.toml", stored);
    site.serve("--login required");
    site.await_log("never matches: the host \"db1\"");
}
