//! The help pages, the list of questions, and the warnings about a command line.

#[path = "../../../tests/support/help_pages.rs"]
mod help_pages;

use std::process::Command;

const PROGRAM: &str = env!("CARGO_BIN_EXE_ringlog-bench");

#[test]
fn every_example_in_the_help_works_when_it_is_pasted() {
    assert!(help_pages::paste_all_examples(PROGRAM) >= 14);
}

#[test]
fn a_tilde_that_no_shell_has_expanded_is_refused() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let words = "produce --smoke --seconds 0.1 --dir=~/d".split(' ');
    let output = Command::new(PROGRAM).args(words).current_dir(&dir).output().unwrap();
    let notes = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && notes.contains("full path"), "{notes}");
    assert!(!dir.path().join("~").exists());
}

#[test]
fn the_list_has_every_released_question_with_and_without_verbose() {
    let released = "tailing fan-out backlog hotcold shapes tls transactions scale ceiling prealloc \
                    fetch-paths connections neighbours compaction client control peers";
    for line in ["run --list", "run --list --verbose"] {
        let output = Command::new(PROGRAM).args(line.split(' ')).output().unwrap();
        let list = String::from_utf8(output.stdout).unwrap();
        let (rows, footer) = list.split_once("--verbose adds").unwrap_or((&list, ""));
        assert_eq!(footer.is_empty(), line.ends_with("--verbose"), "{list}");
        for name in released.split(' ') {
            let is_named = footer.split([' ', ',', '.', '\n']).any(|word| word == name);
            let has_row = rows.lines().any(|row| row.starts_with(name));
            assert!(has_row || is_named, "{line} lacks {name}: {list}");
        }
    }
}

#[test]
fn a_replay_is_not_measured_beside_another_rate_than_the_one_given() {
    for line in ["hotcold --smoke --rate 0", "run hotcold --smoke --rate 0"] {
        let output = Command::new(PROGRAM).args(line.split(' ')).output().unwrap();
        let notes = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && notes.contains("needs a fixed rate"), "{notes}");
    }
}
