//! Authorization: what a connection may do under the ACLs.
//!
//! | File        | Purpose                                                       |
//! |-------------|---------------------------------------------------------------|
//! | `native.rs` | the right that each native request needs                      |
//! | `kafka.rs`  | the right that each Kafka request needs                       |
//! | `access.rs` | the error responses of requests about users and ACLs          |
//!
//! Both tables are exhaustive matches, so a new request does not compile without an entry. A
//! request is judged by the rules in force when its shard reads it, and takes its [`Rights`] along
//! to other threads. Only a fetch, which may wait for minutes, is judged again when it resumes.

pub mod access;
pub mod kafka;

pub(super) mod native;

use std::sync::Arc;

use super::event_loop::ids::ConnId;
use crate::access::{AccessRules, Identity};
use crate::metadata::rights::Rights;

/// The rights of a shard's connections.
#[derive(Default)]
pub(super) struct Guard {
    rules: Arc<AccessRules>,
    /// By connection slot. An entry is valid only for the identity that it was made for.
    by_slot: Vec<Rights>,
}

impl Guard {
    pub fn set_rules(&mut self, rules: Arc<AccessRules>) {
        self.rules = rules;
        self.forget_verdicts();
    }

    /// Call this when topics change, because verdicts are cached by handle.
    pub fn forget_verdicts(&mut self) {
        self.by_slot.clear();
    }

    /// `identity` is `None` for a connection that is closed or not logged in.
    #[inline]
    pub fn rights(&mut self, conn: ConnId, identity: Option<&Identity>) -> Rights {
        match identity {
            None => Rights::Nothing,
            Some(identity) if identity.is_unrestricted() => Rights::All,
            Some(identity) => self.limited(conn.slot as usize, identity),
        }
    }

    fn limited(&mut self, slot: usize, identity: &Identity) -> Rights {
        if self.by_slot.len() <= slot {
            self.by_slot.resize(slot + 1, Rights::Nothing);
        }
        let rights = &mut self.by_slot[slot];
        if !rights.belong_to(identity) {
            *rights = Rights::new(identity, &self.rules);
        }
        rights.clone()
    }
}
