//! The points at which a fetch calls its Kafka fetch session (`kafka/session.rs`). All of them do
//! nothing for a native fetch.

use super::Fetches;
use super::request::Fetch;
use super::tasks::Task;
use crate::io::Io;
use crate::shard::refs::ShardRefs;
use crate::shard::response::Response;

impl Fetches {
    /// Gives a fetch its session, or its parts if it has none. Returns the response to an error.
    pub(super) fn open_session<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        fetch: &mut Fetch,
    ) -> Option<Response> {
        let kafka = fetch.envelope.kafka_mut()?;
        let parts = kafka.begin(refs, &mut self.sessions, fetch.id, &fetch.rights);
        if let Some((old_id, error)) = self.sessions.take_superseded()
            && let Some(Task::Fetch(old)) = self.tasks.get(old_id)
            && let Some(old) = old.envelope.kafka()
        {
            let response = Response::Bytes(old.refusal(error));
            self.finish(refs.connections, old_id, response);
        }
        match parts {
            Ok(parts) => fetch.spec.parts = parts,
            Err(error) => return Some(Response::Bytes(kafka.refusal(error))),
        }
        fetch.results.reserve_exact(fetch.spec.parts.len());
        None
    }

    /// Adds the session's next part, if it has one. A full response leaves the rest unexamined.
    pub(super) fn add_session_part<I: Io>(
        &mut self,
        refs: &ShardRefs<'_, I>,
        fetch: &mut Fetch,
    ) -> bool {
        let is_full = fetch.is_full();
        let Some(kafka) = fetch.envelope.kafka_mut() else { return false };
        let part = kafka.next_session_part(&refs.cx, &mut self.sessions, is_full, &fetch.rights);
        fetch.spec.parts.extend(part);
        part.is_some()
    }

    /// Records in the session what a complete response tells the client.
    pub(super) fn commit_session<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, fetch: &Fetch) {
        let Some(session) = fetch.session_id().map(|id| self.sessions.session(id)) else { return };
        for at in 0..fetch.results.len() {
            session.commit(fetch.observation(at), refs.partitions, |id| self.tasks.is_live(id));
        }
    }

    pub(super) fn release_session(&mut self, fetch: &Fetch, has_failed: bool) {
        if let Some(kafka) = fetch.envelope.kafka() {
            kafka.end(&mut self.sessions, fetch.id, fetch.began, has_failed);
        }
    }
}
