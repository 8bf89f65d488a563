//! Other users of the machine read no records and no passwords, and no message has a secret.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::process::Command;

use super::support::process::Server;
use super::{output_of, ringlog};

/// A shell in `dir` with this umask, in which `ringlog` is the program.
fn shell(dir: &Path, umask: &str, script: &str) -> Command {
    let mut command = Command::new("sh");
    let script = format!("umask {umask}; ringlog() {{ \"$0\" \"$@\"; }}; {script}");
    command.args(["-ec", &script, env!("CARGO_BIN_EXE_ringlog")]).current_dir(dir);
    command
}

/// Starts a server on `d` and `e`, and gives it a record in the topic `name`.
fn serve(dir: &Path, umask: &str, name: &str) -> Server {
    let line = "exec \"$0\" serve --data-dir d,e --listen 127.0.0.1:0 --shards 1";
    let mut server = Server::spawn_command(shell(dir, umask, line), &dir.join("log"), |_| {});
    server.await_listening(1);
    let script = format!("ringlog topic create {name}; echo secret | ringlog produce {name}");
    let output = shell(dir, umask, &script).env("RINGLOG_SERVER", server.address()).output();
    assert!(output.unwrap().status.success());
    server
}

fn mode(path: &Path) -> u32 {
    path.metadata().unwrap().mode() & 0o777
}

/// `path` and all below it.
fn tree(path: &Path) -> Vec<PathBuf> {
    let below = fs::read_dir(path).into_iter().flatten().flat_map(|it| tree(&it.unwrap().path()));
    below.chain([path.to_owned()]).collect()
}

#[test]
fn new_files_are_closed_to_others_and_a_umask_may_admit_the_group() {
    for (umask, closed, segment) in [("022", 0o077, 0o600), ("027", 0o027, 0o640)] {
        let dir = tempfile::tempdir().unwrap();
        serve(dir.path(), umask, "t").terminate();
        let script = "ringlog dirs move t-0 --to e --data-dir d --data-dir e
            ringlog explore e/t-0 --html page; ringlog user add alice --data-dir new >password";
        let output = shell(dir.path(), umask, script).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        for path in ["d", "e", "new", "page"].iter().flat_map(|it| tree(&dir.path().join(it))) {
            assert_eq!(mode(&path) & closed, 0, "{path:?}");
        }
        assert_eq!(mode(&dir.path().join("e/t-0/00000000000000000000.log")), segment);
        assert_eq!(mode(&dir.path().join("password")), 0o600);
    }
}

#[test]
fn a_start_closes_the_records_of_an_earlier_version_and_leaves_other_files_alone() {
    let dir = tempfile::tempdir().unwrap();
    serve(dir.path(), "022", "old").kill();
    for name in ["d/foreign", "d/ringlog-fenced.1"] {
        fs::create_dir(dir.path().join(name)).unwrap();
    }
    for path in ["d", "e"].iter().flat_map(|it| tree(&dir.path().join(it))) {
        fs::set_permissions(path, Permissions::from_mode(0o755)).unwrap();
    }
    let _server = serve(dir.path(), "022", "new");
    let modes = ["d", "d/foreign", "d/old-0", "d/ringlog-fenced.1"];
    assert_eq!(modes.map(|it| mode(&dir.path().join(it))), [0o755, 0o755, 0o750, 0o750]);
}

#[test]
fn a_replaced_password_is_printed_to_a_closed_file_too() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("password");
    for verb in ["add", "password"] {
        let file = File::create(&path).unwrap();
        file.set_permissions(Permissions::from_mode(0o664)).unwrap();
        let mut command = ringlog();
        command.args(["user", verb, "alice", "--data-dir", "d"]).current_dir(&dir).stdout(file);
        assert!(command.output().unwrap().status.success());
        assert_eq!(mode(&path), 0o600, "{verb}");
    }
}

#[test]
fn no_refusal_and_no_help_repeats_a_value_that_may_be_a_secret() {
    let dir = tempfile::tempdir().unwrap();
    let said = |line: &str, variables: &[(&str, &str)]| {
        let mut command = ringlog();
        command.args(line.split(' ')).envs(variables.iter().copied()).current_dir(&dir);
        let (code, printed, notes) = output_of(&command.output().unwrap());
        assert!(!(printed + &notes).contains("sesame"), "{line}: {notes}");
        code
    };
    let store = "--remote=s3://logs/prod --remote-endpoint=http://127.0.0.1:1";
    fs::write(dir.path().join("cert"), "").unwrap();
    for setting in [
        "remote=s3://key:sesame@logs/prod",
        "remote-endpoint=http://key:sesame@127.0.0.1:1",
        "remote-region=sesame/1",
        "remote-credentials=key:sesame",
        "tls-key=sesame",
        "listen=alice:sesame@127.0.0.1:1",
        "kafka=alice:sesame@127.0.0.1:1",
        "advertise=alice:sesame@127.0.0.1",
        "metrics=alice:sesame@127.0.0.1:1",
    ] {
        let (name, value) = setting.split_once('=').unwrap();
        let variable = format!("RINGLOG_{}", name.replace('-', "_").to_uppercase());
        fs::write(dir.path().join("settings"), format!("{name} = {value:?}")).unwrap();
        let check = "serve --check --data-dir=d";
        assert_eq!(said(&format!("{check} --{setting}"), &[]), 2);
        assert_eq!(said(&format!("{check} --config=settings"), &[]), 2);
        assert_eq!(said(check, &[(&variable, value)]), 2);
    }
    for line in [
        "serve --check --data-dir=d --tls-cert=cert --tls-key=sesame/1",
        "serve --check --data-dir=d --tls-key -----BEGIN\nsesame",
        &format!("serve --check --data-dir=d {store} --remote-credentials=file:sesame"),
        &format!("remote verify {store} --remote-credentials=key:sesame"),
        "topic list --server=alice:sesame@127.0.0.1:1",
        "topic list --server=127.0.0.1:1 --user=alice:sesame",
        "topic list --server=127.0.0.1:1 --user=alice --password-file=sesame",
        "topic list --server=127.0.0.1:1 --user=alice --password-file=$sesame",
        "user add alice sesame --data-dir=d",
        "user add alice:sesame --data-dir=d",
    ] {
        assert_ne!(said(line, &[]), 0, "{line}");
    }
    for name in ["SERVER", "USER", "PASSWORD", "PASSWORD_FILE", "CLIENT_KEY", "REMOTE_ENDPOINT"] {
        for line in ["consume --help", "serve --help", "remote restore --help", "man"] {
            assert_eq!(said(line, &[(&format!("RINGLOG_{name}"), "sesame")]), 0);
        }
    }
}
