//! Tools that manage topics compare described settings with the wanted ones, and send them back.

use std::collections::BTreeMap;

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;

use super::{Peer, Served};

const NEVER: &str = "9223372036854775807";
const TOPIC: i8 = 2;

type Settings = BTreeMap<String, String>;

fn settings(list: &[(&str, &str)]) -> Settings {
    list.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
}

/// All settings of a resource, and those that are its own.
pub fn described(peer: &mut Peer, resource_type: i8, name: &str) -> (Settings, Settings) {
    let (resource_name, configuration_keys) = (name.into(), None);
    let resources =
        vec![DescribeConfigsResource { resource_type, resource_name, configuration_keys }];
    let request = DescribeConfigsRequest { resources, ..Default::default() };
    let configs = peer.ask(4, request).results.remove(0).configs;
    let pair = |one: &DescribedConfig| (one.name.clone(), one.value.clone().unwrap());
    let own = configs.iter().filter(|one| one.config_source == 1);
    (configs.iter().map(pair).collect(), own.map(pair).collect())
}

fn policy(peer: &mut Peer, topic: &str) -> String {
    described(peer, TOPIC, topic).0["flush.policy"].clone()
}

fn create(peer: &mut Peer, name: &str, settings: &Settings) {
    let configs = settings.clone().into_iter();
    let configs = configs.map(|(name, value)| CreatableTopicConfig { name, value: Some(value) });
    let topic = CreatableTopic {
        name: name.into(),
        num_partitions: 1,
        replication_factor: 1,
        configs: configs.collect(),
        ..Default::default()
    };
    let request = CreateTopicsRequest { topics: vec![topic], ..Default::default() };
    let created = peer.ask(7, request).topics.remove(0);
    assert_eq!(created.error_code, Code::NONE, "{:?}", created.error_message);
    let own = created.configs.unwrap().into_iter().filter(|one| one.config_source == 1);
    assert_eq!(own.map(|one| (one.name, one.value.unwrap())).collect::<Settings>(), *settings);
}

fn replace(peer: &mut Peer, topic: &str, settings: &Settings) -> Code {
    let mut resource = AlterConfigsResource {
        resource_type: TOPIC,
        resource_name: topic.into(),
        configs: vec![Default::default(); settings.len()],
    };
    for (config, (name, value)) in resource.configs.iter_mut().zip(settings.clone()) {
        (config.name, config.value) = (name, Some(value));
    }
    let request = AlterConfigsRequest { resources: vec![resource], validate_only: false };
    peer.ask(2, request).responses[0].error_code
}

#[test]
fn a_topic_has_the_settings_that_it_was_given_and_takes_back_what_is_described() {
    let served = Served::new(&[]);
    let peer = &mut served.connect(0);
    let cases: [(&[_], _); 5] = [
        (&[("flush.ms", "1000")], "group"),
        (&[("flush.policy", "os"), ("flush.ms", "20"), ("flush.messages", "5")], "os"),
        (&[("flush.policy", "each")], "each"),
        (&[("segment.bytes", "1048576")], "group"),
        (&[("segment.bytes", "4096"), ("max.message.bytes", "5000")], "group"),
    ];
    for (number, (given, wanted)) in cases.into_iter().enumerate() {
        let (topic, clone) = (format!("topic-{number}"), format!("clone-{number}"));
        create(peer, &topic, &settings(given));
        let (all, own) = described(peer, TOPIC, &topic);
        assert_eq!(own, settings(given));
        create(peer, &clone, &all);
        for sent in [&own, &all] {
            assert_eq!(replace(peer, &topic, sent), Code::NONE, "{given:?}");
            assert_eq!(described(peer, TOPIC, &topic), (all.clone(), sent.clone()));
        }
        assert_eq!([policy(peer, &topic), policy(peer, &clone)], [wanted; 2]);
    }
}

#[test]
fn spelled_out_defaults_keep_acks_durable() {
    let served = Served::new(&[]);
    let defaults = settings(&[("flush.ms", NEVER), ("flush.messages", NEVER)]);
    create(&mut served.connect(0), "spelled", &defaults);
    assert_eq!(replace(&mut served.connect(0), "t", &defaults), Code::NONE);
    let served = served.killed_and_restarted();
    let peer = &mut served.connect(0);
    for topic in ["spelled", "t"] {
        assert_eq!(described(peer, TOPIC, topic).1, defaults);
        assert_eq!(policy(peer, topic), "group");
    }
}

/// Versions up to 0.3 stored Kafka's default as a number, and took it for the policy `os`.
#[test]
fn a_topic_that_has_stored_kafkas_default_is_durable_again() {
    let mut served = Served::new(&[]);
    create(&mut served.connect(0), "old", &settings(&[("flush.ms", "123456789")]));
    assert!(served.server.stop().success());
    let path = served.dir.path().join("data").join(ringlog::server::topics::FILE_NAME);
    let text = std::fs::read_to_string(&path).unwrap();
    std::fs::write(&path, text.replace("123456789", NEVER)).unwrap();
    let served = Served::on(served.dir, served.flags);
    let peer = &mut served.connect(0);
    let (all, own) = described(peer, TOPIC, "old");
    assert_eq!(own, settings(&[("flush.ms", NEVER)]));
    for sent in [own, all] {
        assert_eq!(policy(peer, "old"), "group");
        assert_eq!(replace(peer, "old", &sent), Code::NONE);
    }
    assert_eq!(policy(peer, "old"), "group");
}

#[test]
fn a_broker_is_described_with_its_real_request_limit_and_address() {
    const BROKER: i8 = 4;
    for (flags, request_bytes) in [(&[][..], 100 << 20), (&["--frame-max=4MiB"], 4 << 20)] {
        let served = Served::new(flags);
        let (all, _) = described(&mut served.connect(0), BROKER, "1");
        assert_eq!(all["socket.request.max.bytes"], request_bytes.to_string());
        assert_eq!(all["advertised.listeners"], format!("PLAINTEXT://{}", served.address(0)));
    }
    let served = Served::new(&["--kafka-advertise=[::1]:9092"]);
    let (all, _) = described(&mut served.connect(0), BROKER, "1");
    assert_eq!(all["advertised.listeners"], "PLAINTEXT://[::1]:9092");
}
