//! Another program shortens a log file while the server has it open. The journal is off, because
//! its replay would restore the records.

use super::server::{TempServer, records_len};

fn shortened(args: &'static [&'static str]) {
    let mut server = TempServer::with(args);
    server.ok(&["topic", "create", "t"]);
    for part in 0..20 {
        let (code, _, error) = server.fed(&["produce", "t"], format!("line {part}\n").as_bytes());
        assert_eq!(code, 0, "{error}");
    }
    let log = server.path("data/t-0/00000000000000000000.log");
    let file = std::fs::OpenOptions::new().write(true).open(&log).expect("opens");
    let keep = records_len(&log) / 2;
    file.set_len(keep).expect("cut");

    let (code, _, error) = server.run(&["consume", "t"]);
    assert_eq!(code, 1, "{args:?}: {error}");
    let told = server.log();
    let line = told.lines().find(|line| line.contains("ends at or before byte")).expect(&told);
    for part in ["ERROR", &log.display().to_string(), &format!("byte {keep}"), "ringlog verify"] {
        assert!(line.contains(part), "{args:?}: {part} in {line}");
    }
    // The server appends nothing after the missing part, and the next stop does not leave a clean
    // marker.
    let (code, _, error) = server.fed(&["produce", "t"], b"more\n");
    assert_eq!(code, 1, "{error}");
    assert!(error.contains("KAFKA_STORAGE_ERROR"), "{error}");
    assert!(std::fs::metadata(&log).expect("it is there").len() == keep, "nothing behind the hole");
    server.stop();
    assert!(!server.path("data/.kafka_cleanshutdown").exists());
    server.restart();
    let told = server.log();
    assert!(told.contains("ERROR") && told.contains("recovery point"), "{told}");
    let held = String::from_utf8(server.consumed("t")).expect("text");
    assert!(held.starts_with("line 0\nline 1\n") && held.lines().count() < 20, "{held}");
}

#[test]
fn a_log_that_is_cut_under_the_server_is_told_and_takes_no_more() {
    shortened(&["--fetch-path", "send", "--flush-method", "fdatasync"]);
}

#[test]
fn a_log_that_is_cut_under_a_sendfile_is_told_and_takes_no_more() {
    shortened(&["--fetch-path", "sendfile", "--flush-method", "fdatasync"]);
}
