//! The leader epoch rises at a start only if readers may know records that are gone. A broker that
//! gets the directory back counts epochs of its own, and must not find the log ahead of them.

use ringlog_engine::io::sim::World;

use super::harness::Server;

fn epoch(server: &mut Server) -> i32 {
    server.on_log("t", 0, |log| log.leader_epoch()).expect("it is open")
}

/// The power is cut while the server runs, and the server starts again.
fn crash(world: &World, server: Server) -> Server {
    drop(server);
    world.power_cut();
    Server::start(world, &["/a"]).unwrap()
}

#[test]
fn an_unclean_stop_raises_the_epoch_only_where_readers_were_ahead_of_the_disk() {
    for (flush, ahead) in [("group", 0), ("each", 0), ("os", 1), ("bytes:1MiB", 1)] {
        let world = World::new(1);
        let mut server = Server::start(&world, &["/a"]).unwrap();
        server.create("t", 1, &[("flush.policy", flush)]).unwrap();
        let first = epoch(&mut server);
        for crashes in 1..4 {
            server = crash(&world, server);
            assert_eq!(epoch(&mut server), first + ahead * crashes, "{flush}");
        }
        server.stop(&[]);
        let mut server = Server::start(&world, &["/a"]).unwrap();
        assert_eq!(epoch(&mut server), first + ahead * 3, "{flush}: a clean stop takes nothing");
    }
}

/// Records that readers saw under an older, weaker policy count until the next recovery.
#[test]
fn a_policy_that_let_readers_ahead_counts_until_the_next_start() {
    let world = World::new(2);
    let mut server = Server::start(&world, &["/a"]).unwrap();
    server.create("t", 1, &[("flush.policy", "os")]).unwrap();
    let first = epoch(&mut server);
    server.alter("t", "flush.policy", "group").unwrap();
    let mut server = crash(&world, server);
    assert_eq!(epoch(&mut server), first + 1);
    server = crash(&world, server);
    assert_eq!(epoch(&mut server), first + 1, "since then they saw durable records only");
    server.alter("t", "flush.policy", "os").unwrap();
    server = crash(&world, server);
    assert_eq!(epoch(&mut server), first + 2);
}
