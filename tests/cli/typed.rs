//! Text in several encodings, and times in the forms that people type.

use serde_json::Value;

use super::server::TempServer;

fn utf_16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

/// Keys and values of a topic's records.
fn records(server: &TempServer, topic: &str) -> Vec<(Value, Value)> {
    let lines = server.ok(&["consume", topic, "--json"]);
    let record = |line: &str| {
        let mut json: Value = serde_json::from_str(line).expect("JSON");
        (json["key"].take(), json["value"].take())
    };
    lines.lines().map(record).collect()
}

/// A table saved by Windows or by a spreadsheet gives the same records in every encoding.
#[test]
fn text_is_stored_as_its_characters_however_it_was_saved() {
    let server = TempServer::start();
    let text = "K\u{fc}che\t20,5 \u{b0}C\nBad\t21 \u{1f6c1}\n";
    let marked = format!("\u{feff}{text}");
    let wanted: Vec<(Value, Value)> =
        vec![("K\u{fc}che".into(), "20,5 \u{b0}C".into()), ("Bad".into(), "21 \u{1f6c1}".into())];
    for (topic, input, note) in [
        ("plain", text.as_bytes().to_vec(), ""),
        ("marked", marked.as_bytes().to_vec(), "byte-order mark"),
        ("wide", utf_16(&marked), "UTF-16"),
    ] {
        server.ok(&["topic", "create", topic]);
        let args = ["produce", topic, "--key-separator", r"\t"];
        let (code, _, error) = server.fed(&args, &input);
        assert_eq!(code, 0, "{topic}: {error}");
        assert!(error.contains(note) && error.is_empty() == note.is_empty(), "{topic}: {error}");
        assert_eq!(records(&server, topic), wanted, "{topic}");
    }
    // UTF-16 without a byte-order mark could be anything, so it is stored unchanged.
    server.ok(&["topic", "create", "unmarked"]);
    let input = utf_16("one\ntwo\n");
    server.fed(&["produce", "unmarked"], &input);
    assert_eq!(server.consumed("unmarked"), [&input[..], b"\n"].concat());
    server.ok(&["topic", "create", "named"]);
    server.fed(&["produce", "named", "--encoding", "utf-16le"], &input);
    assert_eq!(server.consumed("named"), b"one\ntwo\n");
}

#[test]
fn malformed_text_stops_the_input_and_encoding_bytes_sends_it_unchanged() {
    let server = TempServer::start();
    for (topic, input) in [
        ("a", &b"\xff\xfea\0\n\0\x01\xd8\n\xff\n"[..]),
        ("b", b"\xef\xbb\xbfa\nb\xff\xfe\n"),
        ("c", b"\xfe\xff\0a\0\n\xdc\x00\n"),
    ] {
        server.ok(&["topic", "create", topic]);
        let (code, _, error) = server.fed(&["produce", topic], input);
        assert!(code == 1 && error.contains("after line 1: the input is not valid"), "{error}");
        assert!(error.contains("--encoding bytes"), "{error}");
        server.fed(&["produce", topic, "--encoding", "bytes"], input);
        assert_eq!(server.consumed(topic), [b"a\n", input].concat(), "{topic}");
    }
    let marked_later = b"\x00\x01\x02\n\xef\xbb\xbf\n";
    server.ok(&["topic", "create", "d"]);
    server.fed(&["produce", "d"], marked_later);
    assert_eq!(server.consumed("d"), marked_later);
    server.ok(&["topic", "create", "kept"]);
    server.fed(&["produce", "kept", "--encoding", "bytes"], b"\xef\xbb\xbfa\n");
    assert_eq!(server.consumed("kept"), b"\xef\xbb\xbfa\n");
}

#[test]
fn times_may_be_typed_in_all_usual_ways() {
    let server = TempServer::start();
    server.ok(&["topic", "create", "t"]);
    server.fed(&["produce", "t"], b"just now\n");
    let record: Value =
        serde_json::from_str(&server.ok(&["consume", "t", "--json"])).expect("JSON");
    let ms = record["timestamp"].as_i64().expect("a time");
    let (before, after) = ((ms / 1000 - 60).to_string(), (ms / 1000 + 60).to_string());
    for (time, is_found) in [
        ("-1h", true),
        ("1h ago", true),
        ("now-1day", true),
        ("2001-01-01T12:00", true),
        ("2001-01-01T12:00:00-07:00", true),
        (before.as_str(), true),
        (after.as_str(), false),
        ("2099-01-01T00:00+14:00", false),
    ] {
        let read = server.ok(&["consume", "t", "--time", time]);
        assert_eq!(read == "just now\n", is_found, "{time}: {read}");
        let found = server.ok(&["offsets", "t", "--time", time]);
        assert_eq!(found.starts_with("t-0: 0 at "), is_found, "{time}: {found}");
    }
    let (_, _, note) = server.run(&["offsets", "t", "--time", "1700000000"]);
    assert!(note.contains("as seconds since 1970: 2023-11-14T22:13:20"), "{note}");
    let mut elsewhere = server.command(&["offsets", "t", "--time", "2023-11-14"]);
    let output = elsewhere.env("TZ", "Europe/Berlin").output().expect("runs");
    assert!(String::from_utf8_lossy(&output.stderr).contains("as UTC"), "{output:?}");
    for command in ["consume", "offsets"] {
        let (code, _, error) = server.run(&[command, "t", "--time", "14.11.2023"]);
        assert_eq!(code, 2);
        assert!(error.contains("2026-01-31T12:00:00Z") && error.contains("-1h"), "{error}");
    }
}
