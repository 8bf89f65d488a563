//! Runs over several directories, as on a machine with several drives.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use serde_json::Value;

use crate::needs;

/// Runs a command with the directories `a` and `b` below the one that it returns.
fn bench(words: &str) -> (Output, tempfile::TempDir) {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    for name in ["a", "b", "c", "drive-1", "drive-2"] {
        fs::create_dir(dir.path().join(name)).unwrap();
    }
    let words = words.split(' ').chain(["--smoke", "--json", "--dir", "a", "--dir", "b"]);
    let mut command = Command::new(env!("CARGO_BIN_EXE_ringlog-bench"));
    (command.args(words).current_dir(&dir).output().unwrap(), dir)
}

fn report(output: &Output) -> Value {
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

fn names(dir: &Path) -> Vec<String> {
    fs::read_dir(dir).unwrap().map(|it| it.unwrap().file_name().into_string().unwrap()).collect()
}

#[test]
fn one_server_has_partitions_in_every_directory_and_all_are_read_cold() {
    let (output, dir) = bench("fetch --cold --log 16MiB --keep");
    assert!(report(&output)["rows"][0]["row"]["bytes"].as_u64() > Some(15 << 20));
    for parent in ["a", "b"].map(|name| dir.path().join(name)) {
        let data = names(&parent.join(&names(&parent)[0]).join("server-0"));
        assert_eq!(data.iter().filter(|name| name.starts_with("old-")).count(), 1, "{data:?}");
    }
}

#[test]
fn quick_has_a_ceiling_for_each_directory_and_for_all() {
    let (output, dir) = bench("quick --rows drive --passes 1 --keep");
    let report = report(&output);
    let rows = report["rows"].as_array().unwrap();
    for name in ["drive write", "drive write, --dir 2", "drive read", "drive read, --dir 1"] {
        let row = &rows.iter().find(|trial| trial["row"]["name"] == name).expect(name)["row"];
        assert!(row["bytes"].as_u64() > Some(0), "{row}");
    }
    assert!(report["answer"].as_str().unwrap().contains("Each directory alone"), "{report}");
    let second = dir.path().join("b");
    assert!(names(&second.join(&names(&second)[0])).contains(&"prewritten-1".into()));
}

#[test]
fn a_directory_that_gets_no_records_is_said_and_none_are_left_behind() {
    let (output, dir) = bench("produce --seconds 0.1 --partitions 1");
    let warning = report(&output)["verdict"]["disturbed"].to_string();
    assert!(warning.contains("only 1 of the 2 directories"), "{warning}");
    assert!(["a", "b"].iter().all(|name| names(&dir.path().join(name)).is_empty()));
}

/// The directories of the servers that a run with `--keep` has left below `parent`.
fn servers(parent: &Path) -> Vec<String> {
    let [scratch] = &names(parent)[..] else { panic!("{:?}", names(parent)) };
    names(&parent.join(scratch)).into_iter().filter(|name| name.starts_with("server-")).collect()
}

#[test]
fn a_data_dir_in_the_servers_flags_counts_as_a_dir() {
    let (output, dir) = bench("produce --seconds 0.1 --flags=--data-dir=c,a --keep");
    let result = report(&output);
    assert!(!result["verdict"]["disturbed"].to_string().contains("directories"), "{result}");
    assert!(["a", "b", "c"].iter().all(|name| servers(&dir.path().join(name)) == ["server-0"]));
    // The tab keeps the flag and its value in one argument.
    let (output, dir) = bench("produce --seconds 0.1 --flags=--data-dir\tc");
    report(&output);
    assert_eq!(names(&dir.path().join("c")), [""; 0], "no records are left behind");
}

#[test]
fn a_directory_that_does_not_exist_is_not_created_on_another_drive() {
    for words in ["produce --dir missing", "compare --data-dir=missing --flush=os"] {
        let (output, dir) = bench(&format!("{words} --seconds 0.1"));
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && said.contains("mount the drive"), "{said}");
        assert!(!dir.path().join("missing").exists());
    }
}

#[test]
fn each_side_of_a_comparison_keeps_its_own_data_dir() {
    let sides = "one=--data-dir=drive-1 other=--data-dir=drive-2";
    let (output, dir) = bench(&format!("compare {sides} --seconds 0.1 --rounds 1 --keep"));
    report(&output);
    let [one, other] = ["drive-1", "drive-2"].map(|name| servers(&dir.path().join(name)));
    assert!(one.len() == 1 && other.len() == 1 && one != other, "{one:?} {other:?}");
}

/// Runs a command on the directories `a` and `b`, which hold 256 MiB each. Returns `None` if this
/// machine has no user namespaces, which the mounts need.
fn on_small_drives(words: &str) -> Option<Output> {
    if !needs::has_mounts() {
        return None;
    }
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let mounts =
        "for it in a b; do mkdir $it && mount -t tmpfs -o size=256m none $it || exit; done";
    let script = format!("{mounts}; \"$0\" {words} --json");
    let words = ["-rm", "sh", "-c", &script, env!("CARGO_BIN_EXE_ringlog-bench")];
    Some(Command::new("unshare").args(words).current_dir(&dir).output().unwrap())
}

#[test]
fn a_load_on_one_of_two_directories_ends_before_that_is_full() {
    let words = "produce --smoke --partitions 1 --rate 1000 --batch 20 --record 50000 \
                 --seconds 600 --flags=--flush=os --dir a --dir b";
    let Some(output) = on_small_drives(words) else { return };
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert!(report["verdict"]["disturbed"].to_string().contains("ended early"), "{output:?}");
    // A busy machine may send too late. Then the only trial does not count, and the run fails.
    let invalid = report["rows"][0]["row"]["invalid"].as_array().unwrap();
    assert!(invalid.iter().all(|why| why.to_string().contains("sent late")), "{invalid:?}");
    assert_eq!(output.status.success(), invalid.is_empty(), "{output:?}");
}

#[test]
fn a_run_writes_more_than_a_small_drive_holds() {
    // Without `O_DIRECT`, the speed of a tmpfs stays unknown.
    if !needs::tmpfs_dir().is_some_and(|dir| needs::has_direct_io(dir.path())) {
        return;
    }
    // A busy machine needs more passes for that.
    for passes in [12, 48, 192] {
        let words = format!("quick --passes {passes} --rows 'raw append,produce os' --dir a");
        let Some(output) = on_small_drives(&words) else { return };
        assert!(String::from_utf8_lossy(&output.stderr).contains("MB/s written"), "{output:?}");
        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        let rows = report["rows"].as_array().unwrap().iter().map(|trial| &trial["row"]);
        let rows = Vec::from_iter(rows.filter(|row| row["arm"] == "server"));
        if rows.iter().map(|row| row["bytes"].as_u64().unwrap()).sum::<u64>() > 400 << 20 {
            return;
        }
        assert!(rows.len() >= passes, "{}", report["answer"]);
    }
    panic!("no run has written more than the drive holds");
}
