//! Makes one response of the answers for several partitions.
//!
//! A Kafka request may name many partitions, where a request of the own protocol names one. So it
//! takes several entries in its connection's line: first a [`Gather`] with the unfinished response,
//! then one for each partition that was not refused at once. Those are answered as in the own
//! protocol. When they leave the line, in order, each fills in its partition.

use ringlog_kafka::messages::BatchIndexAndErrorMessage;
use ringlog_kafka::{Code, Head, Response};

use super::KafkaProtocol;
use super::named::code;
use crate::errors::ErrorCode;
use crate::protocol::api::{Message, ResponseHeader};
use crate::protocol::error::ErrorBody;
use crate::protocol::frame::{Frame, PREFIX};
use crate::protocol::offsets::{DeleteRecordsResponse, ListOffsetsResponse};
use crate::shard::response::Answer;
use crate::types::Micros;

const OWN_ANSWER: &str = "this shard has encoded the answer";

#[derive(Debug)]
pub struct Gather {
    head: Head,
    response: Response,
    /// The places in the response that wait for an answer: number of the topic, then of the
    /// partition within it.
    open: std::vec::IntoIter<(usize, usize)>,
    /// The producer wants no response (`acks=0`).
    is_silent: bool,
    /// The request is streamed, and another `Gather` follows with more of its partitions.
    is_continued: bool,
    /// When the last of its appends met its ack level.
    settled: Option<Micros>,
}

/// The result of an answer that has left the line of a Kafka connection.
pub enum Gathered {
    /// The answer is a whole response by itself.
    Whole(Answer),
    /// The response to appends is complete. They met their ack level at this time.
    Produced(Vec<u8>, Micros),
    /// There is nothing to send, or not yet.
    Nothing,
    /// Appends that get no response have failed. Only a closed connection can tell their producer.
    Close(String),
}

impl KafkaProtocol {
    pub fn gather(&mut self, answer: Answer) -> Gathered {
        let gather = match (self.gather.take(), answer) {
            (None, Answer::Gather(gather)) => gather,
            (None, answer) => return Gathered::Whole(answer),
            (Some(earlier), Answer::Gather(next)) => next.behind(*earlier),
            (Some(mut gather), answer) => {
                gather.fill_in(&answer);
                gather
            }
        };
        if gather.open.len() == 0 && !gather.is_continued {
            return gather.finish();
        }
        self.gather = Some(gather);
        Gathered::Nothing
    }
}

impl Gather {
    pub(super) fn answer(
        head: Head,
        response: Response,
        open: Vec<(usize, usize)>,
        is_silent: bool,
    ) -> Answer {
        let open = open.into_iter();
        let (is_continued, settled) = (false, None);
        Answer::Gather(Box::new(Gather { head, response, open, is_silent, is_continued, settled }))
    }

    /// Marks the answer to a part of a streamed Produce request that is not the last part.
    pub(super) fn continued(mut answer: Answer) -> Answer {
        if let Answer::Gather(gather) = &mut answer {
            gather.is_continued = true;
        }
        answer
    }

    /// Puts this part of a streamed request, which has one partition at most, behind the parts
    /// before it.
    fn behind(mut self: Box<Gather>, earlier: Gather) -> Box<Gather> {
        let (Response::Produce(mut all), Response::Produce(part)) =
            (earlier.response, &mut self.response)
        else {
            unreachable!("only Produce requests are streamed");
        };
        if let Some(mut topic) = part.responses.pop() {
            match all.responses.last_mut() {
                Some(last) if (&last.name, last.topic_id) == (&topic.name, topic.topic_id) => {
                    last.partition_responses.append(&mut topic.partition_responses);
                }
                _ => all.responses.push(topic),
            }
            let topic = all.responses.len() - 1;
            let place = (topic, all.responses[topic].partition_responses.len() - 1);
            self.open.as_mut_slice().fill(place);
        }
        part.node_endpoints.retain(|node| !all.node_endpoints.contains(node));
        all.node_endpoints.append(&mut part.node_endpoints);
        (*part, self.settled) = (all, earlier.settled);
        self
    }

    fn fill_in(&mut self, answer: &Answer) {
        let (topic, at) = self.open.next().expect("a complete response has left");
        match (&mut self.response, answer) {
            (Response::Produce(all), Answer::Produce { response, settled }) => {
                let one = &mut all.responses[topic].partition_responses[at];
                one.base_offset = response.base.get();
                one.log_append_time_ms = response.append_time;
                one.log_start_offset = response.log_start.get();
                self.settled = self.settled.max(Some(*settled));
            }
            (Response::Produce(all), Answer::Frame(frame)) => {
                let one = &mut all.responses[topic].partition_responses[at];
                let (code, why) = body_of(frame).expect_err("an append's frame is a refusal");
                (one.error_code, one.error_message) = (code, Some(why.to_owned()));
            }
            (Response::Produce(all), Answer::Keyless(places)) => {
                let one = &mut all.responses[topic].partition_responses[at];
                let named =
                    |&batch_index| BatchIndexAndErrorMessage { batch_index, ..Default::default() };
                one.record_errors = places.iter().map(named).collect();
                one.error_code = Code::INVALID_RECORD;
                one.error_message = Some("the topic is compacted: every record needs a key".into());
            }
            (Response::ListOffsets(all), Answer::Frame(frame)) => {
                let one = &mut all.topics[topic].partitions[at];
                match body_of(frame).map(|body| ListOffsetsResponse::parse(body).expect(OWN_ANSWER))
                {
                    Ok(found) => {
                        (one.offset, one.timestamp) = (found.offset, found.timestamp);
                        one.leader_epoch = found.leader_epoch;
                    }
                    Err((code, _)) => one.error_code = code,
                }
            }
            (Response::DeleteRecords(all), Answer::Frame(frame)) => {
                let one = &mut all.topics[topic].partitions[at];
                match body_of(frame).map(DeleteRecordsResponse::parse) {
                    Ok(deleted) => one.low_watermark = deleted.expect(OWN_ANSWER).start.get(),
                    Err((code, _)) => one.error_code = code,
                }
            }
            (_, answer) => unreachable!("{:?} is never answered by {answer:?}", self.head.api),
        }
    }

    fn finish(&self) -> Gathered {
        if let (Response::Produce(all), true) = (&self.response, self.is_silent) {
            let mut partitions = all.responses.iter().flat_map(|topic| &topic.partition_responses);
            let Some(failed) = partitions.find(|one| one.error_code != Code::NONE) else {
                return Gathered::Nothing;
            };
            let why = failed.error_message.clone().unwrap_or(failed.error_code.to_string());
            return Gathered::Close(format!("an append with acks=0 was refused: {why}"));
        }
        let frame = self.head.respond(&self.response).bytes;
        match self.settled {
            Some(settled) => Gathered::Produced(frame, settled),
            None => Gathered::Whole(Answer::Frame(frame)),
        }
    }
}

/// The body of a response of the own protocol, or its error and message.
fn body_of(frame: &[u8]) -> Result<&[u8], (Code, &str)> {
    let split = ResponseHeader::split(&Frame { content: &frame[PREFIX..] });
    let (header, body) = split.expect(OWN_ANSWER);
    match ErrorCode::from_code(header.error).expect(OWN_ANSWER) {
        ErrorCode::None => Ok(body),
        error => Err((code(error), ErrorBody::parse(header.error, body).map_or("", |e| e.message))),
    }
}
