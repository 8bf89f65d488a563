//! A data directory returns after the server has run without it.

use std::path::Path;

use ringlog_engine::io::sim::World;

use super::harness::{Server, with};

pub const AB: [&str; 2] = ["/a", "/b"];

/// Renames a file or directory durably, while no server runs.
pub fn mv(world: &World, from: &str, to: &str) {
    with(world, |b| {
        let (from, to) = (Path::new(from), Path::new(to));
        b.rename(from, to).unwrap();
        [from, to].iter().for_each(|path| b.sync_dir(path.parent().unwrap()).unwrap());
    });
}

pub fn run_and_stop(world: &World, work: impl FnOnce(&mut Server)) {
    let mut server = Server::start(world, &AB).unwrap();
    work(&mut server);
    server.stop(&[]);
    world.kill();
}

#[test]
fn a_topic_that_was_created_again_replaces_what_the_directory_has_of_the_old_one() {
    let world = World::new(1);
    run_and_stop(&world, |server| drop(server.create("t", 4, &[]).unwrap()));
    // A crash has interrupted the creation of one of the old partitions.
    with(&world, |b| {
        for name in world.list("/b/t-3") {
            b.unlink(&Path::new("/b/t-3").join(name)).unwrap();
        }
    });
    mv(&world, "/b", "/away");
    run_and_stop(&world, |server| {
        server.delete("t").unwrap();
        server.create("t", 4, &[]).unwrap();
    });
    run_and_stop(&world, |_| {});
    mv(&world, "/away", "/b");
    run_and_stop(&world, |server| {
        assert_eq!(server.offline.len(), 0);
        assert_eq!([server.dir_of("t", 1), server.dir_of("t", 3)], ["/a", "/a"]);
        server.remove_all();
    });
    assert!(world.list("/b").iter().all(|name| !name.starts_with("t-")), "{:?}", world.list("/b"));
}
