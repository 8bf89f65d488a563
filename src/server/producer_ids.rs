//! Allocates producer ids, never the same one twice: with a reused id, a new producer's first batch
//! could be taken for a duplicate, and acked without being stored.
//!
//! Ids are reserved in blocks. A durable file holds an upper bound of all allocated ids. After a
//! crash, allocation resumes at that bound, or above the highest id in any partition or
//! stored transaction. The control thread reserves the next block early, so that the dispatcher can
//! hand out ids without waiting for the disk.
//!
//! A Kafka cluster counts its ids from 0 and ignores those in its logs. To keep a directory usable
//! by both, ringlog's ids start at [`FIRST`]. Brokers accept any id that they find in a log.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use serde::{Deserialize, Serialize};

use super::copies::{self, FileCopy};
use super::error::{AdminResult, ControlError, invalid_request, path_error, storage_error};
use crate::errors::ErrorCode;
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::protocol::offsets::InitProducerResponse;

/// The reservation file, next to the topic file. Brokers ignore it.
pub const FILE_NAME: &str = "ringlog-producer-ids.toml";

const BYTES_MAX: usize = 4096;
/// Ids reserved by one write of the file.
const BLOCK: i64 = 10_000;
/// The lowest id that ringlog allocates, far above any that a Kafka cluster reaches.
pub const FIRST: i64 = 1 << 40;
/// No counter gets this far, so a higher id in a log was made up by a client.
const FOUND_MAX: i64 = 1 << 62;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    /// Every allocated id is below this.
    next: i64,
}

/// All clones share the ids. Only the control thread reserves more.
#[derive(Clone, Debug)]
pub(super) struct ProducerIds {
    /// The directory of the file, and then the others that get a copy.
    dirs: Arc<[PathBuf]>,
    /// The bound that the start has found, unless ringlog has never served these directories.
    stored: Option<i64>,
    range: Arc<Mutex<IdRange>>,
}

#[derive(Debug)]
struct IdRange {
    next: i64,
    /// The bound in the file. Only ids below it may be allocated.
    reserved: i64,
    /// The coordinator has yet to look for the ids in its topic.
    awaits_stored: bool,
}

impl ProducerIds {
    /// Resumes after the last reserved block. Without a file, or with one from a version that
    /// counted from 0, ids start at the current time in microseconds. That also puts them above the
    /// ids of other servers whose partitions may be moved here.
    ///
    /// The highest bound in any of `dirs` counts. If one `is_missing`, the time counts too.
    pub fn load<I: Io>(
        fs: &mut BlockingFs<'_, I>,
        dirs: &[&Path],
        is_missing: bool,
    ) -> Result<ProducerIds, ControlError> {
        let invalid = |why: String| {
            let help = "restore it, or write `next = N` with an N above every id in use";
            path_error(&dirs[0].join(FILE_NAME), format!("{why}; {help}"))
        };
        let read = copies::read_checked(fs, dirs, FILE_NAME)
            .map_err(|errno| invalid(errno.to_string()))?;
        let own = read.map(|file| parse(&file.content)).transpose().map_err(invalid)?;
        // Each copy and each original may be the only file with the last bound.
        let bounds = dirs.iter().flat_map(|dir| {
            let copy = FileCopy::read(fs, dir, FILE_NAME).map(|copy| copy.content);
            [copy, fs.read_file(&dir.join(FILE_NAME), BYTES_MAX).ok().flatten()]
        });
        let stored = bounds.filter_map(|bytes| parse(&bytes?).ok()).chain(own).max();
        let now = fs.io.wall_ms().saturating_mul(1000).max(FIRST);
        let next = stored.unwrap_or(0);
        let next = if is_missing || own < Some(FIRST) { next.max(now) } else { next };
        let range = Arc::new(Mutex::new(IdRange { next, reserved: next, awaits_stored: false }));
        Ok(ProducerIds { dirs: dirs.iter().map(PathBuf::from).collect(), stored, range })
    }

    /// Gives the `staying` directories the highest bound. A full one may have missed it, and a
    /// `leaving` one may be unreadable.
    pub fn carry_over<I: Io>(
        fs: &mut BlockingFs<'_, I>,
        staying: &[&Path],
        leaving: &[&Path],
    ) -> Result<(), ControlError> {
        let all = ProducerIds::load(fs, &[staying, leaving].concat(), true)?;
        let ids = ProducerIds { dirs: staying.iter().map(PathBuf::from).collect(), ..all };
        ids.store(fs, ids.next()).map_err(|errno| path_error(&staying[0].join(FILE_NAME), errno))
    }

    pub fn stored(&self) -> Option<i64> {
        self.stored
    }

    fn range(&self) -> MutexGuard<'_, IdRange> {
        self.range.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn awaits_stored(&self) -> bool {
        self.range().awaits_stored
    }

    pub fn set_awaits_stored(&self, awaits_stored: bool) {
        self.range().awaits_stored = awaits_stored;
    }

    /// Excludes an id found in a partition, and all lower ones, from allocation. A batch may have
    /// any id, and one that is out of reach must not use up those of all other producers.
    pub fn found(&self, id: i64) {
        if id <= FOUND_MAX {
            let mut range = self.range();
            range.next = range.next.max(id + 1);
        }
    }

    /// No id at or above this one has been handed out.
    pub fn next(&self) -> i64 {
        self.range().next
    }

    pub fn has_reserved(&self) -> bool {
        let range = self.range();
        range.next < range.reserved
    }

    /// Returns a new id if one is reserved, and whether it is time to reserve more.
    pub fn take_reserved(&self) -> Option<(i64, bool)> {
        let mut range = self.range();
        let id = Some(range.next).filter(|next| *next < range.reserved)?;
        range.next += 1;
        Some((id, range.reserved - id == BLOCK / 2))
    }

    /// Durably reserves a block, unless more than half of one is left.
    pub fn reserve<I: Io>(&self, fs: &mut BlockingFs<'_, I>) -> Result<(), Errno> {
        let IdRange { next, reserved, .. } = *self.range();
        if reserved - next <= BLOCK / 2 {
            let bound = next.checked_add(BLOCK).ok_or(Errno(libc::EOVERFLOW))?;
            self.store(fs, bound)?;
            self.range().reserved = bound;
        }
        Ok(())
    }

    /// Succeeds if one directory has the bound, so that a full or dead drive stops no producer.
    fn store<I: Io>(&self, fs: &mut BlockingFs<'_, I>, bound: i64) -> Result<(), Errno> {
        let (path, content) = (self.dirs[0].join(FILE_NAME), render(bound).into_bytes());
        let original = fs.replace_file(&path, &content).and_then(|()| fs.stat(&path));
        let modified_ms = original.as_ref().map_or(-1, |stat| stat.modified_ms);
        let mut copy = FileCopy { modified_ms, is_beside_original: true, content };
        let write = |stored: Result<(), Errno>, dir: &PathBuf| {
            copy.is_beside_original = *dir == self.dirs[0];
            copy.write(fs, dir, FILE_NAME).or(stored)
        };
        self.dirs.iter().fold(original.map(drop), write)
    }

    /// Returns a new id, after reserving it durably.
    fn take<I: Io>(&self, fs: &mut BlockingFs<'_, I>) -> Result<i64, Errno> {
        loop {
            match self.take_reserved() {
                Some((id, false)) => return Ok(id),
                // An id that is skipped does no harm.
                Some((_, true)) | None => self.reserve(fs)?,
            }
        }
    }

    pub fn allocate<I: Io>(&self, fs: &mut BlockingFs<'_, I>) -> AdminResult<i64> {
        self.take(fs).map_err(|errno| {
            let why = format!("reserving producer ids in {}: {errno}", self.dirs[0].display());
            tracing::error!("{why}");
            storage_error(why)
        })
    }

    /// Handles the native InitProducer without a transactional id. A client with a producer id gets
    /// its next epoch, also on a retry. `None` says that it needs a new id, with epoch 0.
    pub fn next_epoch(&self, (id, epoch): (i64, i16)) -> AdminResult<Option<InitProducerResponse>> {
        match (id, epoch) {
            (-1, -1) => Ok(None),
            _ if id < 0 || epoch < 0 => {
                Err(invalid_request(format!("producer id {id}, epoch {epoch}: send both or none")))
            }
            _ if !self.was_handed_out(id) => {
                let why = format!("producer id {id} is not from this server: ask for a new one");
                Err((ErrorCode::InvalidProducerIdMapping, why))
            }
            // As in Kafka, the highest epoch is never used.
            _ if epoch >= i16::MAX - 1 => Ok(None),
            _ => Ok(Some(InitProducerResponse { producer_id: id, epoch: epoch + 1 })),
        }
    }

    fn was_handed_out(&self, id: i64) -> bool {
        (0..self.next()).contains(&id)
    }
}

/// Renders the reservation file, given the first unreserved id.
pub(super) fn render(next: i64) -> String {
    format!("next = {next}\n")
}

/// Parses the reservation file and returns the first unreserved id.
pub fn parse(bytes: &[u8]) -> Result<i64, String> {
    let text = std::str::from_utf8(bytes).map_err(|e| e.to_string())?;
    let file: File = toml::from_str(text).map_err(|e| e.message().to_string())?;
    if file.next < 0 { Err(format!("next = {} is negative", file.next)) } else { Ok(file.next) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::buffers::Pool;
    use crate::io::sim::World;

    /// Starts three times and allocates more than a block each time, until the power is cut.
    fn live(world: &World, handed_out: &mut Vec<i64>) {
        for _ in 0..3 {
            let mut io = world.engine();
            let mut fs = BlockingFs::new(&mut io, Pool::new(1 << 20));
            let Ok(ids) = ProducerIds::load(&mut fs, &[Path::new("/d")], false) else { return };
            for _ in 0..BLOCK + 2 {
                let Ok(id) = ids.take(&mut fs) else { return };
                handed_out.push(id);
            }
        }
    }

    #[test]
    fn no_id_is_handed_out_twice_whatever_a_cut_takes() {
        for seed in 0..30 {
            for cut in 0.. {
                let world = World::new(seed);
                world.make_dir_durably("/d");
                let mut handed_out = Vec::new();
                for steps in [cut, cut / 2] {
                    world.cut_after(steps);
                    live(&world, &mut handed_out);
                    match seed % 3 {
                        0 => world.kill(),
                        _ => world.power_cut(),
                    }
                }
                let mut rest = Vec::new();
                live(&world, &mut rest);
                handed_out.extend(rest);
                let ascend = handed_out.windows(2).all(|pair| pair[0] < pair[1]);
                assert!(ascend, "seed {seed}, cut {cut}: an id twice");
                if cut > 40 {
                    break;
                }
            }
        }
    }

    /// A file from a version that counted from 0 still loads, and new ids start at [`FIRST`].
    #[test]
    fn ids_lie_above_all_that_a_broker_gives_out() {
        for file in [None, Some("next = 0\n"), Some("next = 3000\n")] {
            let world = World::new(1);
            world.make_dir_durably("/d");
            if let Some(file) = file {
                world.write_file_durably("/d/ringlog-producer-ids.toml", file);
            }
            let mut io = world.engine();
            let mut fs = BlockingFs::new(&mut io, Pool::new(1 << 20));
            let ids = ProducerIds::load(&mut fs, &[Path::new("/d")], false).unwrap();
            ids.found(5000);
            let id = ids.take(&mut fs).unwrap();
            assert!(id >= FIRST, "{file:?}: {id}");
            assert!(ids.was_handed_out(2999), "a producer from before the move keeps its id");
            let again = ProducerIds::load(&mut fs, &[Path::new("/d")], false).unwrap();
            assert_eq!(again.take(&mut fs), Ok(id + BLOCK), "behind what was reserved");
        }
    }

    #[test]
    fn no_id_is_handed_out_twice_if_the_first_directory_leaves_with_a_damaged_copy() {
        let (world, [old, new]) = (World::new(1), ["/old", "/new"].map(Path::new));
        [old, new].iter().for_each(|dir| world.make_dir_durably(dir));
        world.write_file_durably(old.join(FILE_NAME), render(FOUND_MAX));
        world.write_file_durably(copies::path_of(old, FILE_NAME), "rot");
        let mut io = world.engine();
        let mut fs = BlockingFs::new(&mut io, Pool::new(1 << 20));
        ProducerIds::carry_over(&mut fs, &[new], &[old]).unwrap();
        assert_eq!(ProducerIds::load(&mut fs, &[new], false).unwrap().next(), FOUND_MAX);
    }

    #[test]
    fn ids_lie_above_those_found_and_a_garbled_file_is_named() {
        let world = World::new(1);
        world.make_dir_durably("/d");
        let mut io = world.engine();
        let mut fs = BlockingFs::new(&mut io, Pool::new(1 << 20));
        let ids = ProducerIds::load(&mut fs, &[Path::new("/d")], false).unwrap();
        let first = ids.take(&mut fs).unwrap();
        ids.found(first + 4000);
        assert_eq!(ids.take(&mut fs), Ok(first + 4001));
        ids.found(17);
        assert_eq!(ids.take(&mut fs), Ok(first + 4002));
        assert!(ids.was_handed_out(first + 4002) && !ids.was_handed_out(first + 4003));
        ids.range().next = i64::MAX;
        assert!(ids.take(&mut fs).is_err(), "none is left");
        world.write_file_durably("/d/ringlog-producer-ids.toml", "next = -3\n");
        let error = ProducerIds::load(&mut fs, &[Path::new("/d")], false).unwrap_err().to_string();
        assert!(error.contains("ringlog-producer-ids.toml") && error.contains("-3"), "{error}");
    }
}
