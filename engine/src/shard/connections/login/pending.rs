//! A shard's connections that have not logged in yet: their order, their timers, and their
//! passwords on the way to a login thread.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::dialogue::{LoginDialogue, LoginRefusal, LoginReply};
use crate::access::AccessRules;
use crate::access::sasl::{PasswordCheck, PasswordVerdict, Passwords};
use crate::io::op::Waker;
use crate::messages::login::{ListenerSecurity, LoginJobs, LoginMode, ShardSecurity};
use crate::shard::connections::connection::LoginId;
use crate::shard::event_loop::ids::ConnId;
use crate::shard::event_loop::label::Listener;
use crate::types::Micros;

/// The time from the accept to the end of the login, TLS handshake included.
pub(super) const LOGIN_TIMEOUT: Micros = Micros(10_000_000);
/// A failure is answered this long after its request, as in Kafka (KIP-306).
const FAILURE_DELAY: Micros = Micros(100_000);

pub(super) enum LoginStage {
    Reading,
    /// The password is being hashed, or waits for that.
    Hashing(LoginReply),
    /// The refusal waits for its delay.
    Delayed(LoginRefusal),
    /// The connection is closed once the refusal is sent.
    Refused,
}

pub(super) struct PendingLogin {
    pub conn: ConnId,
    pub mode: LoginMode,
    pub dialogue: LoginDialogue,
    pub stage: LoginStage,
    /// The arrival of the last frame.
    pub asked_at: Micros,
    pub deadline: Micros,
}

pub(in crate::shard::connections) struct PendingLogins {
    listeners: Vec<ListenerSecurity>,
    rules: Arc<AccessRules>,
    logins: BTreeMap<LoginId, PendingLogin>,
    next_id: u64,
    /// The logins in [`LoginStage::Delayed`], by the end of their delay.
    delayed: BTreeSet<(Micros, LoginId)>,
    passwords: Passwords,
    /// The checks for which the login thread's queue had no place yet.
    unsubmitted: BTreeMap<LoginId, PasswordCheck>,
    jobs: LoginJobs<(LoginId, PasswordVerdict)>,
}

impl PendingLogins {
    pub fn new(security: &ShardSecurity, waker: &Waker) -> PendingLogins {
        PendingLogins {
            listeners: security.listeners.clone(),
            rules: Arc::default(),
            logins: BTreeMap::new(),
            next_id: 0,
            delayed: BTreeSet::new(),
            passwords: Passwords::default(),
            unsubmitted: BTreeMap::new(),
            jobs: LoginJobs::new(security.passwords.clone(), waker.clone()),
        }
    }

    pub(super) fn rules(&self) -> Arc<AccessRules> {
        Arc::clone(&self.rules)
    }

    pub(super) fn set_rules(&mut self, rules: Arc<AccessRules>) {
        self.rules = rules;
    }

    /// Adds a new connection, unless its listener has neither TLS nor logins.
    pub(super) fn add(&mut self, conn: ConnId, listener: Listener, now: Micros) -> Option<LoginId> {
        let security = self.listeners[listener.index()];
        if security == ListenerSecurity::default() {
            return None;
        }
        let id = LoginId(self.next_id);
        self.next_id += 1;
        let login = PendingLogin {
            conn,
            mode: security.login,
            dialogue: LoginDialogue::new(listener),
            stage: LoginStage::Reading,
            asked_at: now,
            deadline: now.plus(LOGIN_TIMEOUT),
        };
        self.logins.insert(id, login);
        Some(id)
    }

    pub(super) fn len(&self) -> usize {
        self.logins.len()
    }

    pub(super) fn get(&mut self, id: LoginId) -> Option<&mut PendingLogin> {
        self.logins.get_mut(&id)
    }

    pub(super) fn oldest(&self) -> Option<&PendingLogin> {
        self.logins.values().next()
    }

    pub(super) fn remove(&mut self, id: LoginId) {
        if let Some(login) = self.logins.remove(&id) {
            self.delayed.remove(&(login.asked_at.plus(FAILURE_DELAY), id));
            self.unsubmitted.remove(&id);
        }
    }

    pub(super) fn next_deadline(&self) -> Micros {
        let delay = self.delayed.first().map_or(Micros::NEVER, |(at, _)| *at);
        self.oldest().map_or(Micros::NEVER, |login| login.deadline.min(delay))
    }

    /// Holds a refusal back. The delay counts from the request, so it hides the time of the check.
    pub(super) fn delay(&mut self, id: LoginId, refusal: LoginRefusal) {
        if let Some(login) = self.logins.get_mut(&id) {
            login.stage = LoginStage::Delayed(refusal);
            self.delayed.insert((login.asked_at.plus(FAILURE_DELAY), id));
        }
    }

    /// The next refusal whose delay has passed.
    pub(super) fn next_refusal(&mut self, now: Micros) -> Option<(ConnId, LoginRefusal)> {
        self.delayed.first().filter(|(at, _)| *at <= now)?;
        let login = self.logins.get_mut(&self.delayed.pop_first()?.1)?;
        match std::mem::replace(&mut login.stage, LoginStage::Refused) {
            LoginStage::Delayed(refusal) => Some((login.conn, refusal)),
            _ => unreachable!("only refusals are delayed"),
        }
    }

    /// Has a password hashed. Returns `reply` at once if the password is known to be good.
    pub(super) fn check(
        &mut self,
        id: LoginId,
        user: &str,
        password: &[u8],
        reply: LoginReply,
    ) -> Option<LoginReply> {
        let check = self.passwords.begin(&self.rules, user, password);
        if self.passwords.recalls(&self.rules, &check) {
            return Some(reply);
        }
        self.get(id)?.stage = LoginStage::Hashing(reply);
        self.unsubmitted.insert(id, check);
        self.submit();
        None
    }

    fn submit(&mut self) {
        while !self.jobs.is_full()
            && let Some((id, check)) = self.unsubmitted.pop_first()
        {
            // Without a login thread, which has ended only in a shutdown, the login times out.
            let _ = self.jobs.submit(move || (id, check.run()));
        }
    }

    /// The next password that the login thread has checked, for a connection that still exists.
    pub(super) fn next_checked(&mut self) -> Option<CheckedPassword> {
        loop {
            let (id, verdict) = self.jobs.next_result()?;
            self.submit();
            let user = verdict.user().to_owned();
            let is_good = self.passwords.conclude(&self.rules, verdict);
            let Some(login) = self.get(id) else { continue };
            let LoginStage::Hashing(reply) =
                std::mem::replace(&mut login.stage, LoginStage::Reading)
            else {
                unreachable!("only this verdict ends the stage");
            };
            return Some(CheckedPassword { conn: login.conn, user, is_good, reply });
        }
    }
}

pub(super) struct CheckedPassword {
    pub conn: ConnId,
    pub user: String,
    pub is_good: bool,
    pub reply: LoginReply,
}
