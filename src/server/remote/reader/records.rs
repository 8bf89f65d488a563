//! Downloads the records of tail segments from the ticks that hold them.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use futures_util::{StreamExt, stream};

use super::ticks::{JournalObject, StoredTick, TickReader};
use crate::format::checksum::crc32c;
use crate::format::remote::{PartitionPrefix, TickExtent, merged, tick_key};
use crate::server::remote::extents::PARALLEL_GETS;
use crate::server::remote::store::{Store, StoreError, StoreErrorKind};

/// After this many missing ticks in a row, no further ones are requested.
const MISSING_MAX: usize = 1000;

/// For each log and base offset of a segment, the ticks whose extents are wanted.
pub(crate) type WantedTicks = BTreeMap<PartitionPrefix, BTreeMap<i64, Vec<Range<u64>>>>;

/// The wanted extents of one object, in their order there.
pub(crate) struct ObjectExtents<'w> {
    pub stored: Arc<StoredTick>,
    pub object: u32,
    pub extents: Vec<(&'w PartitionPrefix, TickExtent)>,
}

/// A failure to read the object with this key.
pub(crate) struct ObjectFault {
    pub key: String,
    pub error: StoreError,
}

/// An extent with its bytes, which have the right checksum.
pub(crate) struct ExtentBytes<'a> {
    pub log: &'a PartitionPrefix,
    pub sequence: u64,
    pub extent: TickExtent,
    pub bytes: &'a [u8],
}

impl ObjectExtents<'_> {
    pub fn key(&self) -> String {
        self.stored.tick.object_key(self.object)
    }

    /// The size that the object needs for these extents.
    pub fn object_bytes_min(&self) -> u64 {
        self.range().end + if self.object == 0 { self.stored.document_bytes } else { 0 }
    }

    fn range(&self) -> Range<u64> {
        let ranges = self.extents.iter().map(|(_, extent)| extent.in_object());
        ranges.reduce(|a, b| a.start.min(b.start)..a.end.max(b.end)).unwrap_or_default()
    }
}

/// Reads the documents of the wanted ticks, and yields their objects in order.
pub(crate) fn wanted_objects<'w>(
    store: &'w Store,
    ticks: &'w TickReader,
    wanted: &'w WantedTicks,
) -> impl stream::Stream<Item = Result<ObjectExtents<'w>, ObjectFault>> + Unpin {
    let sequences = merged(wanted.values().flat_map(BTreeMap::values).flatten().cloned().collect());
    let gets = sequences
        .into_iter()
        .flatten()
        .map(move |at| async move { (at, ticks.get(store, at).await) });
    let mut missing = 0;
    let found = stream::iter(gets).buffered(PARALLEL_GETS).take_while(move |(_, object)| {
        let is_missing = object.as_ref().is_err_and(|error| error.kind == StoreErrorKind::NotFound);
        missing = if is_missing { missing + 1 } else { 0 };
        std::future::ready(missing <= MISSING_MAX)
    });
    found.flat_map(|(sequence, object)| {
        stream::iter(match object {
            Ok(JournalObject::Tick(stored)) => by_object(&stored, wanted).map(Ok).collect(),
            Ok(JournalObject::Fence) => Vec::new(),
            Err(error) => vec![Err(ObjectFault { key: tick_key(sequence), error })],
        })
    })
}

fn by_object<'w>(
    stored: &Arc<StoredTick>,
    wanted: &'w WantedTicks,
) -> impl Iterator<Item = ObjectExtents<'w>> {
    let mut objects = BTreeMap::<u32, Vec<_>>::new();
    for change in &stored.tick.logs {
        let Some((log, segments)) = wanted.get_key_value(&change.log) else { continue };
        for extent in &change.extents {
            let mut ranges = segments.get(&extent.segment).into_iter().flatten();
            if ranges.any(|it| it.contains(&stored.tick.sequence)) {
                objects.entry(extent.object).or_default().push((log, *extent));
            }
        }
    }
    objects.into_iter().map(|(object, extents)| ObjectExtents {
        stored: Arc::clone(stored),
        object,
        extents,
    })
}

/// Passes the wanted extents to `visit`, those of each segment in order.
pub(crate) async fn read_records<E>(
    store: &Store,
    ticks: &TickReader,
    wanted: &WantedTicks,
    mut visit: impl FnMut(Result<ExtentBytes<'_>, ObjectFault>) -> Result<(), E>,
) -> Result<(), E> {
    let gets = wanted_objects(store, ticks, wanted).map(|found| async move {
        let found = found?;
        let bytes = found.stored.read(store, found.object, found.range()).await;
        let bytes = bytes.map_err(|error| ObjectFault { key: found.key(), error })?;
        Ok((found, bytes))
    });
    let mut results = gets.buffered(PARALLEL_GETS / 2);
    while let Some(result) = results.next().await {
        let (found, bytes) = match result {
            Ok(read) => read,
            Err(fault) => {
                visit(Err(fault))?;
                continue;
            }
        };
        let (start, sequence) = (found.range().start, found.stored.tick.sequence);
        for &(log, extent) in &found.extents {
            let bytes = &bytes[(extent.at - start) as usize..][..extent.bytes as usize];
            visit(if crc32c(bytes) == extent.crc {
                Ok(ExtentBytes { log, sequence, extent, bytes })
            } else {
                let why = format!("the records of {log} have a wrong CRC-32C");
                Err(ObjectFault { error: store.invalid(&found.key(), why), key: found.key() })
            })?;
        }
    }
    Ok(())
}
