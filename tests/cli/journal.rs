//! The journal as an operator meets it: in `stats`, and after a crash in `verify` and `dump`.

use std::path::{Path, PathBuf};

use super::run;
use crate::support::process::{Server, ringlog};

fn serve(data: &Path) -> Server {
    Server::start(data, 1, &["--flush-method", "journal"], |_| {})
}

fn journal_files(data: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(data.join("ringlog-journal")).unwrap();
    let paths = entries.map(|entry| entry.unwrap().path());
    paths.filter(|path| path.extension().is_some_and(|end| end == "journal")).collect()
}

#[test]
fn verify_says_when_only_the_journal_has_a_record_and_a_start_restores_it() {
    let dir = tempfile::tempdir().unwrap();
    let (data, input) = (dir.path().join("data"), dir.path().join("input"));
    let text = |path: &Path| path.to_str().unwrap().to_owned();
    std::fs::write(&input, "a record\n").unwrap();
    let server = serve(&data);
    let ask = |server: &Server, args: &[&str]| {
        let output = ringlog(args).args(["--server", &server.addresses[0]]).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    ask(&server, &["topic", "create", "t"]);
    // The first appends flush in place, until the journal has a file.
    let has_commit = |_: &usize| {
        ask(&server, &["produce", "t", "--file", &text(&input)]);
        let stats = ask(&server, &["stats"]);
        stats.lines().any(|line| line.starts_with("journal_commits") && !line.ends_with(" 0"))
    };
    let Some(records) = (1..300).find(has_commit) else {
        return assert!(ringlog::io::volume::space(&data).unwrap().usable_bytes < 2 << 30);
    };
    server.kill();

    let entries = journal_files(&data).into_iter().map(|path| run(&["dump", &text(&path)]).1);
    let entries: String = entries.collect();
    assert!(entries.contains(&format!("lastOffset: {}\n", records - 1)), "{entries}");
    // A power cut could have taken the last write of the segment.
    let log = data.join("t-0/00000000000000000000.log");
    let bytes = std::fs::read(&log).unwrap();
    std::fs::write(&log, &bytes[..bytes.len() / records * (records - 1)]).unwrap();
    let (code, said, _) = run(&["verify", &text(&data)]);
    assert!(code == 1 && said.contains("journal not replayed"), "{said}");

    let mut server = serve(&data);
    assert_eq!(ask(&server, &["consume", "t"]), "a record\n".repeat(records));
    assert!(server.stop().success());
    assert!(!data.join("ringlog-journal").exists());
    assert_eq!(run(&["verify", &text(&data)]).0, 0);
}
