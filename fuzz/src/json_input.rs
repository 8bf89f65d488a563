//! Fuzz test of `produce --input json`. Each line of the input is parsed as a record.
//!
//! A line that is accepted means what it means to `serde_json`, whatever lines precede it. Any
//! record, also one of arbitrary bytes, is the same after `consume --json` has printed it.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ringlog::internals::json_input::{JsonRecord, consumed_line, parse_lines};
use ringlog_engine::format::batch::{Codec, scan};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::record::records;
use serde_json::Value;

/// Decodes a string, `{"base64": ".."}` or null.
fn bytes(json: &Value) -> Option<Vec<u8>> {
    match json {
        Value::Null => None,
        Value::String(text) => Some(text.clone().into()),
        _ => Some(STANDARD.decode(json["base64"].as_str().expect("base64")).expect("base64")),
    }
}

/// A header is an object, or else two elements as in kcat's output.
fn headers(json: &Value) -> Vec<(Vec<u8>, Option<Vec<u8>>)> {
    let (mut elements, mut headers) = (json.as_array().into_iter().flatten(), Vec::new());
    while let Some(element) = elements.next() {
        let (name, value) = match element {
            Value::String(_) => (element, elements.next().expect("a value")),
            _ => (&element["key"], &element["value"]),
        };
        headers.push((bytes(name).expect("a name"), bytes(value)));
    }
    headers
}

fn check_meaning(record: &JsonRecord, json: &Value) {
    // `serde_json` takes -0 for a fraction.
    let integer = |json: &Value| json.as_i64().or(json.as_f64().filter(|n| *n == 0.0).map(|_| 0));
    assert_eq!(record.partition.map(i64::from), integer(&json["partition"]));
    let times: Vec<_> = ["timestamp", "ts"].iter().filter_map(|name| json.get(name)).collect();
    let is_given = times.iter().any(|time| integer(time) == record.timestamp);
    assert!(is_given || times.is_empty() && record.timestamp.is_none(), "{record:?}");
    assert_eq!(record.key, bytes(&json["key"]));
    assert_eq!(record.value, bytes(json.get("value").or(json.get("payload")).expect("a value")));
    assert_eq!(record.headers, headers(&json["headers"]));
}

fn check_round_trip(record: JsonRecord) {
    let (partition, timestamp) = (record.partition.unwrap_or(0), record.timestamp.unwrap_or(0));
    let headers = record.headers.iter().map(|(name, value)| (&name[..], value.as_deref()));
    let (mut builder, headers) = (BatchBuilder::new(), Vec::from_iter(headers));
    builder.append(record.key.as_deref(), record.value.as_deref(), &headers, timestamp);
    let batch = scan(builder.finish(Codec::None, None).expect("a plain batch")).next();
    let batch = batch.expect("a whole batch");
    let stored = records(batch.payload(), &batch.header).next().expect("a record");
    let line = consumed_line(partition, &stored.expect("a valid record"));
    let expected = JsonRecord { partition: Some(partition), timestamp: Some(timestamp), ..record };
    check_meaning(&expected, &serde_json::from_slice(&line).expect("JSON is printed"));
    assert!(!line.contains(&b'\n'));
    assert_eq!(parse_lines(&[&line]), [Ok(Some(expected))]);
}

pub fn run(input: &[u8]) {
    let lines: Vec<&[u8]> = input.split(|byte| *byte == b'\n').collect();
    for (line, parsed) in lines.iter().zip(parse_lines(&lines)) {
        assert_eq!(parse_lines(&[line])[0], parsed, "the lines before it have changed a line");
        let Ok(Some(record)) = parsed else { continue };
        // The parser is lenient about leading zeros, and about strings that are not UTF-8.
        if let Ok(json) = serde_json::from_slice(line) {
            check_meaning(&record, &json);
        }
        check_round_trip(record);
    }
    let (front, back) = input.split_at(input.len() / 2);
    let (key, value) = (Some(front.to_vec()), Some(input.to_vec()));
    let headers = vec![(back.to_vec(), None)];
    check_round_trip(JsonRecord { key, value, headers, ..JsonRecord::default() });
}

pub fn seeds() -> Vec<Vec<u8>> {
    let seeds = [
        r#"{"partition":0,"offset":5,"timestamp":1700000,"key":"k","value":"v","headers":[]}"#,
        r#"{"value":null,"key":{"base64":"\/w=="},"timestamp":-1}"#,
        r#"{"value":"\ud83d\ude00\u00e9\u0000\"\\\/\b\f\n\r\t"}"#,
        r#"{"headers":[{"key":"a","value":null},{"value":"v","key":{"base64":""}}],"value":""}"#,
        r#" { "value" : { "base64" : "AAEC" } , "headers" : null , "partition" : null } "#,
        r#"{"topic":"t","tstype":"create","ts":7,"broker":1,"headers":["a","b"],"payload":"p"}"#,
        r#"{"headers":[{"key":"a"}],"headers":[],"value":"first","value":"last"}"#,
        "{\"value\":\"a\\n\"}\r\n\n{\"key\":\"\\t\",\"value\":\"\u{e9}\"}\n",
        "{\"headers\":[{\"key\":\"a\\n\"}],\"value\":\"cut\\n\n{\"value\":\"next\\n\"}",
        r#"{"timestamp":9223372036854775807,"partition":4294967295,"value":"12345678abcdefgh"}"#,
    ];
    seeds.map(Vec::from).into()
}
