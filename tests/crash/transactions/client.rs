//! The clients' side of the simulated network. A client is a future, so that it reads like a
//! blocking program and still survives the server.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use ringlog_engine::io::sim::World;
use ringlog_engine::metadata::catalogue::Catalogue;
use ringlog_kafka::messages::*;
use ringlog_kafka::{ApiRequest, Code};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::api::{Request, encode_request};
use ringlog_wire::types::Micros;

use super::history::History;
use super::{SHARDS, coordinator_of};
use crate::settings::values::Change;
use crate::support::kafka::{frame, response};
use crate::support::simulated::{Connection, Crashed, Listeners, Options, Response, Server};

const BACKOFF: Micros = Micros(1000);
const RETRIABLE: [Code; 9] = [
    Code::UNKNOWN_TOPIC_OR_PARTITION,
    Code::LEADER_NOT_AVAILABLE,
    Code::NOT_LEADER_OR_FOLLOWER,
    Code::REQUEST_TIMED_OUT,
    Code::COORDINATOR_LOAD_IN_PROGRESS,
    Code::COORDINATOR_NOT_AVAILABLE,
    Code::CONCURRENT_TRANSACTIONS,
    Code::KAFKA_STORAGE_ERROR,
    Code::UNSTABLE_OFFSET_COMMIT,
];

pub fn is_retriable(code: Code) -> bool {
    RETRIABLE.contains(&code)
}

pub fn result(code: Code) -> Result<(), Code> {
    if code == Code::NONE { Ok(()) } else { Err(code) }
}

pub fn first_error(mut codes: impl Iterator<Item = Code>) -> Code {
    codes.find(|code| *code != Code::NONE).unwrap_or(Code::NONE)
}

/// A request that changes a topic's settings. Of two changes of a setting, the later counts.
pub fn alteration(topic: &str, changes: &[Change]) -> IncrementalAlterConfigsRequest {
    let changes = BTreeMap::from_iter(changes.iter().copied());
    let configs = changes.into_iter().map(|(name, value)| ConfigChange {
        name: name.into(),
        config_operation: value.is_none().into(),
        value: value.map(String::from),
    });
    let (resource_name, configs) = (topic.into(), configs.collect());
    let resources = vec![ResourceChanges { resource_type: 2, resource_name, configs }];
    IncrementalAlterConfigsRequest { resources, validate_only: false }
}

/// State shared by all clients of one machine.
pub struct Network {
    /// The partition that has damage now.
    pub damaged: Cell<Option<(&'static str, i32)>>,
    pub world: World,
    /// The listeners of each shard; `None` while no server runs.
    listeners: Cell<Option<[Listeners; SHARDS]>>,
    catalogue: RefCell<Arc<Catalogue>>,
    /// The moments at which clients have got responses, and the last of them.
    responses: Cell<(u64, Micros)>,
    cut_at_response: Cell<Option<u64>>,
    pub history: RefCell<History>,
}

impl Network {
    pub fn is_refused_for_damage(&self, partition: (&str, i32), code: Code) -> bool {
        self.damaged.get() == Some(partition)
            && code.0 == ringlog_wire::errors::ErrorCode::CorruptMessage.code()
    }
    pub fn new(seed: u64, history: History) -> Rc<Network> {
        Network::of(World::new(seed), history)
    }

    pub fn of(world: World, history: History) -> Rc<Network> {
        let (listeners, catalogue, responses, cut_at_response) = Default::default();
        let history = RefCell::new(history);
        Rc::new(Network {
            damaged: Cell::default(),
            world,
            listeners,
            catalogue,
            responses,
            cut_at_response,
            history,
        })
    }

    /// The shard of a partition, or 0 for an unknown one. A restart may move it.
    pub fn leader(&self, (topic, index): (&str, i32)) -> usize {
        let catalogue = self.catalogue.borrow();
        let partition = catalogue.topic(topic).and_then(|it| it.partitions.get(index as usize));
        partition.map_or(0, |partition| partition.shard.0.into())
    }

    /// Stops the machine at the `nth` response from now. Simultaneous ones count once.
    pub fn cut_after_response(&self, nth: u64) {
        self.cut_at_response.set(Some(self.responses.get().0 + nth));
    }

    fn count_response(&self) {
        let ((count, last), now) = (self.responses.get(), self.world.now());
        if now > last {
            self.responses.set((count + 1, now));
            if self.cut_at_response.get() == Some(count + 1) {
                self.world.cut_after(0);
            }
        }
    }

    pub async fn sleep(&self, time: Micros) {
        let deadline = self.world.now().plus(time);
        until(|| (self.world.now() >= deadline).then_some(())).await;
    }

    pub async fn back_off(&self) {
        self.sleep(BACKOFF).await;
    }
}

/// Lets this much time pass after the coordinator has loaded its transactions.
pub async fn outwait(network: Rc<Network>, time: Micros) {
    let request = ListTransactionsRequest::default();
    Client::new(&network).call(0, 0, request, |response| response.error_code).await.unwrap();
    network.world.advance(time);
}

pub async fn until<T>(mut ready: impl FnMut() -> Option<T>) -> T {
    poll_fn(|_| ready().map_or(Poll::Pending, Poll::Ready)).await
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Role {
    /// A transactional producer.
    Producer,
    Consumer,
    Admin,
    /// An idempotent producer, alone or as one of many.
    Writer,
    Crowd,
    /// It reads a whole log.
    Auditor,
    /// A member of a consumer group.
    Member,
    /// It deletes records or a topic.
    Janitor,
    /// It changes many topics at once.
    Operator,
    /// It appends records that only a wrong age would delete.
    Archivist,
    /// It moves a partition to another shard.
    Mover,
    /// These three end a state of the disk after a while.
    BadSector,
    FullDisk,
    SlowDisk,
    /// It changes the route of a drive's appends, again and again.
    RouteSwitch,
    /// It holds buffers of a shard for a while.
    SlowReader,
    /// It waits for the moment of a crash.
    PowerCut,
    Standbys,
    /// While one of these runs, all other clients are paused.
    Soloist,
}

type Task = (Role, Pin<Box<dyn Future<Output = ()>>>);

/// The running clients.
#[derive(Clone, Default)]
pub struct Tasks(Rc<RefCell<Vec<Task>>>);

impl Tasks {
    pub fn spawn(&self, role: Role, task: impl Future<Output = ()> + 'static) {
        self.0.borrow_mut().push((role, Box::pin(task)));
    }

    fn poll(&self) {
        let cx = &mut Context::from_waker(Waker::noop());
        let has_soloist = self.count(Role::Soloist) > 0;
        self.0.borrow_mut().retain_mut(|(role, task)| {
            has_soloist && *role != Role::Soloist || task.as_mut().poll(cx).is_pending()
        });
    }

    pub fn count(&self, role: Role) -> usize {
        self.0.borrow().iter().filter(|task| task.0 == role).count()
    }

    /// Ends these clients wherever they are, as `kill -9` does.
    pub fn kill(&self, role: Role) {
        self.0.borrow_mut().retain(|task| task.0 != role);
    }

    pub fn kill_all_but(&self, roles: &[Role]) {
        self.0.borrow_mut().retain(|task| roles.contains(&task.0));
    }

    /// Lets the clients notice that the server is gone.
    pub fn poll_without_server(&self, network: &Network) {
        network.listeners.set(None);
        self.poll();
    }

    /// The options of a server that runs these clients.
    pub fn options(&self, network: &Rc<Network>) -> Options {
        let (tasks, network) = (self.clone(), Rc::clone(network));
        let clients = Rc::new(move |listeners: &[Listeners], catalogue: &Arc<Catalogue>| {
            network.catalogue.replace(Arc::clone(catalogue));
            network.listeners.set(listeners.try_into().ok());
            tasks.poll();
        });
        Options { shards: SHARDS as u16, clients: Some(clients), ..Options::default() }
    }

    /// Runs the server until these clients have ended. That must take less than the longer of the
    /// transaction timeouts.
    pub fn finish(&self, server: &mut Server, role: Role) -> Result<(), Crashed> {
        server.run_until(|_| self.count(role) == 0)
    }
}

pub struct Client {
    pub network: Rc<Network>,
    is_native: bool,
    connections: [Option<Connection>; SHARDS],
}

impl Client {
    pub fn new(network: &Rc<Network>) -> Client {
        Client { network: Rc::clone(network), is_native: false, connections: Default::default() }
    }

    pub fn native(network: &Rc<Network>) -> Client {
        Client { is_native: true, ..Client::new(network) }
    }

    pub fn disconnect(&mut self, shard: usize) {
        self.connections[shard] = None;
    }

    /// Sends a native request once. Returns `None` if the connection is lost.
    pub async fn call_native<'a>(
        &mut self,
        shard: usize,
        request: &impl Request<'a>,
    ) -> Option<Response> {
        let mut frame = Vec::new();
        encode_request(request, 0, &mut frame).unwrap();
        self.send(shard, &frame).await;
        self.receive(shard).await.map(|frame| Response::parse(&frame))
    }

    pub async fn send(&mut self, shard: usize, frame: &[u8]) {
        if self.connections[shard].is_none() {
            let listeners = until(|| self.network.listeners.get()).await;
            let Listeners { native, kafka } = listeners[shard];
            let listener = if self.is_native { native } else { kafka.unwrap() };
            self.connections[shard] = Some(Connection::open(&self.network.world, listener));
        }
        self.connections[shard].as_ref().unwrap().send(frame);
    }

    /// Returns the next response, or `None` if the connection is lost.
    pub async fn receive(&mut self, shard: usize) -> Option<Vec<u8>> {
        let connection = self.connections[shard].as_mut()?;
        let frame = until(|| match connection.next_frame() {
            None => connection.is_lost().then_some(None),
            frame => Some(frame),
        })
        .await;
        if frame.is_none() {
            self.connections[shard] = None;
            return None;
        }
        self.network.count_response();
        frame
    }

    /// Repeats a request until its response has no retriable error. `error_of` finds the error.
    pub async fn call<R: ApiRequest>(
        &mut self,
        shard: usize,
        version: i16,
        request: R,
        error_of: impl Fn(&R::Response) -> Code,
    ) -> Result<R::Response, Code> {
        self.repeat::<R>(|_| shard, version, &frame(version, request, &[]), error_of).await
    }

    /// Like [`Client::call`], to the shard that has the partition at each attempt.
    pub async fn call_leader<R: ApiRequest>(
        &mut self,
        partition: (&str, i32),
        version: i16,
        request: R,
        error_of: impl Fn(&R::Response) -> Code,
    ) -> Result<R::Response, Code> {
        let request = frame(version, request, &[]);
        self.repeat::<R>(|network| network.leader(partition), version, &request, error_of).await
    }

    pub async fn repeat<R: ApiRequest>(
        &mut self,
        shard: impl Fn(&Network) -> usize,
        version: i16,
        request: &[u8],
        error_of: impl Fn(&R::Response) -> Code,
    ) -> Result<R::Response, Code> {
        let mut attempts = 0;
        loop {
            attempts += 1;
            let shard = shard(&self.network);
            self.send(shard, request).await;
            if let Some(frame) = self.receive(shard).await {
                let response = response::<R>(version, &frame);
                let error = error_of(&response);
                if !is_retriable(error) {
                    return result(error).map(|()| response);
                }
                if attempts % 100 == 0 {
                    tracing::info!("attempt {attempts} of {:?} fails with {error}", R::API);
                }
            }
            self.network.back_off().await;
        }
    }

    /// Sends a heartbeat once. Returns `None` if the connection is lost.
    pub async fn heartbeat(
        &mut self,
        request: ConsumerGroupHeartbeatRequest,
    ) -> Option<ConsumerGroupHeartbeatResponse> {
        let shard = coordinator_of(&request.group_id);
        self.send(shard, &frame(1, request, &[])).await;
        self.receive(shard).await.map(|frame| response::<ConsumerGroupHeartbeatRequest>(1, &frame))
    }

    pub async fn create_topic(&mut self, name: &str, partitions: i32, configs: &[(&str, &str)]) {
        let configs = configs.iter().map(|(name, value)| CreatableTopicConfig {
            name: (*name).into(),
            value: Some((*value).into()),
        });
        let topic = CreatableTopic {
            name: name.into(),
            num_partitions: partitions,
            replication_factor: 1,
            assignments: Vec::new(),
            configs: configs.collect(),
        };
        let request = CreateTopicsRequest { topics: vec![topic], ..Default::default() };
        let is_too_early = |why: &String| why.contains("is being deleted");
        let error_of = |response: &CreateTopicsResponse| match response.topics[0].error_code {
            // A repeated deletion is answered before the first one has ended.
            _ if response.topics[0].error_message.as_ref().is_some_and(is_too_early) => {
                Code::UNKNOWN_TOPIC_OR_PARTITION
            }
            // An attempt before a crash has succeeded.
            code if code.0 == ErrorCode::TopicAlreadyExists.code() => Code::NONE,
            code => code,
        };
        self.call(0, 7, request, error_of).await.unwrap();
    }
}
