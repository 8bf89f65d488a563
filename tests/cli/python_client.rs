//! The manual's Python programs work: the client of `docs/protocol.md`, and the test fixture.

use std::path::Path;
use std::process::Command;

use super::output_of;
use super::server::TempServer;
use crate::support::needs;

fn python() -> Option<Command> {
    let is_installed = Command::new("python3").arg("--version").output().is_ok();
    needs::has("python3", is_installed, "it is not installed").then(|| Command::new("python3"))
}

#[test]
fn the_example_client_shares_records_with_the_command_line_on_each_shard() {
    let server = TempServer::with(&["--shards", "2"]);
    server.ok(&["topic", "create", "t", "--on-shards", "0,1"]);
    let long = "x".repeat(300);
    for partition in ["0", "1"] {
        let Some(mut python) = python() else { return };
        let words = ["produce", "t", "--partition", partition, "--compression", "gzip"];
        assert_eq!(server.fed(&words, b"one\ntwo\n").0, 0);
        server.ok(&["topic", "delete-records", "t", "--partition", partition, "--before", "1"]);
        python.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/examples/client.py"));
        let output = python.args([&server.address, "t", partition, "three", &long]).output();
        let wanted = format!("appended at 2\n1 b'two'\n2 b'three'\n3 b'{long}'\n");
        assert_eq!(output_of(&output.unwrap()), (0, wanted, String::new()));
    }
    assert_eq!(server.consumed("t"), format!("two\nthree\n{long}\n").repeat(2).into_bytes());
}

#[test]
fn the_test_fixture_yields_a_kafka_listener_and_ends_its_server() {
    const WITHOUT_PYTEST: &str = "
import pathlib, socket, sys, types
sys.modules['pytest'] = types.SimpleNamespace(fixture=lambda function: function)
exec(sys.argv[1])
for address in bootstrap_servers(pathlib.Path(sys.argv[2])):
    connection = socket.create_connection(address.split(':'), 60)
    connection.sendall(bytes.fromhex('0000000a 0012 0000 00000007 ffff'))  # ApiVersions
    print(connection.makefile('rb').read(10)[4:].hex())
";
    let Some(mut python) = python() else { return };
    let page = include_str!("../../docs/install.md");
    let fixture = page.split("```python\n").nth(1).unwrap().split("```").next().unwrap();
    let programs = Path::new(env!("CARGO_BIN_EXE_ringlog")).parent().unwrap();
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
    let dir = tempfile::tempdir().unwrap();
    python.env("PATH", path).args(["-c", WITHOUT_PYTEST, fixture]).arg(dir.path());
    let (code, printed, log) = output_of(&python.output().unwrap());
    assert_eq!((code, printed.as_str()), (0, "000000070000\n"), "{log}");
}
