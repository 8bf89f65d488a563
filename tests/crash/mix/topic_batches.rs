//! Creates, grows, alters and deletes many topics with one request each, and checks before every
//! change that the acked ones have held.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use ringlog_engine::format::batch::{Codec, scan};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::io::sim::Prng;
use ringlog_kafka::Code;
use ringlog_kafka::messages::*;
use ringlog_wire::errors::ErrorCode;
use tracing::info;

use super::actions::await_tick;
use super::{Scene, Simulation};
use crate::clock::append;
use crate::support::kafka::{fetch, fetched, frame};
use crate::support::simulated::Server;
use crate::transactions::client::{Client, Role, alteration, first_error, is_retriable, until};

const NAMES: u64 = 14;
const PARTITIONS_MAX: usize = 3;
const SETTING: &str = "segment.ms";

#[derive(Clone, Debug)]
struct Topic {
    setting: String,
    /// The acked record of each partition.
    records: Vec<Acked>,
}

#[derive(Clone, Debug)]
struct Acked {
    offset: i64,
    value: String,
}

/// The topics, settings and records that acks have promised, and that each check must find.
#[derive(Default)]
pub struct Expectations {
    topics: RefCell<BTreeMap<String, Topic>>,
    is_changing: Cell<bool>,
}

impl Expectations {
    pub fn is_changing(&self) -> bool {
        self.is_changing.get()
    }
}

#[derive(Clone, Debug)]
enum Change {
    Create { partitions: usize },
    Grow,
    Alter,
    Delete,
}

/// Starts a change, and sometimes aims a crash at it.
pub fn start(it: &mut Simulation, _: &mut Server) {
    it.spawn_alone(Role::Operator, change);
    if it.prng.below(6) == 0 {
        it.spawn(Role::PowerCut, async |scene: Rc<Scene>, mut prng| {
            until(|| scene.topic_batches.is_changing().then_some(())).await;
            scene.plan_cut(prng.below(25 * NAMES));
        });
    }
}

async fn change(scene: Rc<Scene>, mut prng: Prng) {
    check(Rc::clone(&scene)).await;
    let mut topics = scene.topic_batches.topics.borrow().clone();
    let change = match prng.below(4) {
        _ if topics.len() < 4 => Change::Create { partitions: 1 + prng.below(2) as usize },
        0 => Change::Grow,
        1 => Change::Alter,
        _ => Change::Delete,
    };
    let names = (0..NAMES).filter(|_| prng.below(5) > 0).map(|number| format!("b{number}"));
    let names = Vec::from_iter(names.filter(|name| match (&change, topics.get(name)) {
        (Change::Create { .. }, known) => known.is_none(),
        (Change::Grow, Some(topic)) => topic.records.len() < PARTITIONS_MAX,
        (_, known) => known.is_some(),
    }));
    if names.is_empty() {
        return;
    }
    let setting = (1_000_000_000 + prng.below(1_000_000_000)).to_string();
    info!("{names:?} are to {change:?}, with {setting}");
    // A failover may lose a change that no tick has yet.
    let (failovers, mut seen) = (|| scene.network.history.borrow().failovers, None);
    while seen.replace(failovers()) != Some(failovers()) {
        scene.topic_batches.is_changing.set(true);
        request(&scene, &change, &names, &setting).await;
        scene.topic_batches.is_changing.set(false);
        await_tick(&scene).await;
    }
    for name in names {
        let new = || Topic { setting: setting.clone(), records: Vec::new() };
        let topic = topics.entry(name.clone()).or_insert_with(new);
        match change {
            Change::Create { partitions } => fill(&scene, &name, topic, partitions).await,
            Change::Grow => fill(&scene, &name, topic, PARTITIONS_MAX).await,
            Change::Alter => topic.setting.clone_from(&setting),
            Change::Delete => drop(topics.remove(&name)),
        }
    }
    scene.topic_batches.topics.replace(topics);
    scene.count("changes of many topics");
}

/// The first error, unless it is `done`: then an attempt before a crash has succeeded.
fn error_but(done: ErrorCode, codes: impl Iterator<Item = Code>) -> Code {
    first_error(codes.filter(|code| code.0 != done.code()))
}

async fn request(scene: &Scene, change: &Change, names: &[String], setting: &str) {
    let (mut client, each) = (Client::new(&scene.network), names.iter().cloned());
    match *change {
        Change::Create { partitions } => {
            let remote = scene.has_remote_acks.then_some(("remote.acks", "true"));
            let configs = [(SETTING, setting)].into_iter().chain(remote).map(|(name, value)| {
                CreatableTopicConfig { name: name.into(), value: Some(value.into()) }
            });
            let topics = each.map(|name| CreatableTopic {
                name,
                num_partitions: partitions as i32,
                replication_factor: 1,
                assignments: Vec::new(),
                configs: configs.clone().collect(),
            });
            let request = CreateTopicsRequest { topics: topics.collect(), ..Default::default() };
            let error_of = |all: &CreateTopicsResponse| {
                error_but(ErrorCode::TopicAlreadyExists, all.topics.iter().map(|it| it.error_code))
            };
            client.call(0, 7, request, error_of).await.unwrap();
        }
        Change::Grow => {
            let count = PARTITIONS_MAX as i32;
            let topics = each.map(|name| CreatePartitionsTopic { name, count, assignments: None });
            let request =
                CreatePartitionsRequest { topics: topics.collect(), ..Default::default() };
            let error_of = |all: &CreatePartitionsResponse| {
                error_but(ErrorCode::InvalidPartitions, all.results.iter().map(|it| it.error_code))
            };
            client.call(1, 3, request, error_of).await.unwrap();
        }
        Change::Alter => {
            let resources = each.flat_map(|name| alteration(&name, &[(SETTING, None)]).resources);
            let mut resources = Vec::from_iter(resources);
            for config in resources.iter_mut().flat_map(|resource| &mut resource.configs) {
                (config.config_operation, config.value) = (0, Some(setting.into()));
            }
            let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
            let error_of = |all: &IncrementalAlterConfigsResponse| {
                first_error(all.responses.iter().map(|it| it.error_code))
            };
            client.call(0, 1, request, error_of).await.unwrap();
        }
        Change::Delete => {
            let request = DeleteTopicsRequest { topic_names: each.collect(), ..Default::default() };
            let error_of = |all: &DeleteTopicsResponse| {
                let codes = all.responses.iter().map(|it| it.error_code);
                error_but(ErrorCode::UnknownTopicOrPartition, codes)
            };
            client.call(1, 5, request, error_of).await.unwrap();
        }
    }
}

/// Appends a record to each partition that has none.
async fn fill(scene: &Scene, name: &str, topic: &mut Topic, partitions: usize) {
    let mut client = Client::new(&scene.network);
    for index in topic.records.len() as i32..partitions as i32 {
        let (mut builder, value) =
            (BatchBuilder::new(), format!("{name}-{index} {}", topic.setting));
        // The built-in retention must keep a record from 1970.
        builder.append(None, Some(value.as_bytes()), &[], 0);
        let batch = builder.finish(Codec::None, None).unwrap();
        let offset = append(&mut client, (name, index), batch).await;
        topic.records.push(Acked { offset, value });
    }
}

pub async fn check(scene: Rc<Scene>) {
    let (mut client, topics) =
        (Client::new(&scene.network), scene.topic_batches.topics.borrow().clone());
    let listed = client.call(0, 12, MetadataRequest::default(), |_| Code::NONE).await.unwrap();
    let listed = listed.topics.into_iter().map(|it| (it.name.unwrap(), it.partitions.len()));
    let listed = BTreeMap::from_iter(listed.filter(|(name, _)| name.starts_with('b')));
    let acked = topics.iter().map(|(name, topic)| (name.clone(), topic.records.len()));
    assert_eq!(listed, acked.collect(), "the topics and their partitions");
    for (name, Topic { setting, records }) in topics {
        let (resource_name, configuration_keys) = (name.clone(), Some(vec![SETTING.into()]));
        let resources =
            vec![DescribeConfigsResource { resource_type: 2, resource_name, configuration_keys }];
        let request = DescribeConfigsRequest { resources, ..Default::default() };
        let found = client.call(0, 4, request, |all| all.results[0].error_code).await.unwrap();
        assert_eq!(found.results[0].configs[0].value, Some(setting), "{SETTING} of {name}");
        for (index, Acked { offset, value }) in (0..).zip(records) {
            let batches = read(&mut client, (&name, index), offset).await;
            let first = scan(&batches).next().map(|batch| batch.payload().to_vec());
            let has_it = first.is_some_and(|it| String::from_utf8_lossy(&it).contains(&value));
            assert!(has_it, "{name}-{index} has lost {value:?} at {offset}");
        }
    }
}

async fn read(client: &mut Client, name @ (topic, index): (&str, i32), offset: i64) -> Vec<u8> {
    let mut request = FetchRequest { max_bytes: 1 << 20, ..fetch(&[(index, offset)]) };
    request.topics[0].topic = topic.into();
    let request = frame(12, request, &[]);
    loop {
        let shard = client.network.leader(name);
        client.send(shard, &request).await;
        if let Some(response) = client.receive(shard).await {
            let (batches, head) = fetched(12, &response).remove(0);
            if !is_retriable(head.error_code) {
                assert_eq!(head.error_code, Code::NONE, "offset {offset} of {name:?}");
                return batches;
            }
        }
        client.network.back_off().await;
    }
}
