//! One partition's directory in a replica: which files it has, and which it lacks.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use super::downloads::FileDownload;
use super::error::{DamagePolicy, failed};
use super::layout::{self, FileSource, SealedFiles, TopicLayout};
use crate::format::name::{FileKind, file_name};
use crate::format::remote::{
    DOCUMENT_BYTES_MAX, LogTail, Manifest, PartitionPrefix, TailSegment, UploadId,
};
use crate::format::snapshot::{self, ProducerEntry};
use crate::server::remote::host::{host, if_found};
use crate::server::remote::reader::ExtentBytes;
use crate::server::remote::store::{StoreError, StoreErrorKind};
use crate::tools::tail_index::TailIndexer;

/// A segment that is made of ticks.
struct TailFile {
    wanted: TailSegment,
    /// The file has this many bytes without a gap.
    bytes: u64,
    /// Its next bytes are in this tick or a later one.
    next_tick: u64,
}

/// All that the sealed files depend on.
#[derive(PartialEq)]
struct SealedInputs {
    topic: TopicLayout,
    manifest: Option<UploadId>,
    log_start: i64,
    tail_base: i64,
}

pub(super) struct ReplicaLog {
    dir: PathBuf,
    inputs: Option<SealedInputs>,
    offsets: Range<i64>,
    sealed: SealedFiles,
    /// Those of the sealed files that are not downloaded yet.
    missing: BTreeMap<String, FileSource>,
    tail: BTreeMap<i64, TailFile>,
    /// The producers before the tail, if no sealed segment is left to tell them.
    deleted: Vec<ProducerEntry>,
    /// `None` after a file that it has read was replaced.
    indexer: Option<TailIndexer>,
}

impl ReplicaLog {
    pub fn create(dir: PathBuf) -> Result<ReplicaLog, StoreError> {
        host().create_dir(&dir).map_err(failed("creating", &dir))?;
        let (inputs, offsets, sealed, missing, tail, deleted, indexer) = Default::default();
        Ok(ReplicaLog { dir, inputs, offsets, sealed, missing, tail, deleted, indexer })
    }

    pub fn remove(self) -> Result<(), StoreError> {
        host().remove_dir_all(&self.dir).map_err(failed("removing", &self.dir))
    }

    /// The log start offset and the log end offset.
    pub fn offsets(&self) -> Range<i64> {
        self.offsets.clone()
    }

    /// Takes a newer state of the copy, and removes the files that do not belong to it.
    pub fn aim_at(
        &mut self,
        topic: TopicLayout,
        (upload, manifest): (Option<UploadId>, &Manifest),
        tail: &LogTail,
    ) -> Result<(), StoreError> {
        self.offsets = layout::offsets(topic, manifest, tail);
        let (segments, mut old) =
            (layout::tail_segments(topic, tail, &self.offsets), std::mem::take(&mut self.tail));
        for wanted in segments.iter().cloned() {
            let continues = |it: &TailFile| {
                it.wanted.ticks.start == wanted.ticks.start && it.bytes <= wanted.bytes
            };
            let kept = old
                .get(&wanted.base)
                .is_some_and(continues)
                .then(|| old.remove(&wanted.base))
                .flatten();
            let (bytes, next_tick) =
                kept.map_or((0, wanted.ticks.start), |it| (it.bytes, it.next_tick));
            self.tail.insert(wanted.base, TailFile { wanted, bytes, next_tick });
        }
        let mut stale: Vec<_> =
            old.into_keys().map(|base| file_name(base, FileKind::Log)).collect();
        self.indexer.take_if(|_| !stale.is_empty());
        let tail_base = segments.first().map_or(self.offsets.end, |first| first.base);
        let inputs =
            SealedInputs { topic, manifest: upload, log_start: self.offsets.start, tail_base };
        if self.inputs.as_ref() != Some(&inputs) {
            let new = SealedFiles::of(topic, manifest, inputs.log_start, tail_base);
            let old = std::mem::replace(&mut self.sealed, new);
            let is_missing = |(name, source): &(&String, &FileSource)| {
                old.by_name.get(*name) != Some(*source) || self.missing.contains_key(*name)
            };
            let missing = self.sealed.by_name.iter().filter(is_missing);
            self.missing = missing.map(|(name, source)| (name.clone(), source.clone())).collect();
            let is_alike =
                (old.snapshot, &old.unindexed) == (self.sealed.snapshot, &self.sealed.unindexed);
            self.indexer.take_if(|_| !is_alike || !old.unindexed.is_empty());
            stale.extend(
                old.by_name.into_keys().filter(|name| !self.sealed.by_name.contains_key(name)),
            );
            self.inputs = Some(inputs);
        }
        let deleted = self.sealed.deleted_batches(tail, tail_base);
        self.indexer.take_if(|_| deleted != self.deleted);
        self.deleted = deleted;
        for path in stale.into_iter().map(|name| self.dir.join(name)) {
            if_found(host().remove(&path)).map_err(failed("removing", &path))?;
        }
        Ok(())
    }

    pub fn missing_files(&self, log: &PartitionPrefix) -> impl Iterator<Item = FileDownload> {
        self.missing.iter().map(|(name, source)| FileDownload {
            log: log.clone(),
            source: source.clone(),
            path: self.dir.join(name),
        })
    }

    pub fn note_downloaded(&mut self, is_missing: impl Fn(&Path) -> bool) {
        self.missing.retain(|name, _| is_missing(&self.dir.join(name)));
    }

    /// The ticks with the bytes that each segment of the tail lacks.
    pub fn missing_ticks(&self) -> BTreeMap<i64, Vec<Range<u64>>> {
        let short = self.tail.iter().filter(|(_, file)| file.bytes < file.wanted.bytes);
        short.map(|(base, file)| (*base, file.wanted.ticks_from(file.next_tick))).collect()
    }

    pub fn write_extent(
        &mut self,
        ExtentBytes { sequence, extent, bytes, .. }: &ExtentBytes<'_>,
    ) -> Result<(), StoreError> {
        let file = self.tail.get_mut(&extent.segment).expect("only wanted extents are read");
        // After a lost tick, the owner has uploaded bytes again, perhaps in other ranges.
        if extent.in_segment().end <= file.bytes || extent.in_segment().end > file.wanted.bytes {
            return Ok(());
        }
        let path = self.dir.join(file_name(extent.segment, FileKind::Log));
        host().write_at(&path, extent.position, bytes).map_err(failed("writing", &path))?;
        if extent.position <= file.bytes {
            file.bytes = extent.in_segment().end;
            file.next_tick = sequence + u64::from(file.bytes == file.wanted.bytes);
        }
        Ok(())
    }

    /// Gives up the bytes that the tail lacks. They read as zeros, which recovery reports as
    /// damage.
    pub fn fill_gaps(&mut self) -> Result<(), StoreError> {
        for (base, file) in self.tail.iter_mut().filter(|(_, it)| it.bytes < it.wanted.bytes) {
            let path = self.dir.join(file_name(*base, FileKind::Log));
            host().set_len(&path, file.wanted.bytes).map_err(failed("writing", &path))?;
            (file.bytes, file.next_tick) = (file.wanted.bytes, file.wanted.ticks.end);
        }
        Ok(())
    }

    /// Indexes the new bytes of the complete files, if there are at least `bytes_min`.
    pub fn index(&mut self, bytes_min: u64, damage: &mut DamagePolicy) -> Result<(), StoreError> {
        let limits = self.inputs.as_ref().expect("the log has a state").topic.limits;
        let mut indexer = match self.indexer.take() {
            Some(indexer) => indexer,
            None => TailIndexer::new(limits, self.first_producers(damage)?),
        };
        let tail = self.tail.iter().map(|(base, file)| (*base, file.bytes));
        let files = self.sealed.unindexed.iter().copied().chain(tail);
        let unread =
            files.map(|(base, bytes)| (base, bytes.saturating_sub(indexer.read_bytes(base))));
        let unread: Vec<_> = unread.filter(|(_, bytes)| *bytes > 0).collect();
        if unread.iter().map(|(_, bytes)| bytes).sum::<u64>() >= bytes_min {
            for (base, _) in unread {
                let path = self.dir.join(file_name(base, FileKind::Log));
                host()
                    .open(&path)
                    .and_then(|file| indexer.read(base, file))
                    .map_err(failed("reading", &path))?;
            }
        }
        self.indexer = Some(indexer);
        Ok(())
    }

    fn first_producers(&self, damage: &mut DamagePolicy) -> Result<Vec<ProducerEntry>, StoreError> {
        let Some(offset) = self.sealed.snapshot else { return Ok(self.deleted.clone()) };
        let path = self.dir.join(file_name(offset, FileKind::Snapshot));
        let bytes = host().load(&path, DOCUMENT_BYTES_MAX).map_err(std::io::Error::other);
        snapshot::parse_all(&bytes.map_err(failed("reading", &path))?.unwrap_or_default()).or_else(
            |why| {
                let why = format!("the producer snapshot {} is corrupt: {why}", path.display());
                damage.on_error(StoreError::new(StoreErrorKind::Invalid, why)).map(|()| Vec::new())
            },
        )
    }

    /// Writes the indexes and snapshots, by which all segments are sealed. Returns the producers
    /// with an open transaction.
    pub fn seal(&mut self, damage: &mut DamagePolicy) -> Result<Vec<ProducerEntry>, StoreError> {
        self.index(0, damage)?;
        // The arrival of these records is unknown, so retention counts from now, unless this clock
        // is behind the owner's.
        for (base, file) in &self.tail {
            let path = self.dir.join(file_name(*base, FileKind::Log));
            if_found(host().set_modified(&path, host().wall_ms().max(file.wanted.since_ms)))
                .map_err(failed("setting the time of", &path))?;
        }
        if let Some(inputs) = self.inputs.as_ref().filter(|_| !self.deleted.is_empty()) {
            let name = file_name(inputs.tail_base, FileKind::Snapshot);
            self.write(&name, snapshot::render(&self.deleted))?;
        }
        let indexer = self.indexer.take().expect("it has just run");
        let open = indexer.open_transactions().copied().collect();
        indexer
            .into_files(self.offsets.end)
            .iter()
            .try_for_each(|(name, bytes)| self.write(name, bytes))?;
        Ok(open)
    }

    pub fn write(&self, name: &str, bytes: impl AsRef<[u8]>) -> Result<(), StoreError> {
        let path = self.dir.join(name);
        host().write(&path, bytes.as_ref()).map_err(failed("writing", &path))
    }
}
