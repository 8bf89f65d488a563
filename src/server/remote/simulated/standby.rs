//! A standby on a simulated machine of its own.

use std::rc::Rc;
use std::sync::Arc;

use futures_util::FutureExt;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc::channel;
use tokio::task::{JoinHandle, LocalSet, yield_now};

use super::SimulatedBucket;
use super::machine::SimulatedHost;
use crate::access::SharedRules;
use crate::io::sim::World;
use crate::server::config::ServerConfig;
use crate::server::remote::RemoteMonitor;
use crate::server::remote::standby::Standby;
use crate::server::remote::store::Store;

pub struct SimulatedStandby {
    tasks: LocalSet,
    runtime: Runtime,
    host: Rc<SimulatedHost>,
    task: JoinHandle<Result<(), String>>,
}

impl SimulatedStandby {
    /// The settings must have `--remote`, and the first data directory must exist.
    pub fn start(
        world: &World,
        bucket: &SimulatedBucket,
        server: &ServerConfig,
    ) -> SimulatedStandby {
        let (config, dirs) = (server.remote().expect("it has --remote"), server.data_dirs.clone());
        let store = Store::over(Arc::new(bucket.clone()), &config.location, Arc::default());
        let store = store.for_role(config.standby_after);
        let (monitor, rules) = (RemoteMonitor::new(store.url()), SharedRules::default());
        let topic_defaults = server.resolve_topic_defaults().expect("they were checked");
        let standby = Standby { store, config, dirs, monitor, rules, login: None, topic_defaults };
        let tasks = LocalSet::new();
        let task = tasks.spawn_local(async move {
            let (_keeps_open, promotions) = channel(1);
            standby.run(promotions).await
        });
        let runtime = Builder::new_current_thread().build().expect("it needs no resources");
        SimulatedStandby { tasks, runtime, host: SimulatedHost::new(world), task }
    }

    /// Polls the tasks that are awake. Returns a result when the standby has taken over or failed.
    pub fn step(&mut self) -> Option<Result<(), String>> {
        self.host.wake_due();
        self.host.enter(|| self.tasks.block_on(&self.runtime, yield_now()));
        (&mut self.task).now_or_never().map(|ended| ended.expect("the standby has panicked"))
    }
}
