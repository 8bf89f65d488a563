//! Logins on a simulated shard, which has neither a control thread nor a login thread.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};

use crate::access::{AccessRules, ScramHash, ScramVerifier};
use crate::messages::ToShard;
use crate::messages::login::{ListenerSecurity, LoginJob, LoginMode, LoginQueue, ShardSecurity};

/// Stands in for a shard's login thread.
pub struct SimulatedLoginThread(Receiver<LoginJob>);

impl SimulatedLoginThread {
    /// Also returns the setting that makes both listeners of a shard require a login, and the
    /// message with the only user. It has no ACLs. Its verifiers have its name as their salt, and
    /// one iteration.
    pub fn start(user: &str, password: &[u8]) -> (SimulatedLoginThread, ShardSecurity, ToShard) {
        let (jobs, received) = channel();
        let queue = LoginQueue { jobs, thread: std::thread::current() };
        let required = ListenerSecurity { has_tls: false, login: LoginMode::Required };
        let security = ShardSecurity {
            listeners: vec![required; 2],
            tls: None,
            handshakes: queue.clone(),
            passwords: queue,
        };
        let verifier = |hash| (hash, ScramVerifier::derive(hash, password, user.as_bytes(), 1));
        let mut data = AccessRules::default().data().clone();
        data.users.insert(user.into(), ScramHash::ALL.map(verifier).into());
        let users = ToShard::Access(Arc::new(AccessRules::new(data, 1)));
        (SimulatedLoginThread(received), security, users)
    }

    /// Hashes the passwords that the shard has submitted.
    pub fn step(&self) {
        self.0.try_iter().for_each(|job| job());
    }
}
