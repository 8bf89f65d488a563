//! The keys and documents of tiered storage.

use ringlog_engine::format::checkpoint::EpochStart;
use ringlog_engine::format::name::FileKind;
use ringlog_engine::format::remote::{
    ChunkRow, ChunkTable, Document, DocumentError, Manifest, RemoteSegment, Root, RootTopic,
    TailPiece, UploadId, upload_of_key,
};

const TOPIC_ID: &str = "k59jxnGyQUSnX3nlVeqYQg";

fn root() -> Root {
    let partitions = vec![Some(UploadId(9)), None];
    let topic = RootTopic { name: "a-b".into(), id: TOPIC_ID.into(), partitions, ..<_>::default() };
    Root { topics: vec![topic], ..Root::default() }
}

fn manifest() -> Manifest {
    let segment =
        |id, base, end| RemoteSegment { upload: UploadId(id), base, end, ..<_>::default() };
    let piece = |id, position, base, end| {
        let upload = UploadId(id);
        TailPiece { upload, segment_base: 20, position, base, end, bytes: 100, crc: 0 }
    };
    Manifest {
        log_start: 3,
        epochs: vec![EpochStart { epoch: 0, start_offset: 3 }],
        segments: vec![segment(1, 0, 10), segment(2, 10, 20)],
        tail: vec![piece(3, 0, 20, 25), piece(4, 100, 25, 30)],
    }
}

fn chunks() -> ChunkTable {
    let row = |first_offset, position| ChunkRow { first_offset, position, ..<_>::default() };
    ChunkTable { bytes: 150, rows: vec![row(0, 0), row(7, 100)] }
}

/// Asserts that `valid` is read back, and that each change makes it invalid.
#[track_caller]
fn refuses<D: Document + Clone + PartialEq + std::fmt::Debug>(valid: D, changes: &[fn(&mut D)]) {
    assert_eq!(D::parse(&valid.render()).as_ref(), Ok(&valid));
    for change in changes {
        let mut changed = valid.clone();
        change(&mut changed);
        let parsed = D::parse(&changed.render());
        assert!(matches!(parsed, Err(DocumentError::Invalid(_))), "{parsed:?}");
    }
}

#[test]
fn no_flipped_bit_or_truncation_yields_another_manifest() {
    let bytes = manifest().render();
    for at in 0..bytes.len() {
        assert!(Manifest::parse(&bytes[..at]).is_err(), "cut at {at}");
        let mut flipped = bytes.clone();
        flipped[at] ^= 1;
        assert!(Manifest::parse(&flipped).is_err(), "flipped at {at}");
    }
}

#[test]
fn another_kind_or_a_newer_version_is_named_as_such() {
    assert_eq!(Root::parse(&manifest().render()), Err(DocumentError::Envelope("root")));
    assert_eq!(Root::parse(br#"{"version":2,"new":1}"#), Err(DocumentError::Version(2)));
}

#[test]
fn a_root_cannot_name_a_path_outside_the_data_directory_or_a_topic_twice() {
    refuses(
        root(),
        &[
            |root| root.topics[0].name = "../a".into(),
            |root| root.topics[0].id = "../a".into(),
            |root| root.topics[0].partitions.clear(),
            |root| root.topics.push(root.topics[0].clone()),
        ],
    );
}

#[test]
fn a_manifest_has_no_overlaps_and_uses_no_key_twice() {
    refuses(
        manifest(),
        &[
            |it| it.log_start = -1,
            |it| it.epochs.push(it.epochs[0]),
            |it| it.segments[1].base = 9,
            |it| it.segments[0].end = -1,
            |it| it.segments[0].bytes = u64::MAX,
            |it| it.segments[1].upload = it.segments[0].upload,
            |it| it.segments[1].end = 21,
            |it| it.tail[1].position = 101,
            |it| it.tail[1].base = 24,
            |it| it.tail[0].bytes = u64::MAX,
        ],
    );
}

#[test]
fn chunks_cover_their_segment_in_order() {
    let ranges = [0, 1, 2].map(|index| chunks().range(index));
    assert_eq!(ranges, [Some(0..100), Some(100..150), None]);
    refuses(
        chunks(),
        &[
            |it| it.rows.clear(),
            |it| it.bytes = 100,
            |it| it.rows[0].position = 1,
            |it| it.rows[1].position = 0,
            |it| it.rows[0].first_offset = 8,
        ],
    );
}

#[test]
fn only_keys_of_our_layout_belong_to_an_upload() {
    let prefix = root().topics[0].prefix(0);
    let key = prefix.file(UploadId(1), 42, FileKind::Log);
    assert_eq!(key, format!("a-b-{TOPIC_ID}/0/{:032x}/00000000000000000042.log", 1));
    assert_eq!(upload_of_key(&prefix.manifest(UploadId(9))), Some(UploadId(9)));
    assert!(manifest().keys(&prefix).iter().all(|key| upload_of_key(key).is_some()));
    let foreign = [
        "root".to_string(),
        format!("nested/{key}"),
        format!("{key}/more"),
        format!("{key}.bak"),
        key.replace(TOPIC_ID, "backup"),
        key.replace("/0/", "/x/"),
    ];
    for key in foreign {
        assert_eq!(upload_of_key(&key), None, "{key}");
    }
}
