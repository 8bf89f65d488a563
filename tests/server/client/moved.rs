//! A restart moves partitions to other shards while a producer is idle.

use ringlog_client::Record;
use ringlog_client::blocking::Client;

use crate::support::ports::free_address;
use crate::support::process::{Server, ringlog};

#[test]
fn a_producer_without_idempotence_finds_partitions_that_have_swapped_their_shards() {
    let (dir, address) = (tempfile::tempdir().unwrap(), free_address());
    let start = || Server::start_at(&address, &dir.path().join("data"), 2, &[], |_| ());
    let (mut server, shard) = (start(), |it: &Server| it.client().partition("t", 0).unwrap().shard);
    let client = Client::connect(&address).unwrap();
    client.create_topic("t", 2, &[]).unwrap();
    for swap in [["-p=0", "--shard=1"], ["-p=1", "--shard=0"]] {
        let moved = ringlog(&["topic", "move", "t", "--server", &address]).args(swap).output();
        assert!(moved.unwrap().status.success());
    }
    let mut producer = client.producer("t").idempotence(false).open().unwrap();
    let mut send = |partition| producer.send(Record::new("value").partition(partition)).is_ok();
    assert_eq!([0, 1].map(&mut send), [true; 2]);
    let before = shard(&server);
    assert!(server.stop().success());
    server = start();
    assert_ne!(shard(&server), before);
    // A record that meets a closed connection fails, because it is not sent twice.
    for partition in [0, 1] {
        assert!((0..3).any(|_| send(partition)), "partition {partition}");
    }
}
