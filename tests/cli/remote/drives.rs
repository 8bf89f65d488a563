//! `ringlog repair` and `ringlog dirs remove` take what a drive has lost from the bucket.

use std::fs;

use super::history::wait_for_state;
use super::restore::{ask, wait_for_copy};
use super::site::Site;
use crate::repair::corrupt;
use crate::support::process::Server;

/// Writes three segments to each of two partitions.
fn filled(site: &Site, server: Server) -> Server {
    wait_for_state(&server, "ok");
    ask(&server, "topic create t --partitions 2 --config remote.storage.enable=true");
    for (round, partition) in (0..3).flat_map(|round| [(round, 0), (round, 1)]) {
        let input = site.path("input");
        fs::write(&input, format!("value-{partition}-{round}\n")).unwrap();
        ask(&server, &format!("produce t --partition {partition} --file {}", input.display()));
        if round < 2 {
            server.client().roll("t", partition).unwrap();
        }
    }
    wait_for_copy(site, &server);
    server
}

fn records(server: &Server) -> [String; 2] {
    [0, 1].map(|partition| ask(server, &format!("consume t --partition {partition}")))
}

#[test]
fn a_repair_restores_closed_and_active_segments_and_gives_up_nothing_that_the_bucket_has() {
    let site = Site::new();
    let mut server = filled(&site, site.serve("a", &[]));
    let (before, dir) = (records(&server), site.path("a/t-0"));
    server.stop();
    corrupt(&dir.join("00000000000000000000.log"), "value");
    corrupt(&dir.join("00000000000000000002.log"), "value");
    let (code, _, error) = crate::run(&["repair", dir.to_str().unwrap(), "--accept-loss"]);
    assert!(code == 1 && error.contains("--remote"), "{error}");
    let (code, out, error) = site.run(&["repair", dir.to_str().unwrap()]);
    assert!(code == 0 && out.contains("the bucket has offset 2"), "{out}{error}");
    let server = site.serve("a", &[]);
    wait_for_state(&server, "ok");
    assert_eq!(records(&server), before);
}

#[test]
fn the_partitions_of_a_dead_first_drive_return_from_the_bucket() {
    let site = Site::new();
    let [first, second] = ["a", "b"].map(|name| site.path(name).to_str().unwrap().to_owned());
    let mut server = filled(&site, site.serve("b", &["--data-dir", &first]));
    let before = records(&server);
    server.stop();
    fs::remove_dir_all(&first).unwrap();
    fs::create_dir(&first).unwrap();
    let command =
        ["dirs", "remove", &first, "--data-dir", &first, "--data-dir", &second, "--accept-loss"];
    let (code, _, error) = crate::run(&command);
    assert!(code == 1 && error.contains("--remote"), "{error}");
    let (code, out, error) = site.run(&command);
    assert!(code == 0 && out.contains("from offset 3 on"), "{out}{error}");
    let server = site.serve("b", &["--data-dir", &first]);
    assert_eq!(records(&server), before);
    // The server still owns its bucket, and continues the copy.
    ask(&server, &format!("produce t --partition 0 --file {}", site.path("input").display()));
    wait_for_copy(&site, &server);
    wait_for_state(&server, "ok");
}
