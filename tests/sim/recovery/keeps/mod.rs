//! Recovery destroys nothing and forgets nothing. Each test writes the files of a log, opens it,
//! and looks at what is served, cut or reported.

mod cuts;
mod damage;

use std::path::PathBuf;

use crate::support::{Driver, batch, log_dir, offset, params};
use ringlog_engine::format::batch::{Codec, assign};
use ringlog_engine::format::cut_name::CutFile;
use ringlog_engine::io::sim::World;
use ringlog_engine::log::{Located, LogConfig, OpenParams};

fn config() -> LogConfig {
    LogConfig { index_interval_bytes: 100, ..LogConfig::default() }
}

fn file(base: i64, kind: &str) -> PathBuf {
    log_dir().join(format!("{base:020}.{kind}"))
}

fn stored(base: i64, epoch: i32, values: &[&[u8]]) -> Vec<u8> {
    let mut bytes = batch(values, Codec::None, 1000 + base);
    assign(&mut bytes, base, epoch).unwrap();
    bytes
}

fn plant(world: &World, base: i64, log: Vec<u8>) {
    world.write_file_durably(file(base, "log"), log);
    world.write_file_durably(log_dir().join("leader-epoch-checkpoint"), b"0\n1\n0 0\n".to_vec());
}

fn open(world: &World, params: OpenParams) -> Driver {
    Driver::open_with(world, world.engine(), params).unwrap()
}

fn at_point(point: i64) -> OpenParams {
    OpenParams { recovery_point: Some(offset(point)), ..params(config()) }
}

fn clean() -> OpenParams {
    OpenParams { clean: true, ..at_point(11) }
}

fn values(driver: &mut Driver) -> Vec<String> {
    let from = driver.log.log_start();
    let got = driver.consume(from, 10_000).unwrap();
    got.into_iter().map(|(_, value)| String::from_utf8(value).unwrap()).collect()
}

/// The side files with their contents, by name.
fn side_files(world: &World) -> Vec<(CutFile, Vec<u8>)> {
    let names = world.list(log_dir());
    let side =
        |name: &String| Some((CutFile::parse(name)?, world.read_file(log_dir().join(name))?));
    names.iter().filter_map(side).collect()
}

/// Writes a segment of five batches with two records each, with one bit of the second batch
/// flipped, and one more segment. Returns the first segment's bytes before and after the damage.
fn damaged(world: &World) -> (Vec<u8>, Vec<u8>) {
    let mut batches: Vec<_> = (0..5).map(|i| stored(i * 2, 0, &[b"one", b"two"])).collect();
    let sound = batches.concat();
    *batches[1].last_mut().unwrap() ^= 4;
    plant(world, 0, batches.concat());
    world.write_file_durably(file(10, "log"), stored(10, 0, &[b"last"]));
    (sound, batches.concat())
}

fn lost(driver: &mut Driver) -> Vec<i64> {
    let mut lost = Vec::new();
    for at in 0..11 {
        match driver.locate(offset(at), 1_000).unwrap() {
            Located::Corrupt { first, next, path, .. } => {
                assert_eq!((first, next), (offset(2), offset(4)));
                assert!(path.ends_with("00000000000000000000.log"), "{}", path.display());
                lost.push(at);
            }
            Located::Range(_) => {}
            other => panic!("{at}: {other:?}"),
        }
    }
    lost
}

fn driver_batches(log: &[u8]) -> usize {
    ringlog_engine::format::batch::scan(log).count()
}
