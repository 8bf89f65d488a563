//! `--check` ends with 3 for a missed limit or a regression, and only then. The planted faults are
//! so large that the speed of the machine does not decide the outcome.

use std::fs;
use std::path::Path;

use crate::answers::{bench, folder, stderr};

/// The exit code, and the last line on standard error.
fn check(dir: &Path, line: &str) -> (i32, String) {
    let rest = if line.starts_with("report") { "" } else { " --smoke --dir ." };
    let output = bench(dir, &Vec::from_iter(format!("{line}{rest}").split(' ')));
    (output.status.code().unwrap(), stderr(&output).lines().last().unwrap_or_default().into())
}

#[track_caller]
fn assert_fails(dir: &Path, line: &str, why: &str) {
    let (code, said) = check(dir, line);
    assert!(code == 3 && said.contains("the check has failed") && said.contains(why), "{said}");
}

#[test]
fn a_comparison_fails_only_if_its_second_side_is_the_slow_one() {
    let (dir, load) = (folder(), "--rate 500 --rounds 5 --seconds 0.5 --check");
    assert_fails(
        dir.path(),
        &format!("compare --flush=os slow=--flush=group:100ms {load}"),
        "'slow'",
    );
    // Only the peak is compared, which a busy machine cannot take for an overload. With two
    // requests in flight, the slow side stays far below what even a starved fast one reaches.
    let question = "question = '?'\nseconds = 0.2\nrounds = 5\n\
                    row = [{ name = 'a', work = 'produce', flags = '--flush A' },\n\
                    { name = 'b', work = 'produce', flags = '--flush B', against = 'a' }]";
    for (a, b, code) in [("os", "group:100ms", 3), ("group:100ms", "os", 0)] {
        let text = question.replace('A', a).replace('B', b);
        fs::write(dir.path().join("q.toml"), text).unwrap();
        let (found, said) =
            check(dir.path(), "run q.toml --batch 20 --connections 1 --window 2 --check");
        assert_eq!(found, code, "{said}");
    }
}

#[test]
fn a_check_with_too_few_trials_to_fail_does_not_pass() {
    let line = "compare --flush=os --flush=os --rate 50 --rounds 2 --seconds 0.3 --check";
    assert_fails(folder().path(), line, "raise --budget");
}

#[test]
fn a_missed_target_of_a_question_fails_the_check() {
    let dir = folder();
    let question = "question = '?'\nseconds = 0.1\nrounds = 4\n\
                    row = [{ name = 'a', work = 'produce' }, { name = 'b', work = 'produce' }]\n\
                    ratio = [{ name = 'r', row = 'b', against = 'a', metric = 'throughput', \
                    target = 1e6 }]";
    fs::write(dir.path().join("q.toml"), question).unwrap();
    assert_fails(dir.path(), "run q.toml --check", "r has missed its target");
    assert_eq!(check(dir.path(), "run q.toml").0, 0);
}

#[test]
fn a_soak_or_a_workload_over_its_p99_fails_the_check() {
    let dir = folder();
    for command in ["soak", "run tailing"] {
        assert_fails(
            dir.path(),
            &format!("{command} --rate 500 --duration 1 --p99 1us --check"),
            "",
        );
    }
    assert_eq!(check(dir.path(), "soak --rate 500 --duration 1 --p99 1us").0, 0);
}

#[test]
fn a_saved_result_fails_the_check_against_a_clearly_better_one() {
    let dir = folder();
    for (name, policy) in [("fast", "os"), ("slow", "group:400ms")] {
        let line = format!("produce --rate 1000 --seconds 1 --flags=--flush={policy} --out {name}");
        assert_eq!(check(dir.path(), &line).0, 0);
    }
    assert_fails(dir.path(), "report fast slow --check", "p50");
    assert_eq!(check(dir.path(), "report fast slow").0, 0);
    assert_eq!(check(dir.path(), "report slow slow --check").0, 0);
    assert_eq!(check(dir.path(), "produce --rate 7 --seconds 0.2 --out other").0, 0);
    let (code, said) = check(dir.path(), "report fast other --check");
    assert!(code == 1 && said.contains("no row in common"), "{said}");
}
