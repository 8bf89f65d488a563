//! Tests of the simulated machine itself: each outcome that a real crash allows must occur with
//! some seed, and no other outcome with any. Behaviour that all engines share is tested in
//! `tests/io/contract`.

mod cuts;
mod histories;
mod processes;
mod trouble;

use std::collections::BTreeSet;
use std::path::Path;

use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::{BufList, Pool};
use ringlog_engine::io::op::OpenHow;
use ringlog_engine::io::sim::{SimIo, World};
use ringlog_engine::io::{Completion, FileId, Io, Op, Tag, Wait, WriteHow};

/// Seeds that each search tries. An outcome that none of them shows counts as impossible.
const SEEDS: u64 = 400;

const CREATE: OpenHow =
    OpenHow { write: true, create: true, exclusive: false, truncate: false, direct: false };

fn pool() -> Pool {
    Pool::new(64 << 20)
}

fn world(seed: u64) -> World {
    let world = World::new(seed);
    world.make_dir_durably("/d");
    world
}

/// All results that `look` finds after `act` and a power cut, over many seeds.
fn outcomes<T: Ord>(
    act: impl Fn(&World, &mut BlockingFs<SimIo>),
    look: impl Fn(&World) -> T,
) -> BTreeSet<T> {
    let outcome = |seed| {
        let world = world(seed);
        let mut io = world.engine();
        act(&world, &mut BlockingFs::new(&mut io, pool()));
        world.power_cut();
        look(&world)
    };
    (0..SEEDS).map(outcome).collect()
}

fn set<T: Ord, const N: usize>(items: [T; N]) -> BTreeSet<T> {
    BTreeSet::from(items)
}

fn open(io: &mut BlockingFs<SimIo>, path: &str) -> FileId {
    io.open(Path::new(path), CREATE).unwrap()
}

fn create(io: &mut BlockingFs<SimIo>, path: &str, bytes: &[u8]) -> FileId {
    let file = open(io, path);
    io.write_at(file, 0, bytes).unwrap();
    file
}

fn text(bytes: Option<Vec<u8>>) -> Option<String> {
    bytes.map(|bytes| String::from_utf8(bytes).unwrap().replace('\0', "."))
}

fn write_op(pool: &Pool, file: FileId, pos: u64, bytes: &[u8]) -> Op {
    Op::Write { file, pos, bufs: BufList::of(pool.copied(bytes).unwrap()), how: WriteHow::Plain }
}

/// Submits all operations at once and returns their completions in the order in which they arrived.
fn together(io: &mut SimIo, ops: Vec<Op>) -> Vec<Completion> {
    let count = ops.len();
    for (i, op) in ops.into_iter().enumerate() {
        io.submit(op, Tag(i as u64)).unwrap();
    }
    let mut done = Vec::new();
    while done.len() < count {
        io.reap(Wait::Forever, &mut done).unwrap();
    }
    done
}
