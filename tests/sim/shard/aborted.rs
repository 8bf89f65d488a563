//! `read_committed` readers ask a shard which transactions were aborted.

use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::aborted::{AbortedRequest, AbortedResponse, AbortedTransaction};
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::offsets::RollRequest;
use ringlog_wire::types::{Handle, Offset};

use super::SEED;
use super::harness::{Setup, SimShard, partition_dir};
use crate::support::written::log_with_transactions;

#[test]
fn a_shard_tells_which_transactions_were_aborted() {
    let setup = Setup::default();
    let world = SimShard::create(SEED, &setup).world.clone();
    world.kill();
    let path = |kind| partition_dir(0).join(file_name(0, kind));
    world.write_file_durably(path(FileKind::Log), log_with_transactions());
    let mut server = SimShard::serve(world, &setup, false);
    let (mut wire, handle) = (server.connect(), server.handles[0]);
    let at = |raw| Offset::new(raw).expect("an offset");
    let aborted = AbortedTransaction { producer_id: 9, first: at(0), last: at(3) };
    for (from, transactions) in [(0, vec![aborted]), (3, vec![aborted]), (4, vec![])] {
        let response = server.call(&mut wire, &AbortedRequest { handle, from: at(from) });
        let wanted = AbortedResponse { next: at(5), known_to: at(5), transactions };
        assert_eq!(AbortedResponse::parse(&response.body), Ok(wanted), "from {from}");
    }

    let stale = AbortedRequest { handle: Handle(handle.0 + (1 << 20)), from: at(0) };
    let response = server.call(&mut wire, &stale);
    assert_eq!(response.header.error, ErrorCode::StaleHandle.code());

    // Only a sealed segment's entries are read from its file.
    assert!(server.call(&mut wire, &RollRequest { handle }).header.is_ok());
    server.run_us(20_000);
    server.world.write_file_durably(path(FileKind::TxnIndex), vec![9; 34]);
    let response = server.call(&mut wire, &AbortedRequest { handle, from: at(0) });
    assert_eq!(response.header.error, ErrorCode::KafkaStorageError.code());
    let message = response.message();
    for part in ["/data/t-0/00000000000000000000.txnindex", "index-rebuild --all /data/t-0"] {
        assert!(message.contains(part), "{message}");
    }
}
