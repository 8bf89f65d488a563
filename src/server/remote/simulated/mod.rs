//! The upload and download threads on the simulated machine, for tests that step all threads of a
//! server. Only their host (`machine`) and the object store (`bucket`) are replaced.

mod bucket;
mod machine;
mod operator;
mod standby;

use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::SyncSender;

use futures_util::FutureExt;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::oneshot;
use tokio::task::{JoinHandle, LocalSet, yield_now};

use super::RemoteMonitor;
use super::download::{self, remove_cache};
use super::store::Store;
use super::upload::{UploadParams, UploadThread};
use crate::io::sim::{SimIo, World};
use crate::messages::downloads::DownloadLink;
use crate::messages::upload::Inventory;
use crate::messages::{ShardBox, ToDispatcher};
use crate::server::control::Control;
use machine::SimulatedHost;

pub use bucket::SimulatedBucket;
pub use operator::SimulatedOperator;
pub use standby::SimulatedStandby;

pub struct SimulatedTiering {
    tasks: LocalSet,
    /// The lease has a thread of its own, which runs while the upload thread hangs.
    lease_tasks: Option<LocalSet>,
    do_uploads_hang: bool,
    runtime: Runtime,
    host: Rc<SimulatedHost>,
    link: DownloadLink,
    downloads: JoinHandle<()>,
    uploads: JoinHandle<Result<(), String>>,
    stop: Option<oneshot::Sender<Inventory>>,
}

impl SimulatedTiering {
    /// Starts both threads for a control thread that has `--remote`, before its shards serve.
    pub fn start(
        world: &World,
        bucket: &SimulatedBucket,
        control: &mut Control<SimIo>,
        to_control: SyncSender<ToDispatcher>,
        shards: Vec<ShardBox>,
    ) -> Result<SimulatedTiering, String> {
        let remote = control.config().remote().ok_or("the server has no --remote")?;
        let monitor = RemoteMonitor::new(&remote.location.url);
        control.set_remote_monitor(Some(monitor.clone()));
        let (config, first_dir) = (control.config(), control.first_dir());
        let counters = Arc::clone(monitor.counters());
        let location = remote.location.clone();
        let open = || Store::over(Arc::new(bucket.clone()), &location, Arc::clone(&counters));
        let store = open();
        let runtime = Builder::new_current_thread().build().map_err(|error| error.to_string())?;
        let (host, tasks) = (SimulatedHost::new(world), LocalSet::new());
        let (link, serving) =
            host.enter(|| download::prepare(config, &remote, first_dir, &[], &store));
        let (large_max, control) = (config.memory.large_uploads_max, to_control);
        let params = UploadParams {
            config: remote,
            first_dir,
            dirs: &config.data_dirs,
            // A wait for a permit would block the simulator's only thread.
            drives: &[],
            large_max,
            monitor,
            control,
            shards,
        };
        let (mut thread, stop) = host.enter(|| UploadThread::new(params, store))?;
        let (end_lease, ended) = oneshot::channel();
        let (lease, lease_tasks) = thread
            .take_lease_holder()
            .map(|holder| {
                let tasks = LocalSet::new();
                (tasks.spawn_local(holder.run(open(), ended)), tasks)
            })
            .unzip();
        let uploads = tasks.spawn_local(async {
            let drained = thread.run().await;
            drop(end_lease);
            if let Some(lease) = lease {
                lease.await.expect("the lease thread has panicked");
            }
            drained
        });
        let downloads = runtime.spawn(serving);
        Ok(SimulatedTiering {
            tasks,
            lease_tasks,
            do_uploads_hang: false,
            runtime,
            host,
            link,
            downloads,
            uploads,
            stop: Some(stop),
        })
    }

    /// The link for each shard.
    pub fn downloads(&self) -> DownloadLink {
        self.link.clone()
    }

    /// Polls the tasks that are awake.
    pub fn step(&mut self) {
        self.host.wake_due();
        for tasks in self.lease_tasks.iter().chain((!self.do_uploads_hang).then_some(&self.tasks)) {
            self.host.enter(|| tasks.block_on(&self.runtime, yield_now()));
        }
    }

    /// The upload thread stays in a system call from now on.
    pub fn hang_uploads(&mut self) {
        self.do_uploads_hang = true;
    }

    /// Begins the shutdown, after the shards have exited.
    pub fn stop(&mut self, control: &Control<SimIo>) {
        let Some(stop) = self.stop.take() else { return };
        self.downloads.abort();
        self.host.enter(|| remove_cache(&self.link.dir));
        if control.failure().is_none() {
            assert!(stop.send(control.inventory(0)).is_ok(), "the upload thread has panicked");
        }
    }

    pub fn has_ended(&self) -> bool {
        self.uploads.is_finished()
    }

    /// Returns the result of the upload thread, which must have ended.
    pub fn finish(mut self) -> Result<(), String> {
        let ended = (&mut self.uploads).now_or_never().expect("the upload thread has ended");
        ended.expect("the upload thread has panicked")
    }
}
