//! Checks, without writing, that a bucket holds all that its root names.
//!
//! The owner may commit and delete meanwhile. So a missing object is a finding only if the root
//! still names it afterwards.

use std::collections::{BTreeMap, HashMap, HashSet};

use futures_util::{StreamExt, stream};

use super::extents::{Extent, PARALLEL_GETS, chunk_table, is_damage, read_extents};
use super::reader::{
    BucketView, ObjectFault, StoredManifest, WantedTicks, read_records, wanted_objects,
};
use super::restore::read_access;
use super::store::{Store, StoreError};
use crate::format::index::{OFFSET_ENTRY_LEN, TIME_ENTRY_LEN};
use crate::format::name::{FileKind, SegmentFile};
use crate::format::remote::{
    Manifest, PartitionPrefix, RemoteSegment, sequence_of_key, tick_key, upload_of_key,
};
use crate::format::snapshot;
use crate::format::txn_index::{self, TXN_ENTRY_LEN};

#[derive(Debug, Default)]
pub(crate) struct BucketReport {
    pub partitions: usize,
    pub segments: usize,
    pub tail_pieces: usize,
    /// The number of segments that only the journal has.
    pub tail_segments: usize,
    /// The size of all those.
    pub bytes: u64,
    /// Objects that the root does not name: uploads in progress, or orphans that await the sweep.
    pub unreferenced: usize,
    /// What is wrong, by object key.
    pub findings: BTreeMap<String, String>,
}

/// Checks the manifests, chunk tables and ticks, and that every object exists with the right size.
/// With `is_deep`, also reads every object. An error means that the check could not be completed.
pub(crate) async fn verify_bucket(
    store: &Store,
    is_deep: bool,
) -> Result<BucketReport, StoreError> {
    let mut view = BucketView::default();
    view.refresh(store).await?;
    let listed = store.list("").await?.into_iter().map(|object| (object.key, object.bytes));
    let mut check = BucketCheck { store, sizes: listed.collect(), report: BucketReport::default() };
    let mut segments = Vec::new();
    let mut extents = Vec::new();
    for (prefix, StoredManifest { upload, manifest }) in &view.manifests {
        check.report.partitions += 1;
        match manifest {
            Ok(manifest) => {
                check.listing(prefix, manifest);
                segments.extend(manifest.segments.iter().map(|segment| (prefix, segment)));
                extents.extend(manifest.tail.iter().map(|piece| Extent::of_piece(prefix, piece)));
            }
            Err(error) => check.note(prefix.manifest(*upload), error.to_string()),
        }
    }
    extents.extend(check.chunk_tables(&segments).await?);
    if is_deep {
        extents.retain(|extent| !check.report.findings.contains_key(&extent.key));
        check.contents(&extents).await?;
    }
    check.journal(&view, is_deep).await?;
    let named = named_keys(&view);
    let is_unreferenced = |key: &&String| upload_of_key(key).is_some() && !named.contains(*key);
    let mut report = check.report;
    report.unreferenced = check.sizes.keys().filter(is_unreferenced).count();
    if !report.findings.is_empty() {
        view.refresh(store).await?;
        let still_named = named_keys(&view);
        report.findings.retain(|key, _| still_named.contains(key) || is_needed_tick(&view, key));
    }
    Ok(report)
}

fn named_keys(view: &BucketView) -> HashSet<String> {
    let mut keys = HashSet::from_iter(view.head.journal.access.map(|copy| copy.key()));
    for (prefix, StoredManifest { upload, manifest }) in &view.manifests {
        keys.insert(prefix.manifest(*upload));
        keys.extend(manifest.iter().flat_map(|manifest| manifest.keys(prefix)));
    }
    keys
}

/// Returns true for an object of a tick that a restore would read.
fn is_needed_tick(view: &BucketView, key: &str) -> bool {
    sequence_of_key(key).is_some_and(|at| {
        at >= view.checkpoint.journal.next
            || view.head.journal.needed_ticks().iter().any(|it| it.contains(&at))
    })
}

struct BucketCheck<'a> {
    store: &'a Store,
    /// The size of each listed object.
    sizes: HashMap<String, u64>,
    report: BucketReport,
}

impl BucketCheck<'_> {
    /// Records a finding, unless the object has one already.
    fn note(&mut self, key: String, fault: String) {
        self.report.findings.entry(key).or_insert(fault);
    }

    /// Records damage as a finding, and returns any other error.
    fn note_error(&mut self, key: String, error: StoreError) -> Result<(), StoreError> {
        if !is_damage(&error) {
            return Err(error);
        }
        self.note(key, error.to_string());
        Ok(())
    }

    /// Compares a manifest with the listing.
    fn listing(&mut self, prefix: &PartitionPrefix, manifest: &Manifest) {
        self.report.segments += manifest.segments.len();
        self.report.tail_pieces += manifest.tail.len();
        for key in manifest.keys(prefix) {
            if !self.sizes.contains_key(&key) {
                self.note(key, "it is missing".into());
            }
        }
        let logs = manifest.segments.iter().map(|it| (it.key(prefix, FileKind::Log), it.bytes));
        for (key, bytes) in logs.chain(manifest.tail.iter().map(|it| (it.key(prefix), it.bytes))) {
            self.report.bytes += bytes;
            self.expect_size(key, bytes);
        }
        for segment in manifest.segments.iter().filter(|segment| segment.aborted > 0) {
            let bytes = u64::from(segment.aborted) * TXN_ENTRY_LEN as u64;
            self.expect_size(segment.key(prefix, FileKind::TxnIndex), bytes);
        }
    }

    fn expect_size(&mut self, key: String, expected: u64) {
        if let Some(found) = self.sizes.get(&key).copied().filter(|found| *found != expected) {
            self.note(key, format!("it has {found} bytes, but its manifest says {expected}"));
        }
    }

    /// Checks the chunk tables. Returns the extents of the segments' files.
    async fn chunk_tables(
        &mut self,
        segments: &[(&PartitionPrefix, &RemoteSegment)],
    ) -> Result<Vec<Extent>, StoreError> {
        let store = self.store;
        let gets = segments.iter().map(|(prefix, segment)| async move {
            (*prefix, *segment, chunk_table(store, prefix, segment).await)
        });
        let mut results = stream::iter(gets).buffer_unordered(PARALLEL_GETS);
        let mut extents = Vec::new();
        while let Some((prefix, segment, table)) = results.next().await {
            let (log, chunks) = (segment.key(prefix, FileKind::Log), prefix.chunks(segment.upload));
            let others = segment.keys(prefix).into_iter().filter(|it| *it != log && *it != chunks);
            extents.extend(others.map(Extent::whole));
            match table {
                Ok(table) => {
                    extents.extend(Extent::of_chunks(&log, &table));
                    if let Some(row) = table.rows.iter().find(|row| row.is_damaged) {
                        let (pos, first) = (row.position, row.first_offset);
                        let place = format!("from byte {pos}, offset {first}");
                        self.note(log, format!("it was damaged before its upload, {place}"));
                    }
                }
                Err(error) => self.note_error(chunks, error)?,
            }
        }
        Ok(extents)
    }

    async fn journal(&mut self, view: &BucketView, is_deep: bool) -> Result<(), StoreError> {
        let (journal, mut wanted) = (&view.head.journal, WantedTicks::new());
        for (prefix, tail) in &journal.tails {
            self.report.partitions += usize::from(!view.manifests.contains_key(prefix));
            self.report.tail_segments += tail.segments.len();
            self.report.bytes += tail.bytes();
            wanted.insert(
                prefix.clone(),
                tail.segments.iter().map(|it| (it.base, it.ticks_from(0))).collect(),
            );
        }
        if let Some(damage) = view.ticks.damage() {
            self.note(tick_key(damage.sequence), damage.error.to_string());
        }
        if let (Some(copy), Err(error)) = (journal.access, read_access(self.store, view).await) {
            self.note_error(copy.key(), error)?;
        }
        let mut objects = wanted_objects(self.store, &view.ticks, &wanted);
        while let Some(found) = objects.next().await {
            match found.map(|it| (self.sizes.get(&it.key()).copied(), it)) {
                Ok((Some(bytes), found)) if bytes >= found.object_bytes_min() => {}
                Ok((Some(_), found)) => self.note(found.key(), "it is truncated".into()),
                Ok((None, found)) => self.note(found.key(), "it is missing".into()),
                Err(ObjectFault { key, error }) => self.note_error(key, error)?,
            }
        }
        if !is_deep {
            return Ok(());
        }
        read_records(self.store, &view.ticks, &wanted, |read| {
            read.map_or_else(|fault| self.note_error(fault.key, fault.error), |_| Ok(()))
        })
        .await
    }

    async fn contents(&mut self, extents: &[Extent]) -> Result<(), StoreError> {
        read_extents(self.store, extents, |at, part| {
            let key = &extents[at].key;
            match part.map(|part| side_file_fault(key, &part.bytes)) {
                Ok(None) => {}
                Ok(Some(fault)) => self.note(key.clone(), fault),
                Err(error) => self.note_error(key.clone(), error)?,
            }
            Ok(())
        })
        .await
    }
}

/// Checks a segment's file other than its `.log`. The indexes have no checksum.
fn side_file_fault(key: &str, bytes: &[u8]) -> Option<String> {
    let partial_entry = |entry_len| {
        (!bytes.len().is_multiple_of(entry_len)).then(|| "it ends inside an entry".to_owned())
    };
    match SegmentFile::parse(key.rsplit('/').next()?)?.kind {
        FileKind::Log => None,
        FileKind::OffsetIndex => partial_entry(OFFSET_ENTRY_LEN),
        FileKind::TimeIndex => partial_entry(TIME_ENTRY_LEN),
        FileKind::TxnIndex => {
            txn_index::entries(bytes).find_map(Result::err).map(|e| e.to_string())
        }
        FileKind::Snapshot => snapshot::parse(bytes).err().map(|error| error.to_string()),
    }
}
