//! A shard's settings for TLS and logins: its listeners' rules, and its link to a login thread.
//! Handshakes and password hashing take milliseconds, so they never run on a shard.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::Thread;

use tokio::sync::watch;

use crate::io::op::Waker;

/// Most jobs of one kind that a shard has at its login thread.
const JOBS_MAX: usize = 256;

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum LoginMode {
    /// Every client has all rights.
    #[default]
    Off,
    /// ACLs apply, and a client that does not log in is anonymous.
    Optional,
    Required,
}

/// The protection of one listener. The default is none.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ListenerSecurity {
    pub has_tls: bool,
    pub login: LoginMode,
}

/// The settings of a shard on a server with TLS or logins.
#[derive(Clone, Debug)]
pub(crate) struct ShardSecurity {
    pub native: ListenerSecurity,
    pub kafka: ListenerSecurity,
    pub tls: Option<CurrentTls>,
    pub handshakes: LoginQueue,
    pub passwords: LoginQueue,
}

/// The TLS configuration for new connections, which changes when its files do.
pub(crate) type CurrentTls = watch::Receiver<Arc<rustls::ServerConfig>>;

/// The common name in the client's certificate, after the handshake has verified it. A certificate
/// with several common names has none.
pub(crate) fn certificate_name(session: &rustls::ServerConnection) -> Option<String> {
    let der = session.peer_certificates().filter(|_| !session.is_handshaking())?.first()?;
    let (_, certificate) = x509_parser::parse_x509_certificate(der).ok()?;
    let mut names = certificate.subject().iter_common_name();
    let name = names.next()?.as_str().ok()?;
    (names.next().is_none() && !name.is_empty()).then(|| name.to_owned())
}

pub(crate) type LoginJob = Box<dyn FnOnce() + Send>;

/// The sending end of one of a login thread's queues. [`LoginJobs`] bounds its length.
#[derive(Clone, Debug)]
pub(crate) struct LoginQueue {
    pub jobs: Sender<LoginJob>,
    pub thread: Thread,
}

/// A shard's jobs of one kind, each with a result of type `T`.
#[derive(Debug)]
pub(super) struct LoginJobs<T> {
    queue: LoginQueue,
    waker: Waker,
    results: (Sender<T>, Receiver<T>),
    in_flight: usize,
}

impl<T: Send + 'static> LoginJobs<T> {
    /// `waker` wakes the shard when a result is ready.
    pub fn new(queue: LoginQueue, waker: Waker) -> LoginJobs<T> {
        LoginJobs { queue, waker, results: channel(), in_flight: 0 }
    }

    pub fn is_full(&self) -> bool {
        self.in_flight >= JOBS_MAX
    }

    /// Queues `work` for the login thread. Returns false, and drops it, if the queue is full.
    #[must_use]
    pub fn submit(&mut self, work: impl FnOnce() -> T + Send + 'static) -> bool {
        let (results, waker) = (self.results.0.clone(), self.waker.clone());
        let job = move || {
            // This fails only if the shard has exited.
            let _ = results.send(work());
            waker.wake();
        };
        if self.is_full() || self.queue.jobs.send(Box::new(job)).is_err() {
            return false;
        }
        self.in_flight += 1;
        self.queue.thread.unpark();
        true
    }

    #[inline]
    pub fn next_result(&mut self) -> Option<T> {
        if self.in_flight == 0 {
            return None;
        }
        self.results.1.try_recv().ok().inspect(|_| self.in_flight -= 1)
    }
}
