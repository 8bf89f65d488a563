//! Uploads the objects of a tick. Each is repeated until the store has it, so that a large tick
//! keeps its progress, and a sequence number never gets two different ticks.

use std::cell::Cell;

use bytes::Bytes;
use object_store::PutPayload;

use super::TickError;
use crate::format::remote::{Document, Tick, tick_key};
use crate::server::remote::host::sleep;
use crate::server::remote::reader::{JournalObject, read_object};
use crate::server::remote::store::{Hedge, StoreError, StoreErrorKind};
use crate::server::remote::upload::progress::backoff;
use crate::server::remote::upload::run_state::Health;
use crate::server::remote::upload::shared::UploadContext;

pub(super) struct JournalPuts<'a> {
    cx: &'a UploadContext,
    hedge: Hedge,
}

impl<'a> JournalPuts<'a> {
    pub fn new(cx: &'a UploadContext) -> JournalPuts<'a> {
        JournalPuts { cx, hedge: Hedge::default() }
    }

    pub async fn put(&self, key: &str, bytes: Bytes) -> Result<(), TickError> {
        self.until_done(|| self.cx.transfers.store().put(key, bytes.clone())).await
    }

    /// Writes the tick's own object, which commits it. Returns false if a fence is in its place.
    pub async fn append(&self, tick: &Tick, records: Bytes) -> Result<bool, TickError> {
        let (store, key) = (self.cx.transfers.store(), tick_key(tick.sequence));
        let payload = PutPayload::from_iter([Bytes::from(tick.render()), records]);
        let attempt = || async {
            let conflict = match store.put_if(&key, payload.clone(), None).await {
                Err(error) if error.kind == StoreErrorKind::Precondition => error,
                written => return written.map(|_| None),
            };
            match read_object(store, tick.sequence).await {
                // S3 answers 409 while another write of the key is in progress.
                Err(error) if error.kind == StoreErrorKind::NotFound => {
                    Err(StoreError { kind: StoreErrorKind::Unreachable, ..conflict })
                }
                found => found.map(Some),
            }
        };
        match self.until_done(attempt).await? {
            Some(JournalObject::Fence) => Ok(false),
            Some(JournalObject::Tick(found)) if found.tick.id != tick.id => Err(store.invalid(
                &key,
                "it is an earlier owner's, so the bucket has lost the objects before it; delete it \
                 and all later ones",
            ).into()),
            _ => Ok(true),
        }
    }

    /// Gives up only for a deletion, and only if the store has clearly refused every attempt.
    async fn until_done<T, F>(&self, attempt: impl Fn() -> F) -> Result<T, TickError>
    where
        F: Future<Output = Result<T, StoreError>>,
    {
        let (mut failures, unclear) = (0, Cell::new(0));
        let counted = || async {
            unclear.update(|count| count + 1);
            let result = attempt().await;
            let is_refused = result.as_ref().is_err_and(StoreError::is_refusal);
            unclear.update(|count| count - u32::from(is_refused));
            result
        };
        loop {
            match self.hedge.run(&counted).await {
                Ok(done) => return Ok(done),
                Err(error) => self.cx.report_journal(Health::of(&error)),
            }
            if unclear.get() == 0 && self.cx.has_deletions() {
                return Err(TickError::Refused);
            }
            // Acks may wait for this, so the pause stays short.
            sleep(backoff(self.cx.poll / 8, failures)).await;
            failures = failures.saturating_add(1);
        }
    }
}
