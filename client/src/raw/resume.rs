//! Finds the records that a non-idempotent producer must resend after a lost connection.

use std::thread;
use std::time::Duration;

use super::cluster::Client;
use super::delivery::Sent;
use super::error::Error;
use ringlog_wire::protocol::offsets::special;
use ringlog_wire::types::Offset;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Resume {
    /// Resume with this record, counted from the producer's first. All earlier ones are in the log.
    From { record: u64, end: i64 },
    /// The log ends before the last acked record: a crash lost acked records that were not durable,
    /// or this is a different log.
    AckedLost { expected: i64, end: i64 },
    /// The log does not end at the boundary of an unacked batch, so it has another writer.
    NotAlone { expected: i64, end: i64 },
}

/// Infers from the log end offset how many unacked batches were stored. This requires that the
/// partition has no other writer.
///
/// The server may still be appending from the old connection, so the end offset must stay constant
/// for `settle`. That is a heuristic; idempotence gives a guarantee.
///
/// `expected` is the offset after the last acked batch or, without acks, the log's end before the
/// first batch. `next_record` is the number of records sent so far.
pub fn resume_point(
    client: &mut Client,
    topic: &str,
    partition: u32,
    (expected, next_record): (Offset, u64),
    unacked: &[Sent],
    settle: Duration,
) -> Result<Resume, Error> {
    let mut end = written_end(client, topic, partition)?;
    loop {
        thread::sleep(settle);
        match written_end(client, topic, partition)? {
            same if same == end => break,
            moved => end = moved,
        }
    }
    Ok(judge(expected.get(), next_record, unacked, end))
}

/// The written end offset. The flush first raises the high watermark to it.
fn written_end(client: &mut Client, topic: &str, partition: u32) -> Result<i64, Error> {
    client.flush(topic, partition)?;
    Ok(client.list_offsets(topic, partition, special::LATEST)?.0)
}

fn judge(expected: i64, next_record: u64, unacked: &[Sent], end: i64) -> Resume {
    if end < expected {
        return Resume::AckedLost { expected, end };
    }
    let mut at = expected;
    for sent in unacked {
        if at == end {
            return Resume::From { record: sent.first_record, end };
        }
        at += i64::from(sent.records);
    }
    if at == end {
        return Resume::From { record: next_record, end };
    }
    Resume::NotAlone { expected, end }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_end_tells_how_many_landed() {
        let sent = |number, first_record, records| {
            let (partition, bytes) = (0, 9);
            Sent { partition, number, first_record, records, bytes }
        };
        let unacked = [sent(4, 40, 10), sent(5, 50, 7)];
        let judge = |end| judge(100, 57, &unacked, end);
        assert_eq!(judge(100), Resume::From { record: 40, end: 100 });
        assert_eq!(judge(110), Resume::From { record: 50, end: 110 });
        assert_eq!(judge(117), Resume::From { record: 57, end: 117 });
        for inside_or_past in [101, 109, 111, 118] {
            let not_alone = Resume::NotAlone { expected: 100, end: inside_or_past };
            assert_eq!(judge(inside_or_past), not_alone);
        }
        assert_eq!(judge(99), Resume::AckedLost { expected: 100, end: 99 });
    }

    #[test]
    fn nothing_unacked_resumes_behind_the_last_ack() {
        assert_eq!(judge(7, 7, &[], 7), Resume::From { record: 7, end: 7 });
        assert_eq!(judge(7, 7, &[], 8), Resume::NotAlone { expected: 7, end: 8 });
    }
}
