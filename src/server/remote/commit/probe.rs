//! Checks that a store honours conditional writes, on which fencing depends. Some stores ignore
//! the conditions silently, and some check them without a lock.

use futures_util::future::{join, join_all};

use super::error::CommitError;
use crate::format::remote::UploadId;
use crate::server::remote::host::{now, sleep};
use crate::server::remote::store::{ETag, OUTAGE_PAUSE, Store, StoreError, StoreErrorKind};

const KEY_START: &str = "probe-";
const RACERS: usize = 3;
/// A test write is larger than a lease, so that no quota admits only the test.
const TEST_BYTES: usize = 512;
/// A write whose answer is lost may be repeated by the library, and then meets its own object. So a
/// race without a winner counts only if it happens this often.
const RACES_WITHOUT_WINNER_MAX: u32 = 3;

/// Returns true for an object that an interrupted probe may have left.
pub(crate) fn is_probe_key(key: &str) -> bool {
    key.strip_prefix(KEY_START).and_then(UploadId::parse).is_some()
}

/// Tells whether the store takes writes at the moment. The owner's sweep removes the object.
pub(crate) async fn test_write(store: &Store, id: UploadId) -> Result<(), StoreError> {
    store.put(&format!("{KEY_START}{id}"), vec![b'\n'; TEST_BYTES].into()).await
}

/// Returns true if the bucket has the object of a test write with this id.
pub(crate) async fn has_test_write(store: &Store, id: UploadId) -> Result<bool, StoreError> {
    Ok(store.get_tagged(&format!("{KEY_START}{id}")).await?.is_some())
}

/// Does nothing if this process has probed the store before.
pub(crate) async fn probe(store: &Store) -> Result<(), CommitError> {
    let (began, mut without_winner) = (now(), 0);
    while !store.counters().has_passed_probe() {
        let error = match probe_once(&store.for_probe()).await {
            Err(CommitError::Store(error)) => error,
            decided => return decided,
        };
        match error.kind {
            StoreErrorKind::Precondition if without_winner + 1 < RACES_WITHOUT_WINNER_MAX => {
                without_winner += 1;
            }
            StoreErrorKind::Unreachable | StoreErrorKind::Throttled if store.is_patient(began) => {
                sleep(OUTAGE_PAUSE).await;
            }
            _ => return Err(error.into()),
        }
    }
    Ok(())
}

async fn probe_once(store: &Store) -> Result<(), CommitError> {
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
        let _ = store.delete(&mut [new, old].into()).await;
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
