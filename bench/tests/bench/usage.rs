//! The help pages, and command lines that are refused before anything is measured.

#[path = "../../../tests/support/help_pages.rs"]
mod help_pages;

use std::process::Command;

const PROGRAM: &str = env!("CARGO_BIN_EXE_ringlog-bench");

#[test]
fn every_example_in_the_help_works_when_it_is_pasted() {
    assert!(help_pages::paste_all_examples(PROGRAM) >= 14);
}

#[test]
fn a_tilde_that_no_shell_has_expanded_makes_no_directory() {
    let dir = tempfile::tempdir().unwrap();
    for line in ["produce --smoke --seconds 0.1 --dir=~/d", "report . --out=~/page.html"] {
        let output =
            Command::new(PROGRAM).args(line.split(' ')).current_dir(&dir).output().unwrap();
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(2) && error.contains("full path"), "{line}: {error}");
    }
    assert_eq!(std::fs::read_dir(&dir).unwrap().count(), 0);
}
