//! A simulated file: its page cache, its disk image, and the changes between them.
//!
//! A change is durable once a sync that started after it has completed. Until then, a power cut
//! keeps or loses each sector of each write independently, and applies overlapping writes in any
//! order. The file length persists independently of the data: length without data reads as zeros,
//! and data beyond the length is lost.
//!
//! As on ext4, a page that a failed sync was the first to write gets no block. Once it has left the
//! page cache, reading it fails until it is written again or the file system is remounted.
//!
//! A page with a bad sector fails all reads, and buffered writes of a part of it, until it is
//! overwritten or healed.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::prng::Prng;

/// The atomic write unit of the device.
pub const SECTOR_BYTES: u64 = 512;

/// The unit of the page cache.
pub(super) const PAGE_BYTES: usize = 4096;
const PAGE: u64 = PAGE_BYTES as u64;

/// Maximum size of a simulated file, which is held in memory twice.
const FILE_BYTES_MAX: u64 = 1 << 32;

#[derive(Clone, Debug)]
enum Change {
    Write {
        pos: u64,
        bytes: Vec<u8>,
    },
    /// A write's effect on the file length: all that remains once a failed sync has marked its
    /// pages clean.
    Extend {
        to: u64,
    },
    Truncate {
        len: u64,
    },
}

#[derive(Clone, Debug)]
struct Pending {
    /// Position in the order of all changes to the file system.
    seq: u64,
    change: Change,
}

#[derive(Clone, Debug, Default)]
pub(super) struct FileData {
    /// The content that buffered reads see.
    cache: Vec<u8>,
    /// The blocks on disk. Bytes beyond `disk_len` are not part of the file yet.
    disk: Vec<u8>,
    disk_len: u64,
    /// Changes that are not durable yet, oldest first.
    pending: Vec<Pending>,
    /// The numbers of the pages without a block, and whether each is still in the page cache.
    lost: BTreeMap<u64, bool>,
    /// The numbers of the pages with a bad sector.
    bad: BTreeSet<u64>,
}

impl FileData {
    pub fn durable(bytes: Vec<u8>) -> FileData {
        let disk_len = bytes.len() as u64;
        FileData { cache: bytes.clone(), disk: bytes, disk_len, ..FileData::default() }
    }

    pub fn len(&self) -> u64 {
        self.cache.len() as u64
    }

    pub fn bytes(&self) -> &[u8] {
        &self.cache
    }

    /// The content that survives any crash, unless it is overwritten.
    pub fn durable_bytes(&self) -> Vec<u8> {
        let mut bytes = self.disk.clone();
        bytes.resize(self.disk_len as usize, 0);
        bytes
    }

    pub fn write(&mut self, seq: u64, pos: u64, bytes: &[u8]) {
        if bytes.is_empty() {
            return;
        }
        self.note_rewritten(pos, bytes);
        put(&mut self.cache, pos, bytes);
        self.pending.push(Pending { seq, change: Change::Write { pos, bytes: bytes.to_vec() } });
    }

    /// An RWF_DSYNC write. Earlier writes to the range may reach the disk later, but cannot change
    /// these bytes. A pending truncation becomes durable first.
    pub fn write_durably(&mut self, seq: u64, pos: u64, bytes: &[u8]) {
        if bytes.is_empty() {
            return;
        }
        if self.pending.iter().any(|one| matches!(one.change, Change::Truncate { .. })) {
            self.flush(seq);
        }
        for Pending { change, .. } in &mut self.pending {
            if let Change::Write { pos: at, bytes: old } = change {
                let (from, to) =
                    (pos.max(*at), (pos + bytes.len() as u64).min(*at + old.len() as u64));
                if from < to {
                    let new = &bytes[(from - pos) as usize..(to - pos) as usize];
                    old[(from - *at) as usize..(to - *at) as usize].copy_from_slice(new);
                }
            }
        }
        self.note_rewritten(pos, bytes);
        put(&mut self.cache, pos, bytes);
        put(&mut self.disk, pos, bytes);
        self.disk_len = self.disk_len.max(pos + bytes.len() as u64);
    }

    fn note_rewritten(&mut self, pos: u64, bytes: &[u8]) {
        self.lost.retain(|page, _| !pages(pos, bytes).contains(page));
        self.bad.retain(|page| !pages(pos, bytes).contains(page));
    }

    /// Returns true if the disk has the byte at `pos`, and no write to its page is pending.
    fn is_settled(&self, pos: u64) -> bool {
        let touches = |one: &Pending| match &one.change {
            Change::Write { pos: at, bytes } => pages(*at, bytes).contains(&(pos / PAGE)),
            Change::Truncate { len } => *len <= pos,
            Change::Extend { .. } => false,
        };
        pos < self.disk_len.min(self.len()).min(self.disk.len() as u64)
            && !self.pending.iter().any(touches)
    }

    pub fn spoil(&mut self, pos: u64) -> bool {
        self.is_settled(pos) && self.bad.insert(pos / PAGE)
    }

    pub fn heal(&mut self) -> bool {
        !std::mem::take(&mut self.bad).is_empty()
    }

    pub fn flip(&mut self, pos: u64, mask: u8) -> bool {
        let is_settled = self.is_settled(pos);
        if is_settled {
            self.disk[pos as usize] ^= mask;
            self.cache[pos as usize] ^= mask;
        }
        is_settled
    }

    /// The number of bytes at `pos` before the next bad sector.
    pub fn intact_len(&self, pos: u64) -> usize {
        let bad = self.bad.range(pos / PAGE..).next().filter(|_| pos < self.len());
        bad.map_or(usize::MAX, |page| (page * PAGE).saturating_sub(pos) as usize)
    }

    /// Returns true if a write needs the old bytes of a page with a bad sector.
    pub fn needs_bad_page(&self, bytes: Range<u64>) -> bool {
        let is_partial = |pos: u64| !pos.is_multiple_of(PAGE) && self.bad.contains(&(pos / PAGE));
        is_partial(bytes.start) || bytes.end < self.len() && is_partial(bytes.end)
    }

    /// The first lost page that ends after `from`.
    pub fn delayed_extent(&self, from: u64) -> Option<Range<u64>> {
        let (page, _) = self.lost.range(from / PAGE..).next()?;
        Some(page * PAGE..(page + 1) * PAGE)
    }

    /// The number of bytes at `pos` that a buffered read gets before it fails.
    pub fn readable_len(&self, pos: u64) -> usize {
        let evicted = self.lost.range(pos / PAGE..).find(|(_, is_cached)| !**is_cached);
        let end = evicted.map(|(page, _)| page * PAGE).filter(|_| pos < self.len());
        end.map_or(usize::MAX, |end| end.saturating_sub(pos) as usize).min(self.intact_len(pos))
    }

    pub fn truncate(&mut self, seq: u64, len: u64) {
        assert!(len <= FILE_BYTES_MAX, "a simulated file of {len} bytes");
        self.cache.resize(len as usize, 0);
        self.lost.retain(|page, _| page * PAGE < len);
        self.bad.retain(|page| page * PAGE < len);
        self.pending.push(Pending { seq, change: Change::Truncate { len } });
    }

    /// Completes a sync that started at `until`: all earlier changes become durable.
    pub fn flush(&mut self, until: u64) {
        for Pending { change, .. } in self.take_before(until) {
            match change {
                Change::Write { pos, bytes } => {
                    put(&mut self.disk, pos, &bytes);
                    self.disk_len = self.disk_len.max(pos + bytes.len() as u64);
                }
                Change::Extend { to } => self.disk_len = self.disk_len.max(to),
                Change::Truncate { len } => {
                    self.disk.truncate(len as usize);
                    self.disk_len = len;
                }
            }
        }
    }

    /// Fails a sync that started at `until`. Its pages are marked clean, so no later sync writes
    /// them, though some sectors may have reached the disk. The file length stays pending.
    pub fn fail_flush(&mut self, until: u64, prng: &mut Prng) {
        let survival = if prng.coin() { 0 } else { prng.chance() };
        let (mut kept, mut placed) = (Vec::new(), Vec::new());
        let new_pages = (self.disk.len() as u64).div_ceil(PAGE)..self.len().div_ceil(PAGE);
        for Pending { seq, change } in self.take_before(until) {
            let change = match change {
                Change::Write { pos, bytes } => {
                    let new = pages(pos, &bytes).filter(|page| new_pages.contains(page));
                    self.lost.extend(new.map(|page| (page, true)));
                    for (pos, piece) in sectors(pos, &bytes).filter(|_| prng.per_mille(survival)) {
                        put(&mut self.disk, pos, piece);
                        placed.push(pos / PAGE);
                    }
                    Change::Extend { to: pos + bytes.len() as u64 }
                }
                other => other,
            };
            kept.push(Pending { seq, change });
        }
        for Pending { change, .. } in &self.pending {
            if let Change::Write { pos, bytes } = change {
                placed.extend(pages(*pos, bytes));
            }
        }
        for page in placed {
            self.lost.remove(&page);
        }
        kept.append(&mut self.pending);
        self.pending = kept;
    }

    /// Cuts the power: picks one of the disk states that the guarantees allow.
    pub fn cut(&mut self, prng: &mut Prng) {
        let pending = std::mem::take(&mut self.pending);
        let sizes = prng.share(pending.len());
        let mut len = self.disk_len;
        let mut pieces = Vec::new();
        for (i, Pending { change, .. }) in pending.iter().enumerate() {
            let sized = i < sizes;
            match change {
                Change::Write { pos, bytes } => {
                    let survival = prng.chance();
                    pieces.extend(sectors(*pos, bytes).filter(|_| prng.per_mille(survival)));
                    len = if sized { len.max(pos + bytes.len() as u64) } else { len };
                }
                Change::Extend { to } => len = if sized { len.max(*to) } else { len },
                Change::Truncate { len: to } if sized => {
                    apply_sectors(&mut self.disk, &mut pieces, prng);
                    self.disk.truncate(*to as usize);
                    len = *to;
                }
                Change::Truncate { .. } => {}
            }
        }
        apply_sectors(&mut self.disk, &mut pieces, prng);
        self.disk.resize(len as usize, 0);
        self.disk_len = len;
        self.cache.clone_from(&self.disk);
        self.lost.clear();
    }

    /// Drops the clean pages, which exposes data that a failed sync did not write.
    pub fn drop_cache(&mut self) {
        self.cache = self.uncached();
        self.lost.values_mut().for_each(|is_cached| *is_cached = false);
    }

    /// The content that an O_DIRECT read sees: dirty pages from the cache, clean ones from disk.
    pub fn uncached(&self) -> Vec<u8> {
        let mut view = self.disk.clone();
        let mut dirty = vec![false; self.cache.len().div_ceil(PAGE_BYTES)];
        for Pending { change, .. } in &self.pending {
            match change {
                Change::Write { pos, bytes } => {
                    let first = *pos as usize / PAGE_BYTES;
                    let end = (*pos as usize + bytes.len()).div_ceil(PAGE_BYTES);
                    dirty.iter_mut().take(end).skip(first).for_each(|page| *page = true);
                }
                Change::Truncate { len } => view.truncate(*len as usize),
                Change::Extend { .. } => {}
            }
        }
        view.resize(self.cache.len(), 0);
        let pages = view.chunks_mut(PAGE_BYTES).zip(self.cache.chunks(PAGE_BYTES)).zip(dirty);
        for ((page, cached), _) in pages.filter(|(_, dirty)| *dirty) {
            page.copy_from_slice(cached);
        }
        view
    }

    fn take_before(&mut self, until: u64) -> Vec<Pending> {
        let covered = self.pending.partition_point(|change| change.seq < until);
        self.pending.drain(..covered).collect()
    }
}

/// The numbers of the pages that a write touches.
fn pages(pos: u64, bytes: &[u8]) -> Range<u64> {
    pos / PAGE..(pos + bytes.len() as u64).div_ceil(PAGE)
}

/// Writes `bytes` at `pos`, zero-filling any gap.
fn put(data: &mut Vec<u8>, pos: u64, bytes: &[u8]) {
    let end = pos.checked_add(bytes.len() as u64).filter(|&end| end <= FILE_BYTES_MAX);
    let end = end.unwrap_or_else(|| panic!("a simulated write at {pos} is out of bounds")) as usize;
    if data.len() < end {
        data.resize(end, 0);
    }
    data[pos as usize..end].copy_from_slice(bytes);
}

/// Applies the surviving sectors in random order, as a device may.
fn apply_sectors(disk: &mut Vec<u8>, pieces: &mut Vec<(u64, &[u8])>, prng: &mut Prng) {
    prng.shuffle(pieces);
    pieces.drain(..).for_each(|(pos, piece)| put(disk, pos, piece));
}

/// Splits a write at the sector boundaries of the file.
pub(super) fn sectors(pos: u64, bytes: &[u8]) -> impl Iterator<Item = (u64, &[u8])> {
    let mut at = 0;
    std::iter::from_fn(move || {
        let here = pos + at as u64;
        let space = (SECTOR_BYTES - here % SECTOR_BYTES) as usize;
        let piece = &bytes[at..bytes.len().min(at + space)];
        at += piece.len();
        (!piece.is_empty()).then_some((here, piece))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sectors_split_at_the_files_boundaries() {
        let bytes = [7; 1100];
        let cut: Vec<_> = sectors(500, &bytes).map(|(pos, piece)| (pos, piece.len())).collect();
        assert_eq!(cut, [(500, 12), (512, 512), (1024, 512), (1536, 64)]);
        assert_eq!(sectors(9, &[]).count(), 0);
    }

    #[test]
    fn a_flush_takes_only_what_came_before_it() {
        let mut file = FileData::default();
        file.write(1, 0, b"first");
        file.write(2, 5, b"second");
        file.flush(2);
        assert_eq!(file.durable_bytes(), b"first");
        file.truncate(3, 2);
        assert_eq!((file.bytes(), file.durable_bytes()), (&b"fi"[..], b"first".to_vec()));
        file.flush(4);
        assert_eq!(file.durable_bytes(), b"fi");
    }

    #[test]
    fn a_durable_write_stays_whatever_earlier_ones_do() {
        for seed in 0..50 {
            let mut file = FileData::default();
            file.write(1, 0, &[b'.'; 2000]);
            file.write_durably(2, 600, &[b'd'; 700]);
            file.write(3, 1400, b"later");
            file.cut(&mut Prng::new(seed));
            assert_eq!(&file.bytes()[600..1300], [b'd'; 700], "seed {seed}");
        }
    }

    #[test]
    fn regrown_after_a_truncate_reads_as_zeros_also_past_the_cache() {
        let mut file = FileData::durable(b"abcdef".to_vec());
        file.truncate(1, 2);
        file.truncate(2, 6);
        assert_eq!(file.uncached(), b"ab\0\0\0\0");
        file.drop_cache();
        file.flush(3);
        assert_eq!(file.durable_bytes(), b"ab\0\0\0\0");
    }
}
