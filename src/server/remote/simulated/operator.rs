//! Runs `ringlog repair` and `ringlog dirs` on the simulated machine, where no server may run.

use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::Arc;

use futures_util::future::poll_immediate;
use tokio::runtime::Builder;
use tokio::task::yield_now;

use super::SimulatedBucket;
use super::machine::SimulatedHost;
use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::io::sim::{SimIo, World};
use crate::server::config::ServerConfig;
use crate::server::dirs::relocation::Relocation;
use crate::server::dirs::repair::Repair;
use crate::server::remote::repair::take_copies;
use crate::server::remote::restore::find_copies;
use crate::server::remote::store::{Store, StoreError};
use crate::types::Micros;

pub struct SimulatedOperator {
    pub world: World,
    /// The server's settings. The commands get its `--data-dir` and its `--remote`.
    pub server: ServerConfig,
    pub bucket: Option<SimulatedBucket>,
    pub accepts_loss: bool,
}

impl SimulatedOperator {
    /// Repairs a data directory, or `only` this partition in it. Returns true if it is to be
    /// repeated after a start.
    pub fn repair(&self, dir: &Path, only: Option<&str>) -> Result<bool, String> {
        self.with_fs(|fs| {
            let mut repair = Repair::survey(fs, dir, only)?;
            self.with_store(async |store| take_copies(store, &mut repair).await.map(drop))?;
            repair.losses(fs)?;
            let outcome = repair.apply(fs, self.accepts_loss)?;
            (outcome.refused == 0).then_some(outcome.awaits_replay).ok_or("a loss".into())
        })
    }

    pub fn move_partitions(&self, names: &[String], to: &Path) -> Result<(), String> {
        self.with_fs(|fs| {
            let dirs = &self.server.data_dirs;
            let relocation = Relocation::of_partitions(fs, dirs, names, to, &mut |_| Ok(None))?;
            relocation.apply(fs, self.accepts_loss, &mut |_| ()).map(drop)
        })
    }

    pub fn remove_dir(&self, dir: PathBuf) -> Result<(), String> {
        self.with_fs(|fs| {
            let dirs = &self.server.data_dirs;
            let mut relocation = Relocation::of_removal(fs, dirs, &[dir], &mut |_| Ok(None))?;
            if relocation.has_loss() {
                self.accepts_loss.then_some(()).ok_or("a loss")?;
                self.with_store(async |store| find_copies(store, &mut relocation, true).await)?;
            }
            relocation.apply(fs, self.accepts_loss, &mut |_| ()).map(drop)
        })
    }

    fn with_fs<T>(&self, work: impl FnOnce(&mut BlockingFs<'_, SimIo>) -> T) -> T {
        work(&mut BlockingFs::new(&mut self.world.engine(), Pool::new(4 << 20)))
    }

    fn with_store(
        &self,
        work: impl AsyncFnOnce(&Store) -> Result<(), StoreError>,
    ) -> Result<(), String> {
        let Some((bucket, config)) = self.bucket.clone().zip(self.server.remote()) else {
            return Ok(());
        };
        let store = Store::over(Arc::new(bucket), &config.location, Arc::default());
        let runtime = Builder::new_current_thread().build().expect("it needs no resources");
        let (host, mut work) = (SimulatedHost::new(&self.world), pin!(work(&store)));
        while !self.world.stopped() {
            host.wake_due();
            let step = async {
                yield_now().await;
                poll_immediate(&mut work).await
            };
            if let Some(done) = host.enter(|| runtime.block_on(step)) {
                return done.map_err(|error| error.to_string());
            }
            self.world.advance(Micros(200));
        }
        Err("the machine has stopped".into())
    }
}
