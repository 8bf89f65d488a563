//! Public names of released versions, as hidden aliases of the current ones.
//!
//! A module with renamed or moved items re-exports its section of this file:
//! `#[doc(hidden)] pub use crate::compat::server_config::*;`. Nothing else imports from here.

pub mod server {
    pub use crate::server::RunningServer as Running;

    pub mod homes {
        pub use crate::server::dirs::{DataDirs as Homes, Dir};
    }

    pub mod measured {
        pub use crate::io::probe::ProbeResults as Figures;
        pub use crate::server::tuning::calibration::FILE_NAME;

        /// [`known`] never returns one, because nothing is left to measure in the background.
        pub struct Trials(Measuring);
        pub struct Measuring(());

        impl Trials {
            pub fn start(
                self,
                _: std::sync::mpsc::SyncSender<crate::shard::mailbox::FromShard>,
            ) -> Measuring {
                self.0
            }
        }

        pub fn known<I: crate::io::Io>(
            b: &mut crate::io::blocking::Blocking<'_, I>,
            config: &crate::server::config::ServerConfig,
            engine: crate::io::engine::EngineKind,
            dir: (&std::path::Path, Option<&crate::io::probe::DirFacts>),
        ) -> (Figures, Option<Trials>) {
            (crate::server::tuning::calibration::load(b, config, engine, dir.0, dir.1), None)
        }
    }

    pub mod storage {
        pub use crate::server::config::{FlushMethodFlag, IoFlag, PreallocFlag, Storage};
    }
}

pub mod server_config {
    pub use crate::server::config::ServerConfig as Config;
}

pub mod server_control {
    pub use crate::server::context::Requester as Asker;
    pub use crate::server::error::path_error as fault;
}

pub mod server_topics {
    pub use crate::server::topics::StoredTopic as Topic;
}

impl crate::server::dirs::DataDirs {
    #[doc(hidden)]
    pub fn home(&self, at: usize) -> Option<&crate::server::dirs::LoadedDir> {
        self.loaded(at)
    }

    #[doc(hidden)]
    pub fn try_out<I: crate::io::Io>(
        &mut self,
        b: &mut crate::io::blocking::Blocking<'_, I>,
        at: usize,
    ) -> Result<(), crate::log::datadir::DataDirError> {
        self.test_write(b, at)
    }
}

pub mod tools {
    pub use crate::tools::explore::{
        CutSummary as CutAside, PartitionSummary as Picture, SegmentSummary as Segment,
        SnapshotSummary as Snapshot,
    };
    pub use crate::tools::findings::{FindingKind as Kind, Reporter as Watch};
    pub use crate::tools::index_check::IndexChecker as Beside;
    pub use crate::tools::index_file::IndexEntry as Entry;
    pub use crate::tools::lookup::{LookupTrace as Lookup, TracedStep as Step};
    pub use crate::tools::partition::{CheckpointedState as Around, ListedCut as Cut};
    pub use crate::tools::rebuild::RebuildOptions as Options;
    pub use crate::tools::source::{FileWindow as Window, ReadAt as Source};
    pub use crate::tools::walk::{InvalidRange as Bad, ScannedBatch as Batch};
}
