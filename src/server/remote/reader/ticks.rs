//! Reads the objects of the remote journal, and applies them to a state.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::join_all;

use crate::format::remote::{BucketState, Document, FENCE, Tick, tick_key};
use crate::server::remote::extents::is_damage;
use crate::server::remote::store::{Store, StoreError, StoreErrorKind};

/// The first GET of a tick takes this much. That is the document of 1,000 busy partitions, or all
/// of a small tick.
const HEAD_BYTES: u64 = 512 << 10;
/// The number of objects that are requested at once. A lost object is noticed by a later one among
/// these.
pub(crate) const READ_AHEAD: u64 = 8;
/// A reader that is behind requests up to this many, so that it outruns the owner even from afar.
const WINDOW_MAX: u64 = 64;
/// The number of ticks that are kept for the download of their records.
const CACHED_MAX: usize = 2 * WINDOW_MAX as usize;

/// A tick, with the first bytes of its object.
pub(crate) struct StoredTick {
    pub tick: Tick,
    pub document_bytes: u64,
    head: Bytes,
}

#[derive(Clone)]
pub(crate) enum JournalObject {
    Tick(Arc<StoredTick>),
    Fence,
}

impl StoredTick {
    /// Reads a range of one of the tick's objects, by the positions that its extents have.
    pub async fn read(
        &self,
        store: &Store,
        object: u32,
        range: Range<u64>,
    ) -> Result<Bytes, StoreError> {
        let skipped = if object == 0 { self.document_bytes } else { 0 };
        let range = skipped + range.start..skipped + range.end;
        if object == 0 && range.end <= self.head.len() as u64 {
            return Ok(self.head.slice(range.start as usize..range.end as usize));
        }
        store.get_range(&self.tick.object_key(object), range).await
    }
}

pub(crate) async fn read_object(store: &Store, sequence: u64) -> Result<JournalObject, StoreError> {
    let key = tick_key(sequence);
    let mut head = store.get_head(&key, HEAD_BYTES).await?;
    if head == FENCE {
        return Ok(JournalObject::Fence);
    }
    if memchr::memchr(b'\n', &head).is_none() {
        head = store.get(&key).await?;
    }
    let line = &head[..memchr::memchr(b'\n', &head).map_or(0, |at| at + 1)];
    let tick = Tick::parse(line).map_err(|why| store.invalid(&key, why))?;
    Ok(JournalObject::Tick(Arc::new(StoredTick { tick, document_bytes: line.len() as u64, head })))
}

/// The first object of the journal that cannot be used. The ticks after it cannot be applied.
#[derive(Clone, Debug)]
pub(crate) struct JournalDamage {
    pub sequence: u64,
    pub error: StoreError,
}

#[derive(Default)]
pub(crate) struct TickReader {
    cached: BTreeMap<u64, Arc<StoredTick>>,
    damage: Option<JournalDamage>,
}

impl TickReader {
    pub fn damage(&self) -> Option<&JournalDamage> {
        self.damage.as_ref()
    }

    /// Prepares for the state of another root.
    pub fn restart(&mut self) {
        self.damage = None;
    }

    pub async fn get(&self, store: &Store, sequence: u64) -> Result<JournalObject, StoreError> {
        match self.cached.get(&sequence) {
            Some(tick) => Ok(JournalObject::Tick(Arc::clone(tick))),
            None => read_object(store, sequence).await,
        }
    }

    /// Advances `state` to the first free sequence number, with `window` requests at first. After
    /// damage only that number advances, so the state stays a consistent cut.
    pub async fn advance(
        &mut self,
        store: &Store,
        state: &mut BucketState,
        mut window: u64,
    ) -> Result<(), StoreError> {
        let is_missing = |it: &Result<_, StoreError>| {
            it.as_ref().is_err_and(|e| e.kind == StoreErrorKind::NotFound)
        };
        loop {
            let next = state.journal.next;
            let mut objects = join_all((next..next + window).map(|at| self.get(store, at))).await;
            while objects.pop_if(|last| is_missing(last)).is_some() {}
            // A request without an answer says nothing about its object.
            if let Some(error) =
                objects.iter().filter_map(|it| it.as_ref().err()).find(|e| !is_damage(e))
            {
                return Err(error.clone());
            }
            let is_at_end = (objects.len() as u64) < window;
            for mut object in objects {
                // The owner may have written it between the requests, or the network damaged it.
                if object.is_err() {
                    object = read_object(store, state.journal.next).await;
                }
                self.apply(store, state, object)?;
            }
            if is_at_end {
                return Ok(());
            }
            window = WINDOW_MAX.min(2 * window);
        }
    }

    fn apply(
        &mut self,
        store: &Store,
        state: &mut BucketState,
        object: Result<JournalObject, StoreError>,
    ) -> Result<(), StoreError> {
        let sequence = state.journal.next;
        let error = match object {
            Err(error) if !is_damage(&error) => return Err(error),
            Ok(JournalObject::Tick(stored)) if self.damage.is_none() => {
                match state.apply(&stored.tick) {
                    Ok(()) => {
                        self.cached.insert(sequence, stored);
                        if self.cached.len() > CACHED_MAX {
                            self.cached.pop_first();
                        }
                        return Ok(());
                    }
                    Err(why) => Some(store.invalid(&tick_key(sequence), why)),
                }
            }
            other => other.err(),
        };
        self.damage = self.damage.take().or(error.map(|error| JournalDamage { sequence, error }));
        state.skip();
        Ok(())
    }
}
