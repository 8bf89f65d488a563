//! Probes the kernel's io_uring features and this process's limits.

use io_uring::opcode;
use serde::Serialize;

use crate::io::host::kernel::{self, Rlimit, UringRestrictions, Version};
use crate::io::process::affinity;
use crate::io::uring::ring::Ring;
use crate::io::uring::setup::{ENTRIES_MIN, RingSize};

const PROBE_FILES: u32 = 16;

/// The features of the kernel, and the limits of this process.
#[derive(Clone, Debug, Serialize)]
pub struct Features {
    /// The kernel's full release string.
    pub kernel: String,
    pub version: Version,
    pub io_uring: UringFacts,
    pub memlock_bytes: Rlimit,
    pub open_files: Rlimit,
    /// Cores this process may run on.
    pub cores: Vec<usize>,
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
}

impl UringFacts {
    fn probe() -> UringFacts {
        let gate = UringRestrictions::read();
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
        let ring = match Ring::new(RingSize::of(ENTRIES_MIN), PROBE_FILES, [0, 0]) {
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
    use crate::io::uring::setup::KERNEL_MIN;

    #[test]
    fn the_kernel_answers_and_the_facts_agree() {
        let features = Features::probe();
        assert!(features.version > Version::new(3, 0), "{}", features.kernel);
        assert!(!features.cores.is_empty());
        let facts = &features.io_uring;
        assert_eq!(features.has_uring(), !facts.opcodes.is_empty());
        assert!(!features.has_uring() || features.has_opcode("READ"));
        assert!(!features.has_uring() || features.version >= KERNEL_MIN);
        let json = serde_json::to_value(&features).unwrap();
        assert_eq!(json["io_uring"]["fixed_files"], facts.fixed_files);
    }
}
