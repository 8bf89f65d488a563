//! Checks that a store honours conditional writes, on which fencing depends. Some stores ignore
//! the conditions silently, and some check them without a lock.

use futures_util::future::{join, join_all};

use super::error::CommitError;
use crate::format::remote::UploadId;
use crate::server::remote::store::{ETag, Store, StoreError, StoreErrorKind};

const KEY_START: &str = "probe-";
const RACERS: usize = 3;

/// Returns true for an object that an interrupted probe may have left.
pub(crate) fn is_probe_key(key: &str) -> bool {
    key.strip_prefix(KEY_START).and_then(UploadId::parse).is_some()
}

/// Tells whether the store takes writes at the moment. The owner's sweep removes the object.
pub(crate) async fn test_write(store: &Store) -> Result<(), StoreError> {
    let key = format!("{KEY_START}{}", UploadId::random());
    store.put(&key, key.clone().into()).await
}

pub(crate) async fn probe(store: &Store) -> Result<(), CommitError> {
    let [new, old] = [(); 2].map(|()| format!("{KEY_START}{}", UploadId::random()));
    let replace = async {
        let created = store.put_if(&old, old.clone().into(), None).await?;
        race(store, &old, Some(&created)).await
    };
    // A store may hold a race's losers for seconds, so the races overlap.
    let probed = match join(race(store, &new, None), replace).await {
        (Err(CommitError::Store(_)), refused @ Err(CommitError::Refused(_))) => refused,
        (created, replaced) => created.and(replaced),
    };
    if !matches!(probed, Err(CommitError::Store(_))) {
        // The sweep removes the objects if this fails.
        let _ = store.delete(vec![new, old]).await;
    }
    probed
}

/// Sends several writes with the same condition at once. Exactly one must win.
async fn race(store: &Store, key: &str, current: Option<&ETag>) -> Result<(), CommitError> {
    let write = |_| store.put_if(key, UploadId::random().to_string().into(), current);
    let (mut winners, mut errors) = (Vec::new(), Vec::new());
    for result in join_all((0..RACERS).map(write)).await {
        match result {
            Ok(tag) => winners.push(tag),
            Err(error) => errors.push(error),
        }
    }
    if winners.len() > 1 {
        let header = if current.is_some() { "If-Match" } else { "If-None-Match" };
        return Err(CommitError::Refused(format!(
            "the store of {} accepted {} racing writes with the same {header}, so it cannot keep \
             two servers apart; use a store that supports conditional writes",
            store.url(),
            winners.len()
        )));
    }
    // A write without a clear answer may have won too. Without any winner, an answer was lost.
    let unclear = errors.iter().position(|error| error.kind != StoreErrorKind::Precondition);
    match (winners.pop(), unclear) {
        (Some(_), None) => Ok(()),
        _ => Err(errors.swap_remove(unclear.unwrap_or(0)).into()),
    }
}
