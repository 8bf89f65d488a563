//! Makes each file unreadable in turn, at its start, middle and end. The server must serve all that
//! does not depend on it, or name `ringlog repair`, which the sweep then runs.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use ringlog_engine::format::batch::scan;
use ringlog_engine::format::damage;
use tracing::Level;

use super::contents::{BatchName, Contents, batches_in};
use super::site::{Ending, Site};
use crate::support::log_capture::capture;

const PAGE: usize = 4096;

#[test]
fn after_a_stop_an_unreadable_file_costs_only_the_batches_in_its_bad_sector() {
    sweep(Ending::Stop);
}

#[test]
fn after_a_kill_an_unreadable_file_costs_only_the_batches_in_its_bad_sector() {
    sweep(Ending::Kill);
}

fn sweep(ending: Ending) {
    let (site, before) = Site::filled(true, ending);
    let (mut outcomes, mut failed) = (BTreeMap::<_, u32>::new(), Vec::new());
    for (path, content) in site.files().into_iter().filter(|(_, content)| !content.is_empty()) {
        let positions = [0, content.len() / 2, content.len() - 1];
        for pos in BTreeSet::from(positions.map(|pos| pos / PAGE * PAGE)) {
            let (site, mut damaged) = (site.copy(0), batches_in(&path, &content, pos..pos + PAGE));
            if ending == Ending::Kill {
                damaged.extend(undecided(&site, &path, &damaged));
            }
            assert!(site.world.spoil(&path, pos as u64));
            let run = AssertUnwindSafe(|| recover(&site, &before, &path, &damaged));
            match capture(Level::INFO, || catch_unwind(run)) {
                (Ok(outcome), _) => *outcomes.entry((kind_of(&path), outcome)).or_default() += 1,
                (Err(_), lines) => {
                    println!("{path:?} at {pos} fails, after this log:\n{}", lines.join("\n"));
                    failed.push((path.clone(), pos));
                }
            }
        }
    }
    outcomes.iter().for_each(|((kind, outcome), count)| println!("{count:3} {kind}: {outcome}"));
    assert_eq!(failed, []);
    let kinds = BTreeSet::from_iter(outcomes.into_keys().map(|(kind, _)| kind));
    for kind in [".log", ".index", ".timeindex", ".txnindex", ".snapshot", "ringlog-topics.toml"] {
        assert!(kinds.contains(kind), "the sweep has no {kind}");
    }
    assert!(ending == Ending::Stop || kinds.contains(".journal"));
}

/// The batches of the transactions whose markers are among the `lost` batches of an active segment.
/// After a crash, nothing else has their outcome.
fn undecided(site: &Site, path: &Path, lost: &BTreeSet<BatchName>) -> Vec<BatchName> {
    let Some((partition, _)) = lost.first() else { return Vec::new() };
    let (segments, mut open, mut ended) = (site.segments(partition), BTreeMap::new(), Vec::new());
    for batch in segments.iter().flat_map(|(_, content)| scan(content)) {
        let (name, id) = ((partition.clone(), batch.header.base_offset), batch.header.producer_id);
        if batch.header.is_control() {
            ended.extend(open.remove(&id).filter(|_| lost.contains(&name)).into_iter().flatten());
        } else if batch.header.is_transactional() {
            open.entry(id).or_insert_with(Vec::new).push(name);
        }
    }
    if segments.last().unwrap().0 == path { ended } else { Vec::new() }
}

fn kind_of(path: &Path) -> String {
    let name = path.file_name().unwrap().to_str().unwrap();
    let has_number = |dot: &usize| name[..*dot].contains(|c: char| c.is_ascii_digit());
    let number = name.find('.').filter(has_number);
    name[number.unwrap_or(0)..].into()
}

/// Starts and repairs until all is well, and says what that took.
fn recover(
    site: &Site,
    before: &Contents,
    path: &Path,
    damaged: &BTreeSet<BatchName>,
) -> &'static str {
    let (data_dir, mut outcome) = (Path::new("/").join(path.iter().nth(1).unwrap()), "served");
    // A segment that the journal writes to needs a second repair.
    for repairs in 0..=2 {
        let trouble = match site.start() {
            Err(why) => {
                assert!(why.contains("ringlog repair"), "{why}");
                "no start until the repair"
            }
            Ok(mut server) => {
                let contents = Contents::read(site, &mut server);
                let offline = server.offline.clone();
                // Without the aborted transactions of an evicted segment, `read_committed` must
                // wait.
                if kind_of(path) == ".txnindex" && !contents.failures().is_empty() {
                    assert!(
                        repairs == 0 && !site.files().contains_key(&path.with_extension("log"))
                    );
                    site.stop(server);
                    site.operator(false).repair(&data_dir, None).unwrap();
                    outcome = "restored from the bucket";
                    continue;
                }
                contents.assert_keeps(before, damaged);
                assert!(offline.len() <= 1 || kind_of(path) == ".journal", "{offline:?}");
                assert!(offline.values().all(|why| why.contains("ringlog repair")), "{offline:?}");
                site.stop(server);
                assert_listed(site, &contents.failures());
                let is_undecided = contents.logs.keys().any(|name| site.is_undecided(name));
                if offline.is_empty() && contents.failures().is_empty() && !is_undecided {
                    break;
                }
                if offline.is_empty() { "listed and repaired" } else { "offline until the repair" }
            }
        };
        assert!(repairs < 2, "{trouble}");
        outcome = if repairs == 0 { trouble } else { outcome };
        site.operator(true).repair(&data_dir, None).unwrap();
    }
    site.healthy_contents().assert_keeps(before, damaged);
    outcome
}

fn assert_listed(site: &Site, failures: &[BatchName]) {
    for (partition, offset) in failures {
        let list = site.dir_of(partition).join(partition).join(damage::FILE_NAME);
        let rows = damage::parse(&site.world.read_file(list).expect("damage is listed")).unwrap();
        assert!(rows.iter().any(|row| (row.first..row.next).contains(offset)), "{offset} {rows:?}");
    }
}
