//! One group member and its pending requests. The state machine is in `mod.rs`.

use ringlog_kafka::Code;
use ringlog_kafka::messages::{JoinGroupRequestProtocol, JoinGroupResponse, SyncGroupResponse};
use ringlog_kafka::stored::StoredMember;

use crate::messages::Caller;
use crate::messages::groups_mailbox::{allocated, string_bytes, vec_bytes};
use crate::server::groups::round::{MonotonicMs, Round};

#[derive(Default)]
pub(super) struct Member {
    /// `subscription` stays empty here: it is the metadata of the selected protocol.
    pub stored: StoredMember,
    /// The member's assignment protocols, in order of preference.
    pub protocols: Vec<JoinGroupRequestProtocol>,
    /// The pending JoinGroup and SyncGroup requests.
    pub joining: Option<Caller>,
    pub syncing: Option<Caller>,
    /// The member has not sent SyncGroup in this generation.
    pub owes_sync: bool,
    pub last_heartbeat: MonotonicMs,
}

impl Member {
    pub fn metadata(&self, protocol: &str) -> Option<&Vec<u8>> {
        self.protocols.iter().find(|one| one.name == protocol).map(|one| &one.metadata)
    }

    /// Each name once, though a client may list one twice.
    pub fn protocol_names(&self) -> impl Iterator<Item = &str> {
        let is_first =
            |at: &usize| self.protocols[..*at].iter().all(|it| it.name != self.protocols[*at].name);
        (0..self.protocols.len()).filter(is_first).map(|at| self.protocols[at].name.as_str())
    }

    /// Version 0 of JoinGroup has only the session timeout.
    pub fn rebalance_timeout(&self) -> i32 {
        match self.stored.rebalance_timeout {
            ..=0 => self.stored.session_timeout,
            timeout => timeout,
        }
    }

    /// A member with a pending request sends no heartbeats, so its session does not expire.
    pub fn expires_at(&self) -> Option<MonotonicMs> {
        let waits = self.joining.is_some() || self.syncing.is_some();
        (!waits).then_some(self.last_heartbeat + i64::from(self.stored.session_timeout))
    }

    /// A commit extends the session, unless the member has been silent since the lease lapsed.
    /// librdkafka may then have given up its id, and still retries an old commit under it. Its
    /// rebalance would wait a whole session for that id.
    pub fn note_commit(&mut self, round: &Round<'_>) {
        if round.lapsed_at.is_none_or(|at| at <= self.last_heartbeat) {
            self.last_heartbeat = round.now;
        }
    }

    /// The member's heap size, including its id as a map key.
    pub fn bytes(&self) -> usize {
        let StoredMember { member_id, group_instance_id, client_id, client_host, .. } =
            &self.stored;
        let texts = [member_id, member_id, client_id, client_host].into_iter();
        let texts: usize = texts.chain(group_instance_id).map(string_bytes).sum();
        let protocols = vec_bytes(&self.protocols, |one| {
            string_bytes(&one.name) + allocated(one.metadata.capacity())
        });
        texts + protocols + allocated(self.stored.assignment.capacity())
    }

    pub fn refuse_waiting(&mut self, error_code: Code, round: &mut Round<'_>) {
        if let Some(caller) = self.joining.take() {
            round.respond(caller, join_refused(error_code, &self.stored.member_id));
        }
        self.refuse_sync(error_code, round);
    }

    pub fn refuse_sync(&mut self, error_code: Code, round: &mut Round<'_>) {
        if let Some(caller) = self.syncing.take() {
            self.last_heartbeat = round.now;
            round.respond(caller, SyncGroupResponse { error_code, ..Default::default() });
        }
    }
}

pub(crate) fn join_refused(error_code: Code, member: &str) -> JoinGroupResponse {
    let (protocol_name, member_id) = (Some(String::new()), member.to_owned());
    JoinGroupResponse { error_code, protocol_name, member_id, ..Default::default() }
}
