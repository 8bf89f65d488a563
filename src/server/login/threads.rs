//! The login threads, which run the shards' TLS handshakes and password hashes at low priority.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, channel};
use std::thread::JoinHandle;

use super::Certificates;
use crate::io::process::affinity;
use crate::messages::login::{LoginJob, LoginQueue, ShardSecurity};
use crate::server::config::ServerConfig;
use crate::server::error::RunError;

const SHARDS_PER_THREAD: usize = 4;
/// Handshakes go first, but a flood of them must not starve the passwords.
const HANDSHAKES_PER_PASSWORD: usize = 8;

/// Dropping this stops the threads. There are none without TLS and logins.
#[derive(Default)]
pub(crate) struct LoginThreads {
    threads: Vec<(JoinHandle<()>, ShardSecurity)>,
    is_stopping: Arc<AtomicBool>,
}

impl LoginThreads {
    pub fn start(
        config: &ServerConfig,
        certificates: Option<&Certificates>,
    ) -> Result<LoginThreads, RunError> {
        let (mut all, security) = (LoginThreads::default(), &config.security);
        let shards = if security.is_on() { usize::from(config.shards) } else { 0 };
        for number in 0..shards.div_ceil(SHARDS_PER_THREAD) {
            let ((to_handshakes, handshakes), (to_passwords, passwords)) = (channel(), channel());
            let is_stopping = Arc::clone(&all.is_stopping);
            let handle = std::thread::Builder::new()
                .name(format!("login-{number}"))
                .spawn(move || work(&handshakes, &passwords, &is_stopping))
                .map_err(|e| RunError::Failed(format!("starting a login thread: {e}")))?;
            let queue = |jobs| LoginQueue { jobs, thread: handle.thread().clone() };
            let link = ShardSecurity {
                listeners: config.shard_listeners().map(|(it, _)| security.of(it)).collect(),
                tls: certificates.map(Certificates::for_shards),
                handshakes: queue(to_handshakes),
                passwords: queue(to_passwords),
            };
            all.threads.push((handle, link));
        }
        Ok(all)
    }

    pub fn link(&self, shard: usize) -> Option<ShardSecurity> {
        self.threads.get(shard / SHARDS_PER_THREAD).map(|(_, link)| link.clone())
    }
}

impl Drop for LoginThreads {
    fn drop(&mut self) {
        self.is_stopping.store(true, Ordering::Release);
        for (handle, _) in self.threads.drain(..) {
            handle.thread().unpark();
            let _ = handle.join(); // a panic was printed when it happened
        }
    }
}

fn work(handshakes: &Receiver<LoginJob>, passwords: &Receiver<LoginJob>, is_stopping: &AtomicBool) {
    affinity::lower_priority();
    while !is_stopping.load(Ordering::Acquire) {
        let first = handshakes.try_iter().take(HANDSHAKES_PER_PASSWORD);
        let mut is_idle = true;
        for job in first.chain(passwords.try_iter().take(1)) {
            job();
            is_idle = false;
        }
        if is_idle {
            std::thread::park();
        }
    }
}
