//! The scenarios of consumer groups. Like `scenarios.rs`, this file is compiled for both APIs.

use std::net::SocketAddr;
use std::ops::Range;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use ringlog_client::internals::Connection;
use ringlog_client::{ErrorKind, Record, Start, blocking};
use ringlog_kafka::messages::*;
use ringlog_kafka::{ApiRequest, RequestHead};
use ringlog_wire::protocol::groups::GroupsFrame;

use super::*;
use crate::client::api::{serve, server, topic};
use crate::support::process::Server;
use crate::support::proxy::Proxy;
use crate::support::wait::wait_until;

const MOMENT: Duration = Duration::from_millis(20);
/// Ends a scenario that hangs.
const TIMEOUT: Duration = Duration::from_secs(30);

/// A topic, and a group of the same name.
struct Group {
    name: String,
    server: SocketAddr,
    admin: blocking::Client,
}

impl Group {
    fn on(server: SocketAddr, partitions: u32) -> Group {
        let (name, admin) = (topic(), blocking::Client::connect(&server.to_string()).unwrap());
        admin.ensure_topic(&name, partitions, &[]).unwrap();
        Group { name, server, admin }
    }

    fn append(&self, partition: u32, numbers: Range<u32>) {
        let mut producer = self.admin.producer(&self.name).open().unwrap();
        for number in numbers {
            drop(producer.queue(Record::new(&number.to_string()).partition(partition)).unwrap());
        }
        producer.flush().unwrap();
    }

    async fn builder(&self) -> ConsumerBuilder<Client> {
        let client = connect(Client::builder(), &self.server.to_string()).await.unwrap();
        client.consumer(&self.name).group(&self.name)
    }

    async fn member(&self) -> Consumer {
        consume(self.builder().await).await.unwrap()
    }

    fn ask<R: ApiRequest>(&self, version: i16, request: R) -> R::Response {
        let head = RequestHead { api: R::API, version, correlation: 0 };
        let mut link = Connection::open(&self.server.to_string()).unwrap();
        link.call(&GroupsFrame(&head.request("test", &request.into()).bytes)).unwrap();
        head.read_response(link.body()).unwrap().try_into().ok().unwrap()
    }

    /// The committed offsets, in partition order.
    fn committed(&self) -> Vec<i64> {
        let request = OffsetFetchRequest { group_id: self.name.clone(), ..Default::default() };
        let partitions = self.ask(7, request).topics.into_iter().flat_map(|one| one.partitions);
        partitions.map(|one| one.committed_offset).collect()
    }

    fn describe(&self) -> DescribedGroup {
        let groups = vec![self.name.clone()];
        self.ask(4, DescribeGroupsRequest { groups, ..Default::default() }).groups.remove(0)
    }

    fn members(&self) -> Vec<String> {
        self.describe().members.into_iter().map(|one| one.member_id).collect()
    }
}

async fn take(consumer: &mut Consumer, count: usize) -> Vec<u32> {
    let mut numbers = Vec::new();
    for _ in 0..count {
        let record = recv_within(consumer, TIMEOUT).await.unwrap().expect("a record");
        numbers.push(record.text().parse().unwrap());
    }
    numbers
}

#[test]
fn close_commits_the_last_record_and_drop_does_not() {
    run(async {
        let group = Group::on(server(), 1);
        group.append(0, 0..6);
        assert_eq!(take(&mut group.member().await, 3).await, [0, 1, 2]);
        wait_until("the dropped member has left", || group.members().is_empty());
        let mut second = group.member().await;
        assert_eq!(take(&mut second, 2).await, [2, 3]);
        close(second).await.unwrap();
        assert_eq!((group.committed(), group.members()), (vec![4], vec![]));
        let mut third = consume(group.builder().await.stop_at_end()).await.unwrap();
        assert_eq!(take(&mut third, 2).await, [4, 5]);
        assert_eq!(recv(&mut third).await.unwrap(), None);
        drop(third);
        wait_until("the end is committed", || group.committed() == [6]);
    });
}

/// `eventually` blocks the thread, and with it the runtime of the async API.
#[test]
fn a_busy_member_commits_only_the_records_that_it_has_come_back_from() {
    run(async {
        let group = Group::on(server(), 1);
        group.append(0, 0..10);
        let mut member = group.member().await;
        take(&mut member, 3).await;
        wait_until("an automatic commit", || group.committed().iter().any(|offset| *offset > 0));
        assert_eq!(group.committed(), [2]);
        commit(&mut member).await.unwrap();
        assert_eq!(group.committed(), [3]);
    });
}

#[test]
fn without_auto_commit_only_commit_counts() {
    run(async {
        let group = Group::on(server(), 1);
        group.append(0, 0..10);
        let mut member = consume(group.builder().await.auto_commit(false)).await.unwrap();
        take(&mut member, 3).await;
        commit(&mut member).await.unwrap();
        take(&mut member, 7).await;
        assert_eq!(recv_within(&mut member, MOMENT).await.unwrap(), None);
        close(member).await.unwrap();
        assert_eq!(group.committed(), [3]);
    });
}

/// The first member has fetched far more than it has processed when the second joins, and the
/// second leaves in the middle of a fetch. A repeat would be a record of a revoked partition.
#[test]
fn a_rebalance_skips_no_record_and_repeats_none() {
    const RECORDS: u32 = 8_000;
    let group = Group::on(server(), 4);
    (0..4).for_each(|at| group.append(at, at * RECORDS / 4..(at + 1) * RECORDS / 4));
    let (seen, is_shared) = (Mutex::new(Vec::new()), AtomicBool::new(false));
    let second = async || {
        let mut member = group.member().await;
        let numbers = take(&mut member, 100).await;
        assert_eq!(member.positions().len(), 2, "each member has half of the partitions");
        seen.lock().unwrap().extend(numbers);
        is_shared.store(true, Ordering::SeqCst);
        close(member).await.unwrap();
    };
    std::thread::scope(|scope| {
        run(async {
            let mut member = group.member().await;
            let first = take(&mut member, 10).await;
            seen.lock().unwrap().extend(first);
            scope.spawn(|| run(second()));
            while seen.lock().unwrap().len() < RECORDS as usize {
                let number = take(&mut member, 1).await;
                seen.lock().unwrap().extend(number);
                if !is_shared.load(Ordering::SeqCst) {
                    std::thread::sleep(MOMENT / 4);
                }
            }
            close(member).await.unwrap();
        });
    });
    let mut seen = seen.into_inner().unwrap();
    seen.sort_unstable();
    assert!(seen.into_iter().eq(0..RECORDS));
    assert_eq!(group.committed(), [i64::from(RECORDS / 4); 4]);
}

#[test]
fn a_successor_does_not_skip_to_its_own_latest() {
    run(async {
        let group = Group::on(server(), 2);
        (0..2).for_each(|partition| group.append(partition, 0..5));
        let builder = group.builder().await.from(Start::Latest);
        let mut first = consume(builder.clone().auto_commit(false)).await.unwrap();
        group.append(0, 5..6);
        assert_eq!(take(&mut first, 1).await, [5], "latest is the time of `open`");
        close(first).await.unwrap();
        group.append(1, 6..7);
        let mut numbers = take(&mut consume(builder).await.unwrap(), 2).await;
        numbers.sort_unstable();
        assert_eq!(numbers, [5, 6]);
    });
}

#[test]
fn an_expelled_member_is_told_that_its_commit_is_lost_and_rejoins() {
    run(async {
        let group = Group::on(server(), 1);
        group.append(0, 0..10);
        let mut member = consume(group.builder().await.auto_commit(false)).await.unwrap();
        take(&mut member, 3).await;
        let (group_id, member_id) = (group.name.clone(), group.members().remove(0));
        group.ask(2, LeaveGroupRequest { group_id, member_id, ..Default::default() });
        assert_eq!(commit(&mut member).await.unwrap_err().kind(), ErrorKind::Rebalanced);
        assert_eq!(take(&mut member, 2).await, [0, 1]);
    });
}

#[test]
fn close_does_not_wait_for_a_rebalance() {
    run(async {
        let group = Group::on(server(), 1);
        group.append(0, 0..1);
        let (mut busy, mut joining) = (group.member().await, group.member().await);
        take(&mut busy, 1).await;
        let members = group.members();
        assert_eq!(recv_within(&mut joining, MOMENT).await.unwrap(), None);
        wait_until("its join waits", || group.members().len() == 2);
        close(joining).await.unwrap();
        assert_eq!(group.members(), members, "a completed rebalance would have expelled it");
    });
}

#[test]
fn a_member_continues_after_a_restart_of_the_server() {
    run(async {
        let dir = tempfile::tempdir().unwrap();
        let running = serve(dir.path());
        let proxy = Proxy::start(running.addresses[0], None);
        let group = Group::on(proxy.address().parse().unwrap(), 1);
        group.append(0, 0..2);
        let mut member = group.member().await;
        assert_eq!(take(&mut member, 2).await, [0, 1]);
        let members = group.members();
        running.stop().unwrap();
        let running = serve(dir.path());
        *proxy.server.lock().unwrap() = running.addresses[0];
        group.append(0, 2..4);
        assert_eq!(take(&mut member, 2).await, [2, 3]);
        assert_eq!(group.members(), members);
        close(member).await.unwrap();
        assert_eq!(group.committed(), [4]);
        running.stop().unwrap();
    });
}

#[test]
fn a_truncation_is_reported_once_and_the_new_records_at_those_offsets_are_read() {
    run(async {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("data");
        let start = || Server::start(&data, 1, &["--flush=os"], |_| {});
        let running = start();
        let proxy = Proxy::start(running.addresses[0].parse().unwrap(), None);
        let group = Group::on(proxy.address().parse().unwrap(), 1);
        group.append(0, 0..2);
        let kept_bytes = group.admin.describe_topic(&group.name).unwrap().partitions[0].bytes;
        group.append(0, 2..4);
        let mut member = group.member().await;
        take(&mut member, 4).await;
        commit(&mut member).await.unwrap();

        running.kill();
        // A journal replay would undo the truncation.
        let _ = std::fs::remove_dir_all(data.join("ringlog-journal"));
        let log = data.join(format!("{}-0/00000000000000000000.log", group.name));
        std::fs::File::options().write(true).open(log).unwrap().set_len(kept_bytes).unwrap();
        let running = start();
        *proxy.server.lock().unwrap() = running.addresses[0].parse().unwrap();
        group.append(0, 10..13);
        let error = recv_within(&mut member, TIMEOUT).await.unwrap_err();
        assert!(matches!(error.kind(), ErrorKind::Cut { end: 2, .. }), "{error}");
        assert_eq!(take(&mut member, 3).await, [10, 11, 12]);
        close(member).await.unwrap();
        assert_eq!(group.committed(), [5]);
    });
}

#[test]
fn deleted_records_are_reported_once_and_do_not_stop_the_group() {
    run(async {
        let group = Group::on(server(), 1);
        group.append(0, 0..10);
        let mut first = group.member().await;
        take(&mut first, 2).await;
        close(first).await.unwrap();
        group.admin.delete_records(&group.name, 0, 5).unwrap();
        let mut second = group.member().await;
        assert_eq!(take(&mut second, 1).await, [5]);
        assert_eq!(second.skipped(), [(0, 2..5)]);

        // The fetch that the consumer has sent ahead may still return the first of these.
        (10..13).for_each(|number| group.append(0, number..number + 1));
        group.admin.delete_records(&group.name, 0, 12).unwrap();
        let error = loop {
            match recv_within(&mut second, TIMEOUT).await {
                Ok(record) => assert!(record.unwrap().offset <= 10),
                Err(error) => break error,
            }
        };
        assert_eq!(error.kind(), ErrorKind::OutOfRange { start: 12, end: 13 });
        assert_eq!(take(&mut second, 1).await, [12]);
    });
}

#[test]
fn offsets_outside_the_log_are_never_committed() {
    run(async {
        let group = Group::on(server(), 1);
        group.append(0, 0..3);
        let mut beyond = consume(group.builder().await.from(Start::Offset(99))).await.unwrap();
        assert!(matches!(
            recv(&mut beyond).await.unwrap_err().kind(),
            ErrorKind::OutOfRange { .. }
        ));
        close(beyond).await.unwrap();
        assert!(group.committed().is_empty());

        let mut member = consume(group.builder().await.auto_commit(false)).await.unwrap();
        take(&mut member, 3).await;
        group.admin.delete_topic(&group.name).unwrap();
        group.admin.create_topic(&group.name, 1, &[]).unwrap();
        assert_eq!(commit(&mut member).await.unwrap_err().kind(), ErrorKind::TopicReplaced);
        assert!(group.committed().iter().all(|offset| *offset == 0));
    });
}

#[test]
fn a_member_without_partitions_waits_and_takes_over() {
    run(async {
        let group = Group::on(server(), 1);
        let mut members = vec![group.member().await, group.member().await];
        let began = Instant::now();
        let owner = loop {
            for member in &mut members {
                assert_eq!(recv_within(member, MOMENT).await.unwrap(), None);
            }
            let described = group.describe();
            let owner = members.iter().position(|member| !member.positions().is_empty());
            match owner {
                Some(owner)
                    if described.members.len() == 2 && described.group_state == "Stable" =>
                {
                    break owner;
                }
                _ => assert!(began.elapsed() < TIMEOUT),
            }
        };
        close(members.remove(owner)).await.unwrap();
        group.append(0, 0..1);
        assert_eq!(take(&mut members[0], 1).await, [0]);
    });
}

#[test]
fn misuse_is_an_error_that_says_what_to_do() {
    run(async {
        let group = Group::on(server(), 1);
        let error = consume(group.builder().await.partitions(&[0])).await.err().unwrap();
        assert!(error.to_string().contains("do not call `partitions`"), "{error}");
        let mut unnamed = consume(group.builder().await.group("")).await.unwrap();
        let error = recv(&mut unnamed).await.unwrap_err();
        assert!(error.to_string().contains("1 to 1024 bytes"), "{error}");
        let client = connect(Client::builder(), &server().to_string()).await.unwrap();
        let error = consume(client.consumer("missing").group("g")).await.err().unwrap();
        assert_eq!(error.kind(), ErrorKind::NoSuchTopic);
        let mut alone = consume(client.consumer(&group.name)).await.unwrap();
        assert!(commit(&mut alone).await.unwrap_err().to_string().contains("has no group"));
        close(alone).await.unwrap();
    });
}
