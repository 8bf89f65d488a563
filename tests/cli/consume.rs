//! Which records `ringlog consume` prints, and in what format.

use std::ops::Range;
use std::time::{Duration, UNIX_EPOCH};

use ringlog_client::Record;
use ringlog_client::blocking::Client;

use super::run;
use super::server::TempServer;

/// A server with topic `t`. Record N of partition P has the value `P.N` and the timestamp N.
pub fn numbered(lengths: &[u64]) -> TempServer {
    let server = TempServer::start();
    let partitions = lengths.len().to_string();
    server.ok(&["topic", "create", "t", "--partitions", &partitions, "--config=retention.ms=-1"]);
    let client = Client::connect(&server.address).expect("connects");
    let mut producer = client.producer("t").open().expect("opens");
    for (partition, length) in (0..).zip(lengths) {
        for number in 0..*length {
            let (value, time) = (format!("{partition}.{number}"), Duration::from_millis(number));
            let record = Record::new(&value).partition(partition).time(UNIX_EPOCH + time);
            drop(producer.queue(record).expect("queued"));
        }
    }
    producer.flush().expect("stored");
    server
}

fn values(ranges: &[Range<u64>]) -> String {
    let lines = |(partition, range): (usize, &Range<u64>)| {
        range.clone().map(move |number| format!("{partition}.{number}\n"))
    };
    ranges.iter().enumerate().flat_map(lines).collect()
}

fn consumed(server: &TempServer, flags: &str) -> String {
    server.ok(&["consume", "t"].into_iter().chain(flags.split(' ')).collect::<Vec<_>>())
}

#[test]
fn a_negative_offset_reads_the_last_records_of_each_partition_from_the_log_start_on() {
    let server = numbered(&[20, 3, 0]);
    for (flags, wanted) in [
        ("--offset -10", [10..20, 0..3]),
        ("-o-2 --isolation read_committed", [18..20, 1..3]),
        ("-o -1,0:-4", [16..20, 2..3]),
        ("-o -0", [0..0, 0..0]),
        ("-o -5 -p 0 -c 2", [15..17, 0..0]),
        ("-o -2 -p 1 -n 2 --follow", [0..0, 1..3]),
    ] {
        assert_eq!(consumed(&server, flags), values(&wanted), "{flags}");
    }
    server.ok(&["topic", "delete-records", "t", "--partition", "0", "--before", "15"]);
    assert_eq!(consumed(&server, "-o -10"), values(&[15..20, 0..3]));
}

#[test]
fn reading_stops_before_an_offset_or_a_time_or_at_the_end_of_the_log() {
    let server = numbered(&[20, 3]);
    for (flags, wanted) in [
        ("-o 2 --until 5", [2..5, 2..3]),
        ("--until 1:1", [0..20, 0..1]),
        ("--until -2", [0..18, 0..1]),
        ("-o 3 --until 1", [0..0, 0..0]),
        ("--time 1 --until-time 7", [1..7, 1..3]),
    ] {
        assert_eq!(consumed(&server, flags), values(&wanted), "{flags}");
    }
    let (code, _, error) = server.run(&["consume", "t", "--until", "2:0"]);
    assert!(code == 1 && error.contains("--until: topic t has no partition 2"), "{error}");
}

#[test]
fn a_group_commits_nothing_past_the_offset_at_which_it_stopped() {
    let server = numbered(&[6, 3]);
    assert_eq!(consumed(&server, "-g g --until 2"), values(&[0..2, 0..2]));
    assert_eq!(consumed(&server, "-g g"), values(&[2..6, 2..3]));
}

#[test]
fn a_group_that_starts_before_the_end_skips_nothing_in_partitions_it_had_not_reached() {
    let server = numbered(&[6, 3]);
    assert_eq!(consumed(&server, "-g g -o -2 -c 1"), "0.4\n");
    let client = Client::connect(&server.address).expect("connects");
    let mut producer = client.producer("t").open().expect("opens");
    producer.send(Record::new("1.3").partition(1)).expect("stored");
    assert_eq!(consumed(&server, "-g g -o -2"), values(&[5..6, 1..4]));
}

#[test]
fn a_format_prints_every_field_and_tells_null_from_empty() {
    let server = numbered(&[0]);
    let client = Client::connect(&server.address).expect("connects");
    let mut producer = client.producer("t").open().expect("opens");
    let full = Record::new(b"v\x01").key("k").header("a", "1").header("a", "");
    for record in [full, Record::tombstone(""), Record::new("")] {
        producer.send(record.time(UNIX_EPOCH + Duration::from_millis(7))).expect("stored");
    }
    for (flag, format, wanted) in [
        ("-f", r"%t/%p/%o@%T,%d\n", "t/0/0@7,7\nt/0/1@7,7\nt/0/2@7,7\n"),
        ("-f", "%k=%s|%v;", "k=v\x01|v\x01;=|;=|;"),
        ("-f", "%K %S %V;", "1 2 2;0 -1 -1;-1 0 0;"),
        ("-f", "%H[%h]", "2[a=1,a=]0[]0[]"),
        ("-f", "%h{%k:%v{hex}:%V%}}.", "a:31:1}a::0}..."),
        ("-f", "-%s{hex} %k{base64}", "-7601 aw==- - "),
        ("-K", r"%\t", "k%\tv\x01\n%\t\n%\t\n"),
    ] {
        assert_eq!(server.ok(&["consume", "t", flag, format]), wanted, "{format}");
    }
    let binary = server.ok(&["consume", "t", "-c1", "-f", "%R%%%{\\\\\\r\\0\\x41\u{e9}}"]);
    assert_eq!(binary, "\0\0\0\x02%{\\\r\0A\u{e9}}");
}

#[test]
fn a_bad_format_is_a_usage_error_that_names_the_token() {
    for (format, named) in [
        ("%o %z", "%z is not a token"),
        ("100%", "lone %"),
        (r"\q", r"\q is not an escape"),
        (r"\x4", "two hexadecimal digits"),
        ("%h{%k", "no closing }"),
        ("%h{%h{}}", "inside %h{..}"),
        ("%v{json}", "{hex} or {base64}"),
        ("", "empty"),
        ("%d{go[15:04]}", "%d takes no modifier"),
        ("%o{hex64}", "%o takes no modifier"),
        ("%h{%V{hex8}}", "%V takes no modifier"),
        ("json", "use --json"),
        (r"100%%\n", "nothing of a record"),
    ] {
        let (code, _, error) = run(&["consume", "t", "-f", format]);
        assert!(code == 2 && error.contains(named), "{format}: {error}");
    }
}
