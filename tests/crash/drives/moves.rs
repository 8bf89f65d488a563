//! Moves partitions, and retires and replaces directories, with a power cut at each step.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::offsets::{InitProducerRequest, InitProducerResponse};

use super::contents::Contents;
use super::site::{DIRS, Ending, Site};
use crate::support::seeds::stride;

/// Cuts `command` after each step, completes it by a second run, and checks the result.
fn cut_everywhere(
    site: &Site,
    new_dirs: &[&str],
    command: impl Fn(&Site) -> Result<(), String>,
    check: impl Fn(&Site),
) {
    let new_dirs = Vec::from_iter(new_dirs.iter().map(PathBuf::from));
    for steps in (0..).step_by(stride(11)) {
        println!("cut after {steps}");
        let mut copy = site.copy(steps);
        copy.dirs = new_dirs.clone();
        copy.world.make_dir_durably("/new");
        copy.world.cut_after(steps);
        let is_done = command(&copy).is_ok() && !copy.world.stopped();
        copy.world.power_cut();
        if let Err(why) = if is_done { Ok(()) } else { command(&copy) } {
            assert!(why.contains("nothing to remove"), "{why}");
        }
        check(&copy);
        if is_done {
            return assert!(steps > 10);
        }
    }
}

fn partitions_in(site: &Site, dir: &str) -> Vec<String> {
    let is_partition = |name: &String| name.ends_with("-0") || name.ends_with("-1");
    site.world.list(dir).into_iter().filter(is_partition).collect()
}

#[test]
fn a_cut_at_any_point_of_a_move_loses_nothing() {
    for ending in [Ending::Stop, Ending::Kill] {
        let (site, before) = Site::filled(true, ending);
        let names = partitions_in(&site, DIRS[0]);
        let command = |site: &Site| {
            let moved = site.operator(false).move_partitions(&names, Path::new(DIRS[1]));
            // A server needs no second run of the command.
            if site.world.stopped() {
                site.world.power_cut();
                site.copy(0).healthy_contents().assert_keeps(&before, &BTreeSet::new());
                return Err("cut".into());
            }
            moved
        };
        cut_everywhere(&site, &DIRS, command, |site| {
            assert_eq!(partitions_in(site, DIRS[0]), [""; 0]);
            site.healthy_contents().assert_keeps(&before, &BTreeSet::new());
        });
    }
}

#[test]
fn a_cut_at_any_point_of_retiring_either_directory_loses_nothing() {
    for (ending, leaving, staying) in
        [(Ending::Kill, DIRS[0], [DIRS[1], "/new"]), (Ending::Stop, DIRS[1], [DIRS[0], "/new"])]
    {
        let (site, before) = Site::filled(true, ending);
        let command = |site: &Site| site.operator(false).remove_dir(leaving.into());
        cut_everywhere(&site, &staying, command, |site| {
            site.world.faults(|faults| faults.set_dead_dir(Some(leaving.into())));
            site.healthy_contents().assert_keeps(&before, &BTreeSet::new());
        });
    }
}

#[test]
fn either_drive_can_be_replaced_and_the_other_keeps_all_its_records() {
    for (has_bucket, dead, staying) in [
        (false, DIRS[0], ["/new", DIRS[1]]),
        (true, DIRS[0], [DIRS[1], "/new"]),
        (true, DIRS[1], [DIRS[0], "/new"]),
    ] {
        let (site, before) = Site::filled(has_bucket, Ending::Stop);
        let lost = partitions_in(&site, dead);
        let command = |site: &Site| {
            site.world.faults(|faults| faults.set_dead_dir(Some(dead.into())));
            site.operator(true).remove_dir(dead.into())
        };
        cut_everywhere(&site, &staying, command, |site| {
            let mut after = site.healthy_contents();
            for name in lost.iter().filter(|name| !has_bucket || name.starts_with("t-")) {
                assert!(after.logs.remove(name).unwrap().committed.is_empty(), "{name}");
            }
            after.assert_keeps(&before, &BTreeSet::new());
        });
    }
}

#[test]
fn no_producer_id_is_reused_after_the_directory_with_the_highest_bound_is_retired() {
    let new_id = |site: &Site| {
        let mut server = site.start().unwrap();
        let request = InitProducerRequest {
            transactional_id: None,
            timeout_ms: 0,
            producer_id: -1,
            epoch: -1,
        };
        let body = server.call_control(&request).unwrap().ok().unwrap();
        site.stop(server);
        InitProducerResponse::parse(&body).unwrap().producer_id
    };
    let mut site = Site::filled(false, Ending::Stop).0.copy(0);
    let mut bounds = site.files();
    bounds.retain(|path, _| path.starts_with(DIRS[0]) && path.to_str().unwrap().contains("r-ids"));
    let given = new_id(&site);
    // The first drive was full, and has missed that reservation.
    bounds.into_iter().for_each(|(path, old)| site.world.write_file_durably(path, old));
    site.dirs.truncate(1);
    site.operator(false).remove_dir(DIRS[1].into()).unwrap();
    assert!(new_id(&site) > given);
}

/// Replaces the first directory by "/new", and writes to the partitions that begin again.
fn with_first_replaced() -> Site {
    let mut site = Site::filled(false, Ending::Kill).0.copy(0);
    site.world.make_dir_durably("/new");
    site.dirs[0] = "/new".into();
    site.world.faults(|faults| faults.set_dead_dir(Some(DIRS[0].into())));
    site.operator(true).remove_dir(DIRS[0].into()).unwrap();
    site.healthy_contents();
    site.world.faults(|faults| faults.set_dead_dir(None));
    site
}

#[test]
fn a_first_drive_that_was_given_up_does_not_bring_its_old_settings_back() {
    let mut site = with_first_replaced();
    site.dirs[0] = DIRS[0].into();
    let why = site.start().err().unwrap();
    assert!(why.contains("given up"), "{why}");
}

#[test]
fn the_journal_of_a_drive_that_was_given_up_reaches_no_partition() {
    let site = with_first_replaced();
    let mut server = site.start().unwrap();
    let before = Contents::read(&site, &mut server);
    site.stop(server);
    site.operator(false).remove_dir(DIRS[0].into()).unwrap();
    site.healthy_contents().assert_keeps(&before, &BTreeSet::new());
}

/// Edits the topic file into one that a crash leaves, and retires the directory of "t-1".
fn retire_after_crash(site: &mut Site, partitions_line: &str, leaving: PathBuf) {
    let path = Path::new(DIRS[0]).join("ringlog-topics.toml");
    let text = String::from_utf8(site.world.read_file(&path).unwrap()).unwrap();
    assert_eq!(text.matches("partitions = 2").count(), 1);
    site.world.write_file_durably(path, text.replace("partitions = 2", partitions_line));
    site.dirs.retain(|dir| *dir != leaving);
    site.operator(false).remove_dir(leaving.clone()).unwrap();
    // It is empty, so it may be added as a new one.
    site.dirs.push(leaving);
}

#[test]
fn a_partition_that_a_topic_was_gaining_at_a_crash_moves_with_the_others() {
    let (mut site, before) = Site::filled(false, Ending::Stop);
    let leaving = site.dir_of("t-1");
    retire_after_crash(&mut site, "partitions = 1", leaving);
    site.healthy_contents().assert_keeps(&before, &BTreeSet::new());
}

#[test]
fn a_partition_that_a_crash_has_left_uncreated_is_no_loss() {
    let mut site = Site::filled(false, Ending::Stop).0.copy(0);
    let (leaving, mut io) = (site.dir_of("t-1"), site.world.engine());
    let mut fs = BlockingFs::new(&mut io, Pool::new(1 << 20));
    fs.rename(&leaving.join("t-1"), Path::new("/elsewhere")).unwrap();
    fs.create_dir(&leaving.join("t-1")).unwrap();
    retire_after_crash(&mut site, "partitions = 2\nmaking = true", leaving);
    assert_eq!(site.healthy_contents().logs["t-1"].offsets, 0..0);
}

#[test]
fn a_move_deletes_nothing_that_it_has_not_copied() {
    let (site, _) = Site::filled(false, Ending::Stop);
    let (name, to) = (partitions_in(&site, DIRS[0]).remove(0), Path::new(DIRS[1]));
    let saved = Path::new(DIRS[0]).join(&name).join("saved/file");
    site.world.write_file_durably(&saved, "by hand");
    assert!(site.world.spoil(&saved, 0));
    let names = [name];
    assert!(site.operator(false).move_partitions(&names, to).unwrap_err().contains("unreadable"));
    site.world.heal();
    site.operator(false).move_partitions(&names, to).unwrap();
    assert_eq!(site.world.read_file(to.join(&names[0]).join("saved/file")).unwrap(), b"by hand");
}

#[test]
fn a_forgotten_or_mistyped_directory_changes_nothing() {
    for (staying, error) in [(&["/new"][..], "also has /d1"), (&["/d1", "/typo"], "/typo")] {
        let (mut site, _) = Site::filled(false, Ending::Stop);
        site.world.make_dir_durably("/new");
        site.dirs = staying.iter().map(PathBuf::from).collect();
        let before = site.files();
        let why = site.operator(true).remove_dir(DIRS[0].into()).unwrap_err();
        assert!(why.contains(error) && site.files() == before, "{why}");
    }
}

#[test]
fn an_outdated_copy_never_stands_in_for_an_unreadable_list_of_topics() {
    let (site, _) = Site::filled(false, Ending::Stop);
    let path = "/d0/ringlog-topics.toml";
    let edited = [site.world.read_file(path).unwrap(), b"# edited\n".into()].concat();
    site.world.write_file_durably(path, edited.clone());
    assert!(site.world.spoil(path, 0));
    assert!(site.start().err().unwrap().contains("no current copy"));
    assert_eq!(site.world.read_file(path), Some(edited));
}
