//! Hostile frames make the server reserve no memory, and the most frequent messages are handled
//! without any allocation.

use crate::counting::measured;
use proptest::collection::vec;
use proptest::prelude::*;
use ringlog_wire::protocol::fetch::{self, *};
use ringlog_wire::protocol::frame::{FrameError, Scan, scan_request};
use ringlog_wire::protocol::hello::*;
use ringlog_wire::protocol::metadata::*;
use ringlog_wire::protocol::offsets::*;
use ringlog_wire::protocol::produce::{self, *};
use ringlog_wire::protocol::stats::*;
use ringlog_wire::protocol::topics::*;
use ringlog_wire::protocol::{Message, WireError};
use ringlog_wire::types::{AckLevel, Handle, Offset};

/// Bytes of memory that a parser may use for each byte of its input. An empty string takes two
/// bytes on the wire and sixteen in memory, and nothing is much worse.
const BYTES_PER_BYTE_MAX: usize = 16;

type Parse = fn(&[u8]) -> Option<WireError>;

fn error_of<'a, M: Message<'a>>(body: &'a [u8]) -> Option<WireError> {
    M::parse(body).err()
}

/// Every message that contains a list, and the bytes before the list's count.
fn lists() -> Vec<(&'static str, Parse, Vec<u8>)> {
    vec![
        ("hello response", |b| error_of::<HelloResponse>(b), vec![0; 31]),
        ("metadata request", |b| error_of::<MetadataRequest>(b), vec![1]),
        ("metadata response", |b| error_of::<MetadataResponse>(b), vec![0; 6]),
        ("create request", |b| error_of::<CreateRequest>(b), vec![0; 6]),
        ("create response", |b| error_of::<CreateResponse>(b), vec![0; 16]),
        ("alter request", |b| error_of::<AlterRequest>(b), vec![0; 2]),
        ("alter response", |b| error_of::<AlterResponse>(b), vec![]),
        ("describe response", |b| error_of::<DescribeResponse>(b), vec![0; 18]),
        ("describe response", |b| error_of::<DescribeResponse>(b), vec![0; 22]),
        ("stats response", |b| error_of::<StatsResponse>(b), vec![0; 10]),
        ("stats response", |b| error_of::<StatsResponse>(b), vec![0; 14]),
        ("stats response", |b| error_of::<StatsResponse>(b), vec![0; 22]),
    ]
}

/// A small frame that declares a list of up to 2^32 - 1 items reserves no memory.
#[test]
fn count_bombs_allocate_nothing() {
    for (name, parse, before) in lists() {
        for count in [(1u32 << 31) - 1, u32::MAX, 1 << 24, 1000] {
            let body = [&before[..], &count.to_be_bytes(), &[0; 64]].concat();
            let (error, asked) = measured(|| parse(&body));
            let refused =
                matches!(error, Some(WireError::Count { count: got, .. }) if got == count);
            assert!(refused, "{name}: {error:?}");
            assert_eq!((asked.calls, asked.peak_bytes), (0, 0), "{name} at {count}");
        }
    }
    let bomb = [&[0; 14][..], &[0xff; 2], &[0; 64]].concat();
    let (error, asked) = measured(|| error_of::<FetchRequest>(&bomb));
    assert!(matches!(error, Some(WireError::Count { count: 0xffff, .. })), "{error:?}");
    assert_eq!(asked.calls, 0);
    let (error, asked) = measured(|| error_of::<FetchResponse>(&bomb[14..]));
    assert!(matches!(error, Some(WireError::Count { count: 0xffff, .. })), "{error:?}");
    assert_eq!(asked.calls, 0);
}

proptest! {
    /// A count that the remaining bytes allow costs at most a fixed multiple of those bytes.
    #[test]
    fn honest_counts_cost_what_their_bytes_cost(
        garbage in vec(any::<u8>(), 0..4096),
        zeros in any::<bool>(),
        divisor in 1u32..60,
    ) {
        for (name, parse, before) in lists() {
            let rest = if zeros { vec![0; garbage.len()] } else { garbage.clone() };
            let count = rest.len() as u32 / divisor;
            let body = [&before[..], &count.to_be_bytes(), &rest].concat();
            let (_, asked) = measured(|| parse(&body));
            let bound = body.len() * BYTES_PER_BYTE_MAX;
            prop_assert!(
                asked.peak_bytes <= bound as isize,
                "{} held {} for {} bytes", name, asked.peak_bytes, body.len()
            );
        }
    }
}

/// A thousand connections send only the length of a frame. None of them makes the server reserve
/// memory, and a length that is too large is refused as soon as its fourth byte arrives.
#[test]
fn prefixes_make_no_room() {
    let (_, asked) = measured(|| {
        for connection in 0..1000u32 {
            let good = (1000 + connection).to_be_bytes();
            assert!(matches!(scan_request(&good, 1 << 20), Ok(Scan::NeedMore(_))));
            let bad = (0x7fff_0000 + connection).to_be_bytes();
            assert!(matches!(scan_request(&bad, 1 << 20), Err(FrameError::TooLong { .. })));
        }
    });
    assert_eq!(asked.calls, 0);
}

/// Reading produce and fetch requests and building their responses allocates nothing.
#[test]
fn the_hot_messages_allocate_nothing() {
    let parts = [FetchPart { handle: Handle(1), offset: 2, last_epoch: -1, max_bytes: 3 }; 3];
    let request = FetchRequest {
        max_bytes: 1,
        min_bytes: 1,
        max_wait_ms: 1,
        isolation: Isolation::ReadUncommitted,
        may_defer: false,
        parts: Parts::List(&parts),
    };
    let mut fetch_body = Vec::new();
    request.encode(&mut fetch_body).unwrap();
    let produce_body = [0, 0, 0, 1, 2, 0, 0, 0, 9, 9, 9];
    let (sum, asked) = measured(|| {
        let fetch = FetchRequest::parse(&fetch_body).unwrap();
        let offsets: i64 = fetch.parts.iter().map(|part| part.offset).sum();
        let produce = ProduceRequest::parse(&produce_body).unwrap();
        let response = ProduceResponse {
            base: Offset::ZERO,
            append_time: -1,
            level_met: AckLevel::Durable,
            log_start: Offset::ZERO,
        };
        let frame = produce::response_frame(7, &response);
        let head = PartHead { handle: Handle(1), error: 0, start: 0, high_watermark: 9, len: 3 };
        let heads = fetch::frame_head(7, 1, 29).len() + fetch::part_head(&head).len();
        offsets as usize + produce.batches.len() + frame.len() + heads
    });
    assert_eq!(sum, 6 + 3 + 37 + 14 + 26);
    assert_eq!(asked.calls, 0);
}

/// Small responses are read in place, too.
#[test]
fn small_answers_allocate_nothing() {
    let (_, asked) = measured(|| {
        assert!(FlushResponse::parse(&[0; 8]).is_ok());
        assert!(ListOffsetsResponse::parse(&[0; 20]).is_ok());
        assert!(DeleteRecordsRequest::parse(&[0; 12]).is_ok());
    });
    assert_eq!(asked.calls, 0);
}
