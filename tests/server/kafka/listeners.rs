//! Several Kafka listeners, each with its own advertised address and protection.

use super::settings::described;
use super::*;
use crate::support::ports::free_address;
use crate::support::process::{output_of, ringlog};

fn connect(server: &mut Server) -> Peer {
    let stream = TcpStream::connect(server.printed_after("kafka on ")).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    Peer(stream)
}

#[test]
fn every_response_names_the_brokers_as_the_clients_listener_does() {
    let flags = "--kafka=127.0.0.1:0 --kafka=127.0.0.1:0 --kafka-advertise=inside:10,outside:20";
    let mut served = Served::on(tempfile::tempdir().unwrap(), flags.split(' ').collect());
    for (host, first_port) in [("inside", 10), ("outside", 20)] {
        let [mut peer, _] = [(); 2].map(|()| connect(&mut served.server));
        // The control thread answers the request that creates the topic, and the shard the next.
        let topics =
            Some(vec![MetadataRequestTopic { name: Some(host.into()), topic_id: [0; 16] }]);
        let request = MetadataRequest { topics, ..Default::default() };
        let brokers = [(); 2].map(|()| peer.ask(12, request.clone()).brokers).concat();
        let mut named =
            Vec::from_iter(brokers.into_iter().map(|it| (it.node_id, it.host, it.port)));
        let cluster = peer.ask(1, DescribeClusterRequest::default());
        named.extend(cluster.brokers.into_iter().map(|it| (it.broker_id, it.host, it.port)));
        let found = peer.ask(3, FindCoordinatorRequest { key: "g".into(), ..Default::default() });
        named.push((found.node_id, found.host, found.port));
        assert_eq!(named.len(), 7);
        for (id, told, port) in named {
            assert_eq!((&*told, port), (host, first_port + id - 1));
        }
    }
}

#[test]
fn a_listener_for_local_clients_does_not_send_them_to_the_public_host() {
    let dir = tempfile::tempdir().unwrap();
    let flags = ["--kafka=127.0.0.2:0", "--advertise=log.example"];
    let mut server = Server::start(&dir.path().join("data"), 1, &flags, |_| {});
    let brokers = connect(&mut server).ask(9, MetadataRequest::default()).brokers;
    assert_eq!(brokers[0].host, "127.0.0.2");
}

#[test]
fn only_the_listener_that_is_named_as_unsecured_needs_no_login() {
    let (dir, open) = (tempfile::tempdir().unwrap(), free_address());
    let kafka = format!("127.0.0.1:0,{open}");
    let flags = ["--kafka", &kafka, "--login=required", "--unsecured", &open];
    let mut server = Server::start(&dir.path().join("data"), 1, &flags, |_| {});
    let [mut secured, mut unsecured] = [(); 2].map(|()| connect(&mut server));
    assert_eq!(secured.call(&kafka_frames::frame(12, MetadataRequest::default(), &[])), None);
    let settings = format!("{:?}", described(&mut unsecured, 4, "1").0);
    assert!(settings.contains(&format!("\"PLAINTEXT://{open}\"")), "{settings}");
}

#[test]
fn the_lists_of_listeners_must_fit_each_other() {
    let dir = tempfile::tempdir().unwrap();
    let two = "kafka = ['127.0.0.1:9092', '127.0.0.1:9094']";
    for (settings, said) in [
        (format!("{two}\nkafka-advertise = ['', 'b']"), "kafka-advertise = \",b\""),
        (format!("{two}\nkafka-advertise = 'a'"), "one address for each"),
        (format!("{two}\nkafka-advertise = '127.0.0.1:9094,b'"), "ports of --kafka 127.0.0.1:9094"),
        (format!("{two}\nkafka-advertise = 'a:1,a:2'"), "leave room for 2 shards"),
        (format!("{two}\nunsecured = '127.0.0.1:9093'"), "the address of one --kafka"),
        (format!("{two}\nmetrics = '127.0.0.1:9095'"), "use another port"),
        ("kafka = '127.0.0.1:9092, 127.0.0.1:9093'".into(), "overlap"),
        ("kafka = '127.0.0.1:0,127.0.0.1:0'\nunsecured = '127.0.0.1:0'".into(), "of one --kafka"),
    ] {
        std::fs::write(dir.path().join("s.toml"), settings).unwrap();
        let mut check = ringlog(&["serve", "--check", "--config=s.toml", "--data-dir=d"]);
        let text = output_of(&check.arg("--shards=2").current_dir(&dir).output().unwrap());
        assert!(text.contains(said), "{text}");
    }
}
