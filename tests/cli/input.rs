//! `ringlog produce` reads what people and other tools write, and says what it will lose.

use std::time::{SystemTime, UNIX_EPOCH};

use ringlog_client::blocking::Client;
use ringlog_engine::format::batch::Codec;
use ringlog_engine::io::sim::Prng;
use serde_json::json;

use super::produce::{server_with, stored};
use super::server::TempServer;

const JSON: [&str; 2] = ["--input", "json"];

/// Returns the exit code and standard error.
fn produce(
    server: &TempServer,
    topic: &str,
    flags: &[&str],
    input: impl AsRef<[u8]>,
) -> (i32, String) {
    let (code, _, error) = server.fed(&[&["produce", topic], flags].concat(), input.as_ref());
    (code, error)
}

#[test]
fn records_that_are_already_expired_get_a_warning_and_no_others() {
    let server = TempServer::start();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as i64;
    let lines = |timestamps: &[i64]| -> String {
        timestamps.iter().map(|ms| format!("{{\"timestamp\":{ms},\"value\":\"\"}}\n")).collect()
    };
    let (old, seconds) = (now - 2 * 86_400_000, now / 1000);
    for (topic, config, timestamps, warnings) in [
        (
            "a",
            "retention.ms=1day",
            &[now, old, -1, old][..],
            &["line 2 is dated", "deletion: 2"][..],
        ),
        ("b", "retention.ms=7days", &[old, seconds], &["line 2 ", "like seconds", "deletion: 1"]),
        ("c", "retention.ms=-1", &[5, seconds], &["line 2 ", "like seconds"]),
        ("d", "retention.ms=3days", &[old, -1], &[]),
        ("e", "cleanup.policy=compact", &[5], &[]),
        ("g", "segment.ms=1day", &[5], &[]),
        ("f", "message.timestamp.type=LogAppendTime", &[seconds], &[]),
    ] {
        server.ok(&["topic", "create", topic, "--config", config]);
        let (code, error) = produce(&server, topic, &["--input=json", "-k=k"], lines(timestamps));
        assert_eq!((code, error.is_empty()), (0, warnings.is_empty()), "{config}: {error}");
        assert!(warnings.iter().all(|part| error.contains(part)), "{config}: {error}");
    }
    let flags = ["--input=json", "--ignore=timestamp"];
    assert_eq!(produce(&server, "a", &flags, lines(&[seconds])), (0, String::new()));
}

#[test]
fn the_json_copy_takes_every_record_that_a_topic_with_the_same_limit_holds() {
    let server = TempServer::start();
    let client = Client::connect(&server.address).unwrap();
    for topic in ["pages", "copy"] {
        client.ensure_topic(topic, 1, &[("max.message.bytes", "1024")]).unwrap();
    }
    // The second value fills an uncompressed batch to its last byte.
    let mut random = Prng::new(1);
    let full: Vec<u8> = (0..954).map(|_| random.draw() as u8).collect();
    let large = b"one more row ".repeat(30_000);
    for (value, codec) in [
        (&b"first"[..], Codec::None),
        (&full, Codec::None),
        (&large, Codec::Zstd),
        (b"last", Codec::None),
    ] {
        client.producer("pages").compression(codec).open().unwrap().send(value).unwrap();
    }
    let lines = server.ok(&["consume", "pages", "--json"]);
    let (code, error) = produce(&server, "copy", &JSON, &lines);
    assert!(code == 0 && error.contains("line 3 may fit"), "{error}");
    assert!(server.ok(&["consume", "copy", "--json"]) == lines);

    let (code, error) = produce(&server, "copy", &["--input=json", "-z=none"], &lines);
    assert!(code == 1 && error.contains("--compression zstd"), "{error}");
    assert_eq!(produce(&server, "copy", &["-z=lz4"], &large[..50_000]).0, 0);
}

#[test]
fn a_user_who_may_not_read_the_settings_gets_what_the_defaults_need() {
    let mut server = TempServer::start();
    server.ok(&["topic", "create", "t"]);
    server.stop();
    let data = format!("--data-dir={}", server.path("data").display());
    assert_eq!(server.fed(&["user", "add", "alice", "--password-stdin", &data], b"sesame\n").0, 0);
    server.ok(&["acl", "grant", "alice", "write", "--topic", "t", &data]);
    server.restart_with(&["--login", "required"]);
    let password = server.path("password").display().to_string();
    std::fs::write(&password, "sesame").unwrap();
    let line = format!(r#"{{"timestamp":5,"value":"{}"}}"#, "x".repeat(1_100_000));
    let flags = ["--input=json", "--user=alice", "--password-file", &password];
    let (code, error) = produce(&server, "t", &flags, line);
    assert!(code == 0 && error.contains("using zstd"), "{error}");
}

#[test]
fn the_advice_for_a_record_that_is_too_large_lets_it_through() {
    let server = TempServer::start();
    server.ok(&["topic", "create", "t", "--config", "max.message.bytes=1024"]);
    let mut random = Prng::new(2);
    let picture = server.path("b.png").display().to_string();
    std::fs::write(&picture, (0..3000).map(|_| random.draw() as u8).collect::<Vec<_>>()).unwrap();
    let (code, _, error) = server.run(&["produce", "t", &picture]);
    assert!(code == 1 && error.contains("--config max.message.bytes="), "{error}");
    let send = ["produce", "t", "-z=zstd", &picture];
    let (_, _, error) = server.run(&send);
    server.ok(&error.split('`').nth(1).expect(&error).split(' ').skip(1).collect::<Vec<_>>());
    server.ok(&send);
}

#[test]
fn lines_with_an_empty_key_spread_over_the_partitions_with_z_and_get_a_note_without() {
    let server = server_with(&["t"], "4");
    let lines = ":value\n".repeat(200);
    let (code, error) = produce(&server, "t", &["-K:", "-Z", "--batch-bytes=200"], &lines);
    assert!(code == 0 && !error.contains("empty key"), "{error}");
    let all = stored(&server, "t", &["key", "partition"]);
    assert!((0..4).all(|partition| all.as_array().unwrap().contains(&json!([null, partition]))));
    let (code, error) = produce(&server, "t", &["-K:"], &lines);
    assert!(code == 0 && error.contains("one partition: 200. With -Z"), "{error}");
}

#[test]
fn a_key_separator_means_what_it_means_to_consume_or_else_what_it_always_has() {
    let server = server_with(&["original", "t"], "1");
    assert_eq!(produce(&server, "original", &["-K", "="], "k=v\\0\n").0, 0);
    for escape in [r"\0", r"\r", r"\\", r"\t", r"\x1f|\0"] {
        let lines = server.ok(&["consume", "original", "-K", escape]);
        assert_eq!(produce(&server, "t", &["-K", escape], lines), (0, String::new()));
    }
    for verbatim in [r"\", r"\|", r"\\", r"\0", r"\n\n", r"\x"] {
        let line = format!("\nk{verbatim}v\\0\n");
        assert_eq!(produce(&server, "t", &["-K", verbatim], line), (0, String::new()));
    }
    assert_eq!(produce(&server, "t", &["-K", r"\n", "-D;"], "k\nv\\0;").0, 0);
    assert_eq!(stored(&server, "t", &["key", "value"]), json!(vec![["k", r"v\0"]; 12]));
    for newline in ["\n", r"\n", r"\x0a"] {
        assert_eq!(produce(&server, "t", &["-K", newline], "").0, 2);
    }
}

#[test]
fn blank_json_lines_are_skipped_and_still_count_in_the_line_to_resume_at() {
    let server = server_with(&["t"], "1");
    let lines = "\n{\"value\":\"a\"}\r\n\r\n \t\n\u{feff}{\"value\":\"b\"}\n\n";
    assert_eq!(produce(&server, "t", &JSON, lines), (0, String::new()));
    let (code, error) = produce(&server, "t", &JSON, "\n\nwrong\n");
    assert!(code == 1 && error.contains("line 3 is not"), "{error}");

    // The server refuses the timestamp of line 6, which is in a batch of its own.
    let future = r#"{"timestamp":9000000000000,"value":"d"}"#;
    let lines = format!("\n{{\"value\":\"c\"}}\n\n{{\"value\":\"c\"}}\n\n{future}\n\n");
    let (code, error) = produce(&server, "t", &["--input=json", "--batch-bytes=1"], lines);
    assert!(code == 1 && error.contains("lines 6 to 6 were refused"), "{error}");
    assert!(error.contains("before them is in the log. To go on"), "{error}");
    assert!(error.contains("--from-line 6`"), "{error}");
    assert_eq!(server.consumed("t"), b"a\nb\nc\nc\n");
}

#[test]
fn kcats_json_is_stored_and_an_unknown_field_is_named() {
    let server = server_with(&["t"], "2");
    let line = concat!(
        r#"{"topic":"x","partition":1,"offset":7,"tstype":"create","ts":5,"broker":1,"#,
        r#""headers":["a","1","b",null],"key":"k","payload":null}"#
    );
    assert_eq!(produce(&server, "t", &JSON, line).0, 0);
    let headers = json!([{"key": "a", "value": "1"}, {"key": "b", "value": null}]);
    let fields = ["partition", "timestamp", "key", "value", "headers"];
    assert_eq!(stored(&server, "t", &fields), json!([[1, 5, "k", null, headers]]));
    for (line, named) in [
        (r#"{"payload":"","payload_error":""}"#, r#"found "payload_error""#),
        (r#"{"value":"","headers":[{"name":""}]}"#, r#"found "name""#),
        (r#"{"value":"a","payload":"b"}"#, "found both"),
    ] {
        let (code, error) = produce(&server, "t", &JSON, line);
        assert!(code == 1 && error.contains(named), "{error}");
    }
}

#[test]
fn a_line_ends_in_lf_or_cr_lf_unless_a_flag_asks_for_exact_bytes() {
    let server = server_with(&["t", "exact", "bytes", "cr"], "1");
    let lines = "a:1\nb:2\r\na:\r\nb:\r";
    assert_eq!(produce(&server, "t", &["-K:", "-Z"], lines), (0, String::new()));
    assert_eq!(server.ok(&["consume", "t", "-f", "%k%S "]), "a1 b1 a-1 b-1 ");
    for (topic, flag) in [("exact", r"-D\n"), ("bytes", "--encoding=bytes")] {
        produce(&server, topic, &[flag], lines);
        assert_eq!(server.ok(&["consume", topic]), format!("{lines}\n"));
    }
    let (code, error) = produce(&server, "cr", &[], "one\rtwo\r");
    assert!(code == 1 && error.contains(r"-D '\r'") && server.end("cr") == 0, "{error}");
}
