//! The lease of a server with `--standby-after`: a small object that its holder keeps rewriting.
//!
//! The fence keeps remote acks safe, whatever the clocks do. The lease decides *when* a standby
//! fences, and stops an owner's other acks before that.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::document::Document;
use super::key::UploadId;

pub const LEASE_KEY: &str = "lease";
/// No valid flags give a longer lease, and adding this to a time cannot overflow.
const DURATION_MS_MAX: u64 = 1 << 42;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Lease {
    /// Each write has a new id, and so a new ETag.
    pub id: UploadId,
    /// The leader epoch of the root that the writer owns, or is about to replace.
    pub leader_epoch: i32,
    /// The holder stops this long after it has sent the write, unless a later one succeeds.
    pub duration_ms: u64,
    pub state: LeaseState,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LeaseState {
    Serving,
    /// The owner serves what it can, and asks a standby to replace it.
    Unfit,
    /// The owner acks nothing any more, but may still be uploading.
    #[default]
    Released,
    /// A successor is taking over, and the owner must not renew.
    Taking,
}

impl Lease {
    pub fn new(state: LeaseState, leader_epoch: i32, duration: Duration) -> Lease {
        let duration_ms = duration.as_micros().div_ceil(1000).min(DURATION_MS_MAX.into()) as u64;
        Lease { id: UploadId::random(), leader_epoch, duration_ms, state }
    }

    pub fn duration(&self) -> Duration {
        Duration::from_millis(self.duration_ms)
    }

    /// Returns true if this is a successor's lease, for the owner of a root with that epoch.
    pub fn excludes(&self, leader_epoch: i32) -> bool {
        self.leader_epoch > leader_epoch
            || self.leader_epoch == leader_epoch && self.state == LeaseState::Taking
    }
}

impl Document for Lease {
    const KIND: &'static str = "lease";

    fn validate(&self) -> Result<(), String> {
        if self.duration_ms > DURATION_MS_MAX { Err("it lasts too long".into()) } else { Ok(()) }
    }
}
