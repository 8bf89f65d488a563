//! `ringlog consume` commits the leader epoch with its offset, so that a later run detects
//! truncation.

use ringlog_client::blocking::Client;
use ringlog_kafka::messages::OffsetFetchRequest;

use crate::kafka::Served;
use crate::support::process::{output_of, ringlog};

#[test]
fn a_stop_in_the_middle_of_a_fetch_commits_the_epoch_of_the_last_printed_record() {
    let append_two = |served: &Served| {
        let client = Client::connect(&served.server.addresses[0]).unwrap();
        client.ensure_topic("one", 1, &[("flush.policy", "os")]).unwrap();
        let mut producer = client.producer("one").open().unwrap();
        for value in ["a", "b"] {
            producer.send(value).unwrap();
        }
        client.describe_topic("one").unwrap().partitions[0].leader_epoch
    };
    let served = Served::new(&[]);
    let first_epoch = append_two(&served);
    let served = served.killed_and_restarted();
    assert!(append_two(&served) > first_epoch);

    let mut command = ringlog(&["consume", "one", "--group", "g", "--count", "1"]);
    let output = command.args(["--server", &served.server.addresses[0]]).output().unwrap();
    assert_eq!(output_of(&output), "a\n");
    let request = || OffsetFetchRequest { group_id: "g".into(), ..Default::default() };
    // Only the group's coordinator lists its offsets.
    let topics = (0..2).flat_map(|shard| served.connect(shard).ask(7, request()).topics);
    let committed = topics.flat_map(|topic| topic.partitions).next().unwrap();
    assert_eq!((committed.committed_offset, committed.committed_leader_epoch), (1, first_epoch));
}
