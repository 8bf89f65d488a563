//! Logins on a simulated shard, which has neither a control thread nor a login thread.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};

use crate::access::{AccessRules, ScramHash, ScramVerifier};
use crate::io::Io;
use crate::shard::Shard;
use crate::shard::mailbox::{ShardBox, ToShard};
use crate::shard::security::{ListenerSecurity, LoginJob, LoginMode, LoginQueue, ShardSecurity};

/// Stands in for a shard's login thread.
pub struct SimulatedLoginThread(Receiver<LoginJob>);

impl SimulatedLoginThread {
    /// Makes both listeners of a shard require a login. The only user has no ACLs. Its verifiers
    /// have its name as their salt, and one iteration.
    pub fn start<I: Io>(
        shard: &mut Shard<I>,
        mailbox: &ShardBox,
        user: &str,
        password: &[u8],
    ) -> SimulatedLoginThread {
        let (jobs, received) = channel();
        let queue = LoginQueue { jobs, thread: std::thread::current() };
        let required = ListenerSecurity { has_tls: false, login: LoginMode::Required };
        shard.secure(&ShardSecurity {
            native: required,
            kafka: required,
            tls: None,
            handshakes: queue.clone(),
            passwords: queue,
        });
        let verifier = |hash| (hash, ScramVerifier::derive(hash, password, user.as_bytes(), 1));
        let mut data = AccessRules::default().data().clone();
        data.users.insert(user.into(), ScramHash::ALL.map(verifier).into());
        mailbox.send(ToShard::Access(Arc::new(AccessRules::new(data, 1))));
        SimulatedLoginThread(received)
    }

    /// Hashes the passwords that the shard has submitted.
    pub fn step(&self) {
        self.0.try_iter().for_each(|job| job());
    }
}
