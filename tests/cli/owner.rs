//! A command that root runs on another user's data directory leaves no file of root's there, and
//! writes nowhere that this user could not. These tests are skipped unless root runs them.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown, symlink};
use std::path::{Path, PathBuf};

use super::remote::restore::{restore, wait_for_copy};
use super::remote::site::Site;
use super::run;
use super::support::certs::Authority;
use super::support::needs;
use super::support::process::Server;

const SERVICE: u32 = 65534;
const INDEX: &str = "t-0/00000000000000000000.index";

/// A site with the service's empty data directory `d`. Only root can enter the site itself.
fn site() -> Option<(Site, PathBuf)> {
    let site = Site::new();
    let dir = site.path("d");
    fs::set_permissions(site.path(""), Permissions::from_mode(0o700)).unwrap();
    fs::create_dir(&dir).unwrap();
    let is_root = fs::metadata(&dir).unwrap().uid() == 0;
    let is_given = is_root && lchown(&dir, Some(SERVICE), Some(SERVICE)).is_ok();
    needs::has("root", is_given, "only root can give a directory to another user")
        .then_some((site, dir))
}

fn fill(server: &Server) {
    let client = ringlog_client::blocking::Client::connect(&server.addresses[0]).unwrap();
    client.ensure_topic("t", 1, &[]).unwrap();
    client.producer("t").open().unwrap().send("record").unwrap();
    server.client().roll("t", 0).unwrap();
}

fn tree(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).into_iter().flatten().map(|entry| entry.unwrap().path());
    entries.flat_map(|path| [tree(&path), vec![path]].concat()).collect()
}

#[track_caller]
fn assert_owned(dir: &Path) {
    for path in tree(dir) {
        let file = fs::symlink_metadata(&path).unwrap();
        assert_eq!((file.uid(), file.gid()), (SERVICE, SERVICE), "{path:?}");
    }
}

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

#[test]
fn what_root_serves_repairs_or_restores_goes_to_the_directorys_owner() {
    let Some((site, dir)) = site() else { return };
    let mut server = site.serve("d", &["--topic-default", "remote.storage.enable=true"]);
    fill(&server);
    wait_for_copy(&site, &server);
    assert!(server.stop().success());
    assert_owned(&dir);

    let partition = dir.join("t-0");
    fs::remove_file(dir.join(INDEX)).unwrap();
    for command in [
        &["index-rebuild", text(&partition)][..],
        &["user", "add", "alice", "--data-dir", text(&dir)],
        &["acl", "grant", "alice", "read", "--topic", "t", "--data-dir", text(&dir)],
    ] {
        fs::remove_file(dir.join(".lock")).unwrap();
        let (code, _, error) = run(command);
        assert_eq!(code, 0, "{error}");
        assert_owned(&dir);
    }
    assert!(dir.join(INDEX).exists());

    let (code, _, error) = restore(&site, "d/new", &["--force"]);
    assert_eq!(code, 0, "{error}");
    assert_owned(&dir);
}

#[test]
fn the_owners_symbolic_links_lead_root_to_no_file_of_its_own() {
    let Some((site, dir)) = site() else { return };
    let mut server = site.serve_local("d", &[]);
    fill(&server);
    assert!(server.stop().success());
    let (private, partition) = (site.path("private"), dir.join("t-0"));
    let kept = private.join("cut-00000000000000000000-4096-short");
    fs::create_dir(&private).unwrap();
    fs::set_permissions(&private, Permissions::from_mode(0o700)).unwrap();
    fs::write(&kept, "root's").unwrap();
    let plant = |name: &str, target: &Path| {
        let _may_be_absent = fs::remove_file(dir.join(name));
        symlink(target, dir.join(name)).unwrap();
        lchown(dir.join(name), Some(SERVICE), Some(SERVICE)).unwrap();
    };
    let is_harmless = |command: &[&str]| {
        let (code, _, error) = run(command);
        assert_eq!((code, tree(&private)), (1, vec![kept.clone()]), "{error}");
        assert_eq!(fs::read(&kept).unwrap(), b"root's");
    };
    plant("other-0", &private);
    is_harmless(&["cuts", "remove", &format!("{}/other-0/", text(&dir))]);
    plant(".lock", &private.join("created"));
    is_harmless(&["index-rebuild", text(&partition)]);
    plant(".lock", &kept);
    is_harmless(&["user", "add", "alice", "--data-dir", text(&dir)]);
    assert_eq!(fs::metadata(&kept).unwrap().uid(), 0);
}

#[test]
fn a_server_that_root_starts_still_reads_roots_key_and_roots_records() {
    let Some((site, dir)) = site() else { return };
    fs::set_permissions(site.path(""), Permissions::from_mode(0o755)).unwrap();
    let authority = Authority::new();
    let issued = authority.server();
    fs::set_permissions(&issued.key, Permissions::from_mode(0o600)).unwrap();
    let tls = ["--tls-cert", text(&issued.cert), "--tls-key", text(&issued.key)];
    assert!(site.serve_local("d", &tls).stop().success());
    assert_owned(&dir);

    // Earlier versions have written root's files into a directory that somebody else owns.
    let mut server = site.serve_local("old", &[]);
    fill(&server);
    assert!(server.stop().success());
    lchown(site.path("old"), Some(SERVICE), Some(SERVICE)).unwrap();
    let server = site.serve_local("old", &[]);
    assert_eq!(run(&["consume", "t", "--server", &server.addresses[0]]).1, "record\n");
    assert_eq!(server.lines("chown -R").len(), 1, "{}", server.log_text());
}

#[test]
fn a_check_by_root_warns_of_each_file_that_the_service_could_not_use() {
    let Some((site, dir)) = site() else { return };
    let allow =
        |path: &Path, mode| fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
    let authority = Authority::new();
    let issued = authority.server();
    let [cert, key, settings, second] = ["cert", "key", "settings", "e"].map(|it| site.path(it));
    fs::copy(&issued.cert, &cert).unwrap();
    fs::copy(&issued.key, &key).unwrap();
    let lines = format!("data-dir = {:?}\ntls-cert = {cert:?}\ntls-key = {key:?}", [&dir, &second]);
    fs::write(&settings, lines).unwrap();
    let warnings = || {
        let (code, _, error) = run(&["serve", "--check", "--config", text(&settings)]);
        assert_eq!(code, 0, "a server that root starts can read them: {error}");
        let denied = error.lines().filter(|line| line.contains("may not"));
        denied.map(|line| line.split(' ').nth(1).unwrap().to_owned()).collect::<Vec<_>>()
    };
    allow(&site.path(""), 0o755);
    allow(&cert, 0o644);
    allow(&key, 0o600);
    allow(&settings, 0o600);
    fs::create_dir(&second).unwrap();
    allow(&second, 0o755);
    assert_eq!(warnings(), ["--tls-key:", "--config:", "--data-dir:"]);

    lchown(&key, None, Some(SERVICE)).unwrap();
    allow(&key, 0o640);
    allow(&settings, 0o644);
    lchown(&second, Some(SERVICE), None).unwrap();
    assert_eq!(warnings(), [""; 0]);
}
