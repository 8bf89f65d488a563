//! Fuzz test of the journal's parser and replay. A server starts after a power cut, with journal
//! files that are made of the input's parts, and segments that have lost all journaled bytes.
//!
//! Partition 0 gets entries as a shard writes them, and partition 1 arbitrary ones. Whatever the
//! others hold, each record of partition 0 in an intact commit must be served, also after a second
//! power cut. The files are encoded here, so this also holds the released format.

use std::path::Path;

use ringlog_engine::format::batch::{assign, scan};
use ringlog_engine::format::checksum::crc32c;
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::io::sim::World;

use super::kafka_frames::{fetch, fetched, frame};
use super::parts::{fix_checksums, join, split};
use super::server::{Server, plant_log};
use super::shard::{DATA_DIR, ID, batch, partition_dir};

/// The part is a segment base, a position, a next offset and batches, for partition 1. Without this
/// flag or the next, it is the value of partition 0's next record.
const ARBITRARY: u8 = 1;
/// The part is added to the commit as it is, in place of entries.
const RAW: u8 = 2;
const ENDS_COMMIT: u8 = 4;
const ENDS_FILE: u8 = 8;
/// The part's first bytes choose a bit of its commit, which is flipped after the CRC is computed.
const DAMAGES_COMMIT: u8 = 16;
/// The same for the header of its file.
const DAMAGES_HEADER: u8 = 32;
/// The record begins a segment, or the arbitrary entry is for a topic that does not exist.
const ELSEWHERE: u8 = 64;

const BLOCK_BYTES: usize = 4096;
const HEADER_BYTES: usize = 24;
/// The simulated disk has no sparse files, so the positions that a segment can have are kept small.
const POSITION_MAX: u32 = 1 << 16;

/// A batch with one record, and its offset.
type Appended = (i64, Vec<u8>);

fn entry(partition: u32, topic: &str, place: &[u8], batches: &[u8]) -> Vec<u8> {
    let [name, index, len] =
        [crc32c(topic.as_bytes()), partition, batches.len() as u32].map(u32::to_be_bytes);
    [&ID.as_bytes()[..], &name, &index, place, &len, batches].concat()
}

fn place(segment: i64, pos: u32, next_offset: i64) -> Vec<u8> {
    [&segment.to_be_bytes()[..], &pos.to_be_bytes(), &next_offset.to_be_bytes()].concat()
}

fn arbitrary_entry(topic: &str, bytes: &[u8]) -> Vec<u8> {
    let Some((&(mut place), batches)) = bytes.split_first_chunk::<20>() else { return Vec::new() };
    let pos = u32::from_be_bytes([place[8], place[9], place[10], place[11]]);
    if pos <= i32::MAX as u32 {
        place[8..12].copy_from_slice(&(pos % POSITION_MAX).to_be_bytes());
    }
    let mut batches = batches.to_vec();
    fix_checksums(&mut batches);
    entry(1, topic, &place, &batches)
}

fn stored(offset: i64, value: &[u8]) -> Vec<u8> {
    let mut bytes = batch(&[value]);
    assign(&mut bytes, offset, 0).expect("a whole batch");
    bytes
}

fn flip(bytes: &mut [u8], choice: &[u8]) {
    let bit = choice.iter().take(2).fold(0, |bit, byte| bit << 8 | usize::from(*byte));
    bytes[bit / 8 % bytes.len()] ^= 1 << (bit % 8);
}

/// Writes the journal files, and notes the records that must survive.
struct JournalWriter<'a> {
    world: &'a World,
    /// The next offset of partition 0, its active segment, and the position in that.
    log_end: (i64, i64, u32),
    /// The salt of the file, which is also its name.
    salt: u64,
    /// The file's commits so far.
    commits: Vec<u8>,
    /// The salt and the end of the last commit.
    previous: [u64; 2],
    intact: Vec<Appended>,
}

impl JournalWriter<'_> {
    fn append(&mut self, value: &[u8], rolls: bool) -> (Vec<u8>, Appended) {
        let (offset, segment, pos) = self.log_end;
        let (segment, pos) = if rolls { (offset, 0) } else { (segment, pos) };
        if rolls {
            let path = partition_dir(0).join(file_name(segment, FileKind::Log));
            self.world.write_file_durably(path, Vec::new());
        }
        let bytes = stored(offset, value);
        self.log_end = (offset + 1, segment, pos + bytes.len() as u32);
        (entry(0, "t", &place(segment, pos, offset + 1), &bytes), (offset, bytes))
    }

    fn commit(&mut self, parts: &[(u8, &[u8])]) {
        let (mut entries, mut appended) = (Vec::new(), Vec::new());
        for &(flags, bytes) in parts {
            let is_elsewhere = flags & ELSEWHERE != 0;
            if flags & RAW != 0 {
                // No raw entry may pass for one of the test's topic.
                entries.extend(bytes.iter().map(|byte| if *byte == 7 { 8 } else { *byte }));
            } else if flags & ARBITRARY != 0 {
                entries.extend(arbitrary_entry(if is_elsewhere { "gone" } else { "t" }, bytes));
            } else {
                let (entry, record) = self.append(bytes, is_elsewhere);
                entries.extend(entry);
                appended.push(record);
            }
        }
        let (len, [salt, end]) = (entries.len() as u32, self.previous.map(u64::to_be_bytes));
        let checked = [&len.to_be_bytes()[..], &salt, &end, &entries].concat();
        let mut commit =
            [&self.salt.to_be_bytes()[..], &crc32c(&checked).to_be_bytes(), &checked].concat();
        if let Some((_, choice)) = parts.iter().find(|(flags, _)| flags & DAMAGES_COMMIT != 0) {
            flip(&mut commit, choice);
        } else if parts.iter().all(|(flags, _)| flags & RAW == 0) {
            self.intact.extend(appended);
        }
        self.commits.extend(commit);
        self.commits.resize(self.commits.len().next_multiple_of(BLOCK_BYTES), 0);
        self.previous = [self.salt, (BLOCK_BYTES + self.commits.len()) as u64];
    }

    fn file(&mut self, parts: &[(u8, &[u8])]) {
        self.salt += 0x0101_0101_0101;
        let intact = self.intact.len();
        for commit in parts.split_inclusive(|(flags, _)| flags & ENDS_COMMIT != 0) {
            self.commit(commit);
        }
        let mut file = [&b"ringlogJ"[..], &1_u32.to_be_bytes(), &self.salt.to_be_bytes()].concat();
        file.extend(crc32c(&file).to_be_bytes());
        if let Some((_, choice)) = parts.iter().find(|(flags, _)| flags & DAMAGES_HEADER != 0) {
            flip(&mut file[..HEADER_BYTES], choice);
            // No checksum covers a commit's salt, so a damaged one may pass for the file's.
            if parts.iter().any(|(flags, _)| flags & DAMAGES_COMMIT != 0) {
                self.intact.truncate(intact);
            }
        }
        file.resize(BLOCK_BYTES, 0);
        file.append(&mut self.commits);
        let dir = Path::new(DATA_DIR).join("ringlog-journal");
        self.world.make_dir_durably(&dir);
        self.world.write_file_durably(dir.join(format!("{:016x}.journal", self.salt)), file);
    }
}

pub fn run(input: &[u8]) {
    let (world, flushed) = (World::new(0), stored(0, b"flushed"));
    (0..2).for_each(|index| plant_log(&world, &partition_dir(index), ID, &flushed));
    let mut writer = JournalWriter {
        world: &world,
        log_end: (1, 0, flushed.len() as u32),
        salt: 0,
        commits: Vec::new(),
        previous: [0; 2],
        intact: vec![(0, flushed)],
    };
    for file in split(input).split_inclusive(|(flags, _)| flags & ENDS_FILE != 0) {
        writer.file(file);
    }
    for when in ["after the replay", "after another power cut"] {
        let mut server = Server::start(&world).expect("no journal prevents the start");
        for (offset, bytes) in &writer.intact {
            let (answer, _) = server.call(&frame(12, fetch(&[(0, *offset), (1, 0)]), &[]), 5000);
            let (batches, head) = fetched(12, &answer.expect("a response")).remove(0);
            let first = scan(&batches).next().map(|found| found.bytes);
            assert_eq!(first, Some(&bytes[..]), "{when}: offset {offset}: {head:?}");
        }
        world.power_cut();
    }
}

pub fn seeds() -> Vec<Vec<u8>> {
    let first_len = stored(0, b"flushed").len() as u32;
    let two = [stored(1, b"b"), stored(2, b"c")].concat();
    let arbitrary = [
        [place(0, first_len, 3), two.clone()].concat(),
        [place(0, 0, 3), two.clone()].concat(),
        [place(1, 0, 3), two.clone()].concat(),
        [place(0, 5000, 9), stored(8, b"d")].concat(),
        [place(0, first_len, 4), two].concat(),
        [place(0, first_len, i64::MAX), stored(i64::MAX - 1, b"d")].concat(),
        [place(i64::MAX - 1, 0, i64::MAX), stored(i64::MAX - 1, b"d")].concat(),
        [place(0, first_len, 1 << 40), stored((1 << 40) - 1, b"d")].concat(),
    ];
    let around = |flags: u8, bytes: &[u8]| {
        join(&[(ENDS_COMMIT, &b"first"[..]), (flags, bytes), (0, b"next"), (ELSEWHERE, b"last")])
    };
    let mut seeds = Vec::from(arbitrary.each_ref().map(|entry| around(ARBITRARY, entry)));
    seeds.push(around(ARBITRARY | ELSEWHERE, &arbitrary[0]));
    seeds.push(around(RAW | ENDS_COMMIT, &entry(0, "t", &place(0, 0, 1), b"junk")));
    for flags in [0, ENDS_COMMIT, ENDS_FILE, ELSEWHERE] {
        seeds.push(around(flags, b"second"));
    }
    for damage in [DAMAGES_COMMIT | ENDS_COMMIT, DAMAGES_COMMIT, DAMAGES_HEADER] {
        seeds.push(around(damage | ENDS_FILE, b"second"));
    }
    seeds.push(around(DAMAGES_COMMIT | ENDS_COMMIT, b"\0\x70"));
    seeds
}
