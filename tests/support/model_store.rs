//! A model of the uploader and its object store, for tests of one log or shard without a server.
//! Its methods are the steps of a commit, so that a test can stop between any two.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::format::remote::{
    Document, Manifest, RemoteSegment, SAVED_MANIFEST_FILE, SavedManifest, UploadId,
};
use ringlog_engine::io::Errno;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::World;
use ringlog_engine::log::{CopyState, LocalSegment};
use ringlog_engine::policy::tiering::TieringMode;

pub use super::simulated::STORE_URL;

#[derive(Default)]
pub struct ModelStore {
    objects: BTreeMap<UploadId, Vec<u8>>,
    uploads: u128,
    pub committed: Option<Arc<Manifest>>,
}

impl ModelStore {
    /// Uploads the sealed segments that lack a copy, and commits.
    pub fn commit(&mut self, world: &World, dir: &Path, log: &CopyState) {
        if log.mode == TieringMode::Delete {
            self.committed = None;
        }
        let copies = log.mode == TieringMode::Copy && !log.is_swapping;
        if !copies && self.committed.is_none() {
            return;
        }
        let mut rows = self.committed.as_ref().map_or(Vec::new(), |old| old.segments.clone());
        rows.retain(|row| row.end > log.log_start);
        if copies {
            let is_evicted = |row: &RemoteSegment| row.base.max(log.log_start) < log.local_start;
            let stale = rows.split_off(rows.partition_point(is_evicted));
            for one in &log.sealed {
                let shape = (one.base, one.end, one.bytes, one.aborted as u32);
                let same =
                    stale.iter().find(|row| (row.base, row.end, row.bytes, row.aborted) == shape);
                rows.push(same.copied().unwrap_or_else(|| self.upload(world, dir, one)));
            }
        }
        let (log_start, epochs) = (log.log_start, log.epochs.clone());
        let manifest = Manifest { log_start, epochs, segments: rows, tail: Vec::new() };
        manifest.validate().unwrap();
        self.committed = Some(Arc::new(manifest));
    }

    fn upload(&mut self, world: &World, dir: &Path, segment: &LocalSegment) -> RemoteSegment {
        let bytes = world.read_file(dir.join(file_name(segment.base, FileKind::Log))).unwrap();
        assert_eq!(bytes.len() as u64, segment.bytes, "segment {}", segment.base);
        self.uploads += 1;
        self.objects.insert(UploadId(self.uploads), bytes);
        RemoteSegment {
            aborted_crc: 0,
            upload: UploadId(self.uploads),
            base: segment.base,
            end: segment.end,
            bytes: segment.bytes,
            max_timestamp: segment.max_timestamp,
            modified_ms: world.wall_ms(),
            aborted: segment.aborted as u32,
            has_snapshot: false,
            is_damaged: false,
        }
    }

    /// Makes the log's directory agree with the last commit.
    pub fn save(&self, world: &World, dir: &Path) -> Result<(), Errno> {
        let (mut io, path) = (world.engine(), dir.join(SAVED_MANIFEST_FILE));
        let mut fs = BlockingFs::new(&mut io, Pool::new(1 << 20));
        match &self.committed {
            Some(manifest) => {
                let saved = SavedManifest::new(STORE_URL, manifest);
                fs.replace_file(&path, &saved.render())
            }
            None if world.read_file(&path).is_none() => fs.sync_dir(dir),
            None => fs.unlink(&path).and_then(|()| fs.sync_dir(dir)),
        }
    }

    /// Deletes the objects that the last commit does not name.
    pub fn delete_dropped(&mut self) {
        let named: Vec<UploadId> = self.committed.iter().flat_map(|it| it.uploads()).collect();
        self.objects.retain(|upload, _| named.contains(upload));
    }

    /// The batches of these segments.
    pub fn read(&self, rows: &[RemoteSegment]) -> Vec<u8> {
        let object = |row: &RemoteSegment| self.objects.get(&row.upload).expect("not deleted");
        rows.iter().flat_map(object).copied().collect()
    }
}
