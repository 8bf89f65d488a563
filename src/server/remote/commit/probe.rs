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

/// Does nothing if this process has probed the store before.
pub(crate) async fn probe(store: &Store) -> Result<(), CommitError> {
    if store.counters().has_passed_probe() {
        return Ok(());
    }
    let [new, old] = [(); 2].map(|()| format!("{KEY_START}{}", UploadId::random()));
    let replace = async {
        let created = store.put_if(&old, old.clone().into(), None).await?;
        let mut raced = race(store, &old, Some(&created)).await;
        let is_refused = match &raced {
            Err(CommitError::Store(error)) => error.kind == StoreErrorKind::Precondition,
            _ => false,
        };
        // If the object is unchanged, no write has won, so the store rejects the ETag's form.
        if is_refused && store.get(&old).await? == old {
            store.counters().set_bare_tags(true);
            raced = race(store, &old, Some(&created)).await;
            store.counters().set_bare_tags(raced.is_ok());
        }
        raced.map_err(|error| match error {
            CommitError::Store(error) if error.kind == StoreErrorKind::Precondition => {
                StoreError::new(error.kind, format!("no write with If-Match succeeds: {error}"))
                    .into()
            }
            other => other,
        })
    };
    // A store may hold a race's losers for seconds, so the races overlap.
    let probed = match join(race(store, &new, None), replace).await {
        (Err(CommitError::Store(_)), refused @ Err(CommitError::Unfit(_))) => refused,
        (created, replaced) => created.and(replaced),
    };
    if !matches!(probed, Err(CommitError::Store(_))) {
        // The sweep removes the objects if this fails.
        let _ = store.delete(vec![new, old]).await;
    }
    probed.inspect(|()| store.counters().note_passed_probe())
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
        return Err(CommitError::Unfit(format!(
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
