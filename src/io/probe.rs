//! Probes the kernel and data directories, for `ringlog probe` and the server's start-up.
//!
//! [`Features`] describes the kernel, [`dir`] a data directory. [`paths`] lists how each operation
//! runs, [`sending`] benchmarks the send paths, and [`render`] prints the report.

pub mod dir;
pub mod figures;
// The server does not use these two benchmarks. They stay because version 0.2.0 exported them.
#[doc(hidden)]
pub mod flush;
#[doc(hidden)]
pub mod growing;
pub mod journal;
mod mounts;
pub mod paths;
pub mod render;
pub mod sending;

use std::path::Path;

use io_uring::opcode;
use serde::Serialize;

use super::affinity;
use super::engine::{self, Chosen, EngineKind};
use super::kernel::{self, Gate, Limit, Version};
use super::op::Errno;
use super::ring::Ring;
use super::sending::Rates;
use super::setup::{ENTRIES_MIN, KERNEL_MIN, Size};

pub use dir::DirFacts;
pub use figures::Figures;
pub use paths::OpPath;

const PROBE_FILES: u32 = 16;

/// The features of the kernel, and the limits of this process.
#[derive(Clone, Debug, Serialize)]
pub struct Features {
    /// The kernel's full release string.
    pub kernel: String,
    pub version: Version,
    pub io_uring: UringFacts,
    pub memlock_bytes: Limit,
    pub open_files: Limit,
    /// Cores this process may run on.
    pub cores: Vec<usize>,
}

/// Everything that `ringlog probe` reports, as text ([`render::render`]) or as JSON.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    pub features: Features,
    /// The engine that `--engine auto` chooses here.
    pub engine: Chosen,
    pub dir: Option<DirFacts>,
    /// The mechanism of each operation. Empty without a directory.
    pub paths: Vec<OpPath>,
    /// The throughput of each send path. `None` without a directory or if the benchmark failed.
    pub sending: Option<Rates>,
}

impl Report {
    /// Probes the kernel and, if given, a directory. Fails only if that cannot be examined.
    pub fn probe(dir: Option<&Path>) -> Result<Report, Errno> {
        let features = Features::probe();
        let engine = engine::choose(EngineKind::Auto, &features).expect("auto always has one");
        let dir = dir.map(DirFacts::probe).transpose()?;
        let paths = dir.as_ref().map(|dir| paths::table(engine.kind, &features, dir));
        let sending = dir.as_ref().and_then(|dir| sending::measure(engine.kind, &dir.path).ok());
        Ok(Report { features, engine, dir, paths: paths.unwrap_or_default(), sending })
    }
}

#[derive(Clone, Debug, Serialize)]
pub struct UringFacts {
    /// The reason why io_uring is unavailable, with a remedy. `None` if it works.
    pub refused: Option<String>,
    /// The sysctl kernel.io_uring_disabled. `None` if the kernel does not have it.
    pub sysctl: Option<u32>,
    /// True if a seccomp filter applies to this process.
    pub seccomp: bool,
    /// The io_uring_setup flags that the kernel accepted.
    pub flags: Vec<&'static str>,
    pub fixed_files: bool,
    pub registered_ring: bool,
    /// The opcodes that ringlog uses and the kernel supports.
    pub opcodes: Vec<&'static str>,
    pub opcodes_missing: Vec<&'static str>,
}

/// The opcodes that the io_uring engine and the benchmarks use.
const OPCODES: [(&str, u8); 24] = [
    ("ACCEPT", opcode::Accept::CODE),
    ("RECV", opcode::Recv::CODE),
    ("SEND", opcode::Send::CODE),
    ("SENDMSG", opcode::SendMsg::CODE),
    ("POLL_ADD", opcode::PollAdd::CODE),
    ("OPENAT", opcode::OpenAt::CODE),
    ("CLOSE", opcode::Close::CODE),
    ("READ", opcode::Read::CODE),
    ("WRITE", opcode::Write::CODE),
    ("WRITEV", opcode::Writev::CODE),
    ("READ_FIXED", opcode::ReadFixed::CODE),
    ("WRITE_FIXED", opcode::WriteFixed::CODE),
    ("FSYNC", opcode::Fsync::CODE),
    ("SYNC_FILE_RANGE", opcode::SyncFileRange::CODE),
    ("FALLOCATE", opcode::Fallocate::CODE),
    ("FADVISE", opcode::Fadvise::CODE),
    ("FTRUNCATE", opcode::Ftruncate::CODE),
    ("STATX", opcode::Statx::CODE),
    ("RENAMEAT", opcode::RenameAt::CODE),
    ("UNLINKAT", opcode::UnlinkAt::CODE),
    ("MKDIRAT", opcode::MkDirAt::CODE),
    ("ASYNC_CANCEL", opcode::AsyncCancel::CODE),
    ("SPLICE", opcode::Splice::CODE),
    ("SEND_ZC", opcode::SendZc::CODE),
];

impl Features {
    /// Probes the kernel by creating a small ring.
    pub fn probe() -> Features {
        let kernel = kernel::release();
        Features {
            version: kernel::running(),
            kernel,
            io_uring: UringFacts::probe(),
            memlock_bytes: kernel::memlock(),
            open_files: kernel::nofile(),
            cores: affinity::allowed_cores().unwrap_or_default(),
        }
    }

    pub fn has_uring(&self) -> bool {
        self.io_uring.refused.is_none()
    }

    pub fn has_opcode(&self, name: &str) -> bool {
        self.io_uring.opcodes.contains(&name)
    }

    /// True if the kernel is too old for ringlog to try io_uring.
    pub fn is_too_old(&self) -> bool {
        self.version < KERNEL_MIN
    }
}

impl UringFacts {
    fn probe() -> UringFacts {
        let gate = Gate::read();
        let mut facts = UringFacts {
            refused: None,
            sysctl: gate.sysctl,
            seccomp: gate.seccomp,
            flags: Vec::new(),
            fixed_files: false,
            registered_ring: false,
            opcodes: Vec::new(),
            opcodes_missing: Vec::new(),
        };
        // Zeros keep the kernel's default io-wq limits.
        let ring = match Ring::new(Size::of(ENTRIES_MIN), PROBE_FILES, [0, 0]) {
            Ok(ring) => ring,
            Err(error) => {
                facts.refused = Some(error.to_string());
                return facts;
            }
        };
        facts.flags = ring.flags().names();
        facts.fixed_files = ring.fixed_files() > 0;
        facts.registered_ring = ring.is_registered();
        for (name, code) in OPCODES {
            if ring.supports(code) {
                facts.opcodes.push(name);
            } else {
                facts.opcodes_missing.push(name);
            }
        }
        facts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kernel_answers_and_the_facts_agree() {
        let features = Features::probe();
        assert!(features.version > Version::new(3, 0), "{}", features.kernel);
        assert!(!features.cores.is_empty());
        let facts = &features.io_uring;
        assert_eq!(features.has_uring(), !facts.opcodes.is_empty());
        assert!(!features.has_uring() || features.has_opcode("READ"));
        assert!(!features.has_uring() || !features.is_too_old());
        let json = serde_json::to_value(&features).unwrap();
        assert_eq!(json["io_uring"]["fixed_files"], facts.fixed_files);
    }
}
