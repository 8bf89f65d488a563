//! A batch is acked only if Kafka's consumers can read it. `scripts/acked_is_readable.sh` asks the
//! real consumers about the same batches.

use ringlog_engine::format::batch;
use ringlog_engine::format::unpack::Unpacker;
use ringlog_engine::format::validate::{Scratch, check_produce};
use ringlog_wire::errors::ErrorCode;

use crate::support::limits::LIMITS;
use crate::support::odd_batches;

#[test]
fn a_batch_that_a_consumer_could_not_read_is_refused() {
    let mut scratch = Scratch::new();
    for mut odd in odd_batches::all() {
        let verdict = check_produce(&mut odd.bytes, &LIMITS, &mut scratch);
        let wanted = (!odd.is_readable).then_some(ErrorCode::InvalidRecord);
        assert_eq!(verdict.err().map(|it| it.code()), wanted, "{}: {verdict:?}", odd.name);
    }
}

#[test]
fn such_a_batch_is_still_read_if_it_is_already_stored() {
    let mut unpacker = Unpacker::new(LIMITS.decompressed_bytes_max);
    for odd in odd_batches::all() {
        let header = batch::parse_header(&odd.bytes).unwrap();
        let mut records = unpacker.open_bytes(&odd.bytes, &header).expect(&odd.name);
        let value = records.next().unwrap().expect(&odd.name).record.value.unwrap();
        assert!(!value.is_empty() && value.iter().all(|byte| *byte == b'a'), "{}", odd.name);
        assert!(records.next().is_none(), "{}", odd.name);
    }
}
