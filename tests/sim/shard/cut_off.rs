//! Truncation detection: only a reader that has read records lost in a crash gets an error.

use ringlog_engine::format::batch as format;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::api::Message as _;
use ringlog_wire::protocol::epochs::{EpochEndRequest, EpochEndResponse};
use ringlog_wire::protocol::error::{Detail, ErrorBody};
use ringlog_wire::protocol::fetch::{FetchPart, FetchResponse};
use ringlog_wire::types::Handle;

use super::ask;
use super::harness::{Setup, SimShard, Wire, batch};

fn epoch_end(server: &mut SimShard, wire: &mut Wire, epoch: i32) -> (i32, i64) {
    let handle = server.handles[0];
    let response = server.call(wire, &EpochEndRequest { handle, epoch });
    let found = EpochEndResponse::parse(&response.body).unwrap();
    (found.epoch, found.end)
}

/// The result of a fetch by a reader that has read up to `offset` in `last_epoch`: the epoch of the
/// first batch it gets (-1 if there is none), or the point where its log differs from the server's.
fn fetch_outcome(
    server: &mut SimShard,
    wire: &mut Wire,
    offset: i64,
    last_epoch: i32,
) -> Result<i32, Detail> {
    let handle: Handle = server.handles[0];
    let parts = [FetchPart { handle, offset, last_epoch, max_bytes: 1 << 20 }];
    let response = server.call(wire, &ask(&parts, 1 << 20, 0, 0));
    let parsed = FetchResponse::parse(&response.body).unwrap();
    let part = parsed.parts[0];
    match ErrorCode::from_code(part.head.error) {
        Some(ErrorCode::None) => {
            Ok(format::scan(part.bytes).next().map_or(-1, |found| found.header.leader_epoch))
        }
        Some(ErrorCode::FencedLeaderEpoch | ErrorCode::UnknownLeaderEpoch) => {
            Err(ErrorBody::parse(part.head.error, part.bytes).unwrap().detail)
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_reader_is_told_which_records_a_power_cut_took() {
    let mut cuts = 0;
    for seed in 0..40 {
        let weak = Setup::default().flush("os");
        let mut server = SimShard::create(seed, &weak);
        let mut wire = server.connect();
        let handle = server.handles[0];
        for _ in 0..10 {
            server.produce(&mut wire, handle, &batch(&[b"old"]));
        }
        let old = fetch_outcome(&mut server, &mut wire, 0, -1).expect("there are batches");
        assert_eq!(epoch_end(&mut server, &mut wire, old), (old, 10));
        assert_eq!(epoch_end(&mut server, &mut wire, -1), (-1, -1), "no epoch has no end");
        let world = server.world.clone();
        let power = seed % 4 != 0;
        if power {
            world.power_cut()
        } else {
            world.kill()
        }
        drop(server);

        let mut server = SimShard::serve(world.clone(), &weak, false);
        let mut wire = server.connect();
        let (epoch, kept) = epoch_end(&mut server, &mut wire, old);
        assert_eq!(epoch, old);
        assert!(power || kept == 10, "a kill takes nothing");
        for _ in 0..5 {
            server.produce(&mut wire, server.handles[0], &batch(&[b"new"]));
        }
        let cut = Detail::Diverged { epoch: old, end: kept };
        for read_to in 0..=10 {
            let answer = fetch_outcome(&mut server, &mut wire, read_to, old);
            match read_to > kept {
                true => assert_eq!(answer, Err(cut), "seed {seed}, read up to {read_to}"),
                false => assert!(answer.is_ok(), "seed {seed}: {read_to} of {kept} is untouched"),
            }
        }
        cuts += i32::from(kept < 10);
        // The reader continues at the offset that it was told, and gets records of the new epoch.
        let new = fetch_outcome(&mut server, &mut wire, kept, old).expect("as told");
        assert!(new > old);
        assert_eq!(epoch_end(&mut server, &mut wire, new), (new, kept + 5));
        assert_eq!(epoch_end(&mut server, &mut wire, new + 1), (-1, -1));
        let unknown = fetch_outcome(&mut server, &mut wire, kept + 5, new + 7);
        assert_eq!(unknown, Err(Detail::Diverged { epoch: new, end: kept + 5 }));
        // After a second crash and a third start, readers of the old epoch are told the same, and
        // readers of the new one are not disturbed.
        world.kill();
        drop(server);
        let mut server = SimShard::serve(world, &weak, false);
        let mut wire = server.connect();
        assert_eq!(fetch_outcome(&mut server, &mut wire, kept + 1, old), Err(cut));
        assert_eq!(fetch_outcome(&mut server, &mut wire, kept, old), Ok(new));
        assert!(fetch_outcome(&mut server, &mut wire, kept + 5, new).is_ok());
    }
    assert!(cuts > 5, "the power cuts took something: {cuts}");
}
