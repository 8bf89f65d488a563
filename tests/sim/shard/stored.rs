//! A topic's settings change a client's batch before it is stored: its codec, its time, its limits,
//! and what is refused.

use super::harness::{Setup, SimShard, Wire, batch};
use super::{ask, log_capture, part};
use ringlog_engine::format::batch::{
    self, ATTRIBUTES, Attributes, BASE_SEQUENCE, BatchHeader, Codec, HEADER_LEN, MAGIC,
    PRODUCER_ID, TimestampType,
};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::codec::{self, Workspace};
use ringlog_engine::format::reencode::Target;
use ringlog_engine::messages::{ToShard, TopicSettings};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::fetch::{FetchResponse, Isolation};
use ringlog_wire::protocol::offsets::{ListOffsetsRequest, ListOffsetsResponse, special};
use ringlog_wire::types::{AckLevel, Handle};

const SEED: u64 = 23;
const NOW: i64 = 1_800_000_000_000;
const HOUR_MS: i64 = 3_600_000;

fn setup(change: impl FnOnce(&mut TopicSettings)) -> Setup {
    let mut setup = Setup::default();
    change(&mut setup.settings);
    setup
}

/// A shard whose clock shows `NOW` when it starts.
fn create(setup: &Setup) -> SimShard {
    let server = SimShard::create(SEED, setup);
    server.world.set_wall_ms(NOW);
    server
}

fn stamped(times: &[i64], codec: Codec) -> Vec<u8> {
    let mut builder = BatchBuilder::new();
    for (i, time) in times.iter().enumerate() {
        builder.append(Some(b"key"), Some(format!("value {i}").as_bytes()), &[], *time);
    }
    builder.finish(codec, None).expect("compresses").to_vec()
}

fn patched<const N: usize>(bytes: &[u8], at: usize, value: [u8; N]) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    bytes[at..at + N].copy_from_slice(&value);
    batch::reseal(&mut bytes).expect("whole");
    bytes
}

/// All stored batches, from the first offset on.
fn fetched(server: &mut SimShard, wire: &mut Wire, handle: Handle) -> Vec<u8> {
    let parts = [part(handle, 0, 8 << 20)];
    let response = server.call(wire, &ask(&parts, 8 << 20, 1, 0));
    let parsed = FetchResponse::parse(&response.body).expect("a fetch response");
    parsed.parts.first().expect("a part").bytes.to_vec()
}

fn plain(found: &batch::BatchRef<'_>) -> Vec<u8> {
    let codec = found.header.codec().expect("a codec");
    let mut plain = Vec::new();
    codec::decompress(codec, found.payload(), 1 << 24, &mut Workspace::new(), &mut plain)
        .expect("decompresses");
    plain
}

fn refused(server: &mut SimShard, wire: &mut Wire, bytes: &[u8], code: ErrorCode) -> String {
    let handle = server.handles[0];
    wire.produce(handle, AckLevel::Policy, bytes);
    let response = server.response(wire);
    let message = response.message();
    assert_eq!(response.header.error, code.code(), "{message}");
    message
}

/// Batches of every codec are stored in the topic's own codec. After the topic is changed back to
/// `producer`, batches keep the codec that they came in.
#[test]
fn a_topic_stores_its_own_codec_whatever_comes() {
    for target in Codec::ALL {
        let level = (target == Codec::Zstd).then_some(19);
        let setup = setup(|s| s.compression = Some(Target { codec: target, level }));
        let mut server = create(&setup);
        let (mut wire, handle) = (server.connect(), server.handles[0]);
        let now = NOW;
        let mut sent = Vec::new();
        for codec in Codec::ALL {
            let two = [stamped(&[now, now - 5], codec), stamped(&[-1, now, now], target)].concat();
            let response = server.produce(&mut wire, handle, &two);
            assert_eq!(response.base.get(), sent.len() as i64 / 2 * 5);
            sent.extend([stamped(&[now, now - 5], codec), stamped(&[-1, now, now], target)]);
        }
        let bytes = fetched(&mut server, &mut wire, handle);
        let found: Vec<_> = batch::scan(&bytes).collect();
        assert_eq!(found.len(), sent.len());
        let mut next = 0;
        for (found, sent) in found.iter().zip(&sent) {
            assert!(found.crc_ok());
            assert_eq!((found.header.base_offset, found.header.codec()), (next, Some(target)));
            next = found.header.next_offset();
            let sent = batch::scan(sent).next().expect("a batch");
            assert_eq!(plain(found), plain(&sent));
            assert_eq!(found.header.max_timestamp, sent.header.max_timestamp);
        }
        assert_eq!(server.counters().reencoded, 4, "one request came in the right codec");

        server.mail.send(ToShard::Alter(handle, Box::default()));
        server.turns(2);
        let before = bytes.len();
        server.produce(&mut wire, handle, &stamped(&[now], Codec::Snappy));
        let bytes = fetched(&mut server, &mut wire, handle);
        let last = batch::parse_header(&bytes[before..]).expect("a header");
        assert_eq!(last.codec(), Some(Codec::Snappy), "as it came");
    }
}

/// The size limit counts the batch as it is stored, after any change of codec.
#[test]
fn a_batch_that_grows_past_the_limit_is_refused_whole() {
    let mut setup = setup(|s| s.compression = Some(Target { codec: Codec::None, level: None }));
    setup.settings.log.max_message_bytes = 100_000;
    let mut server = create(&setup);
    let (mut wire, handle) = (server.connect(), server.handles[0]);
    let mut builder = BatchBuilder::new();
    builder.append(None, Some(&vec![b'a'; 5_000_000]), &[], 1);
    let large = builder.finish(Codec::Gzip, None).expect("compresses").to_vec();
    let message = refused(&mut server, &mut wire, &large, ErrorCode::MessageTooLarge);
    assert!(message.contains("compression.type"), "{message}");
    let fine = stamped(&[1], Codec::Gzip);
    refused(&mut server, &mut wire, &[fine.clone(), large].concat(), ErrorCode::MessageTooLarge);
    assert_eq!(server.produce(&mut wire, handle, &fine).base.get(), 0, "nothing was appended");
}

/// A partition with too many unflushed bytes makes the connection wait. That also holds for batches
/// that grow because the topic's codec is another one.
#[test]
fn re_encoded_requests_wait_like_others() {
    let mut setup = setup(|s| s.compression = Some(Target { codec: Codec::None, level: None }));
    setup.settings.log.unsettled_bytes_max = 300_000;
    let mut server = create(&setup);
    let (mut wire, handle) = (server.connect(), server.handles[0]);
    let mut builder = BatchBuilder::new();
    builder.append(None, Some(&vec![b'a'; 250_000]), &[], 1);
    let large = builder.finish(Codec::Gzip, None).expect("compresses").to_vec();
    for _ in 0..20 {
        wire.produce(handle, AckLevel::Durable, &large);
    }
    for _ in 0..20 {
        let response = server.response(&mut wire);
        assert!(response.header.is_ok(), "{}", response.message());
    }
    assert!(server.counters().backpressure > 0);
    assert_eq!(batch::scan(&fetched(&mut server, &mut wire, handle)).count(), 20);
}

/// With append time, the server's time is in the stored header and in the response. That holds for
/// every codec, also where the topic changes it.
#[test]
fn append_time_is_the_servers_and_is_answered() {
    for compression in [None, Some(Target { codec: Codec::Lz4, level: None })] {
        let setup = setup(|s| (s.log_append_time, s.compression) = (true, compression));
        let mut server = create(&setup);
        let (mut wire, handle) = (server.connect(), server.handles[0]);
        for codec in Codec::ALL {
            server.run_us(7_000);
            let old = stamped(&[5, 1_000], codec);
            let response = server.produce(&mut wire, handle, &old);
            let bytes = fetched(&mut server, &mut wire, handle);
            let last = batch::scan(&bytes).last().expect("a batch");
            assert!(last.crc_ok());
            assert_eq!(last.header.timestamp_type(), TimestampType::LogAppendTime);
            assert_eq!(last.header.max_timestamp, response.append_time);
            assert!((NOW..NOW + HOUR_MS).contains(&response.append_time));
            assert_eq!(last.header.base_timestamp, 5, "the producer's deltas stand");
        }
    }
    let mut server = create(&Setup::default());
    let (mut wire, handle) = (server.connect(), server.handles[0]);
    let response = server.produce(&mut wire, handle, &stamped(&[5], Codec::None));
    assert_eq!(response.append_time, -1, "create time is the producer's own");
}

/// Records are refused whose time is too far in the past or in the future.
#[test]
fn times_outside_the_topics_bounds_are_refused() {
    let setup = setup(|s| s.timestamp_before_max_ms = HOUR_MS);
    let mut server = create(&setup);
    let (mut wire, handle) = (server.connect(), server.handles[0]);
    let now = NOW;
    let ten_years = 10 * 365 * 24 * HOUR_MS;
    for codec in Codec::ALL {
        for times in [
            &[now + ten_years][..],
            &[now * 1_000],
            &[now, now + HOUR_MS + 60_000],
            &[now, now - HOUR_MS - 60_000, -1],
        ] {
            let sent = stamped(times, codec);
            refused(&mut server, &mut wire, &sent, ErrorCode::InvalidTimestamp);
        }
        let sent = stamped(&[now - HOUR_MS + 60_000, -1, now + HOUR_MS - 60_000], codec);
        server.produce(&mut wire, handle, &sent);
    }
}

/// The header of a batch may claim a wrong greatest time. The server corrects it, so readers and
/// lookups by time get the true one.
#[test]
fn a_wrong_greatest_time_reaches_neither_log_nor_index() {
    for lie in [-1, NOW + 10 * 365 * 24 * HOUR_MS] {
        let mut server = create(&Setup::default());
        let (mut wire, handle) = (server.connect(), server.handles[0]);
        let sent = stamped(&[NOW - 5, NOW, NOW - 9], Codec::Gzip);
        let sent = patched(&sent, batch::MAX_TIMESTAMP, lie.to_be_bytes());
        server.produce(&mut wire, handle, &sent);
        let bytes = fetched(&mut server, &mut wire, handle);
        let found = batch::scan(&bytes).next().expect("a batch");
        assert!(found.crc_ok());
        assert_eq!(found.header.max_timestamp, NOW);
        for (timestamp, wanted) in [(special::MAX_TIMESTAMP, 1), (NOW - 2, 1), (NOW + 1, -1)] {
            let isolation = Isolation::ReadUncommitted;
            let request = ListOffsetsRequest { handle, timestamp, isolation };
            let response = server.call(&mut wire, &request);
            let answer = ListOffsetsResponse::parse(&response.body).expect("an answer");
            assert_eq!(answer.offset, wanted, "{lie}: {timestamp}");
        }
    }
}

/// Records older than a retention time that is set are accepted, as in Kafka, and soon deleted. The
/// server warns and counts them. With append time they are not old.
#[test]
fn records_that_retention_will_soon_delete_are_counted() {
    let long_ago = NOW - 2 * 365 * 24 * HOUR_MS;
    let set = |change: fn(&mut TopicSettings)| {
        setup(move |s| {
            s.log.is_retention_built_in = false;
            change(s);
        })
    };
    let mut server = create(&set(|_| {}));
    let (mut wire, handle) = (server.connect(), server.handles[0]);
    server.produce(&mut wire, handle, &stamped(&[NOW, long_ago], Codec::None));
    server.produce(&mut wire, handle, &stamped(&[-1], Codec::None));
    assert_eq!(server.counters().records_past_retention, 0, "not the whole batch, or no time");
    let ((), told) = log_capture::warnings(|| {
        server.produce(&mut wire, handle, &stamped(&[long_ago; 3], Codec::Gzip));
    });
    assert_eq!(server.counters().records_past_retention, 3);
    let [line] = log_capture::with(&told, "took 3 records")[..] else { panic!("{told:#?}") };
    assert!(line.contains("retention.ms") && line.contains("t-0"), "{line}");
    for change in [
        |s: &mut TopicSettings| s.log_append_time = true,
        |s: &mut TopicSettings| s.log.retention_ms = -1,
        |s: &mut TopicSettings| s.log.deletes = false,
        |s: &mut TopicSettings| s.log.is_retention_built_in = true,
    ] {
        let mut server = create(&set(change));
        let (mut wire, handle) = (server.connect(), server.handles[0]);
        server.produce(&mut wire, handle, &stamped(&[long_ago], Codec::None));
        assert_eq!(server.counters().records_past_retention, 0);
    }
}

/// A batch is checked against `max.message.bytes` first, and the whole append against
/// `segment.bytes` after that.
#[test]
fn an_append_past_a_segment_is_a_list_too_large() {
    let mut setup = Setup::default();
    (setup.settings.log.segment_bytes, setup.settings.log.max_message_bytes) = (1_000, 600);
    let mut server = create(&setup);
    let (mut wire, handle) = (server.connect(), server.handles[0]);
    let of_500 = batch(&[&[7; 500 - 70]]);
    let two = of_500.repeat(2);
    refused(&mut server, &mut wire, &batch(&[&[7; 600]]), ErrorCode::MessageTooLarge);
    let room = two.len() as u64;
    server.produce(&mut wire, handle, &two);
    setup.settings.log.segment_bytes = room - 1;
    server.mail.send(ToShard::Alter(handle, Box::new(setup.settings)));
    server.turns(2);
    let message = refused(&mut server, &mut wire, &two, ErrorCode::RecordListTooLarge);
    assert!(message.contains("segment.bytes"), "{message}");
    assert_eq!(server.produce(&mut wire, handle, &of_500).base.get(), 2);
}

fn header_bits(change: impl Fn(Attributes) -> Attributes) -> Vec<u8> {
    let bytes = stamped(&[1], Codec::None);
    let header: BatchHeader = batch::parse_header(&bytes).expect("a header");
    patched(&bytes, ATTRIBUTES, change(header.attributes).0.to_be_bytes())
}

/// Batches that clients may not send are refused, whichever kind of time the topic has. Two batches
/// in one request are allowed, unlike in Kafka: a request is one append.
#[test]
fn batches_that_clients_may_not_send_are_refused() {
    let legacy = |magic: u8| {
        let mut bytes = stamped(&[1], Codec::None);
        bytes[MAGIC] = magic;
        bytes
    };
    let mut nulls = BatchBuilder::new();
    nulls.append(None, Some(b"v"), &[], 1);
    let keyless = nulls.finish(Codec::Gzip, None).expect("compresses").to_vec();
    let no_sequence = patched(&stamped(&[1], Codec::None), PRODUCER_ID, 7i64.to_be_bytes());
    let sequence = patched(&no_sequence, BASE_SEQUENCE, (-1i32).to_be_bytes());
    let unknown = header_bits(|attributes| Attributes(attributes.0 | 5));
    let cut = stamped(&[1], Codec::None)[..HEADER_LEN].to_vec();
    for log_append_time in [false, true] {
        let setup = setup(|s| (s.log_append_time, s.log.compacted) = (log_append_time, true));
        let mut server = create(&setup);
        let (mut wire, handle) = (server.connect(), server.handles[0]);
        let stamp = TimestampType::LogAppendTime;
        for (bytes, code) in [
            (header_bits(|bits| bits.with_control(true)), ErrorCode::InvalidRecord),
            (header_bits(|bits| bits.with_timestamp_type(stamp)), ErrorCode::InvalidTimestamp),
            (sequence.clone(), ErrorCode::InvalidRecord),
            (legacy(0), ErrorCode::InvalidRecord),
            (legacy(1), ErrorCode::InvalidRecord),
            (legacy(3), ErrorCode::CorruptMessage),
            (keyless.clone(), ErrorCode::InvalidRecord),
            (unknown.clone(), ErrorCode::UnsupportedCompressionType),
            (cut.clone(), ErrorCode::InvalidRecord),
        ] {
            refused(&mut server, &mut wire, &bytes, code);
        }
        let two = stamped(&[1], Codec::None).repeat(2);
        assert_eq!(server.produce(&mut wire, handle, &two).base.get(), 0, "nothing was appended");
    }
}
