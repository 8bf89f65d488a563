//! A whole server under a wall clock that jumps: nothing expires by the jump until the grace period
//! is over.

use std::cell::Cell;
use std::rc::Rc;

use ringlog::internals::simulation::{SimulatedBucket, SimulatedStandby};
use ringlog::server::config::{Flags, IoFlag, PreallocFlag};
use ringlog_engine::clock::GRACE_MS;
use ringlog_engine::format::batch::{Codec, scan};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::io::sim::World;
use ringlog_engine::shard::JournalConfig;
use ringlog_kafka::RecordsRange;
use ringlog_kafka::messages::*;
use ringlog_wire::types::Micros;
use tracing::Level;

use crate::support::kafka::frame;
use crate::support::log_capture::{capture, with};
use crate::support::simulated::{DATA_DIR, Options, Server, files, on_ext4, tiny_journal};
use crate::transactions::client::{Client, Network, Role, Tasks};
use crate::transactions::consumer::log_start;
use crate::transactions::history::History;
use crate::transactions::producer::{LONG_TIMEOUT, Producer, Protocol};

pub const HOUR_MS: i64 = 3_600_000;
pub const MONTH_MS: i64 = 30 * 24 * HOUR_MS;
/// The true time at which a simulated machine begins.
pub const EPOCH_MS: i64 = 1_700_000_000_000;

/// Sets a machine's wall clock to the true time plus this error.
pub fn set_clock_error(world: &World, error_ms: i64) {
    world.set_wall_ms(true_ms(world) + error_ms);
}

pub fn true_ms(world: &World) -> i64 {
    EPOCH_MS + (world.now().0 / 1000) as i64
}

/// Repeats the append of a batch to a partition until it is acked, and returns its offset.
pub async fn append(client: &mut Client, (name, index): (&str, i32), batch: &[u8]) -> i64 {
    let records = RecordsRange { at: 0, len: batch.len() };
    let partition_data = vec![PartitionProduceData { index, records }];
    let data = TopicProduceData { name: name.into(), partition_data, ..Default::default() };
    let request = ProduceRequest { acks: -1, topic_data: vec![data], ..Default::default() };
    let (request, leader) = (frame(11, request, batch), |it: &Network| it.leader((name, index)));
    let error_of = |all: &ProduceResponse| all.responses[0].partition_responses[0].error_code;
    let acked = client.repeat::<ProduceRequest>(leader, 11, &request, error_of).await.unwrap();
    acked.responses[0].partition_responses[0].base_offset
}

struct Site {
    network: Rc<Network>,
    tasks: Tasks,
    options: Options,
    server: Option<Server>,
}

impl Site {
    fn new(error_ms: i64) -> Site {
        Site::with(error_ms, |_| {})
    }

    fn with(error_ms: i64, change: impl FnOnce(&mut Options)) -> Site {
        let network = Network::new(1, History::default());
        set_clock_error(&network.world, error_ms);
        let (tasks, checkpoint_interval) = (Tasks::default(), Some(Micros::from_ms(100)));
        let mut options = Options { checkpoint_interval, ..tasks.options(&network) };
        change(&mut options);
        let mut site = Site { network, tasks, options, server: None };
        site.restart(|_| {});
        site
    }

    fn world(&self) -> &World {
        &self.network.world
    }

    fn restart(&mut self, meanwhile: impl FnOnce(&World)) {
        self.server.take().iter_mut().for_each(|server| server.stop().unwrap());
        self.world().power_cut();
        self.tasks.poll_without_server(&self.network);
        meanwhile(self.world());
        self.server = Some(Server::start(self.world(), &self.options).unwrap());
    }

    fn call<T: 'static>(&mut self, work: impl AsyncFnOnce(&mut Client) -> T + 'static) -> T {
        let (mut client, result) = (Client::new(&self.network), Rc::new(Cell::new(None)));
        let slot = Rc::clone(&result);
        self.tasks.spawn(Role::Admin, async move { slot.set(Some(work(&mut client).await)) });
        self.tasks.finish(self.server.as_mut().unwrap(), Role::Admin).unwrap();
        result.take().unwrap()
    }

    fn create(&mut self, topic: &'static str, configs: &'static [(&str, &str)]) {
        self.call(async move |client| client.create_topic(topic, 1, configs).await);
    }

    fn send(&mut self, topic: &'static str, value: Option<&[u8]>, time_ms: i64, producer: i64) {
        let mut builder = BatchBuilder::new();
        if producer >= 0 {
            builder.producer(producer, 0, 0);
        }
        builder.append(Some(&[u8::from(value.is_some())]), value, &[], time_ms);
        let batch = builder.finish(Codec::None, None).unwrap().to_vec();
        self.call(async move |client| append(client, (topic, 0), &batch).await);
    }

    /// Lets time pass, and then the passes of retention and the sweep of the groups run.
    fn run_for(&mut self, ms: i64) {
        for pause_ms in [0, ms as u64, 200, 200] {
            self.world().advance(Micros::from_ms(pause_ms));
            (0..100).for_each(|_| self.server.as_mut().unwrap().step().unwrap());
        }
    }

    /// Closes a segment of "compacted", and runs the cleaner.
    fn compact(&mut self) {
        (0..2).for_each(|_| self.send("compacted", Some(&[0; 700]), self.world().wall_ms(), -1));
        self.run_for(0);
        let server = self.server.as_mut().unwrap();
        server.cleaner()(&mut |_| server.step().is_err());
    }

    fn has_records(&mut self, topic: &'static str) -> bool {
        self.call(async move |client| log_start(client, (topic, 0)).await) == 0
    }

    /// Stores one thing of each kind that expires.
    fn fill(&mut self) {
        self.create("plain", &[]);
        self.create("daily", &[("retention.ms", "1day")]);
        const EAGERLY: (&str, &str) = ("min.cleanable.dirty.ratio", "0");
        self.create(
            "compacted",
            &[("cleanup.policy", "compact"), ("segment.bytes", "1024"), EAGERLY],
        );
        let (id, now) = (self.call(new_producer_id), self.world().wall_ms());
        self.send("plain", Some(b"value"), now, id);
        self.send("daily", Some(b"value"), now, -1);
        self.send("compacted", None, now, -1);
        self.compact();
        self.call(async |client| {
            Producer::start(&client.network, 0, Protocol::V1, LONG_TIMEOUT).await;
            let partitions = vec![OffsetCommitRequestPartition::default()];
            let name = "plain".into();
            let topics = vec![OffsetCommitRequestTopic { name, partitions, ..Default::default() }];
            let commit = OffsetCommitRequest { group_id: "g".into(), topics, ..Default::default() };
            let shard = crate::transactions::coordinator_of("g");
            client
                .call(shard, 9, commit, |it| it.topics[0].partitions[0].error_code)
                .await
                .unwrap();
        });
    }

    /// Those of the things from [`Site::fill`] that are left.
    fn left(&mut self) -> Vec<&'static str> {
        self.compact();
        let segments = files(self.world(), format!("{DATA_DIR}/compacted-0").as_ref());
        let logs = segments.iter().filter(|(path, _)| path.extension() == Some("log".as_ref()));
        let first = logs.flat_map(|(_, bytes)| scan(bytes)).next().unwrap().header;
        let (groups, ids) = self.call(async |client| {
            let groups = client.call(0, 0, ListGroupsRequest::default(), |it| it.error_code).await;
            let others = client.call(1, 0, ListGroupsRequest::default(), |it| it.error_code).await;
            let mut ids = 0;
            for shard in 0..2 {
                let request = ListTransactionsRequest::default();
                let listed = client.call(shard, 0, request, |it| it.error_code).await;
                ids += listed.unwrap().transaction_states.len();
            }
            (groups.unwrap().groups.len() + others.unwrap().groups.len(), ids)
        });
        let server = self.server.as_mut().unwrap();
        let producers = server.on_log("plain", 0, |log| log.producers().len()).unwrap();
        let all = [
            (self.has_records("plain"), "record"),
            (self.has_records("daily"), "daily record"),
            (first.base_offset == 0, "tombstone"),
            (groups > 0, "group"),
            (ids > 0, "transactional id"),
            (producers > 0, "producer"),
        ];
        all.into_iter().filter(|(is_left, _)| *is_left).map(|(_, name)| name).collect()
    }
}

async fn new_producer_id(client: &mut Client) -> i64 {
    let given = client.call(0, 4, InitProducerIdRequest::default(), |it| it.error_code).await;
    given.unwrap().producer_id
}

const ALL: [&str; 6] =
    ["record", "daily record", "tombstone", "group", "transactional id", "producer"];

#[test]
fn nothing_expires_by_a_jump_of_the_clock_until_the_grace_period_is_over() {
    for (before_ms, after_ms, is_stopped) in
        [(0, MONTH_MS, false), (0, MONTH_MS, true), (-MONTH_MS, 0, false), (-MONTH_MS, 0, true)]
    {
        let mut site = Site::new(before_ms);
        site.fill();
        let ((), lines) = capture(Level::INFO, || {
            match is_stopped {
                true => site.restart(|world| set_clock_error(world, after_ms)),
                false => set_clock_error(site.world(), after_ms),
            }
            site.run_for(HOUR_MS);
        });
        assert_eq!(with(&lines, "Nothing expires by that time").len(), 1, "{lines:#?}");
        assert_eq!(site.left(), ALL);
        site.restart(|_| {});
        site.run_for(HOUR_MS);
        assert_eq!(site.left(), ALL, "a restart does not end the grace period");
        site.run_for(GRACE_MS);
        assert_eq!(site.left(), [""; 0]);
    }
}

#[test]
fn a_damaged_history_of_the_clock_lets_nothing_expire_early() {
    let mut site = Site::new(0);
    site.fill();
    site.restart(|world| {
        assert!(world.flip(format!("{DATA_DIR}/ringlog-clock"), 20, 1));
        set_clock_error(world, MONTH_MS);
    });
    site.run_for(HOUR_MS);
    assert_eq!(site.left(), ALL);
}

#[test]
fn a_producer_with_the_right_time_loses_nothing_to_a_server_that_is_ahead() {
    let mut site = Site::new(0);
    site.create("hourly", &[("retention.ms", "1h")]);
    set_clock_error(site.world(), MONTH_MS);
    site.run_for(2 * HOUR_MS);
    site.send("hourly", Some(b"value"), true_ms(site.world()), -1);
    site.run_for(HOUR_MS - 10_000);
    assert!(site.has_records("hourly"));
    site.run_for(20_000);
    assert!(!site.has_records("hourly"), "the jump does not stop retention");
}

#[test]
fn a_nights_downtime_keeps_no_new_record_for_longer_than_its_retention() {
    let mut site = Site::new(0);
    site.create("hourly", &[("retention.ms", "1h")]);
    site.restart(|world| world.advance(Micros::from_ms(12 * HOUR_MS as u64)));
    site.send("hourly", Some(b"value"), site.world().wall_ms(), -1);
    site.run_for(HOUR_MS + 10_000);
    assert!(!site.has_records("hourly"));
}

#[test]
fn old_records_stay_for_seven_days_from_their_arrival_unless_somebody_has_set_a_retention() {
    let mut site = Site::new(0);
    const SMALL: (&str, &str) = ("segment.bytes", "1024");
    site.create("built-in", &[]);
    site.create("compacted", &[("cleanup.policy", "compact,delete"), SMALL]);
    site.create("set", &[("retention.ms", "7days")]);
    for topic in ["built-in", "compacted", "compacted", "set"] {
        site.send(topic, Some(&[0; 700]), EPOCH_MS - MONTH_MS, -1);
    }
    let left = |site: &mut Site| ["built-in", "compacted", "set"].map(|it| site.has_records(it));
    site.run_for(6 * 24 * HOUR_MS);
    let server = site.server.as_mut().unwrap();
    server.cleaner()(&mut |_| server.step().is_err());
    assert_eq!(server.swaps, [0..=0]);
    site.restart(|_| {});
    site.run_for(23 * HOUR_MS);
    assert_eq!(left(&mut site), [true, true, false]);
    site.run_for(2 * HOUR_MS);
    assert_eq!(left(&mut site), [false; 3], "neither a pass nor a restart renews the arrival");
}

#[test]
fn old_records_that_only_the_journal_has_do_not_get_the_age_of_their_empty_file() {
    let journal = JournalConfig { checkpoint_interval: Micros::from_ms(60_000), ..tiny_journal(0) };
    // With direct I/O, the write of the segment is deferred for longer than a retention interval.
    let (io, prealloc) = (Some(IoFlag::Direct), Some(PreallocFlag::None));
    let storage = on_ext4(Flags { io, prealloc, ..Flags::default() });
    let mut site = Site::with(0, |it| (it.journal, it.storage) = (Some(journal), storage));
    let topics = ["a", "b", "c", "d"];
    topics.iter().for_each(|topic| site.create(topic, &[]));
    site.run_for(MONTH_MS);
    // The first appends make the shards create their journals.
    for topic in topics {
        site.send(topic, Some(b"value"), EPOCH_MS, -1);
        site.run_for(0);
        assert!(site.has_records(topic));
    }
}

#[test]
fn a_standby_with_a_wrong_clock_takes_over_the_arrival_of_segments_in_the_bucket() {
    let bucket = SimulatedBucket::default();
    let mut site = Site::with(0, |options| options.bucket = Some(bucket.clone()));
    site.create("aged", &[("local.retention.bytes", "1"), ("segment.bytes", "1024")]);
    (0..2).for_each(|_| site.send("aged", Some(&[0; 700]), EPOCH_MS - MONTH_MS, -1));
    (0..10).for_each(|_| site.run_for(0));
    let server = site.server.as_mut().unwrap();
    assert_eq!(server.on_log("aged", 0, |log| log.local_start().get()), Some(1));
    site.run_for(3 * 24 * HOUR_MS);
    let config = Options { standby_after: Some("100ms"), ..site.options.clone() }.config();
    site.restart(|world| {
        set_clock_error(world, MONTH_MS);
        let machine = World::new(2);
        machine.set_wall_ms(world.wall_ms());
        machine.make_dir_durably(DATA_DIR);
        let mut standby = SimulatedStandby::start(&machine, &bucket, &config);
        let mut steps = (0..60_000).inspect(|_| machine.advance(Micros(1000)));
        steps.find_map(|_| standby.step()).unwrap().unwrap();
        drop(standby);
        machine.kill();
        machine.swap_disks(world);
    });
    site.run_for(3 * 24 * HOUR_MS + 23 * HOUR_MS);
    assert!(site.has_records("aged"));
    site.run_for(2 * HOUR_MS);
    assert!(!site.has_records("aged"));
}
