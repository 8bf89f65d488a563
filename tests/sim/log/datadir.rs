//! The files of a data directory: what a start reads there, and what a stop leaves.

use crate::support;
use crate::support::{DATA, offset, world};
use ringlog_engine::format::identity::MetaProperties;
use ringlog_engine::format::name::DirState;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::{SimIo, World};
use ringlog_engine::log::datadir::{Checkpoint, CheckpointOffsets, DataDir, DataDirError};
use uuid::Uuid;

fn with<T>(world: &World, work: impl FnOnce(&DataDir, &mut BlockingFs<'_, SimIo>) -> T) -> T {
    let mut io = world.engine();
    let mut fs = BlockingFs::new(&mut io, Pool::new(8 << 20));
    work(&DataDir::new(DATA), &mut fs)
}

#[test]
fn a_clean_marker_counts_for_one_start_only() {
    for seed in 0..20 {
        let world = world(seed);
        with(&world, |data, fs| data.write_clean_marker(fs).unwrap());
        world.power_cut();
        assert!(with(&world, |data, fs| data.take_clean_marker(fs).unwrap()), "it was durable");
        world.power_cut();
        assert!(!with(&world, |data, fs| data.take_clean_marker(fs).unwrap()), "its removal was");
    }
}

#[test]
fn checkpoints_come_back_and_garbled_ones_are_errors() {
    let world = world(1);
    let offsets: CheckpointOffsets =
        [(("a-b".to_string(), 3), offset(70)), (("c".to_string(), 0), offset(0))].into();
    for which in Checkpoint::ALL {
        with(&world, |data, fs| {
            assert_eq!(data.read_checkpoint(fs, which).unwrap(), CheckpointOffsets::new());
            data.replace_checkpoint(fs, which, &offsets).unwrap();
        });
    }
    world.power_cut();
    for which in Checkpoint::ALL {
        with(&world, |data, fs| assert_eq!(data.read_checkpoint(fs, which).unwrap(), offsets));
        let path = DataDir::new(DATA).path().join(which.file_name());
        world.write_file_durably(path, b"0\n2\na 0 1\n".to_vec());
        let error = with(&world, |data, fs| data.read_checkpoint(fs, which).unwrap_err());
        assert!(error.is_storage_failure(), "{error}");
        assert!(error.to_string().contains(which.file_name()), "{error}");
    }
}

#[test]
fn a_directory_knows_whose_it_is() {
    let world = world(1);
    let meta = MetaProperties {
        version: 1,
        node_id: Some(7),
        cluster_id: Some("cluster".to_string()),
        directory_id: Some(Uuid::from_u128(9)),
    };
    with(&world, |data, fs| {
        assert_eq!(data.read_meta(fs).unwrap(), None);
        data.write_meta(fs, &meta, "a date").unwrap();
    });
    world.power_cut();
    with(&world, |data, fs| assert_eq!(data.read_meta(fs).unwrap(), Some(meta)));
}

#[test]
fn the_scan_tells_logs_from_what_is_none() {
    let world = world(1);
    for dir in
        ["b-1", "a-b-12", "remote-log-index-cache", "__cluster_metadata-0", "__cluster_metadata-7"]
    {
        world.make_dir_durably(format!("{DATA}/{dir}"));
    }
    world.make_dir_durably(format!("{DATA}/gone-0.0123456789abcdef0123456789abcdef-delete"));
    world.write_file_durably(format!("{DATA}/notes.txt"), Vec::new());
    let found = with(&world, |data, fs| data.scan(fs).unwrap());
    let found: Vec<_> =
        found.iter().map(|log| (log.topic.as_str(), log.partition, log.state)).collect();
    assert_eq!(
        found,
        [
            ("a-b", 12, DirState::Current),
            ("b", 1, DirState::Current),
            ("gone", 0, DirState::Delete)
        ]
    );
    world.make_dir_durably(format!("{DATA}/b-01"));
    let twice = with(&world, |data, fs| data.scan(fs).unwrap_err());
    assert!(matches!(twice, DataDirError::Twice { .. }), "{twice}");
    let told = twice.to_string();
    assert!(told.contains("/data/b-1 ") && told.contains("/data/b-01"), "both paths: {told}");
    let world = support::world(2);
    world.make_dir_durably(format!("{DATA}/b-1.old"));
    assert!(with(&world, |data, fs| data.scan(fs).unwrap()).is_empty());
    world.write_file_durably(format!("{DATA}/b-1.old/00000000000000000000.log"), Vec::new());
    let foreign = with(&world, |data, fs| data.scan(fs).unwrap_err());
    assert!(foreign.to_string().starts_with("/data/b-1.old: "), "{foreign}");
    assert!(!foreign.is_storage_failure(), "no broken disk, but a name that is no partition's");
}
