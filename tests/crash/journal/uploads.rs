//! The journal on a server that copies its records to a bucket.

use ringlog::internals::simulation::SimulatedBucket;
use ringlog_engine::format::batch::Codec;
use ringlog_engine::io::Errno;
use ringlog_engine::io::sim::World;
use ringlog_wire::protocol::produce::ProduceRequest;
use ringlog_wire::protocol::topics::CreateRequest;
use ringlog_wire::types::AckLevel;

use crate::support::batch;
use crate::support::simulated::{Connection, DATA_DIR, Options, Patience, Server, tiny_journal};

fn run_for_a_while(server: &mut Server) {
    (0..3000).for_each(|_| server.step().unwrap());
}

#[test]
fn an_owners_stop_ends_although_uncopied_records_are_only_in_the_journal() {
    let world = World::new(1);
    world.make_dir_durably(DATA_DIR);
    let options = Options {
        journal: Some(tiny_journal(0)),
        bucket: Some(SimulatedBucket::default()),
        standby_after: Some("400ms"),
        ..Options::default()
    };
    let mut server = Server::start(&world, &options).unwrap();
    let configs = vec![("remote.acks", "false"), ("retention.ms", "-1")];
    let create = CreateRequest { name: "t", partitions: 1, configs };
    server.call_control(&create).unwrap().ok().unwrap();
    let handle = server.partition("t", 0).unwrap().handle;
    let mut client = Connection::open(&world, server.listeners[0].native);
    let batches = &batch(&[b"value"], Codec::None, 1000);
    let mut append = |server: &mut Server| {
        client.send_request(&ProduceRequest { handle, ack: AckLevel::Durable, batches });
        let mut patience = Patience::default();
        loop {
            if let Some(response) = client.next_response() {
                return drop(response.ok().unwrap());
            }
            patience.wait(&world);
            server.step().unwrap();
        }
    };
    for _ in 0..3 {
        append(&mut server);
        run_for_a_while(&mut server);
    }

    // Write-behind acks this record before its segment has it, and that write then fails.
    world.faults(|faults| faults.fail_write("t-0/", 1, Errno::EIO));
    append(&mut server);
    server.stop().unwrap();
    assert!(!server.exits_with_success(), "the bucket lacks a record");

    drop(server);
    world.kill();
    let mut server = Server::start(&world, &options).unwrap();
    assert_eq!(server.on_log("t", 0, |log| log.durable_end().get()), Some(4));
    run_for_a_while(&mut server);
    server.stop().unwrap();
    assert!(server.exits_with_success(), "the next start copies it");
}
