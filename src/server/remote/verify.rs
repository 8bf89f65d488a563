//! Checks, without writing, that a bucket holds all that its root names.
//!
//! The owner may commit and delete meanwhile. So a missing object is a finding only if the root
//! still names it afterwards.

use std::collections::{BTreeMap, HashMap, HashSet};

use futures_util::{StreamExt, stream};

use super::extents::{Extent, PARALLEL_GETS, chunk_table, is_damage, read_extents};
use super::store::{Store, StoreError};
use crate::format::index::{OFFSET_ENTRY_LEN, TIME_ENTRY_LEN};
use crate::format::name::{FileKind, SegmentFile};
use crate::format::remote::{
    Manifest, PartitionPrefix, ROOT_KEY, RemoteSegment, Root, UploadId, upload_of_key,
};
use crate::format::snapshot;
use crate::format::txn_index::{self, TXN_ENTRY_LEN};

/// How often the root is read again because the owner has replaced a manifest under the reader.
const ROOT_READS_MAX: usize = 8;

#[derive(Debug, Default)]
pub(crate) struct BucketReport {
    pub partitions: usize,
    pub segments: usize,
    pub tail_pieces: usize,
    /// The size of the segments and tail pieces.
    pub bytes: u64,
    /// Objects that the root does not name: uploads in progress, or orphans that await the sweep.
    pub unreferenced: usize,
    /// What is wrong, by object key.
    pub findings: BTreeMap<String, String>,
}

/// The manifest of each partition that has a copy, or the reason why it cannot be read.
type Manifests = BTreeMap<PartitionPrefix, (UploadId, Result<Manifest, StoreError>)>;

/// Checks the manifests and chunk tables, and that every object exists with the right size. With
/// `is_deep`, also reads every object. An error means that the check could not be completed.
pub(crate) async fn verify_bucket(
    store: &Store,
    is_deep: bool,
) -> Result<BucketReport, StoreError> {
    let manifests = read_manifests(store).await?;
    let listed = store.list().await?.into_iter().map(|object| (object.key, object.bytes));
    let mut check = BucketCheck { store, sizes: listed.collect(), report: BucketReport::default() };
    let mut segments = Vec::new();
    let mut extents = Vec::new();
    for (prefix, (upload, manifest)) in &manifests {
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
    let named = named_keys(&manifests);
    let is_unreferenced = |key: &&String| upload_of_key(key).is_some() && !named.contains(*key);
    let mut report = check.report;
    report.unreferenced = check.sizes.keys().filter(is_unreferenced).count();
    if !report.findings.is_empty() {
        let still_named = named_keys(&read_manifests(store).await?);
        report.findings.retain(|key, _| still_named.contains(key));
    }
    Ok(report)
}

async fn read_manifests(store: &Store) -> Result<Manifests, StoreError> {
    let mut manifests = Manifests::new();
    for _ in 0..ROOT_READS_MAX {
        let root: Root = store.get_document(ROOT_KEY).await?;
        let named: BTreeMap<PartitionPrefix, UploadId> = root.manifests().collect();
        manifests
            .retain(|prefix, (upload, read)| read.is_ok() || named.get(prefix) == Some(upload));
        let unread: Vec<_> =
            named.into_iter().filter(|it| !manifests.contains_key(&it.0)).collect();
        let gets = unread.into_iter().map(|(prefix, upload)| async move {
            let manifest = store.get_document::<Manifest>(&prefix.manifest(upload)).await;
            (prefix, upload, manifest)
        });
        let mut results = stream::iter(gets).buffer_unordered(PARALLEL_GETS);
        let mut has_failed = false;
        while let Some((prefix, upload, manifest)) = results.next().await {
            match manifest {
                Err(error) if !is_damage(&error) => return Err(error),
                _ => has_failed |= manifest.is_err(),
            }
            manifests.insert(prefix, (upload, manifest));
        }
        if !has_failed {
            break;
        }
    }
    Ok(manifests)
}

fn named_keys(manifests: &Manifests) -> HashSet<String> {
    let mut keys = HashSet::new();
    for (prefix, (upload, manifest)) in manifests {
        keys.insert(prefix.manifest(*upload));
        keys.extend(manifest.iter().flat_map(|manifest| manifest.keys(prefix)));
    }
    keys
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
