//! A member's connection to the group coordinator. Kafka's requests are tunnelled through the
//! native protocol, so the server needs no Kafka listener.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use ringlog_kafka::{ApiKey, ApiRequest, Malformed, RequestHead};
use ringlog_wire::protocol::Request;
use ringlog_wire::protocol::groups::GroupsFrame;
use ringlog_wire::protocol::metadata::{MetadataRequest, PartitionMeta};

use crate::core::error::Cause;
use crate::error::{About, Error, ErrorKind, Fate, Result};
use crate::net::admin::OffsetSpec;
use crate::net::blocking::{Blocking, BlockingNet, block_on};
use crate::net::link::Link;
use crate::net::metadata::Metadata;
use crate::net::reconnect::is_retriable;
use crate::net::session::Session;

/// JoinGroup completes only when the slowest member has joined. Kafka's consumers may take five
/// minutes.
const JOIN_TIMEOUT: Duration = Duration::from_secs(330);
/// The delay between reconnects, and the interval at which a waiting join checks for a leave.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The retry policy of a request while the server is unreachable.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Retries {
    Never,
    /// It retries for the client's reconnect time.
    UntilTimeout,
    /// Like `UntilTimeout`, but it stops retrying and waiting once the member is to leave.
    UntilLeave,
}

pub(super) struct CoordinatorLink {
    session: Session<BlockingNet>,
    link: Option<Link<Blocking>>,
    /// The prefix of the member id: the first word of the client's name.
    client_id: String,
    retries: Retries,
    is_leaving: Arc<AtomicBool>,
    /// The time of the first failure since the last successful request.
    lost_at: Option<Instant>,
}

pub(super) fn malformed(error: Malformed) -> Error {
    let text = format!("the group coordinator's response is malformed: {error}");
    Error::new(ErrorKind::Refused, None, text)
}

fn failed(cause: Cause) -> Error {
    Error::because(cause, Fate::Unknown, About::Server)
}

impl CoordinatorLink {
    /// The first request connects.
    pub(super) fn new(session: Session<BlockingNet>, is_leaving: Arc<AtomicBool>) -> Self {
        let name = session.settings().options.client_name.chars();
        let client_id = name.take_while(|one| *one != ' ').take(64).collect();
        let (link, retries, lost_at) = (None, Retries::Never, None);
        CoordinatorLink { session, link, client_id, retries, is_leaving, lost_at }
    }

    /// Sets the rule for the following requests.
    pub(super) fn set_retries(&mut self, retries: Retries) {
        self.retries = retries;
    }

    /// Passes a warning to the application.
    pub(super) fn tell(&self, warning: &str) {
        (self.session.settings().tell)(warning);
    }

    pub(super) fn ask<R: ApiRequest>(&mut self, request: R) -> Result<R::Response> {
        // Later versions of these two identify topics by id and batch several groups.
        let version = match R::API {
            ApiKey::OffsetCommit | ApiKey::OffsetFetch => 7,
            api => *api.versions().end(),
        };
        let waits = matches!(R::API, ApiKey::JoinGroup | ApiKey::SyncGroup);
        let within = if waits { JOIN_TIMEOUT } else { self.request_timeout() };
        let head = RequestHead { api: R::API, version, correlation: 0 };
        let frame = head.request(&self.client_id, &request.into());
        let link = self.call(&GroupsFrame(&frame.bytes), within)?;
        let response = head.read_response(link.machine().body()).map_err(malformed)?;
        Ok(response.try_into().unwrap_or_else(|_| unreachable!("it was read as this API's")))
    }

    /// Fresh metadata of those `topics` that exist.
    pub(super) fn metadata(&mut self, topics: Vec<&str>) -> Result<Metadata> {
        let link = self.call(&MetadataRequest::Names(topics), self.request_timeout())?;
        let mut metadata = Metadata::default();
        metadata.update(&link.response().map_err(failed)?);
        Ok(metadata)
    }

    /// The log start offset of a partition; `None` if it is offline, which a fetch will report.
    pub(super) fn log_start(&mut self, topic: &str, partition: &PartitionMeta) -> Option<i64> {
        match partition {
            PartitionMeta { start: start @ 0.., .. } => Some(*start),
            PartitionMeta { error: 0, index, .. } => {
                block_on(self.session.find(topic, *index, OffsetSpec::Earliest)).ok()
            }
            _ => None,
        }
    }

    fn request_timeout(&self) -> Duration {
        self.session.settings().options.request_timeout
    }

    fn is_cancelled(&self) -> bool {
        self.retries == Retries::UntilLeave && self.is_leaving.load(Ordering::Relaxed)
    }

    /// Sends a request, with retries. Returns the connection that has the response.
    fn call<'a>(
        &mut self,
        request: &impl Request<'a>,
        within: Duration,
    ) -> Result<&Link<Blocking>> {
        loop {
            let was_connected = self.link.is_some();
            let cause = match self.try_call(request, within) {
                Ok(link) => {
                    self.lost_at = None;
                    return Ok(self.link.insert(link));
                }
                Err(cause) if self.is_cancelled() || !is_retriable(&cause) => {
                    return Err(failed(cause));
                }
                // The server may have restarted since the last request.
                Err(cause) if was_connected && cause.is_disconnect() => continue,
                Err(cause) => cause,
            };
            let lost_for = self.lost_at.get_or_insert_with(Instant::now).elapsed();
            if self.retries == Retries::Never {
                return Err(failed(cause));
            }
            if lost_for >= self.session.settings().reconnect {
                self.lost_at = None;
                return Err(failed(cause));
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// A failure closes the connection: later requests would wait behind an unanswered one.
    fn try_call<'a, R: Request<'a>>(
        &mut self,
        request: &R,
        within: Duration,
    ) -> std::result::Result<Link<Blocking>, Cause> {
        let mut link = match self.link.take() {
            Some(link) => link,
            None => block_on(self.session.open(self.session.info().shard))?,
        };
        link.queue(request)?;
        link.send(&[])?;
        let sent_at = Instant::now();
        loop {
            if let Some(answer) = link.receive(POLL_INTERVAL)? {
                return link.require_ok(&answer).map(|()| link);
            }
            if sent_at.elapsed() >= within || self.is_cancelled() {
                return Err(link.timed_out(R::API, sent_at.elapsed().min(within)));
            }
        }
    }
}
