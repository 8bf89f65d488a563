//! Authorization. `tables` sends every request of both protocols; `changes` grants and revokes
//! rights under open connections; `transactions` has the rights that depend on a running one.

mod changes;
mod consumer_protocol;
mod controller;
mod tables;
mod transactions;

use std::net::{SocketAddr, TcpStream};

use ringlog::server::config::LoginFlag;
use ringlog_engine::format::batch::Codec;
use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, SecretBytes, TopicId};
use ringlog_wire::protocol::api::{self, BODY_AT, Message, ResponseHeader, encode_request};
use ringlog_wire::protocol::fetch as native_fetch;
use ringlog_wire::protocol::frame::{Frame, PREFIX};
use ringlog_wire::protocol::hello::HelloRequest;
use ringlog_wire::protocol::produce::ProduceRequest as NativeProduce;
use ringlog_wire::protocol::topics::{CreateRequest, CreateResponse};
use ringlog_wire::types::{AckLevel, Handle};

use super::Secured;
use crate::kafka::settings::described;
use crate::kafka::{Peer, TIMEOUT};

const PASSWORD: &str = "correct horse";

/// Kafka's numbers for operations.
const ALL: i8 = 2;
const READ: i8 = 3;
const WRITE: i8 = 4;
const CREATE: i8 = 5;
const DELETE: i8 = 6;
const ALTER: i8 = 7;
const DESCRIBE: i8 = 8;
const CLUSTER_ACTION: i8 = 9;
const DESCRIBE_CONFIGS: i8 = 10;
const ALTER_CONFIGS: i8 = 11;

/// Kafka's numbers for resource types.
const TOPIC: i8 = 2;
const GROUP: i8 = 3;
const CLUSTER: i8 = 4;
const TRANSACTIONAL_ID: i8 = 5;

const DENY: i8 = 2;

/// A binding that allows alice an operation.
fn right(operation: i8, resource_type: i8, name: &str) -> AclCreation {
    AclCreation {
        resource_type,
        resource_name: name.into(),
        resource_pattern_type: 3,
        principal: "User:alice".into(),
        host: "*".into(),
        operation,
        permission_type: 3,
    }
}

fn on_cluster(operation: i8) -> AclCreation {
    right(operation, CLUSTER, "kafka-cluster")
}

#[derive(Copy, Clone)]
struct Topic {
    name: &'static str,
    id: TopicId,
    handle: Handle,
}

/// A server with an administrator, and with alice, who has no rights at first.
struct Guarded {
    server: Secured,
    admin: Peer,
}

impl Guarded {
    fn start(login: LoginFlag) -> Guarded {
        let server = Secured::start(login, |_, dir| {
            let data = dir.join("data");
            let add = ["user", "add", "--password-stdin", "--data-dir", data.to_str().unwrap()];
            for user in [&["admin", "--admin"][..], &["alice"]] {
                super::access::ringlog(&[&add, user].concat(), PASSWORD);
            }
        });
        Guarded { admin: kafka_login(&server, "admin"), server }
    }

    fn kafka(&self, user: &str) -> Peer {
        kafka_login(&self.server, user)
    }

    fn native(&self, user: &str) -> Peer {
        let (mut peer, token) = (connect(self.server.native()), format!("{user}:{PASSWORD}"));
        let hello = native(&HelloRequest { client: "test", token: Some(&token) });
        assert_eq!(native_error(&peer.call(&hello).unwrap()), 0);
        peer
    }

    fn create(&self, name: &'static str) -> Topic {
        let request = native(&CreateRequest { name, partitions: 1, configs: Vec::new() });
        let frame = self.native("admin").call(&request).unwrap();
        let created = CreateResponse::parse(&frame[BODY_AT..]).unwrap();
        Topic { name, id: created.id, handle: created.partitions[0].handle }
    }

    /// Replaces all of alice's bindings.
    fn set_rights(&mut self, creations: &[AclCreation]) {
        let any = DeleteAclsFilter {
            resource_type_filter: 1,
            pattern_type_filter: 1,
            principal_filter: Some("User:alice".into()),
            operation: 1,
            permission_type: 1,
            ..Default::default()
        };
        let deleted = self.admin.ask(3, DeleteAclsRequest { filters: vec![any] });
        assert_eq!(deleted.filter_results[0].error_code, Code::NONE);
        let created = self.admin.ask(3, CreateAclsRequest { creations: creations.to_vec() });
        assert!(created.results.iter().all(|one| one.error_code == Code::NONE), "{created:?}");
    }
}

fn connect(address: SocketAddr) -> Peer {
    let stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    stream.set_nodelay(true).unwrap();
    Peer(stream)
}

fn kafka_login(server: &Secured, user: &str) -> Peer {
    let mut peer = connect(server.kafka());
    peer.ask(1, SaslHandshakeRequest { mechanism: "PLAIN".into() });
    let auth_bytes = SecretBytes(format!("\0{user}\0{PASSWORD}").into_bytes());
    assert_eq!(peer.ask(2, SaslAuthenticateRequest { auth_bytes }).error_code, Code::NONE);
    peer
}

fn native<'a>(request: &impl api::Request<'a>) -> Vec<u8> {
    let mut frame = Vec::new();
    encode_request(request, 1, &mut frame).unwrap();
    frame
}

/// The error of a native response. That of a fetch is in its first part.
fn native_error(frame: &[u8]) -> i16 {
    let (header, body) = ResponseHeader::split(&Frame { content: &frame[PREFIX..] }).unwrap();
    if header.is_ok() && header.api == api::Api::Fetch.to_wire() {
        return native_fetch::FetchResponse::parse(body).unwrap().parts[0].head.error;
    }
    header.error
}

/// A batch whose value tests look for in responses.
fn batch() -> Vec<u8> {
    crate::support::batch(&[b"payload"], Codec::None, 1)
}

fn native_produce(handle: Handle) -> Vec<u8> {
    native(&NativeProduce { handle, ack: AckLevel::Written, batches: &batch() })
}

fn native_fetch(handle: Handle, max_wait_ms: u32) -> Vec<u8> {
    let part = native_fetch::FetchPart { handle, offset: 0, last_epoch: -1, max_bytes: 1 << 20 };
    native(&native_fetch::FetchRequest {
        max_bytes: 1 << 20,
        min_bytes: 1,
        max_wait_ms,
        isolation: Default::default(),
        may_defer: false,
        parts: native_fetch::Parts::List(&[part]),
    })
}

fn kafka_fetch(topic: Topic) -> FetchRequest {
    let mut request = crate::support::kafka::fetch(&[(0, 0)]);
    (request.topics[0].topic, request.topics[0].topic_id) = (topic.name.into(), topic.id);
    request
}

fn kafka_commit(group: &str, topic: Topic) -> OffsetCommitRequest {
    let (name, partitions) = (topic.name.into(), vec![Default::default()]);
    let topics = vec![OffsetCommitRequestTopic { name, topic_id: topic.id, partitions }];
    OffsetCommitRequest { group_id: group.into(), topics, ..Default::default() }
}

fn has(frame: &[u8], text: &str) -> bool {
    frame.windows(text.len()).any(|bytes| bytes == text.as_bytes())
}

#[test]
fn a_listener_with_logins_is_described_as_one() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    let (all, _) = described(&mut guarded.admin, 4, "1");
    assert!(all["advertised.listeners"].starts_with("SASL_PLAINTEXT://"), "{all:?}");
}
