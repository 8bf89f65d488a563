//! A whole server on the simulated machine, which the targets ask in Kafka's protocol.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::path::Path;
use std::rc::Rc;
use std::sync::mpsc::{Receiver, sync_channel};

use ringlog::internals::simulation::seed_ids;
use ringlog::server::config::{Flags, ServerConfig};
use ringlog::server::control::{Control, ControlError, SimulatedCoordinator};
use ringlog::server::dirs::DataDirs;
use ringlog_engine::format::identity::render_partition_metadata;
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::{SimIo, World};
use ringlog_engine::log::METADATA_NAME;
use ringlog_engine::messages::ToDispatcher;
use ringlog_engine::shard::simulated::{ShardBuilder, SimulatedShard};
use ringlog_kafka::ApiRequest;
use ringlog_wire::types::Micros;
use uuid::Uuid;

use super::kafka_frames::{frame, response};
use super::shard::{DATA_DIR, Wire};

/// The control thread and one shard.
struct Threads {
    world: World,
    control: Control<SimIo>,
    for_control: Receiver<ToDispatcher>,
    shard: SimulatedShard,
}

impl Threads {
    fn step(&mut self) {
        self.shard.run_iteration().expect("the simulated engine works");
        if let Ok(first) = self.for_control.try_recv() {
            self.control.handle_all(first, self.for_control.try_iter());
        }
        self.world.advance(Micros(1000));
    }
}

pub struct Server {
    threads: Rc<RefCell<Threads>>,
    coordinator: SimulatedCoordinator,
    address: SocketAddr,
}

impl Server {
    /// Starts a process on the files of a simulated machine.
    pub fn start(world: &World) -> Result<Server, ControlError> {
        seed_ids(world.ops());
        let mut io = world.engine();
        let mut files = BlockingFs::new(&mut io, Pool::new(16 << 20));
        let (dirs, topics) = DataDirs::open(&mut files, &[DATA_DIR.into()], &mut |_| Ok(None))?;
        let (to_control, for_control) = sync_channel(1024);
        let mut builder = ShardBuilder::new(world, ShardBuilder::config(), to_control.clone());
        let address = builder.listen_for_kafka(1);
        let (mailbox, shard) = (builder.mailbox.clone(), builder.build());
        let flags = Flags { data_dir: Some(vec![DATA_DIR.into()]), ..Flags::default() };
        let config = ServerConfig::resolve(flags, &[0]).expect("the defaults");
        let control = Control::new(io, config, dirs, topics, vec![mailbox])?;
        let threads = Threads { world: world.clone(), control, for_control, shard };
        let threads = Rc::new(RefCell::new(threads));
        let others = Rc::clone(&threads);
        let run_others = Box::new(move || {
            others.borrow_mut().step();
            true
        });
        let coordinator =
            threads.borrow_mut().control.simulated_coordinator(to_control, world, run_others);
        threads.borrow_mut().control.open_all();
        Ok(Server { threads, coordinator, address })
    }

    /// Sends a request on a new connection. Returns `None` if that is closed, or after `wait_ms`.
    pub fn call(&mut self, frame: &[u8], wait_ms: u32) -> (Option<Vec<u8>>, Wire) {
        let mut wire = Wire::new(self.threads.borrow().world.connect(self.address));
        wire.raw(frame);
        for _ in 0..wait_ms {
            self.threads.borrow_mut().step();
            self.coordinator.step();
            let response = wire.poll_frame();
            if response.is_some() || wire.socket.at_end() {
                return (response, wire);
            }
        }
        (None, wire)
    }

    pub fn ask<R: ApiRequest>(&mut self, version: i16, request: R) -> R::Response {
        let (answer, _) = self.call(&frame(version, request, &[]), 5000);
        response::<R>(version, &answer.expect("a response"))
    }
}

/// Creates the directory of a partition, with `batches` in its first segment.
pub fn plant_log(world: &World, dir: &Path, topic_id: Uuid, batches: &[u8]) {
    world.make_dir_durably(dir);
    world.write_file_durably(dir.join(METADATA_NAME), render_partition_metadata(topic_id));
    world.write_file_durably(dir.join(file_name(0, FileKind::Log)), batches);
}
