//! Puts the same load on a Kafka cluster as on ringlog.
//!
//! This file has the Produce requests, and `consume` those of consumers. [`KafkaCluster`] creates
//! the topics and finds their leaders beforehand. All messages are encoded by `ringlog-kafka`.

mod cluster;
mod consume;
mod error;

use std::io::{self, Read, Write};
use std::sync::Arc;

use ringlog_kafka::messages::{
    PartitionProduceData, ProduceRequest, SaslAuthenticateRequest, SaslHandshakeRequest,
    TopicProduceData,
};
use ringlog_kafka::{ApiKey, ApiRequest, EncodedFrame, RecordsRange, RequestHead, SecretBytes};

use super::WireProtocol;
use super::address::ServerAddr;
use super::batches::BatchSet;
use super::credentials::UserLogin;
use super::frames::{ProduceEndpoint, ProduceFrames, Spread, by_address};
use super::wire::RESPONSE_LEN_MAX;
pub use cluster::{EARLIEST, KafkaCluster, LATEST, offsets};
pub use consume::{FetchSession, GroupCoordinators};
use error::BrokerError;

const CLIENT_ID: &str = "ringlog-bench";
/// The ack waits for all in-sync replicas. The benchmark's topics have one replica.
const ACKS_ALL: i16 = -1;
const TIMEOUT_MS: i32 = 30_000;
/// The longest time that a broker may wait for records before it answers a fetch.
const FETCH_WAIT_MS: i32 = 1000;

/// The header of a request. Every broker from Kafka 2.1 on has these versions. Older versions of
/// Produce and Fetch would refuse zstd.
fn head(api: ApiKey, correlation: u32) -> RequestHead {
    let version = match api {
        ApiKey::Produce => 7,
        ApiKey::Fetch => 10,
        ApiKey::Metadata => 4,
        ApiKey::SaslHandshake => 1,
        _ => *api.versions().start(),
    };
    RequestHead { api, version, correlation: correlation.cast_signed() }
}

fn encode<R: ApiRequest>(request: R, correlation: u32) -> EncodedFrame {
    head(R::API, correlation).request(CLIENT_ID, &request.into())
}

/// Reads a whole response to a request of type `R`, and returns it with its correlation id.
fn decode<R: ApiRequest>(frame: &[u8]) -> io::Result<(u32, R::Response)> {
    let malformed = |why: String| io::Error::other(format!("invalid {:?} response: {why}", R::API));
    let Some(&[.., a, b, c, d]) = frame.first_chunk::<8>() else {
        return Err(malformed("it has no header".into()));
    };
    let correlation = u32::from_be_bytes([a, b, c, d]);
    let response = head(R::API, correlation).read_response(frame);
    let response = response.map_err(|fault| malformed(fault.to_string()))?;
    Ok((correlation, response.try_into().map_err(|_| malformed("it is of another API".into()))?))
}

/// Sends a request on a blocking stream, and reads its response.
fn exchange<R: ApiRequest>(
    stream: &mut (impl Read + Write),
    request: R,
) -> io::Result<R::Response> {
    stream.write_all(&encode(request, 0).bytes)?;
    let mut frame = Vec::new();
    (&mut *stream).take(4).read_to_end(&mut frame)?;
    let closed = || io::Error::other("it closed the connection");
    let len = response_len(&frame)?.ok_or_else(closed)?;
    (&mut *stream).take(len as u64 - 4).read_to_end(&mut frame)?;
    if frame.len() < len { Err(closed()) } else { Ok(decode::<R>(&frame)?.1) }
}

/// Logs in by SASL PLAIN (RFC 4616).
pub fn log_in(stream: &mut (impl Read + Write), login: &UserLogin) -> io::Result<()> {
    let offered = exchange(stream, SaslHandshakeRequest { mechanism: "PLAIN".into() })?;
    BrokerError::check(offered.error_code, || {
        format!("SASL PLAIN (the broker offers {:?})", offered.mechanisms)
    })?;
    let token = format!("\0{}\0{}", login.user, login.password).into_bytes();
    let answer = exchange(stream, SaslAuthenticateRequest { auth_bytes: SecretBytes(token) })?;
    BrokerError::check(answer.error_code, || "SASL PLAIN".to_string())
}

/// Returns one endpoint for each leader. `leaders` has the address of each partition's leader.
pub fn endpoints(topic: &str, leaders: &[ServerAddr], batches: &BatchSet) -> Vec<ProduceEndpoint> {
    let endpoint = |(addr, partitions): (ServerAddr, Vec<i32>)| ProduceEndpoint {
        addr,
        frames: Arc::new(frames(topic, &partitions, leaders.len(), batches)),
    };
    by_address(leaders.iter().copied().zip(0..)).into_iter().map(endpoint).collect()
}

/// Produce requests of one batch each, which go to `partitions` round-robin.
pub fn frames(
    topic: &str,
    partitions: &[i32],
    topic_partitions: usize,
    batches: &BatchSet,
) -> ProduceFrames {
    let spread = Spread::of(partitions.len(), topic_partitions, batches);
    ProduceFrames::build(WireProtocol::Kafka, spread, batches, |number, batch, out| {
        let index = partitions[number as usize % partitions.len()];
        let records = RecordsRange { at: 0, len: batch.len() };
        produce(topic, number, vec![PartitionProduceData { index, records }], batch, out)
    })
}

/// Appends a Produce request to `frame`. `partition_data` says where in `payload` each partition's
/// batch lies.
pub fn produce(
    topic: &str,
    correlation: u32,
    partition_data: Vec<PartitionProduceData>,
    payload: &[u8],
    frame: &mut Vec<u8>,
) {
    let topic = TopicProduceData { name: topic.into(), partition_data, ..Default::default() };
    let request = ProduceRequest {
        transactional_id: None,
        acks: ACKS_ALL,
        timeout_ms: TIMEOUT_MS,
        topic_data: vec![topic],
    };
    // `EncodedFrame::filled_from` would allocate a frame, and the batches would be copied twice.
    let EncodedFrame { bytes, gaps } = encode(request, correlation);
    let mut copied = 0;
    for (pos, records) in gaps {
        frame.extend_from_slice(&bytes[copied..pos]);
        frame.extend_from_slice(&payload[records.range()]);
        copied = pos;
    }
    frame.extend_from_slice(&bytes[copied..]);
}

pub fn response_len(bytes: &[u8]) -> io::Result<Option<usize>> {
    let Some(raw) = bytes.first_chunk::<4>() else { return Ok(None) };
    let total = (u32::from_be_bytes(*raw) as usize).saturating_add(4);
    if !(8..=RESPONSE_LEN_MAX).contains(&total) {
        return Err(io::Error::other(format!("a response of {total} bytes")));
    }
    Ok(Some(total))
}

/// The correlation id of the request that a Produce response answers. An error of any partition
/// fails the trial, because the request's records could no longer be counted as acked.
pub fn acked(frame: &[u8]) -> io::Result<u32> {
    let (correlation, response) = decode::<ProduceRequest>(frame)?;
    let topic = only(&response.responses, "topics")?;
    if topic.partition_responses.is_empty() {
        return Err(io::Error::other("the broker's Produce response names no partition"));
    }
    for partition in &topic.partition_responses {
        let action = || format!("Produce to {}-{}", topic.name, partition.index);
        BrokerError::check(partition.error_code, action)?;
    }
    Ok(correlation)
}

/// The single item of a list in a response to a request that named one.
fn only<'a, T>(items: &'a [T], what: &str) -> io::Result<&'a T> {
    match items {
        [item] => Ok(item),
        _ => Err(io::Error::other(format!(
            "the broker answered with {} {what} for one",
            items.len()
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::batches;
    use ringlog_kafka::messages::{
        AbortedTransaction, FetchResponse, FetchedPartition, FetchedTopic,
        PartitionProduceResponse, ProduceResponse, TopicProduceResponse,
    };
    use ringlog_kafka::{Code, ParsedRequest};

    fn frame(frames: &ProduceFrames, number: u64) -> &[u8] {
        frames.slice(frames.start(number), frames.start(number + 1) - frames.start(number))
    }

    fn partition_data(frame: &[u8]) -> Vec<PartitionProduceData> {
        let request =
            ProduceRequest::try_from(ParsedRequest::read(frame).unwrap().request).unwrap();
        request.topic_data[0].partition_data.clone()
    }

    #[test]
    fn a_produce_request_says_its_own_length_and_ends_in_its_batch() {
        let batches = batches::build(1024);
        let frames = frames("t", &[1, 3, 5], 6, &batches);
        assert_eq!(frames.count() % 3, 0);
        let frame = frame(&frames, 4);
        assert_eq!(response_len(frame).unwrap(), Some(frame.len()));
        assert_eq!(frame[8..12], 4u32.to_be_bytes());
        assert_eq!(partition_data(frame)[0].index, 3);
        // This is the second frame of the second partition, which begins after a third of them.
        let batch = &batches.all[batches.all.len() / 3 + 1];
        assert!(frame.ends_with(batch));
        assert_eq!(frames.payload(4), batch.len() as u64);
    }

    fn ack(codes: &[Code]) -> Vec<u8> {
        let partition = |(index, code): (i32, &Code)| PartitionProduceResponse {
            index,
            error_code: *code,
            ..Default::default()
        };
        let partition_responses = (0..).zip(codes).map(partition).collect();
        let topic =
            TopicProduceResponse { name: "t".into(), partition_responses, ..Default::default() };
        let response = ProduceResponse { responses: vec![topic], ..Default::default() };
        head(ApiKey::Produce, 7).respond(&response.into()).bytes
    }

    #[test]
    fn acks_and_errors_are_distinguished() {
        assert_eq!(acked(&ack(&[Code::NONE; 3])).unwrap(), 7);
        let refused = acked(&ack(&[Code::NONE, Code(6), Code::NONE])).unwrap_err().to_string();
        assert!(refused.contains("t-1") && refused.contains("NOT_LEADER_OR_FOLLOWER"), "{refused}");
        assert!(acked(&ack(&[])).is_err());
        assert!(acked(&[0; 9]).is_err() && acked(&[0; 7]).is_err());
    }

    #[test]
    fn fetched_batches_stand_behind_aborted_transactions() {
        let partitions = vec![FetchedPartition {
            aborted_transactions: Some(vec![AbortedTransaction::default()]),
            records: RecordsRange { at: 0, len: 3 },
            ..Default::default()
        }];
        let responses = vec![FetchedTopic { partitions, ..Default::default() }];
        let response = FetchResponse { responses, ..Default::default() };
        let whole = head(ApiKey::Fetch, 9).respond(&response.into()).filled_from(b"abc");
        let (correlation, parts) = FetchSession::none().fetched(&whole).unwrap();
        assert_eq!((correlation, parts[0].batches), (9, &b"abc"[..]));
        assert!(FetchSession::none().fetched(&whole[..whole.len() - 1]).is_err());
    }

    #[test]
    fn absurd_lengths_are_refused() {
        assert_eq!(response_len(&[0, 0]).unwrap(), None);
        assert!(response_len(&[0xff; 4]).is_err() && response_len(&[0; 4]).is_err());
    }
}
