//! PEM, password and access files as people and their tools save them, and the commands that check
//! them before a start.

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};

use super::{PASSWORD, Site, assert_says};
use crate::support::certs::Authority;

const TLS: &str = "--tls-cert chain --tls-key key";
const ACCESS_FILE: &str = "d/ringlog-access.toml";

fn marked(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").into()
}

/// The output of `>` in Windows PowerShell.
fn utf_16(text: &str) -> Vec<u8> {
    let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

/// A server's certificate, which its clients accept only together with that of its issuer.
struct Chain {
    root: String,
    issuer: String,
    leaf: String,
    key: String,
}

fn chain() -> Chain {
    let authority = |name: &str| {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params
    };
    let new_key = || KeyPair::generate().unwrap();
    let root = CertifiedIssuer::self_signed(authority("root"), new_key()).unwrap();
    let issuer = CertifiedIssuer::signed_by(authority("issuer"), new_key(), &root).unwrap();
    let (params, key) = (CertificateParams::new(["127.0.0.1".to_owned()]).unwrap(), new_key());
    let leaf = params.signed_by(&key, &issuer).unwrap().pem();
    Chain { root: root.pem(), issuer: issuer.pem(), leaf, key: key.serialize_pem() }
}

#[test]
fn server_and_client_read_every_certificate_however_the_file_was_joined_or_saved() {
    let (Chain { root, issuer, leaf, key }, other) = (chain(), Authority::new().pem());
    let forms: [fn(&str, &str) -> Vec<u8>; 5] = [
        |one, two| [one.trim_end(), two].concat().into(),
        |one, two| [marked(one), marked(two)].concat(),
        |one, two| [utf_16(one), utf_16(two)].concat(),
        |one, two| [one, two].concat().replace('\n', "\n    ").into(),
        |one, two| format!("friendlyName: M\u{fc}ller\n{one}\n{two}").into(),
    ];
    let mut site = Site::new(&[]);
    for form in forms {
        site.write("chain", form(&leaf, &issuer));
        site.write("key", form(&leaf, &key));
        site.write("ca", form(&other, &root));
        site.serve(TLS);
        site.ok("topic list --tls-ca ca");
    }
    let commented: String = root.lines().map(|line| format!("# {line}\n")).collect();
    site.write("ca", other + &commented);
    assert_says(&site.refused("topic list --tls-ca ca"), "not signed by a trusted CA");
}

#[test]
fn a_certificate_that_cannot_be_read_is_never_left_out_in_silence() {
    let (Chain { issuer, leaf, key, .. }, site) = (chain(), Site::new(&[]));
    let without_line =
        |number| issuer.replace(issuer.split_inclusive('\n').nth(number).unwrap(), "");
    site.write("key", key);
    for damaged in [
        without_line(0),
        without_line(3),
        issuer[..200].to_owned() + "\n" + &issuer,
        issuer[..200].to_owned(),
        issuer.replace("-----", "\u{2014}\u{2013}"),
        issuer.replace("CERTIFICATE", "TRUSTED CERTIFICATE"),
        issuer.replace('\n', " "),
    ] {
        site.write("chain", leaf.clone() + &damaged);
        assert_says(&site.refused(&format!("serve --check --data-dir d {TLS}")), "a PEM block ");
        assert_says(
            &site.refused("topic list --server 127.0.0.1:0 --tls-ca chain"),
            "a PEM block ",
        );
    }
    site.write("chain", [leaf.into(), utf_16(&issuer)].concat());
    assert_says(&site.refused(&format!("serve --check --data-dir d {TLS}")), "as UTF-8");
}

#[test]
fn a_password_is_the_same_however_its_file_was_saved() {
    let (mut site, line) = (Site::new(&[]), format!("{PASSWORD}\n"));
    let forms = [marked(&line), utf_16(&line), format!("{PASSWORD}\r\n\r\n").into()];
    for (number, form) in forms.iter().enumerate() {
        site.run(&format!("user add u{number} --password-stdin --data-dir d"), form).unwrap();
    }
    site.write(ACCESS_FILE, utf_16(&std::fs::read_to_string(site.path(ACCESS_FILE)).unwrap()));
    site.serve("--login required");
    for (number, form) in forms.iter().enumerate() {
        site.ok(&format!("topic list --user u{number}"));
        site.write("password", form);
        site.ok("topic list --user u0 --password-file password");
    }
    site.write("password", format!("{PASSWORD} \n"));
    assert_says(&site.refused("topic list --user u0 --password-file password"), "spaces");
    site.write("password", b"s\xe9same\n");
    assert_says(&site.refused("topic list --user u0 --password-file password"), "as UTF-8");
}

#[test]
fn check_and_verify_refuse_the_files_that_stop_a_start() {
    let (Chain { leaf, key, .. }, site) = (chain(), Site::new(&["acl grant alice read --all"]));
    let check = format!("serve --check --login required --data-dir d {TLS}");
    assert_says(&site.refused(&check), "secret): No such file");
    site.write("chain", leaf);
    site.write("key", chain().key);
    assert_says(&site.refused(&check), "not the key of the first certificate");
    site.write("key", key);
    assert_says(&site.ok(&format!("{check} --advertise other.example")), "subjectAltName");
    let misplaced = check.replace("--data-dir d", "--data-dir new --data-dir d");
    assert_says(&site.refused(&misplaced), "belong in the first --data-dir");
    assert!(!site.path("new").exists());

    let mut site = site;
    site.serve("");
    site.stop();
    site.ok("verify d");
    for name in [ACCESS_FILE, "d/ringlog-remote-owner.json", "d/ringlog-restoring"] {
        site.write(name, "version = ");
        assert_says(&site.refused("verify d"), name);
        if name == ACCESS_FILE {
            assert_says(&site.refused(&check), name);
        }
        std::fs::remove_file(site.path(name)).unwrap();
    }
}
