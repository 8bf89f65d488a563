//! The files of the write-ahead journal, which only ringlog has. All numbers are big-endian.
//!
//! ```text
//! file    header block, then commits; each starts at a multiple of 4096 and is padded with zeros
//! header  "ringlogJ" | version u32 | salt u64 | CRC-32C of these u32
//! commit  salt u64 | CRC-32C of the rest u32 | length of the entries u32
//!         | salt of the previous commit's file u64 | end of that commit u64 | entries
//! entry   topic id [16] | CRC-32C of the topic's name u32 | partition u32 | segment base i64
//!         | position u32 | next offset i64 | length u32 | the batches, as they are in the segment
//! ```
//!
//! The salt is random, and a commit counts only if it has the header's. So a new header retires all
//! commits of a file with one sector write, and no record can pass for a commit. The bytes of an
//! entry never change in their segment, so entries may be replayed in any order, and twice.
//!
//! Each commit repeats the salt, so a damaged header loses none of them.

use super::batch::scan;
use super::checksum::crc32c;
use super::crc_combine::{KnownCrc, crc32c_with};
use super::take;

/// The subdirectory of a data directory. A Kafka broker refuses to start while it exists.
pub const DIR_NAME: &str = "ringlog-journal";
/// An empty file in that directory, which makes ringlog 0.2.0 refuse to start.
pub const GUARD_NAME: &str = "partition.metadata";
pub const EXTENSION: &str = ".journal";
/// The name of a file begins so if it has the entries that a replay could not apply.
pub const UNAPPLIED_PREFIX: &str = "unapplied-";

pub const BLOCK_BYTES: usize = 4096;
pub const COMMIT_HEAD_BYTES: usize = 32;
/// A commit's checksum covers the bytes from here on, behind the salt and the checksum itself.
const CHECKED_FROM: usize = 12;
pub const ENTRY_HEAD_BYTES: usize = 48;
/// The size limit of a journal file, so that a reader may load one whole.
pub const FILE_BYTES_MAX: usize = 16 << 20;

/// No shard writes a longer commit.
pub const COMMIT_BYTES_MAX: usize = 4 << 20;

const MAGIC: [u8; 8] = *b"ringlogJ";
const VERSION: u32 = 1;
const HEADER_BYTES: usize = 24;

/// Identifies a partition across restarts. The name counts too, because a copied directory has the
/// topic id of its original.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct PartitionKey {
    pub name_crc: u32,
    pub index: u32,
    /// Ids are random. This one sorts last, so that a simulated replay is repeatable.
    pub topic_id: [u8; 16],
}

impl PartitionKey {
    pub fn new(topic_id: [u8; 16], topic: &str, index: u32) -> PartitionKey {
        PartitionKey { topic_id, name_crc: crc32c(topic.as_bytes()), index }
    }
}

/// The position of an entry's batches in their log.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct EntryHead {
    pub partition: PartitionKey,
    pub segment: i64,
    pub pos: u32,
    pub next_offset: i64,
    pub len: u32,
}

impl EntryHead {
    pub fn encode(&self) -> [u8; ENTRY_HEAD_BYTES] {
        concat(&[
            &self.partition.topic_id,
            &self.partition.name_crc.to_be_bytes(),
            &self.partition.index.to_be_bytes(),
            &self.segment.to_be_bytes(),
            &self.pos.to_be_bytes(),
            &self.next_offset.to_be_bytes(),
            &self.len.to_be_bytes(),
        ])
    }
}

#[derive(Copy, Clone, Debug)]
pub struct JournalEntry<'a> {
    pub head: EntryHead,
    pub batches: &'a [u8],
}

impl JournalEntry<'_> {
    /// Returns true if the head agrees with the batches, and a segment can hold them there.
    pub fn is_consistent(&self) -> bool {
        let EntryHead { segment, pos, next_offset, len, .. } = self.head;
        if !(0..next_offset).contains(&segment) {
            return false;
        }
        let mut batches = scan(self.batches);
        let last = batches.try_fold(segment - 1, |last, batch| {
            (batch.header.base_offset > last).then(|| batch.header.last_offset())
        });
        last == Some(next_offset - 1)
            && batches.pos() == self.batches.len()
            && u64::from(pos) + u64::from(len) <= i32::MAX as u64
    }
}

/// The end of a commit, padding included, in the file with this salt.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct CommitEnd {
    pub salt: u64,
    pub pos: u64,
}

fn concat<const N: usize>(fields: &[&[u8]]) -> [u8; N] {
    let mut bytes = [0; N];
    let mut rest = &mut bytes[..];
    for field in fields {
        let (front, back) = rest.split_at_mut(field.len());
        front.copy_from_slice(field);
        rest = back;
    }
    bytes
}

/// Returns a random salt. It is never 0, the content of unwritten blocks.
pub fn new_salt() -> u64 {
    let (high, low) = super::random::uuid().as_u64_pair();
    (high ^ low).max(1)
}

pub fn header_block(salt: u64) -> [u8; BLOCK_BYTES] {
    let fields: [u8; 20] = concat(&[&MAGIC, &VERSION.to_be_bytes(), &salt.to_be_bytes()]);
    concat(&[&fields, &crc32c(&fields).to_be_bytes()])
}

/// Fills in the head of `commit`, which holds space for the head and then the entries. The
/// `known` ranges of it are not read.
pub fn seal_commit(commit: &mut [u8], salt: u64, previous: CommitEnd, known: &[KnownCrc]) {
    let len = (commit.len() - COMMIT_HEAD_BYTES) as u32;
    let fields: [u8; 20] =
        concat(&[&len.to_be_bytes(), &previous.salt.to_be_bytes(), &previous.pos.to_be_bytes()]);
    commit.split_at_mut(COMMIT_HEAD_BYTES).0.split_at_mut(CHECKED_FROM).1.copy_from_slice(&fields);
    let crc = crc32c_with(commit, CHECKED_FROM, known);
    debug_assert_eq!(crc, crc32c(commit.split_at(CHECKED_FROM).1), "a batch has a wrong checksum");
    let front: [u8; CHECKED_FROM] = concat(&[&salt.to_be_bytes(), &crc.to_be_bytes()]);
    commit.split_at_mut(front.len()).0.copy_from_slice(&front);
}

#[derive(Debug)]
pub struct Commit<'a> {
    pub pos: u64,
    pub previous: CommitEnd,
    pub entries: Vec<JournalEntry<'a>>,
}

impl<'a> Commit<'a> {
    /// Returns the commit at `pos` and its padded length, if a valid one is there.
    fn parse(file: &'a [u8], pos: usize, salt: u64) -> Option<(Commit<'a>, usize)> {
        let rest = &mut file.get(pos..)?;
        take(rest).filter(|found| *found == salt.to_be_bytes())?;
        let crc = u32::from_be_bytes(take(rest)?);
        let checked = *rest;
        let len = u32::from_be_bytes(take(rest)?) as usize;
        let (salt, end) = (u64::from_be_bytes(take(rest)?), u64::from_be_bytes(take(rest)?));
        let body = &mut rest.get(..len)?;
        checked.get(..len + 20).filter(|checked| crc32c(checked) == crc)?;
        let mut entries = Vec::new();
        while !body.is_empty() {
            entries.push(parse_entry(body)?);
        }
        let commit = Commit { pos: pos as u64, previous: CommitEnd { salt, pos: end }, entries };
        Some((commit, (COMMIT_HEAD_BYTES + len).next_multiple_of(BLOCK_BYTES)))
    }
}

fn parse_entry<'a>(rest: &mut &'a [u8]) -> Option<JournalEntry<'a>> {
    let head = EntryHead {
        partition: PartitionKey {
            topic_id: take(rest)?,
            name_crc: u32::from_be_bytes(take(rest)?),
            index: u32::from_be_bytes(take(rest)?),
        },
        segment: i64::from_be_bytes(take(rest)?),
        pos: u32::from_be_bytes(take(rest)?),
        next_offset: i64::from_be_bytes(take(rest)?),
        len: u32::from_be_bytes(take(rest)?),
    };
    let (batches, after) = rest.split_at_checked(head.len as usize)?;
    *rest = after;
    Some(JournalEntry { head, batches })
}

/// The reason why none of a file's commits can be read.
#[derive(Copy, Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HeaderError {
    #[error("its header is damaged, and it has no valid commit")]
    Damaged,
    #[error("it has format version {0}, which a later ringlog wrote: start that version")]
    Version(u32),
}

/// The valid commits of a file.
#[derive(Debug, Default)]
pub struct JournalFile<'a> {
    pub commits: Vec<Commit<'a>>,
    /// The end of the last valid commit.
    pub end: CommitEnd,
    /// The first position that has no valid commit although one follows, or 0 for a bad header.
    /// Commits are written one at a time, so that is damage, and not a torn write.
    pub damage: Option<u64>,
}

impl<'a> JournalFile<'a> {
    pub fn parse(bytes: &'a [u8]) -> Result<JournalFile<'a>, HeaderError> {
        // The header is written last, so a file whose creation was interrupted has only zeros.
        if bytes.chunks(BLOCK_BYTES).all(|block| [0; BLOCK_BYTES].starts_with(block)) {
            return Ok(JournalFile::default());
        }
        let (salt, damage) = match parse_header(bytes) {
            Err(HeaderError::Damaged) => {
                (salvage_salt(bytes).ok_or(HeaderError::Damaged)?, Some(0))
            }
            salt => (salt?, None),
        };
        let end = CommitEnd { salt, pos: BLOCK_BYTES as u64 };
        let (mut file, mut pos) = (JournalFile { commits: Vec::new(), end, damage }, BLOCK_BYTES);
        // Failed checksums may cover the file's length twice, which bounds the work on any input.
        let mut budget = 2 * bytes.len();
        while pos < bytes.len() {
            let Some((commit, len)) = Commit::parse(bytes, pos, salt) else {
                let Some(left) = budget.checked_sub(claimed_len(bytes, pos, salt)) else {
                    file.damage.get_or_insert(file.end.pos);
                    break;
                };
                (budget, pos) = (left, pos + BLOCK_BYTES);
                continue;
            };
            if commit.pos != file.end.pos {
                file.damage.get_or_insert(file.end.pos);
            }
            file.commits.push(commit);
            pos += len;
            file.end.pos = pos as u64;
        }
        Ok(file)
    }

    pub fn entries(&self) -> impl Iterator<Item = &JournalEntry<'a>> {
        self.commits.iter().flat_map(|commit| &commit.entries)
    }

    /// The position of the first commit that has an entry which contradicts its batches.
    pub fn inconsistent_commit(&self) -> Option<u64> {
        let is_bad = |commit: &&Commit<'_>| !commit.entries.iter().all(JournalEntry::is_consistent);
        self.commits.iter().find(is_bad).map(|commit| commit.pos)
    }

    /// Returns the end of the commit that precedes this file's first one.
    pub fn previous(&self) -> Option<CommitEnd> {
        self.commits.first().map(|commit| commit.previous)
    }
}

impl CommitEnd {
    /// Returns true if the file whose valid commits end here has lost later ones. `named` is the
    /// predecessor recorded in another file's first commit.
    pub fn is_short_of(self, named: CommitEnd) -> bool {
        self.salt == named.salt && self.pos < named.pos
    }
}

/// Returns true if the unreadable block at `pos`, for which `bytes` has zeros, may belong to a
/// commit that is not valid without it.
pub fn may_hide_commit(bytes: &[u8], pos: u64) -> bool {
    let file = JournalFile::parse(bytes).unwrap_or_default();
    let end = file.end.pos.max(BLOCK_BYTES as u64);
    let next_len = claimed_len(bytes, end as usize, file.end.salt) + COMMIT_HEAD_BYTES;
    let is_in_valid = |commit: &Commit<'_>| {
        let len: usize = commit.entries.iter().map(|it| ENTRY_HEAD_BYTES + it.batches.len()).sum();
        (commit.pos..commit.pos + (COMMIT_HEAD_BYTES + len) as u64).contains(&pos)
    };
    (BLOCK_BYTES as u64..end + next_len as u64).contains(&pos)
        && !file.commits.iter().any(is_in_valid)
}

/// Spoils the magic of a file's header. A replay then reports damage, and applies its valid
/// commits.
pub fn mark_damaged(bytes: &mut [u8]) {
    bytes.iter_mut().take(MAGIC.len()).for_each(|byte| *byte = b'!');
}

/// The number of bytes whose checksum [`Commit::parse`] computes at `pos`.
fn claimed_len(file: &[u8], pos: usize, salt: u64) -> usize {
    let rest = &mut file.get(pos..).unwrap_or_default();
    match (take(rest), take::<4>(rest), take(rest).map(u32::from_be_bytes)) {
        (Some(found), _, Some(len)) if u64::from_be_bytes(found) == salt => {
            rest.get(..len as usize).map_or(0, <[u8]>::len)
        }
        _ => 0,
    }
}

/// Finds the salt of a file whose header is damaged. That is the header's own if its checksum still
/// vouches for it, and otherwise that of the first valid commit: a reused file is overwritten from
/// its front, so retired commits lie behind the live ones.
fn salvage_salt(bytes: &[u8]) -> Option<u64> {
    let u64_at = |pos: usize| take(&mut bytes.get(pos..)?).map(u64::from_be_bytes);
    let crc = HEADER_BYTES - 4..HEADER_BYTES;
    let own = u64_at(crc.start - 8)?;
    if bytes.get(crc.clone()) == header_block(own).get(crc) {
        return Some(own);
    }
    let mut budget = 2 * bytes.len();
    for pos in (BLOCK_BYTES..bytes.len()).step_by(BLOCK_BYTES) {
        let (salt, previous_end) = (u64_at(pos)?, u64_at(pos + COMMIT_HEAD_BYTES - 8)?);
        // Records inside a commit rarely pass this test, so they do not use up the budget.
        let is_plausible = salt != 0
            && previous_end.is_multiple_of(BLOCK_BYTES as u64)
            && previous_end <= FILE_BYTES_MAX as u64;
        if !is_plausible {
            continue;
        }
        if Commit::parse(bytes, pos, salt).is_some() {
            return Some(salt);
        }
        budget = budget.checked_sub(claimed_len(bytes, pos, salt))?;
    }
    None
}

fn parse_header(bytes: &[u8]) -> Result<u64, HeaderError> {
    let parse = || {
        let (fields, crc) = bytes.get(..HEADER_BYTES)?.split_last_chunk()?;
        let rest = &mut Some(fields).filter(|fields| crc32c(fields).to_be_bytes() == *crc)?;
        take(rest).filter(|magic| *magic == MAGIC)?;
        Some((u32::from_be_bytes(take(rest)?), u64::from_be_bytes(take(rest)?)))
    };
    match parse().ok_or(HeaderError::Damaged)? {
        (VERSION, salt) => Ok(salt),
        (version, _) => Err(HeaderError::Version(version)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A file with one commit for each of these lengths.
    fn file(salt: u64, lens: &[usize]) -> Vec<u8> {
        let mut file = header_block(salt).to_vec();
        for (index, len) in (0..).zip(lens) {
            let partition = PartitionKey::new([7; 16], "t", index);
            let head =
                EntryHead { partition, segment: 5, pos: 9, next_offset: 6, len: *len as u32 };
            let mut commit = [&[0; COMMIT_HEAD_BYTES][..], &head.encode(), &vec![1; *len]].concat();
            seal_commit(&mut commit, salt, CommitEnd { salt, pos: file.len() as u64 }, &[]);
            file.extend(commit);
            file.resize(file.len().next_multiple_of(BLOCK_BYTES), 0);
        }
        file
    }

    fn read(bytes: &[u8]) -> (Vec<u32>, Option<u64>) {
        let file = JournalFile::parse(bytes).unwrap();
        (file.entries().map(|entry| entry.head.partition.index).collect(), file.damage)
    }

    #[test]
    fn a_bad_last_commit_is_torn_and_an_earlier_one_is_damage() {
        let whole = file(3, &[10, 5000, 10]);
        assert_eq!(read(&whole), (vec![0, 1, 2], None));
        let flipped = |at: usize| {
            let mut bytes = whole.clone();
            bytes[at] ^= 1;
            read(&bytes)
        };
        assert_eq!(flipped(4 * BLOCK_BYTES + 85), (vec![0, 1], None));
        for at in (0..COMMIT_HEAD_BYTES + ENTRY_HEAD_BYTES + 5000).step_by(3) {
            assert_eq!(flipped(2 * BLOCK_BYTES + at), (vec![0, 2], Some(8192)), "byte {at}");
        }
    }

    #[test]
    fn a_new_header_retires_every_commit() {
        let mut bytes = file(3, &[10, 10]);
        bytes[..BLOCK_BYTES].copy_from_slice(&header_block(4));
        assert_eq!(read(&bytes), (vec![], None));
    }

    #[test]
    fn a_file_cut_anywhere_yields_its_whole_commits() {
        let whole = file(3, &[10, 5000]);
        for len in HEADER_BYTES..whole.len() {
            let commits = usize::from(len >= 4096 + 90) + usize::from(len >= 8192 + 5080);
            assert_eq!(read(&whole[..len]).0.len(), commits, "{len} bytes");
        }
    }
}
