//! A refusal names its cause and the least right that ends it, and never looks like an absence.

use rcgen::{BasicConstraints, CertificateParams, DistinguishedName, DnType, IsCa};

use super::{Site, assert_says};
use crate::support::certs::{Authority, Issued};

/// `reader` may read the topic `t` in the group `g`, and `writer` may write to it.
fn with_least_rights() -> Site {
    let mut site = Site::new(&[
        "user add root --admin --password-stdin",
        "user add reader --password-stdin",
        "user add writer --password-stdin",
        "user add stranger --password-stdin",
        "acl grant reader read --topic t --group g",
        "acl grant writer write --topic t* --topic __*",
    ]);
    site.serve("--login required");
    site.ok("topic create t --user root");
    site
}

#[test]
fn a_forbidden_group_or_topic_is_not_reported_as_missing() {
    let site = with_least_rights();
    site.ok("topic create secret --user root");
    site.ok("groups audit --reset earliest --topic secret --user root");
    for line in ["groups audit", "groups audit --reset latest", "groups audit --delete"] {
        assert_says(&site.refused(&format!("{line} --user reader")), "not authorized");
    }
    let reset = site.refused("groups g --reset earliest --topic secret --user reader");
    assert_says(&reset, "not authorized");
    assert_says(&site.refused("groups g --user reader"), "there is no group");
    for list in ["topic list", "groups", "groups --transactions"] {
        assert_says(&site.ok(&format!("{list} --user stranger")), "may describe");
    }
}

#[test]
fn withheld_settings_are_not_reported_as_absent() {
    let mut site = with_least_rights();
    assert_says(&site.ok("topic describe t --user writer"), "DescribeConfigs");
    site.stop();
    // `kafka-acls.sh --producer` allows Create without DescribeConfigs.
    let stored = std::fs::read_to_string(site.path("d/ringlog-access.toml")).unwrap();
    let create = "[[acl]]\nprincipal = 'User:writer'\nhost = '*'\npermission = 'Allow'\n\
                  operation = 'Create'\nresource = 'Topic'\npattern = 'Literal'\nname = 't2'\n";
    site.write("d/ringlog-access.toml", stored + create);
    site.serve("--login required");
    let created = site.ok("topic create t2 --user writer");
    assert!(!created.contains("never expire") && created.contains("DescribeConfigs"), "{created}");
}

#[test]
fn a_denial_names_the_least_grant_that_ends_it() {
    let site = with_least_rights();
    site.ok("produce t --user writer");
    site.ok("groups g --reset earliest --topic t --user root");
    for (line, advice) in [
        ("produce t --user reader", "grant USER write --topic"),
        ("consume t --user writer", "grant USER read --topic"),
        ("topic delete t --user reader", "grant USER admin --topic"),
        ("acl list --user reader", "grant USER read --cluster"),
        ("topic roll __consumer_offsets --user writer", "Alter on the cluster"),
    ] {
        assert_says(&site.refused(line), advice);
    }
}

/// Starts a server that asks for client certificates, and returns the flags that present `client`.
fn serve_with_certificates(
    site: &mut Site,
    ca: &Authority,
    login: &str,
    client: &Issued,
) -> String {
    let (Issued { cert, key, .. }, ca) = (ca.server(), ca.path());
    let [cert, key, ca] = [&cert, &key, &ca].map(|path| path.display());
    site.serve(&format!("--login {login} --tls-cert {cert} --tls-key {key} --tls-client-ca {ca}"));
    let (cert, key) = (client.cert.display(), client.key.display());
    format!("--tls-ca {ca} --client-cert {cert} --client-key {key}")
}

#[test]
fn a_certificate_that_names_no_user_is_explained() {
    let (ca, mut site) = (Authority::new(), Site::new(&["acl grant alice admin --all"]));
    let issue = |names: &[(DnType, &str)]| {
        let mut params = CertificateParams::default();
        params.distinguished_name = DistinguishedName::new();
        names.iter().for_each(|(kind, name)| params.distinguished_name.push(kind.clone(), *name));
        ca.issue(params)
    };
    let second_common_name = DnType::CustomDnType(vec![2, 5, 4, 3]);
    let two = issue(&[(DnType::CommonName, "Users"), (second_common_name, "alice")]);
    let flags = serve_with_certificates(&mut site, &ca, "required", &two);
    assert_says(&site.refused(&format!("topic create t {flags}")), "several common names");
    site.await_log("several common names");

    let none = issue(&[(DnType::OrganizationName, "alice")]);
    let flags = serve_with_certificates(&mut site, &ca, "optional", &none);
    site.refused(&format!("topic create t {flags}"));
    site.await_log("is ANONYMOUS: the client certificate has no common name");
}

#[test]
fn a_client_certificate_that_is_a_cas_is_explained() {
    let (ca, mut site) = (Authority::new(), Site::new(&[]));
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let flags = serve_with_certificates(&mut site, &ca, "off", &ca.issue(params));
    site.refused(&format!("topic list {flags}"));
    site.await_log("basicConstraints=CA:FALSE");
}
