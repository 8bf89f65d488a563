//! A Kafka cluster of two brokers in the test's process, as strict as a real one can be.
//!
//! Broker 0 is the bootstrap broker. Broker 1 is the controller and leads the even partitions, so a
//! client that ignores Metadata fails even with one partition. A new topic has no leaders in the
//! first Metadata response, and the first ListOffsets request finds its logs not open yet.

use std::collections::HashMap;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;

use ringlog_client::internals::partition_for_key;
use ringlog_engine::format::batch::{self, HEADER_LEN};
use ringlog_engine::format::record;
use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, ParsedRequest, RecordsRange, Request, Response};

const CONTROLLER: i32 = 1;
const NOT_CONTROLLER: Code = Code(41);

fn leader(partition: i32) -> i32 {
    (partition + 1) % 2
}

#[derive(Default)]
pub struct State {
    brokers: Vec<NodeEndpoint>,
    pub topics: HashMap<String, Topic>,
    /// The number of a Produce request, counted from 1, whose last partition loses its leader.
    pub leader_moves_at: Option<usize>,
    /// The batches that each Produce request has appended.
    pub requests: Vec<Produced>,
}

pub struct Topic {
    logs: Vec<Log>,
    has_leaders: bool,
    is_open: bool,
}

#[derive(Clone, Default)]
struct Log {
    /// Each batch with the offset behind it.
    batches: Vec<(i64, Vec<u8>)>,
    end: i64,
    has_moved: bool,
}

#[derive(Default)]
pub struct Produced {
    pub batches: usize,
    pub records: u64,
    /// Records whose key selects the partition that they were sent to.
    pub placed_by_key: u64,
}

pub struct Cluster {
    pub bootstrap: SocketAddr,
    state: Arc<Mutex<State>>,
}

impl Cluster {
    pub fn start() -> Cluster {
        let state = Arc::new(Mutex::new(State::default()));
        let addrs = [0, 1].map(|node_id| {
            let listener = TcpListener::bind("127.0.0.1:0").unwrap();
            let addr = listener.local_addr().unwrap();
            let (host, port) = (addr.ip().to_string(), addr.port().into());
            state.lock().unwrap().brokers.push(NodeEndpoint { node_id, host, port, rack: None });
            let state = state.clone();
            thread::spawn(move || {
                for stream in listener.incoming().flatten() {
                    let state = state.clone();
                    thread::spawn(move || serve(stream, node_id, &state));
                }
            });
            addr
        });
        Cluster { bootstrap: addrs[0], state }
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}

fn serve(mut stream: TcpStream, node: i32, state: &Mutex<State>) -> io::Result<()> {
    stream.set_nodelay(true)?;
    loop {
        let mut length = [0; 4];
        stream.read_exact(&mut length)?;
        let mut frame = length.to_vec();
        (&stream).take(u32::from_be_bytes(length).into()).read_to_end(&mut frame)?;
        let ParsedRequest { head, request, .. } =
            ParsedRequest::read(&frame).map_err(io::Error::other)?;
        let mut fetched = Vec::new();
        let mut state = state.lock().unwrap();
        let response: Response = match request {
            Request::Metadata(request) => state.metadata(request).into(),
            Request::CreateTopics(request) => state.create(node, &request.topics[0]).into(),
            Request::DeleteTopics(request) => state.delete(node, &request.topic_names[0]).into(),
            Request::ListOffsets(request) => state.offsets(node, &request.topics[0]).into(),
            Request::Produce(request) => state.produce(node, &request.topic_data[0], &frame).into(),
            Request::Fetch(request) => state.fetch(node, &request.topics[0], &mut fetched).into(),
            other => panic!("an unexpected request: {other:?}"),
        };
        drop(state);
        stream.write_all(&head.respond(&response).filled_from(&fetched))?;
    }
}

impl Topic {
    fn log(&mut self, node: i32, partition: i32) -> Result<&mut Log, Code> {
        let log = &mut self.logs[partition as usize];
        let is_led = self.is_open && leader(partition) == node && !log.has_moved;
        is_led.then_some(log).ok_or(Code::NOT_LEADER_OR_FOLLOWER)
    }
}

impl State {
    fn metadata(&mut self, request: MetadataRequest) -> MetadataResponse {
        let describe = |asked: MetadataRequestTopic| {
            let topic = self.topics.get_mut(asked.name.as_ref().unwrap()).unwrap();
            let has_leaders = std::mem::replace(&mut topic.has_leaders, true);
            let partition = |index| MetadataResponsePartition {
                partition_index: index,
                leader_id: if has_leaders { leader(index) } else { -1 },
                ..Default::default()
            };
            // Brokers list the partitions in no particular order.
            let partitions = (0..topic.logs.len() as i32).rev().map(partition).collect();
            MetadataResponseTopic { name: asked.name, partitions, ..Default::default() }
        };
        let topics = request.topics.unwrap().into_iter().map(describe).collect();
        let brokers = self.brokers.clone();
        MetadataResponse { brokers, controller_id: CONTROLLER, topics, ..Default::default() }
    }

    fn create(&mut self, node: i32, asked: &CreatableTopic) -> CreateTopicsResponse {
        let mut result = CreatableTopicResult { error_code: NOT_CONTROLLER, ..Default::default() };
        if node == CONTROLLER {
            let logs = vec![Log::default(); asked.num_partitions as usize];
            self.topics
                .insert(asked.name.clone(), Topic { logs, has_leaders: false, is_open: false });
            result.error_code = Code::NONE;
        }
        CreateTopicsResponse { topics: vec![result], ..Default::default() }
    }

    fn delete(&mut self, node: i32, name: &str) -> DeleteTopicsResponse {
        let mut result = DeletableTopicResult { name: Some(name.into()), ..Default::default() };
        match node {
            CONTROLLER => drop(self.topics.remove(name)),
            _ => result.error_code = NOT_CONTROLLER,
        }
        DeleteTopicsResponse { responses: vec![result], ..Default::default() }
    }

    fn offsets(&mut self, node: i32, asked: &ListOffsetsTopic) -> ListOffsetsResponse {
        let topic = self.topics.get_mut(&asked.name).unwrap();
        let answer = |asked: &ListOffsetsPartition| {
            let end = topic.log(node, asked.partition_index).map(|log| log.end);
            ListOffsetsPartitionResponse {
                partition_index: asked.partition_index,
                error_code: Code::of(end),
                offset: if asked.timestamp == -1 { end.unwrap_or(-1) } else { 0 },
                ..Default::default()
            }
        };
        let partitions = asked.partitions.iter().map(answer).collect();
        topic.is_open = true;
        let topics = vec![ListOffsetsTopicResponse { name: asked.name.clone(), partitions }];
        ListOffsetsResponse { topics, ..Default::default() }
    }

    fn produce(&mut self, node: i32, asked: &TopicProduceData, frame: &[u8]) -> ProduceResponse {
        let topic = self.topics.get_mut(&asked.name).unwrap();
        if self.leader_moves_at.take_if(|at| *at == self.requests.len() + 1).is_some() {
            topic.logs[asked.partition_data.last().unwrap().index as usize].has_moved = true;
        }
        let (mut produced, partitions) = (Produced::default(), topic.logs.len() as u32);
        let append = |data: &PartitionProduceData| {
            let appended = topic.log(node, data.index).map(|log| {
                let mut bytes = frame[data.records.range()].to_vec();
                let header = batch::verify_stored(&bytes).unwrap();
                let keys = record::records(&bytes[HEADER_LEN..], &header)
                    .filter_map(|record| record.unwrap().key);
                let is_here = |key: &&[u8]| partition_for_key(key, partitions) == data.index as u32;
                produced.placed_by_key += keys.filter(is_here).count() as u64;
                produced.records += header.records_count as u64;
                produced.batches += 1;
                batch::assign(&mut bytes, log.end, 0).unwrap();
                log.end += i64::from(header.records_count);
                log.batches.push((log.end, bytes));
            });
            let error_code = Code::of(appended);
            PartitionProduceResponse { index: data.index, error_code, ..Default::default() }
        };
        let partition_responses = asked.partition_data.iter().map(append).collect();
        self.requests.push(produced);
        let name = asked.name.clone();
        let topic = TopicProduceResponse { name, partition_responses, ..Default::default() };
        ProduceResponse { responses: vec![topic], ..Default::default() }
    }

    /// Answers with the one batch that has the offset, which it copies to `fetched`.
    fn fetch(&mut self, node: i32, asked: &FetchTopic, fetched: &mut Vec<u8>) -> FetchResponse {
        let FetchPartition { partition, fetch_offset, .. } = asked.partitions[0];
        let read = self.topics.get_mut(&asked.topic).unwrap().log(node, partition).map(|log| {
            let at = log.batches.partition_point(|(end, _)| *end <= fetch_offset);
            fetched.extend(log.batches.get(at).into_iter().flat_map(|(_, bytes)| bytes));
        });
        let partitions = vec![FetchedPartition {
            partition_index: partition,
            error_code: Code::of(read),
            records: RecordsRange { at: 0, len: fetched.len() },
            ..Default::default()
        }];
        let topic = FetchedTopic { topic: asked.topic.clone(), partitions, ..Default::default() };
        FetchResponse { responses: vec![topic], ..Default::default() }
    }
}
