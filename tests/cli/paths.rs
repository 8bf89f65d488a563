//! Paths that were meant for a shell, or for another command, are refused.

use std::fs;
use std::path::Path;

use super::support::process::Server;
use super::{output_of, ringlog};

fn run_in(dir: &Path, line: &str, variables: &[(&str, &str)]) -> (i32, String, String) {
    let mut command = ringlog();
    command.args(line.split(' ')).envs(variables.iter().copied()).current_dir(dir);
    output_of(&command.output().unwrap())
}

#[test]
fn a_path_that_no_shell_has_expanded_is_refused_wherever_it_is_given() {
    let dir = tempfile::tempdir().unwrap();
    let reported = |line: &str, variables: &[(&str, &str)]| {
        let (code, _, notes) = run_in(dir.path(), line, variables);
        assert!(code != 0 && notes.contains("write the full path"), "{line}: {notes}");
    };
    for settings in [
        "data-dir = '~/d'",
        "data-dir = ['d', '~alice/d']",
        "data-dir = '$HOME/d'",
        "data-dir = '/srv/${USER}/d'",
        "tls-cert = '~/c'\ntls-key = 'k'\ndata-dir = 'd'",
        "tls-key = '~/k'\ntls-cert = 'c'\ndata-dir = 'd'",
        "tls-client-ca = '~/a'\ntls-key = 'k'\ntls-cert = 'c'\ndata-dir = 'd'",
        "remote-credentials = 'file:~/keys'\ndata-dir = 'd'",
    ] {
        fs::write(dir.path().join("ringlog.toml"), settings).unwrap();
        reported("serve --check --config ringlog.toml", &[]);
    }
    reported("serve --check", &[("RINGLOG_DATA_DIR", "~")]);
    reported("topic list --server 127.0.0.1:1", &[("RINGLOG_TLS_CA", "~/ca.pem")]);
    let store = "--remote=s3://logs/prod --remote-endpoint=http://127.0.0.1:1";
    for line in [
        "serve --check --data-dir=d,~/e",
        "serve --listen=127.0.0.1:0 --data-dir=~/d",
        "serve --print-config --data-dir=$HOME/d",
        "serve --check --config=~/ringlog.toml",
        "user add alice --data-dir=~/d",
        "explore . --html=~/page.html",
        "man --dir=~/man",
        &format!("remote verify {store} --remote-credentials=file:~/keys"),
    ] {
        reported(line, &[]);
    }
    assert_eq!(fs::read_dir(&dir).unwrap().count(), 1);
}

#[test]
fn data_that_an_earlier_version_stored_below_a_tilde_is_still_served() {
    let dir = tempfile::tempdir().unwrap();
    let mut server = Server::start(&dir.path().join("d"), 1, &[], |_| {});
    server.client().create_topic("kept", 1, &[]).unwrap();
    assert!(server.stop().success());
    fs::create_dir(dir.path().join("~")).unwrap();
    fs::rename(dir.path().join("d"), dir.path().join("~/d")).unwrap();
    let server = Server::start(&dir.path().join("e"), 1, &["--data-dir=~/d"], |command| {
        command.current_dir(&dir);
    });
    assert!(server.client().describe_topic("kept").is_ok());
}

#[test]
fn a_list_of_data_directories_does_not_become_the_name_of_one() {
    for line in ["user add alice", "acl grant alice read --all"] {
        let dir = tempfile::tempdir().unwrap();
        let (code, _, notes) = run_in(dir.path(), &format!("{line} --data-dir a,b/c"), &[]);
        assert!(code == 1 && notes.contains("only the first data directory"), "{line}: {notes}");
        fs::create_dir(dir.path().join("a,b")).unwrap();
        let (code, _, notes) = run_in(dir.path(), &format!("{line} --data-dir a,b/d"), &[]);
        assert!(code == 0 && !notes.contains("only the first"), "`a,b` exists: {notes}");
    }
}
