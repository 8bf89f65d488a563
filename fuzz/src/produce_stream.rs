//! Fuzz test of the streamed parser of Kafka's Produce. The input is a chunk size, and then a frame
//! from its version on.
//!
//! However the bytes are split, the parser must find what the parser of whole frames finds. Padded
//! so that a shard streams it, the request must get the same results and leave the same logs.

use ringlog_engine::format::batch::scan;
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_kafka::messages::{ProduceRequest, ProduceResponse};
use ringlog_kafka::{ApiKey, Code, ParsedRequest, ProduceStream, Request, RequestHead, TopicId};

use super::kafka_frames::{produce, produce_as};
use super::parts::fix_checksums;
use super::shard::{Setup, SimShard, batch, partition_dir};

/// A small limit, so that inputs reach it.
const ITEMS_MAX: usize = 12;
/// A shard streams the requests that are longer than this. It ignores trailing bytes.
const STREAMED_ABOVE: usize = 1 << 20;
const PARTITIONS: u32 = 2;

/// A Produce request, reduced to its `acks`, its transactional id, and each partition's batches.
#[derive(Debug, PartialEq, Eq)]
struct Appends {
    head: RequestHead,
    acks: i16,
    transactional_id: Option<String>,
    partitions: Vec<(String, TopicId, i32, Vec<u8>)>,
}

impl Appends {
    /// `source` has the bytes that the request's records point into.
    fn of(head: RequestHead, request: ProduceRequest, source: &[u8]) -> Appends {
        let mut partitions = Vec::new();
        for topic in request.topic_data {
            for one in topic.partition_data {
                let batches = source[one.records.range()].to_vec();
                partitions.push((topic.name.clone(), topic.topic_id, one.index, batches));
            }
        }
        Appends { head, acks: request.acks, transactional_id: request.transactional_id, partitions }
    }
}

fn whole(frame: &[u8]) -> Option<(RequestHead, ProduceRequest)> {
    let ParsedRequest { head, request, .. } = ParsedRequest::read_bounded(frame, ITEMS_MAX).ok()?;
    let Request::Produce(request) = request else { unreachable!("the key is that of Produce") };
    Some((head, request))
}

/// Parses a frame that arrives `chunk` bytes at a time.
fn streamed(frame: &[u8], chunk: usize) -> Option<Appends> {
    let (mut stream, mut partitions) = (ProduceStream::new(frame.len(), ITEMS_MAX), Vec::new());
    let (mut begin, mut end) = (0, 0);
    loop {
        let Some(step) = stream.next(&frame[begin..end]).ok()? else {
            assert!(end < frame.len(), "it waits for bytes after the frame");
            end = frame.len().min(end.saturating_add(chunk));
            continue;
        };
        let payload = &frame[begin + step.fields_len..][..step.payload_len];
        begin += step.fields_len + step.payload_len;
        end = end.max(begin);
        let is_last = step.is_last();
        let appends = Appends::of(step.head, step.request, payload);
        if is_last {
            assert_eq!(begin, frame.len(), "the next request would begin elsewhere");
            return Some(Appends { partitions, ..appends });
        }
        partitions.extend(appends.partitions);
    }
}

/// The error and the base offset for each partition of a response.
type Results = Vec<(String, TopicId, i32, Code, i64)>;

/// Sends these pieces to a new shard. Returns its results, and the batches of its logs.
fn served<'a>(
    head: RequestHead,
    pieces: impl IntoIterator<Item = &'a [u8]>,
) -> (Option<Results>, Vec<Vec<u8>>) {
    let setup = Setup { kafka: true, partitions: PARTITIONS, ..Setup::default() };
    let mut server = SimShard::create(0, &setup.flush("os"));
    let mut wire = server.connect();
    for piece in pieces {
        wire.raw(piece);
        server.run_us(50);
    }
    server.run_us(3000);
    let results = wire.poll_frame().map(|frame| {
        let response = head.read_response(&frame).expect("a response to this request");
        let response: ProduceResponse = response.try_into().expect("a Produce response");
        let partitions = response.responses.iter().flat_map(|topic| {
            topic.partition_responses.iter().map(|one| {
                (topic.name.clone(), topic.topic_id, one.index, one.error_code, one.base_offset)
            })
        });
        partitions.collect()
    });
    let log = |index| {
        let file = server.world.read_file(partition_dir(index).join(file_name(0, FileKind::Log)));
        scan(&file.expect("a segment")).flat_map(|found| found.bytes).copied().collect()
    };
    (results, (0..PARTITIONS).map(log).collect())
}

pub fn run(input: &[u8]) {
    let Some((&chunk, rest)) = input.split_first() else { return };
    let (chunk, key) = (usize::from(chunk) + 1, (ApiKey::Produce as i16).to_be_bytes());
    let mut frame = [&(2 + rest.len() as u32).to_be_bytes()[..], &key, rest].concat();
    let parsed = whole(&frame);
    let expected = parsed.clone().map(|(head, request)| Appends::of(head, request, &frame));
    for chunk in [1, chunk, usize::MAX] {
        assert_eq!(streamed(&frame, chunk), expected, "in chunks of {chunk}");
    }

    // A transactional request needs a coordinator, which the target `kafka` has.
    let Some((head, request)) = parsed.filter(|(_, one)| one.transactional_id.is_none()) else {
        return;
    };
    for one in request.topic_data.iter().flat_map(|topic| &topic.partition_data) {
        fix_checksums(&mut frame[one.records.range()]);
    }
    let expected = served(head, [&frame[..]]);
    let (len, padding) = (frame.len() + STREAMED_ABOVE, vec![0; STREAMED_ABOVE]);
    frame[..4].copy_from_slice(&(len as u32 - 4).to_be_bytes());
    let (results, logs) = served(head, frame.chunks(chunk).chain([&padding[..]]));
    assert_eq!(results, expected.0, "the streamed request has other results");
    // With acks=0, the first refusal closes the connection, and the rest may not have arrived.
    assert!(logs == expected.1 || request.acks == 0, "the streamed request leaves other logs");
}

pub fn seeds() -> Vec<Vec<u8>> {
    let (one, two) = (batch(&[b"a"]), batch(&[b"b", b"c"]));
    let mut frames = vec![produce_as(Some("id"), 9, -1, &[(0, &one)]), produce(9, 1, &[])];
    for version in [3, 8, 9, 13] {
        frames.push(produce(version, -1, &[(0, &one), (1, &two)]));
        frames.push(produce(version, 1, &[(1, &one), (7, &one), (1, &[]), (1, &two)]));
    }
    frames.push(produce(12, 0, &[(0, &two)]));
    (0..).zip(frames).map(|(number, frame)| [&[number * 9], &frame[6..]].concat()).collect()
}
