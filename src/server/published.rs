//! The topics and the health of the server, which the control thread publishes for the dispatcher.
//! A change is published before any shard acts on it. Nobody holds the lock during disk work.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::dirs::DataDirs;
use crate::access::SharedRules;
use crate::clock::ExpiryClock;
use crate::format::remote::NodeState;
use crate::messages::upload::{Inventory, InventoryTopic};
use crate::metadata::catalogue::Catalogue;

#[derive(Clone)]
pub(super) struct Published(Arc<Mutex<PublishedState>>);

#[derive(Default)]
struct PublishedState {
    is_serving: bool,
    cluster_id: String,
    node: NodeState,
    shard_count: u16,
    /// The data directories, and whether each is online.
    dirs: Vec<(PathBuf, bool)>,
    catalogue: Arc<Catalogue>,
    /// This grows with every new catalogue.
    revision: u64,
    /// Empty without `--remote`.
    inventory: Arc<Vec<Arc<InventoryTopic>>>,
    rules: SharedRules,
    clock: ExpiryClock,
}

impl Published {
    pub fn new(dirs: &DataDirs, shard_count: u16, clock: ExpiryClock) -> Published {
        Published(Arc::new(Mutex::new(PublishedState {
            cluster_id: dirs.cluster_id().to_owned(),
            node: NodeState { id: dirs.node_id(), generation: 0 },
            shard_count,
            clock,
            dirs: dirs.dirs().iter().map(|dir| (dir.path.clone(), true)).collect(),
            ..PublishedState::default()
        })))
    }

    fn lock(&self) -> MutexGuard<'_, PublishedState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn set_health(&self, is_serving: bool, dirs: &DataDirs) {
        let mut state = self.lock();
        state.is_serving = is_serving;
        for ((_, is_online), dir) in state.dirs.iter_mut().zip(dirs.dirs()) {
            *is_online = dir.failure().is_none();
        }
    }

    pub fn set_rules(&self, rules: SharedRules) {
        self.lock().rules = rules;
    }

    /// `generation` is that of new partitions' handles.
    pub fn set_topics(
        &self,
        catalogue: Arc<Catalogue>,
        generation: u32,
        inventory: Vec<Arc<InventoryTopic>>,
    ) {
        let mut state = self.lock();
        (state.catalogue, state.inventory) = (catalogue, Arc::new(inventory));
        state.node.generation = generation;
        state.revision += 1;
    }

    pub fn is_serving(&self) -> bool {
        self.lock().is_serving
    }

    pub fn dirs(&self) -> Vec<(PathBuf, bool)> {
        self.lock().dirs.clone()
    }

    pub fn catalogue(&self) -> Arc<Catalogue> {
        Arc::clone(&self.lock().catalogue)
    }

    pub fn inventory_topics(&self) -> Arc<Vec<Arc<InventoryTopic>>> {
        Arc::clone(&self.lock().inventory)
    }

    /// Describes the server to the upload thread, which has the revision `known` of the topics.
    pub fn inventory(&self, known: u64, next_producer_id: i64) -> Inventory {
        let state = self.lock();
        let (cluster_id, node, revision) = (state.cluster_id.clone(), state.node, state.revision);
        let (access_generation, shard_count) =
            (state.rules.current().generation(), state.shard_count);
        let topics = (revision != known).then(|| Arc::clone(&state.inventory));
        let clock = state.clock.clone();
        drop(state);
        let topics = topics.map(|all| all.iter().map(|topic| (**topic).clone()).collect());
        Inventory {
            cluster_id,
            node,
            shard_count,
            next_producer_id,
            clock,
            revision,
            access_generation,
            topics,
        }
    }
}
