//! Kafka's log compaction: retains only the latest record of each key.
//!
//! A pass has two phases. It first reads the dirty range into a key map (`keys`). It then copies
//! all closed segments up to the end of that range without their obsolete records (`filter`),
//! merging small segments, and swaps the copies in (`swap`). If the key map fills up, the pass
//! covers a shorter range and the next one continues there. `budget` bounds the memory of a pass.
//!
//! This module works on files only. A server coordinates with the open log through [`PassHost`].

mod aborted;
mod budget;
mod error;
pub mod filter;
mod keys;
mod output;
pub mod reason;
mod rewrite;
mod source;
mod survey;
mod swap;
mod transactions;

use std::collections::HashMap;
use std::path::Path;

use crate::format::batch::BatchHeader;
use crate::format::index::{COLUMN_MAX, IndexLimits};
use crate::format::name::{FileKind, file_name};
use crate::format::unpack::Unpacker;
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use aborted::TxnIndexes;
use budget::PassLimits;
use filter::{Filter, FilterRules, LastBatch, RecordDecision, marker_of, unpack_fault};
use keys::{KeyHash, KeyMap};
use output::SegmentWriter;
use reason::Tally;
use source::SegmentReader;
use transactions::{ControlType, TransactionTracker};

pub use budget::PassBudget;
pub use error::Error;
pub use output::{NewSegment, path_of};
pub use survey::{LogSurvey, survey};
pub use swap::{commit, finish_swap, roll_back};

/// The error text for an abort marker that no `.txnindex` lists.
const UNLISTED_ABORT: &str = "an aborted transaction is missing from the segment's .txnindex";

/// A closed segment, and the lengths of its files in bytes.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct OldSegment {
    pub base: i64,
    pub len: u64,
    pub index_len: u64,
    pub time_index_len: u64,
}

/// The input of a compaction pass.
pub struct CompactionJob<'a> {
    pub dir: &'a Path,
    /// All closed segments before `rules.end`, oldest first.
    pub segments: &'a [OldSegment],
    /// The first offset that no pass has compacted.
    pub first_dirty: i64,
    pub rules: FilterRules,
    /// The last batch of each active producer.
    pub producers: &'a HashMap<i64, LastBatch>,
    /// `segment.bytes`
    pub segment_bytes: u64,
    pub index_limits: IndexLimits,
    /// Maximum size of the key map, in bytes.
    pub memory: usize,
    /// True for a dry run, which counts but writes nothing.
    pub is_dry: bool,
    /// The offset of a record whose decision is to be reported.
    pub asked: Option<i64>,
}

/// The callbacks of a pass into its caller.
pub trait PassHost<I: Io> {
    /// Reports bytes read or written. May block to throttle the pass, or fail to abort it.
    fn moved(&mut self, fs: &mut BlockingFs<'_, I>, bytes: u64) -> Result<(), Error>;

    /// Replaces old segments with new ones, whose content is already durable.
    fn exchange(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        old: &[OldSegment],
        new: &[NewSegment],
    ) -> Result<(), Error>;
}

/// The host for a log that is not open anywhere else. It does not throttle.
pub struct OfflineHost<'a>(pub &'a Path);

impl<I: Io> PassHost<I> for OfflineHost<'_> {
    fn moved(&mut self, _: &mut BlockingFs<'_, I>, _: u64) -> Result<(), Error> {
        Ok(())
    }

    fn exchange(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        old: &[OldSegment],
        new: &[NewSegment],
    ) -> Result<(), Error> {
        commit(fs, self.0, new)?;
        finish_swap(fs, self.0, old, new)
    }
}

/// The result of a pass.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct PassResult {
    /// The new cleaner checkpoint: all earlier offsets are compacted.
    pub clean_to: i64,
    pub bytes_before: u64,
    pub bytes_after: u64,
    pub segments_before: usize,
    pub segments_after: usize,
    /// Number of keys in the key map, and its size.
    pub keys: usize,
    pub keys_bytes: usize,
    pub records: Tally,
    /// The decision for the record in `asked`.
    pub answer: Option<RecordDecision>,
}

/// Runs one compaction pass, within a memory budget.
pub fn run<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    job: &CompactionJob<'_>,
    budget: PassBudget,
    host: &mut impl PassHost<I>,
) -> Result<PassResult, Error> {
    if !job.is_dry {
        roll_back(fs, job.dir)?;
    }
    let records_max = u64::try_from(job.rules.end.saturating_sub(job.first_dirty)).unwrap_or(0);
    let key_map_bytes = job.memory.min(budget.key_map_bytes_max());
    let mut keys = KeyMap::new(key_map_bytes, job.first_dirty, records_max);
    let PassLimits { batch_bytes_max, transactions_max } = budget.limits(keys.bytes());
    let txn_indexes = TxnIndexes::list(fs, job.dir, transactions_max)?;
    let input = Input { job, txn_indexes, batch_bytes_max, transactions_max };
    let clean_to = read_keys(fs, &input, &mut keys, host)?;
    let filter = Filter::new(&keys, clean_to, job.rules, job.producers, job.asked, batch_bytes_max);
    let mut pass = Pass {
        input,
        filter,
        budget,
        bytes_max: job.segment_bytes,
        index_limits: job.index_limits,
    };
    let mut done = PassResult {
        clean_to,
        keys: keys.len(),
        keys_bytes: keys.bytes(),
        ..PassResult::default()
    };
    let copied = job.segments.partition_point(|segment| segment.base < clean_to);
    let mut rest = job.segments.get(..copied).unwrap_or_default();
    while !rest.is_empty() {
        let (group, others) = rest.split_at(group_len(rest, &pass.input));
        let new = match pass.copy(fs, group, host) {
            Ok(new) => new,
            Err(error) => {
                // Remove the incomplete segments: the disk may be full.
                let _ = if job.is_dry { Ok(()) } else { roll_back(fs, job.dir) };
                return Err(error);
            }
        };
        done.segments_before += group.len();
        done.segments_after += new.len();
        done.bytes_before += group.iter().map(|one| one.len).sum::<u64>();
        done.bytes_after += new.iter().map(|one| one.len).sum::<u64>();
        if !job.is_dry {
            host.exchange(fs, group, &new)?;
        }
        rest = others;
    }
    (done.records, done.answer) = (pass.filter.tally(), pass.filter.answer());
    Ok(done)
}

/// The segments that a pass reads.
struct Input<'a, 'j> {
    job: &'a CompactionJob<'j>,
    txn_indexes: TxnIndexes<'j>,
    batch_bytes_max: usize,
    transactions_max: usize,
}

impl Input<'_, '_> {
    /// The exclusive end offset of a segment of the job.
    fn end_of(&self, segment: &OldSegment) -> i64 {
        let CompactionJob { segments, rules, .. } = self.job;
        let next = segments.partition_point(|other| other.base <= segment.base);
        segments.get(next).map_or(rules.end, |next| next.base)
    }

    fn open<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        segment: &OldSegment,
    ) -> Result<SegmentReader, Error> {
        SegmentReader::open(fs, self.job.dir, segment, self.batch_bytes_max)
    }

    /// Loads the next aborted transactions, unless `transactions` covers this batch of `segment`.
    fn load_aborted<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        segment: &OldSegment,
        header: &BatchHeader,
        transactions: &mut TransactionTracker,
    ) -> Result<(), Error> {
        if !transactions.covers(header) {
            let offsets = header.base_offset..self.end_of(segment);
            transactions.learn_window(self.txn_indexes.overlapping(fs, segment.base, offsets)?);
        }
        Ok(())
    }
}

/// This many keys are hashed before any is put into the map, so that their cache misses overlap.
const HASHED_KEYS_MAX: usize = 32;

/// The first phase of a pass, which fills the key map.
struct KeyScan<'a> {
    keys: &'a mut KeyMap,
    first_dirty: i64,
    transactions: TransactionTracker,
    unpacker: Unpacker,
    /// Keys of the current batch that are not in the map yet, with their offsets.
    hashed: Vec<(KeyHash, i64)>,
}

/// Fills the key map from the first dirty offset on. Returns the end of the range that it covers.
fn read_keys<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    input: &Input<'_, '_>,
    keys: &mut KeyMap,
    host: &mut impl PassHost<I>,
) -> Result<i64, Error> {
    let (job, first_dirty) = (input.job, input.job.first_dirty);
    let unpacker = Unpacker::new(input.batch_bytes_max as u64);
    let transactions = TransactionTracker::default();
    let mut scan = KeyScan { keys, first_dirty, transactions, unpacker, hashed: Vec::new() };
    for segment in job.segments.iter().filter(|segment| input.end_of(segment) > first_dirty) {
        let mut source = input.open(fs, segment)?;
        let read = scan.add_segment(fs, input, segment, &mut source, host);
        source.close(fs)?;
        if let Some(known_to) = read? {
            if known_to <= first_dirty {
                let path = job.dir.join(file_name(segment.base, FileKind::Log));
                return Err(Error::NoRoom { path });
            }
            return Ok(known_to);
        }
    }
    Ok(job.rules.end)
}

impl KeyScan<'_> {
    /// Adds the keys of one segment. If the map fills up, returns the first offset left out.
    fn add_segment<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        input: &Input<'_, '_>,
        segment: &OldSegment,
        source: &mut SegmentReader,
        host: &mut impl PassHost<I>,
    ) -> Result<Option<i64>, Error> {
        while let Some((header, bytes)) = source.next(fs)? {
            input.load_aborted(fs, segment, &header, &mut self.transactions)?;
            let full_at = self.add_batch(&header, bytes).map_err(|why| source.unreadable(&why))?;
            if full_at.is_some() {
                return Ok(full_at);
            }
            host.moved(fs, header.total_len() as u64)?;
        }
        Ok(None)
    }

    fn add_batch(&mut self, header: &BatchHeader, bytes: &[u8]) -> Result<Option<i64>, String> {
        if header.is_control() {
            let marker = marker_of(&mut self.unpacker, header, bytes)?;
            // Its keys are in the map by now, and would replace the committed values.
            if marker == Some(ControlType::Abort)
                && self.transactions.has_committed(header.producer_id)
            {
                return Err(UNLISTED_ABORT.to_owned());
            }
            self.transactions.marker(header, marker);
            return Ok(None);
        }
        if self.transactions.records(header) {
            return Ok(None);
        }
        let mut records = self.unpacker.open_bytes(bytes, header).map_err(unpack_fault)?;
        loop {
            while self.hashed.len() < HASHED_KEYS_MAX
                && let Some(unpacked) = records.next()
            {
                let record = unpacked.map_err(unpack_fault)?.record;
                let key = record.key.filter(|_| record.offset >= self.first_dirty);
                self.hashed.extend(key.map(|key| (self.keys.hash(key), record.offset)));
            }
            if self.hashed.is_empty() {
                return Ok(None);
            }
            for (key, offset) in self.hashed.drain(..) {
                if !self.keys.put(key, offset) {
                    return Ok(Some(offset));
                }
            }
        }
    }
}

/// The number of leading segments that can be merged into one.
fn group_len(segments: &[OldSegment], input: &Input<'_, '_>) -> usize {
    let job = input.job;
    let index_max = job.index_limits.index_bytes_max as u64;
    let (mut len, mut index, mut time_index, mut aborted) = (0, 0, 0, 0);
    let base = segments.first().map_or(0, |first| first.base);
    let fits = |(at, segment): &(usize, &OldSegment)| {
        len += segment.len;
        index += segment.index_len;
        time_index += segment.time_index_len;
        // A new segment's `.txnindex` is built in memory.
        aborted += input.txn_indexes.entries_of(segment.base);
        let next = segments.get(at + 1).map_or(job.rules.end, |next| next.base);
        let offsets_fit = segment.len == 0 || next - 1 - base <= i64::from(COLUMN_MAX);
        let has_capacity =
            len <= job.segment_bytes && index <= index_max && time_index <= index_max;
        *at == 0 || (has_capacity && offsets_fit && aborted <= input.transactions_max as u64)
    };
    segments.iter().enumerate().take_while(fits).count()
}

/// The copy phase of a pass.
struct Pass<'a, 'j> {
    input: Input<'a, 'j>,
    filter: Filter<'a>,
    budget: PassBudget,
    /// Maximum size of a new segment. A copy may exceed `segment.bytes` if its original does;
    /// otherwise lowering that setting would split every segment.
    bytes_max: u64,
    /// Index limits for the current group of segments.
    index_limits: IndexLimits,
}

impl Pass<'_, '_> {
    /// Copies the retained records of a group into one segment, or several if recompression grew
    /// them.
    fn copy<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        group: &[OldSegment],
        host: &mut impl PassHost<I>,
    ) -> Result<Vec<NewSegment>, Error> {
        let job = self.input.job;
        let dir = Some(job.dir).filter(|_| !job.is_dry);
        let (mut new, Some(first)) = (Vec::new(), group.first()) else { return Ok(Vec::new()) };
        let old_bytes = group.iter().map(|segment| segment.len).sum();
        self.bytes_max = job.segment_bytes.max(old_bytes);
        self.index_limits = self.budget.index_limits(job.index_limits, old_bytes);
        let mut arrival_ms = 0;
        for path in group.iter().map(|one| job.dir.join(file_name(one.base, FileKind::Log))) {
            let stat = fs.stat(&path).map_err(Error::io("inspecting", &path))?;
            arrival_ms = stat.modified_ms.max(arrival_ms);
        }
        let mut output = SegmentWriter::begin(fs, dir, first.base, arrival_ms, self.index_limits)?;
        for segment in group {
            let copied = self.copy_one(fs, *segment, &mut output, &mut new, host);
            if let Err(error) = copied {
                output.abandon(fs);
                return Err(error);
            }
        }
        new.push(output.finish(fs, dir)?);
        Ok(new)
    }

    fn copy_one<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        segment: OldSegment,
        output: &mut SegmentWriter,
        new: &mut Vec<NewSegment>,
        host: &mut impl PassHost<I>,
    ) -> Result<(), Error> {
        let mut source = self.input.open(fs, &segment)?;
        let copied = self.copy_batches(fs, &segment, &mut source, output, new, host);
        source.close(fs)?;
        copied
    }

    fn copy_batches<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        segment: &OldSegment,
        source: &mut SegmentReader,
        output: &mut SegmentWriter,
        new: &mut Vec<NewSegment>,
        host: &mut impl PassHost<I>,
    ) -> Result<(), Error> {
        let job = self.input.job;
        let dir = Some(job.dir).filter(|_| !job.is_dry);
        while let Some((header, bytes)) = source.next(fs)? {
            self.input.load_aborted(fs, segment, &header, self.filter.transactions())?;
            let mut moved = header.total_len() as u64;
            let (left, ended) = match self.filter.pass(&header, bytes) {
                Ok(filtered) => filtered,
                Err(why) => return Err(source.unreadable(&why)),
            };
            if let Some(left) = left {
                if !output.has_capacity(&left.header, self.bytes_max) {
                    let (base, arrival_ms) = (left.header.base_offset, output.arrival_ms());
                    let next = SegmentWriter::begin(fs, dir, base, arrival_ms, self.index_limits)?;
                    new.push(std::mem::replace(output, next).finish(fs, dir)?);
                }
                output.push(fs, &left.header, left.bytes)?;
                moved += left.bytes.len() as u64;
            }
            ended.iter().for_each(|ended| output.add_aborted(ended));
            host.moved(fs, moved)?;
        }
        Ok(())
    }
}
