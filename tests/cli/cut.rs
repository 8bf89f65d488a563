//! `ringlog consume` on a log that is truncated or damaged while it is read.

use std::io::{BufRead, BufReader, Read};
use std::process::Stdio;

use super::server::{TempServer, records_len};

fn log(server: &TempServer) -> std::path::PathBuf {
    server.path("data").join("t-0").join("00000000000000000000.log")
}

/// Creates a topic of ten batches, and returns the byte position at which the seventh begins.
fn ten_batches() -> (TempServer, u64) {
    // The journal would restore the records that these tests destroy.
    let server = TempServer::with(&["--flush-method", "fdatasync"]);
    server.ok(&["topic", "create", "t"]);
    let mut kept = 0;
    for at in 0..10 {
        if at == 6 {
            kept = records_len(&log(&server));
        }
        let (code, ..) = server.fed(&["produce", "t"], format!("line {at}\n").as_bytes());
        assert_eq!(code, 0);
    }
    (server, kept)
}

/// After the crash the file is shorter, as if the power had gone before its end was flushed. A
/// reader that follows the log across the restart says what is lost and ends. If it continued, it
/// would skip new records that have taken the lost offsets.
#[test]
fn a_reader_that_follows_says_which_records_a_crash_took() {
    let (mut server, kept) = ten_batches();
    // Under a durable policy, readers never see records that a crash can lose, so use another one.
    server.ok(&["topic", "alter", "t", "--config", "flush.policy=os"]);
    let mut reading = server
        .command(&["consume", "t", "--follow"])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("runs");
    let mut lines = BufReader::new(reading.stdout.take().expect("piped")).lines();
    for at in 0..10 {
        assert_eq!(lines.next().expect("a line").expect("text"), format!("line {at}"));
    }
    server.kill();
    let file = std::fs::File::options().write(true).open(log(&server)).expect("opens");
    file.set_len(kept).expect("cut");
    server.restart();
    let code = reading.wait().expect("ends").code();
    let mut error = String::new();
    reading.stderr.take().expect("piped").read_to_string(&mut error).expect("text");
    assert_eq!(code, Some(1), "{error}");
    assert!(error.contains("t-0 was cut: what was read at offsets 6 to 9"), "{error}");
    assert!(error.contains("go on at offset 6"), "{error}");
    assert!(lines.next().is_none(), "nothing more is printed");

    server.fed(&["produce", "t"], b"new 6\nnew 7\nnew 8\nnew 9\n");
    let told = server.ok(&["offsets", "t", "--epoch", "0"]);
    assert!(told.starts_with("t-0: 6 "), "{told}");
    // A reader that noted offset and leader epoch before the crash is told too, even if the log has
    // grown past that offset again.
    let (code, out, error) = server.run(&["consume", "t", "--offset", "10", "--epoch", "0"]);
    assert_eq!((code, out.as_str()), (1, ""), "{error}");
    assert!(error.contains("offsets 6 to 9 in leader epoch 0"), "{error}");
    assert_eq!(
        server.ok(&["consume", "t", "--offset", "6", "--epoch", "0"]),
        "new 6\nnew 7\nnew 8\nnew 9\n"
    );
}

/// Damage on the disk ends the reading with an error. With `--skip-damage` it is skipped, and a
/// message says so.
#[test]
fn damage_is_skipped_only_on_request() {
    let (mut server, seventh) = ten_batches();
    server.kill();
    let mut bytes = std::fs::read(log(&server)).expect("a log");
    server.restart();
    // The damage is done while the server runs, so no recovery finds it first.
    bytes[seventh as usize - 1] ^= 1;
    std::fs::write(log(&server), &bytes).expect("written");
    let (code, out, error) = server.run(&["consume", "t"]);
    assert_eq!(code, 1);
    assert!(out.ends_with("line 4\n"), "{out}");
    assert!(error.contains("offsets 5 to 6 (exclusive) are lost"), "{error}");
    let (code, out, error) = server.run(&["consume", "t", "--skip-damage"]);
    assert_eq!(code, 0, "{error}");
    let all: String = (0..10).filter(|at| *at != 5).map(|at| format!("line {at}\n")).collect();
    assert_eq!(out, all);
    assert!(error.contains("t-0: offsets 5 to 5 are damaged: skipped"), "{error}");
}

/// A batch whose header is gone does not say where the next one begins, but the server's index
/// does.
#[test]
fn a_batch_without_a_header_is_skipped_too() {
    let (mut server, seventh) = ten_batches();
    // The long line fills an index interval, so the last batch gets an index entry. That entry
    // leads the server past the damage.
    let long = "x".repeat(5000);
    for line in [long.as_str(), "last"] {
        assert_eq!(server.fed(&["produce", "t"], format!("{line}\n").as_bytes()).0, 0);
    }
    server.kill();
    let mut bytes = std::fs::read(log(&server)).expect("a log");
    server.restart();
    bytes[seventh as usize..seventh as usize + 61].fill(0);
    std::fs::write(log(&server), &bytes).expect("written");
    let before: String = (0..6).map(|at| format!("line {at}\n")).collect();
    let (code, out, error) = server.run(&["consume", "t"]);
    assert_eq!((code, out.as_str()), (1, before.as_str()), "{error}");
    assert!(error.contains("00000000000000000000.log") && error.contains("offsets 6"), "{error}");
    let (code, out, error) = server.run(&["consume", "t", "--skip-damage"]);
    assert_eq!(code, 0, "{error}");
    assert!(out.starts_with(&before) && out.ends_with("last\n"), "{out}");
    assert!(error.contains("t-0: offsets 6 to "), "{error}");
}

/// No checksum covers a batch's base offset. A wrong one that points past the end of the log must
/// not hide the batches after it.
#[test]
fn a_wrong_base_offset_hides_no_other_batch() {
    let (mut server, seventh) = ten_batches();
    server.kill();
    let mut bytes = std::fs::read(log(&server)).expect("a log");
    server.restart();
    bytes[seventh as usize + 6] = 1; // the base offset 6 becomes 262
    std::fs::write(log(&server), &bytes).expect("written");
    let before: String = (0..6).map(|at| format!("line {at}\n")).collect();
    let (code, out, error) = server.run(&["consume", "t"]);
    assert_eq!((code, out.as_str()), (1, before.as_str()), "{error}");
    assert!(error.contains("00000000000000000000.log") && error.contains("offsets 6"), "{error}");
    let (code, out, error) = server.run(&["consume", "t", "--skip-damage"]);
    assert_eq!(code, 0, "{error}");
    assert!(out.starts_with(&before), "{out}");
    assert!(error.contains("t-0: offsets 6 to "), "{error}");
}
