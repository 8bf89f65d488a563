//! No frame makes the server panic, hang, or take memory by a number that it contains.

use ringlog_engine::io::sim::Prng;
use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, ITEMS_MAX, ParsedRequest};

use super::{Served, golden_frames};
use crate::support::kafka::{fetch, frame, produce};

/// Memory that the server may take beyond what it has after its start.
const CAP_KIB: u64 = 256 << 10;

/// A server that aborts if it asks for more than [`CAP_KIB`], whether it touches them or not.
fn capped() -> Served {
    let served = Served::new(&["--partitions-max=16", "--shard-memory=32MiB"]);
    let pid = served.server.child.id();
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let data = status.split_once("VmData:").unwrap().1.split_whitespace().next().unwrap();
    let bytes = (data.parse::<u64>().unwrap() + CAP_KIB) << 10;
    crate::support::confine::limit_memory(pid, bytes);
    served
}

fn is_well(mut served: Served) {
    assert_eq!(served.connect(0).ask(0, ListGroupsRequest::default()).error_code, Code::NONE);
    assert!(served.server.stop().success() && served.server.lines("panicked").is_empty());
}

#[test]
fn every_announced_version_is_answered_and_a_cut_request_closes_the_connection() {
    let served = capped();
    for (mut asked, _) in golden_frames::all() {
        let (head, mut peer) = (ParsedRequest::read(&asked).unwrap().head, served.connect(0));
        head.read_response(&peer.call(&asked).unwrap_or_else(|| panic!("{head:?}"))).unwrap();
        asked.pop();
        let length = asked.len() as u32 - 4;
        asked[..4].copy_from_slice(&length.to_be_bytes());
        assert_eq!(peer.call(&asked), None, "{head:?}");
    }
    is_well(served);
}

#[test]
fn what_is_not_served_is_named_in_the_log() {
    let unknown_api = b"\0\0\0\x0a\x30\x39\0\0\0\0\0\0\0\0";
    for (bytes, why) in [
        (&b"\x16\x03\x01\x02\x00"[..], "TLS on a plain port"),
        (b"\x7f\xff\xff\xff", "a frame of 2147483647 bytes"),
        (unknown_api, "Kafka API 12345"),
        (b"\0\0\0\x0a\0\x44\0\x09\0\0\0\0\0\0", "version 9 of ConsumerGroupHeartbeat"),
        (&produce(0, 1, &[]), "client \"test\" asks for version 0 of Produce"),
    ] {
        let served = Served::new(&[]);
        assert_eq!(served.connect(0).call(bytes), None);
        assert_eq!(served.server.lines(why).len(), 1, "{}", served.server.log_text());
    }
}

#[test]
fn extreme_numbers_anywhere_in_a_request_break_nothing() {
    const EXTREMES: [&[u8]; 5] =
        [b"\x7f\xff\xff\xff", b"\xff\xff\xff\xff\x07", b"\x80\0\0\0", b"\xff\xff", b"\0"];
    let (served, mut prng) = (capped(), Prng::new(1));
    // The golden requests name these topics.
    for name in ["name", "topic"] {
        served.server.client().create_topic(name, 2, &[]).unwrap();
    }
    let probe = frame(0, ApiVersionsRequest::default(), &[]);
    for (golden, _) in golden_frames::all() {
        for _ in 0..25 {
            let (mut asked, mut peer) = (golden.clone(), served.connect(0));
            let at = 12 + prng.below(asked.len() as u64 - 12) as usize;
            asked[at..]
                .iter_mut()
                .zip(EXTREMES[prng.below(5) as usize])
                .for_each(|(to, b)| *to = *b);
            // Joins and fetches may rightly wait for as long as their numbers say.
            match asked[5] {
                1 | 11 => std::io::Write::write_all(&mut peer.0, &asked).unwrap(),
                _ => drop(peer.call(&[&asked[..], &probe].concat())),
            }
        }
    }
    is_well(served);
}

#[test]
fn the_largest_requests_fit_the_memory_and_repeats_do_not_multiply_a_response() {
    let (served, many) = (capped(), ITEMS_MAX - 1);
    let mut peer = served.connect(0);
    let topic = MetadataRequestTopic { name: Some("t".into()), ..Default::default() };
    let request = MetadataRequest { topics: Some(vec![topic; many]), ..Default::default() };
    assert_eq!(peer.ask(9, request).topics.len(), 1);
    let topic = DescribeConfigsResource {
        resource_type: 2,
        resource_name: "t".into(),
        configuration_keys: None,
    };
    let request = DescribeConfigsRequest { resources: vec![topic; many], ..Default::default() };
    assert_eq!(peer.ask(4, request).results.len(), 1);
    for partition in 0..2 {
        peer.call(&produce(9, 1, &vec![(partition, &[0][..]); many])).unwrap();
        let repeated = fetch(&vec![(partition, 0); many]);
        peer.ask(4, FetchRequest { min_bytes: 1, max_wait_ms: i32::MAX, ..repeated });
    }
    let groups = (0..many).map(|number| number.to_string()).collect();
    peer.ask(6, DescribeGroupsRequest { groups, include_authorized_operations: false });
    is_well(served);
}
