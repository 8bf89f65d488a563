//! The lease of `--standby-after`, by which an owner and its standby agree on who may serve.
//!
//! | File      | Job                                                                       |
//! |-----------|---------------------------------------------------------------------------|
//! | `owner`   | the owner's half: decides, without I/O, what to write and when to serve   |
//! | `renewal` | the owner's thread, which sends those writes and calls the roll           |
//! | `watch`   | another server's half: decides, without I/O, when the lease may be taken  |
//!
//! The owner counts a lease from the moment at which it *sent* the write, and the others from the
//! moment at which they *saw* it. So it has run out for the owner before it has for anyone else,
//! and nobody reads another machine's clock. The shards enforce it (`messages::lease`).
//!
//! A full store refuses the lease too. The owner then serves for a *grace period* after each read
//! that finds its lease unchanged and not *challenged*. A standby challenges a silent owner's lease
//! by a test write with that lease's id, and claims it no sooner than a grace period later.

mod owner;
mod renewal;
mod watch;

use std::time::Duration;

use super::store::{ETag, Store, StoreError};
use crate::format::remote::{Document, LEASE_KEY, Lease, LeaseState};

pub(in crate::server) use owner::LeaseStatus;
pub(super) use renewal::{LeaseHolder, LeaseThread};
pub(super) use watch::{BucketFacts, OwnerWatch, TakeoverReason};

/// A lease is renewed this often within its duration.
const RENEWALS: u32 = 4;
/// The grace period is this part (1/n) of the lease's duration.
const GRACE_PART: u32 = 4;

/// Returns `None` if there is no lease. A damaged one counts as released, so it is replaced.
pub(super) async fn read(store: &Store) -> Result<Option<(Lease, ETag)>, StoreError> {
    let found = store.get_tagged(LEASE_KEY).await?;
    Ok(found.map(|(bytes, tag)| (Lease::parse(&bytes).unwrap_or_default(), tag)))
}

/// Replaces the lease only if it has the version `current`.
pub(super) async fn replace(
    store: &Store,
    lease: Lease,
    current: Option<&ETag>,
) -> Result<ETag, StoreError> {
    store.put_if(LEASE_KEY, lease.render().into(), current).await
}

/// Ends a lease, if there is one, without waiting for it. Its holder stops at its next renewal.
pub(super) async fn revoke(store: &Store, leader_epoch: i32) -> Result<(), StoreError> {
    if read(store).await?.is_some() {
        overwrite(store, Lease::new(LeaseState::Taking, leader_epoch, Duration::ZERO)).await?;
    }
    Ok(())
}

pub(super) async fn overwrite(store: &Store, lease: Lease) -> Result<(), StoreError> {
    store.put(LEASE_KEY, lease.render().into()).await
}

#[cfg(test)]
mod tests;
