//! The producer behind both APIs and `ringlog produce`.
//!
//! `queue` copies a record into its partition's open batch in the [`buffer`]. The [`task`] sends
//! the batches that are ready and completes each [`delivery`]. With tokio the task runs in the
//! background; with the blocking API it runs during calls.

pub mod buffer;
pub mod bulk;
pub mod config;
pub mod delivery;
pub mod partitioner;
mod task;

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use crate::core::error::Error as Cause;
use crate::core::identity::{ProducerIdentity, new_id};
use crate::error::{About, Error, ErrorKind, Fate, Result};
use crate::net::Net;
use crate::net::session::Session;
use buffer::Accumulator;
use config::ProducerConfig;
use ringlog_wire::format::batch::HEADER_LEN;
use ringlog_wire::protocol::hello::features;
use task::{SendTask, request_bytes_max};

/// A producer's task. It ends once all producers are dropped and every batch is complete.
pub type SendFuture = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Opens a producer. Returns its buffer, and the task that sends over connections of `net`.
pub async fn open<N: Net>(
    session: &mut Session<N>,
    net: N,
    name: &str,
    config: ProducerConfig,
) -> Result<(Arc<Accumulator>, SendFuture)> {
    let failed = |cause: Cause| Error::because(cause, Fate::NotAppended, About::Topic(name));
    let topic = match session.topic(name).await.map_err(failed)? {
        Some(topic) if !topic.partitions.is_empty() => topic.clone(),
        _ => return Err(no_topic(name)),
    };
    let mut identity = None;
    if config.is_idempotent {
        if session.info().features & features::IDEMPOTENCE == 0 {
            return Err(failed(Cause::NoProducerIds { server: session.info().server.clone() }));
        }
        let response = session.query(&new_id()).await.and_then(|link| link.response());
        identity = Some(ProducerIdentity::new(response.map_err(failed)?));
    }
    let settings = session.describe_topic(name).await.map_err(failed)?.configs;
    let limit = settings.iter().find(|setting| setting.key == "max.message.bytes");
    let limit = limit.and_then(|setting| setting.value.parse().ok()).unwrap_or(usize::MAX);
    let batch_bytes_max = limit.min(request_bytes_max(session)).max(HEADER_LEN);
    let buffer = Accumulator::new(name, &topic.partitions, &config, batch_bytes_max);
    let task = SendTask::new(session.fork(net), name, &topic, identity, config, buffer.clone());
    Ok((buffer, Box::pin(task.run())))
}

pub fn no_topic(topic: &str) -> Error {
    let text = format!("there is no topic {topic}: `ensure_topic` creates it");
    Error::new(ErrorKind::NoSuchTopic, None, text)
}
