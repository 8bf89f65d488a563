//! The question `transactions`, at a size at which the results mean nothing.

use super::security::{answer, bench};

#[test]
fn run_transactions_measures_commits_against_plain_appends() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let answer = answer(&bench(dir.path(), "run transactions --seconds 0.35"));
    assert_eq!(answer["rows"].as_array().unwrap().len(), 8);
    let ratios = answer["details"]["ratios"].as_array().unwrap();
    for ratio in &ratios[ratios.len() - 2..] {
        assert!(ratio["commits_per_s"].as_f64() > Some(0.0), "{ratio}");
        assert_ne!(ratio["verdict"], "met", "one trial proves nothing");
    }
}
