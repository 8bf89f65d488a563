//! The operator chooses the shards of partitions, by Kafka's requests or by `ringlog topic`.

use super::*;
use crate::support::kafka::{placement_in, reassignment};
use crate::support::process::{output_of, ringlog};

fn metadata(served: &Served, name: &str) -> Vec<MetadataResponsePartition> {
    let topics = Some(vec![MetadataRequestTopic { name: Some(name.into()), topic_id: [0; 16] }]);
    let mut response = served.connect(1).ask(12, MetadataRequest { topics, ..Default::default() });
    response.topics.remove(0).partitions
}

/// The broker and the leader epoch of each partition. Each has exactly that replica.
fn leaders(served: &Served, name: &str) -> Vec<(i32, i32)> {
    let partitions = metadata(served, name);
    assert!(partitions.iter().all(|one| one.replica_nodes == [one.leader_id]));
    partitions.iter().map(|one| (one.leader_id, one.leader_epoch)).collect()
}

fn reassign(served: &Served, partition: (&str, i32), replicas: Option<&[i32]>) -> Code {
    let response = served.connect(1).ask(1, reassignment(partition, replicas));
    response.responses[0].partitions[0].error_code
}

fn pending(served: &Served, indexes: Option<&[i32]>) -> Vec<OngoingPartitionReassignment> {
    let topics = indexes.map(|indexes| {
        vec![ListPartitionReassignmentsTopics {
            name: "t".into(),
            partition_indexes: indexes.into(),
        }]
    });
    let listed =
        served.connect(0).ask(0, ListPartitionReassignmentsRequest { topics, timeout_ms: 0 });
    listed.topics.into_iter().flat_map(|topic| topic.partitions).collect()
}

#[test]
fn a_move_is_pending_until_the_next_start_and_raises_only_its_own_epoch() {
    let served = Served::new(&[]);
    for (index, replicas) in [(0, Some(&[2][..])), (1, Some(&[1])), (1, None), (2, Some(&[1]))] {
        assert_eq!(reassign(&served, ("t", index), replicas), Code::NONE);
    }
    let [only] = &pending(&served, None)[..] else { panic!("one move is pending") };
    assert_eq!((only.partition_index, &*only.replicas), (0, &[2, 1][..]));
    assert_eq!([&only.adding_replicas, &only.removing_replicas], [&[2], &[1]]);
    assert_eq!([0, 1].map(|index| pending(&served, Some(&[index])).len()), [1, 0]);
    let shown = metadata(&served, "t");
    let epochs = shown.iter().map(|one| (one.leader_id, one.leader_epoch));
    assert!(epochs.eq([(1, 0), (2, 0), (1, 0), (2, 0)]));
    assert!(shown.iter().map(|one| &*one.replica_nodes).eq([&[2, 1][..], &[2], &[1], &[2]]));
    assert!(shown.iter().all(|one| one.isr_nodes == [one.leader_id]));
    let served = served.killed_and_restarted().killed_and_restarted();
    assert_eq!(leaders(&served, "t"), [(2, 1), (2, 0), (1, 0), (2, 0)]);
    assert_eq!(pending(&served, None), []);
}

#[test]
fn a_reassignment_that_adds_replicas_or_names_nothing_real_changes_nothing() {
    let served = Served::new(&["--kafka-any-replication"]);
    for (partition, replicas, code) in [
        (("t", 0), Some(&[2, 1][..]), Code::INVALID_REPLICATION_FACTOR),
        (("t", 0), Some(&[3]), Code::INVALID_REPLICA_ASSIGNMENT),
        (("t", 0), Some(&[]), Code::INVALID_REPLICA_ASSIGNMENT),
        (("t", 0), None, Code::NO_REASSIGNMENT_IN_PROGRESS),
        (("t", -1), Some(&[1]), Code::UNKNOWN_TOPIC_OR_PARTITION),
        (("u", 0), Some(&[1]), Code::UNKNOWN_TOPIC_OR_PARTITION),
    ] {
        assert_eq!(reassign(&served, partition, replicas), code);
    }
    assert_eq!(pending(&served, None), []);
}

#[test]
fn a_rollback_file_may_name_the_directory_that_has_the_partition_and_no_other() {
    let other = tempfile::tempdir().unwrap();
    let flag = format!("--data-dir={}/data", other.path().display());
    let served = Served::new(&[flag.leak()]);
    let dirs = served.connect(0).ask(4, DescribeLogDirsRequest::default()).results;
    let has_first = |dir: &&DescribeLogDirsResult| {
        let mut partitions =
            dir.topics.iter().filter(|it| it.name == "t").flat_map(|it| &it.partitions);
        partitions.any(|one| one.partition_index == 0)
    };
    let own = &dirs.iter().find(has_first).unwrap().log_dir;
    let another = &dirs.iter().find(|dir| !has_first(dir)).unwrap().log_dir;
    for (path, partition, code) in [
        (&**own, ("t", 0), Code::NONE),
        (&format!("{own}/"), ("t", 0), Code::NONE),
        (another, ("t", 0), Code::POLICY_VIOLATION),
        ("/", ("t", 0), Code::LOG_DIR_NOT_FOUND),
        (own, ("t", -1), Code::UNKNOWN_TOPIC_OR_PARTITION),
        (own, ("u", 0), Code::UNKNOWN_TOPIC_OR_PARTITION),
    ] {
        // The tool asks the target of the move, which does not have the partition yet.
        let response = served.connect(1).ask(2, placement_in(path, partition));
        assert_eq!(response.results[0].partitions[0].error_code, code, "{path} {partition:?}");
    }
}

#[test]
fn new_partitions_go_to_their_assigned_brokers_and_stay_there() {
    let served = Served::new(&[]);
    let assignments = [(2, 1), (0, 2), (1, 2)].map(|(partition_index, broker)| {
        CreatableReplicaAssignment { partition_index, broker_ids: vec![broker] }
    });
    let (name, assignments, configs) = ("a".into(), assignments.into(), Vec::new());
    let topic =
        CreatableTopic { name, num_partitions: -1, replication_factor: -1, assignments, configs };
    served.connect(0).ask(7, CreateTopicsRequest { topics: vec![topic], ..Default::default() });
    let assignments = Some(vec![CreatePartitionsAssignment { broker_ids: vec![2] }]);
    let topics = vec![CreatePartitionsTopic { name: "a".into(), count: 4, assignments }];
    served.connect(0).ask(3, CreatePartitionsRequest { topics, ..Default::default() });
    let assigned = [(2, 0), (2, 0), (1, 0), (2, 0)];
    assert_eq!(leaders(&served, "a"), assigned);
    assert_eq!(leaders(&served.killed_and_restarted(), "a"), assigned);
}

#[test]
fn the_command_line_places_and_moves_partitions() {
    let served = Served::new(&[]);
    for (line, succeeds, said) in [
        ("create a --on-shards 1,1,1 --config retention.ms=1h", true, "created a, partitions: 3"),
        ("create a --on-shards 0 --if-not-exists", true, "found a, partitions: 3"),
        ("create a --on-shards 0", false, "exists already"),
        ("create b --on-shards 0,2", false, "there is no shard 2"),
        ("move a -p 0 --shard 0", true, "a-0 moves to shard 0 at the next start"),
        ("move a -p 1 --shard 0", true, "a-1 moves"),
        ("move a -p 1 --cancel", true, "a-1 stays"),
        ("move a -p 2 --shard 1", true, "a-2 stays"),
        ("move a -p 3 --shard 1", false, "no such partition"),
        ("describe a", true, "partition 0 moves to shard 0"),
    ] {
        let mut command = ringlog(&["topic"]);
        command.args(line.split(' ')).args(["--server", served.server.address()]);
        let output = command.output().unwrap();
        let text = output_of(&output);
        assert!(output.status.success() == succeeds && text.contains(said), "{line}: {text}");
    }
    assert_eq!(leaders(&served.killed_and_restarted(), "a"), [(1, 1), (2, 0), (2, 0)]);
}

#[test]
fn every_other_topic_is_spread_over_the_shards_and_the_drives() {
    let home = tempfile::tempdir().unwrap();
    let drive = home.path().join("other");
    let flags = ["--data-dir", drive.to_str().unwrap()];
    let server = Server::start(&home.path().join("data"), 2, &flags, |_| {});
    let (client, mut on_first) = (server.client(), 0);
    for (number, name) in (0..24).map(|number| (number, format!("t{number}"))) {
        client.create_topic(&name, 1, &[]).unwrap();
        let is_on_first = drive.join(format!("{name}-0")).exists();
        // Each shard keeps to one drive, so that it needs only one journal.
        assert_eq!(client.partition(&name, 0).unwrap().shard.0 == 0, is_on_first);
        on_first += usize::from(is_on_first && number % 2 == 0);
    }
    assert!((3..=9).contains(&on_first), "{on_first}");
}

#[test]
fn the_quorum_has_the_controller_as_its_only_voter() {
    let served = Served::new(&[]);
    let ask = |name: &str| {
        let partitions = vec![Default::default()];
        let topics = vec![QuorumRequestTopic { topic_name: name.into(), partitions }];
        served.connect(1).ask(2, DescribeQuorumRequest { topics })
    };
    let a_minute_ago = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as i64 - 60_000;
    let quorum = ask("__cluster_metadata").topics.remove(0).partitions.remove(0);
    let caught_up = quorum.current_voters[0].last_caught_up_timestamp;
    let voters = Vec::from_iter(quorum.current_voters.iter().map(|one| one.replica_id));
    assert_eq!((quorum.leader_id, voters, quorum.observers), (1, vec![1], vec![]));
    assert!(caught_up >= a_minute_ago, "{caught_up}");
    assert_eq!(ask("t").error_code, Code::UNKNOWN_TOPIC_OR_PARTITION);
}
