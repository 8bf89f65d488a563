//! The producer behind both APIs and `ringlog produce`.
//!
//! `queue` copies a record into its partition's open batch in the [`buffer`]. The [`task`] sends
//! the batches that are ready and completes each [`delivery`]. With tokio the task runs in the
//! background; with the blocking API it runs during calls. With a transactional id, records
//! pass the [`transaction`] first.

pub mod buffer;
pub mod bulk;
pub mod config;
mod coordinator;
pub mod delivery;
pub mod partitioner;
mod task;
pub mod transaction;

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use crate::core::error::Cause;
use crate::core::identity::{ProducerIdentity, new_id};
use crate::error::{About, Error, ErrorKind, Fate, Result};
use crate::net::Net;
use crate::net::session::Session;
use buffer::Accumulator;
use config::ProducerConfig;
use coordinator::TransactionClient;
use ringlog_wire::format::batch::HEADER_LEN;
use ringlog_wire::types::AckLevel;
use task::{SendTask, request_bytes_max};
use transaction::SharedTransaction;

/// A producer's task. It ends once all producers are dropped and every batch is complete.
pub type SendFuture = Pin<Box<dyn Future<Output = ()> + Send>>;

pub struct ProducerParts {
    pub buffer: Arc<Accumulator>,
    pub transaction: Option<Arc<SharedTransaction>>,
    pub task: SendFuture,
}

/// Opens a producer whose task sends over connections of `net`.
pub async fn open<N: Net>(
    session: &mut Session<N>,
    net: N,
    name: &str,
    mut config: ProducerConfig,
) -> Result<ProducerParts> {
    let failed = |cause: Cause| Error::because(cause, Fate::NotAppended, About::Topic(name));
    let topic = match session.topic(name).await.map_err(failed)? {
        Some(topic) if !topic.partitions.is_empty() => topic.clone(),
        _ => return Err(no_topic(name)),
    };
    let mut identity = None;
    if config.is_idempotent && config.transactional_id.is_none() {
        let response = session.query(&new_id()).await.and_then(|link| link.response());
        identity = Some(ProducerIdentity::new(response.map_err(failed)?));
    }
    let settings = session.describe_topic(name).await.map_err(failed)?.configs;
    let limit = settings.iter().find(|setting| setting.key == "max.message.bytes");
    let limit = limit.and_then(|setting| setting.value.parse().ok()).unwrap_or(usize::MAX);
    let batch_bytes_max = limit.min(request_bytes_max(session)).max(HEADER_LEN);
    let buffer = Accumulator::new(name, &topic.partitions, &config, batch_bytes_max);
    // This comes last, so that a producer that fails to open does not fence another.
    let mut client = None;
    if let Some(id) = &config.transactional_id {
        let shared = SharedTransaction::new(&buffer);
        let opened = client.insert(TransactionClient::init(session, id, &config, shared).await?);
        (identity, config.ack) = (Some(opened.identity()), AckLevel::Durable);
    }
    let transaction = client.as_ref().map(|client| Arc::clone(client.shared()));
    let session = session.fork(net);
    let task = SendTask::new(session, name, &topic, identity, client, config, buffer.clone());
    Ok(ProducerParts { buffer, transaction, task: Box::pin(task.run()) })
}

/// The error of `commit` and `abort` without a transactional id.
pub fn not_transactional() -> Error {
    let text = "this producer has no transactions: open it with `transactional_id`";
    Error::new(ErrorKind::Refused, None, text.to_owned())
}

pub fn no_topic(topic: &str) -> Error {
    let text = format!("there is no topic {topic}: `ensure_topic` creates it");
    Error::new(ErrorKind::NoSuchTopic, None, text)
}
