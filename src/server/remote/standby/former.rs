//! The directories of a former owner. They serve again if the root is still theirs. If another
//! server has taken it over, their contents move into a subdirectory, because they may have records
//! that the bucket lacks.

use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::sync::mpsc::Receiver;

use super::trim::Succession;
use super::{POLL_MAX, Standby};
use crate::format::damage::SUSPECTS_FLAG;
use crate::format::journal;
use crate::format::name::{PartitionDir, is_of_system};
use crate::format::remote::{Lease, LeaseState, UploadId};
use crate::io::blocking::RESERVE_NAME;
use crate::log::datadir::{CLEAN_MARKER, FENCED_PREFIX, META, REMOTE_CACHE_DIR, UNFINISHED_MARKER};
use crate::server::access::ACCESS_FILE_NAME;
use crate::server::clock_file;
use crate::server::copies;
use crate::server::producer_ids;
use crate::server::remote::commit::{CommitError, Committer, STATE_FILE, probe};
use crate::server::remote::host::{host, if_found, now, sleep};
use crate::server::remote::lease::{self, OwnerWatch};
use crate::server::remote::restore::{failed, is_unfinished};
use crate::server::remote::socket::{Promotion, WITHOUT_STORE};
use crate::server::remote::store::{Store, StoreError, StoreErrorKind};
use crate::server::topic_file::{self, TopicFile, change_log};
use crate::server::tuning::calibration;
use crate::throttle::log_seldom;

/// The beginnings of the names in a data directory, other than those of partitions and checkpoints.
const OWN_NAMES: [&str; 14] = [
    ACCESS_FILE_NAME,
    CLEAN_MARKER,
    META,
    REMOTE_CACHE_DIR,
    RESERVE_NAME,
    UNFINISHED_MARKER,
    calibration::FILE_NAME,
    change_log::FILE_NAME,
    clock_file::FILE_NAME,
    copies::PREFIX,
    SUSPECTS_FLAG,
    journal::DIR_NAME,
    producer_ids::FILE_NAME,
    topic_file::FILE_NAME,
];

/// Returns true if the directories own the bucket. Otherwise they are free for a replica.
pub(super) async fn reclaim(
    standby: &Standby,
    promotions: &mut Receiver<Promotion>,
) -> Result<bool, String> {
    let mut watch = OwnerWatch::new(now());
    loop {
        let began = now();
        match try_reclaim(standby, &mut watch).await {
            Ok(Some(is_owner)) => return Ok(is_owner),
            Ok(None) => log_seldom!(warn, "a standby has begun to take over; waiting for it"),
            Err(CommitError::Store(error)) if error.kind != StoreErrorKind::Local => {
                log_seldom!(warn, "waiting for the store to tell who owns it: {error}");
                let mut why = error.message;
                if standby.monitor.standby().is_some_and(|status| status.was_owner) {
                    why = format!(
                        "it waits for the store to tell whether it was replaced: {why}. \
                         {WITHOUT_STORE}"
                    );
                }
                standby.report_error(&why);
                let refusal = format!("this server cannot take over: {why}");
                promotions.try_recv().into_iter().for_each(|it| it.answer(Some(&refusal)));
            }
            Err(error) => return Err(error.to_string()),
        }
        let next = began + POLL_MAX.min(standby.config.interval);
        sleep(next.saturating_duration_since(now())).await;
    }
}

/// Returns `None` while it is undecided.
async fn try_reclaim(
    standby @ Standby { store, dirs, monitor, .. }: &Standby,
    watch: &mut OwnerWatch,
) -> Result<Option<bool>, CommitError> {
    let is_replica = contents(&dirs[0])?.iter().any(|name| name == UNFINISHED_MARKER)
        || !Committer::unfinished_restore(&dirs[0])?.is_empty();
    let is_unused = !has_topics(&dirs[0])? && Committer::require_no_prefix(&dirs[0]).is_ok();
    if is_replica || is_unused {
        let is_used =
            |dir: &&PathBuf| !is_unfinished(dir, &dirs[0]) && has_topics(dir).unwrap_or(true);
        return dirs[1..].iter().find(is_used).map_or(Ok(Some(false)), |dir| Err(not_empty(dir)));
    }
    let mut committer = Committer::open(store.clone(), &dirs[0])?;
    let was_owner = committer.has_committed() && committer.fenced_by().is_none();
    monitor.update_standby(|status| status.was_owner = was_owner);
    if !committer.has_committed() {
        return match claim_first_root(store, &mut committer).await {
            Err(CommitError::Occupied(_)) => Err(not_empty(&dirs[0])),
            claimed => claimed.map(|()| Some(true)),
        };
    }
    let fenced_by = match (committer.require_own_root().await, committer.fenced_by()) {
        (Err(CommitError::Fenced(_)), Some(fenced_by)) => fenced_by,
        (is_own, _) => {
            is_own?;
            return Ok(is_lease_ours(store, watch, committer.leader_epoch())
                .await?
                .then_some(true));
        }
    };
    monitor.update_standby(|status| status.was_owner = false);
    let topics = listed_topics(&dirs[0]).unwrap_or_default();
    let succession = Succession::read(standby, &committer, &topics).await?;
    // The first directory has the file that tells a restart to continue this.
    for dir in dirs.iter().rev() {
        if let Some(aside) = set_aside(dir, fenced_by)? {
            succession.keep_lost_records(&aside, store.url());
        }
    }
    Ok(Some(false))
}

/// Begins a cluster on an unused prefix, where an earlier one may have left its lease.
pub(super) async fn claim_first_root(
    store: &Store,
    committer: &mut Committer,
) -> Result<(), CommitError> {
    committer.claim().await?;
    Ok(lease::revoke(store, committer.leader_epoch() - 1).await?)
}

/// Returns false while a successor has the lease. One that has let it run out without claiming the
/// root has died, and its lease is released.
async fn is_lease_ours(
    store: &Store,
    watch: &mut OwnerWatch,
    leader_epoch: i32,
) -> Result<bool, CommitError> {
    let found = lease::read(store).await?.filter(|(lease, _)| lease.excludes(leader_epoch));
    let Some((lease, tag)) = found else { return Ok(true) };
    watch.on_lease(Some(lease), now());
    if now() >= watch.lease_ends_at() {
        probe(store).await?;
        let released = Lease::new(LeaseState::Released, leader_epoch, Duration::ZERO);
        lease::replace(store, released, Some(&tag)).await?;
    }
    // The root is read again, because that successor may have claimed it in the last moment.
    Ok(false)
}

fn not_empty(dir: &Path) -> CommitError {
    CommitError::Refused(format!(
        "{} has topics that are not known to be in this --remote, and may be their only copy. To \
         serve them, start with an unused prefix; to follow this one, give a standby empty \
         directories of its own",
        dir.display()
    ))
}

/// A directory without topics is blank, even if a server has run on it, as one does when the
/// package is installed.
pub(super) fn has_topics(dir: &Path) -> Result<bool, StoreError> {
    let names = contents(dir)?;
    let is_data = |name: &String| name == UNFINISHED_MARKER || PartitionDir::parse(name).is_ok();
    // The partitions may all be on another disk, which is missing.
    Ok(names.iter().any(is_data) || listed_topics(dir).map_or(true, |it| !it.topics.is_empty()))
}

fn listed_topics(dir: &Path) -> Result<TopicFile, String> {
    let load = |name| host().load(&dir.join(name), topic_file::FILE_BYTES_MAX);
    let mut file = load(topic_file::FILE_NAME)?
        .map_or_else(|| Ok(TopicFile::default()), |it| TopicFile::parse(&it))?;
    change_log::replay(&mut file, &load(change_log::FILE_NAME)?.unwrap_or_default())?;
    Ok(file)
}

/// Removes what a server has left in a blank directory, whose cluster id would stop the next one.
pub(super) fn clear_blank(dir: &Path) -> Result<(), StoreError> {
    if has_topics(dir)? {
        return Ok(());
    }
    let is_identity = |name: &&String| {
        [META, topic_file::FILE_NAME, change_log::FILE_NAME, CLEAN_MARKER].contains(&name.as_str())
    };
    for name in contents(dir)?.iter().filter(is_identity) {
        host().remove(&dir.join(name)).map_err(failed("removing", &dir.join(name)))?;
    }
    if_found(host().open_dir(dir).and_then(|it| it.sync()))
        .map(drop)
        .map_err(failed("syncing", dir))
}

/// The names that a server or a replica has created, except for the ownership file. The user's own
/// files, such as certificates, must stay where they are.
fn contents(dir: &Path) -> Result<Vec<String>, StoreError> {
    let mut names = if_found(host().list(dir)).map_err(failed("listing", dir))?.unwrap_or_default();
    names.retain(|name| {
        let is_ours = PartitionDir::parse(name).is_ok()
            || OWN_NAMES.iter().any(|it| name.starts_with(it))
            || name.starts_with("ringlog-") && name.ends_with(".damaged")
            || name.ends_with("-offset-checkpoint");
        is_ours && !name.starts_with(FENCED_PREFIX) && !is_of_system(name)
    });
    Ok(names)
}

/// Returns the subdirectory, unless `dir` does not exist.
fn set_aside(dir: &Path, fenced_by: UploadId) -> Result<Option<PathBuf>, StoreError> {
    let (names, aside) = (contents(dir)?, format!("{FENCED_PREFIX}{fenced_by}"));
    let path = dir.join(&aside);
    let move_all = || {
        let Some(handle) = if_found(host().open_dir(dir))? else { return Ok(None) };
        if if_found(host().open_dir(&path))?.is_none() {
            host().create_dir(&path)?;
            handle.sync()?;
        }
        let move_one = |name: &str| handle.rename(name, &format!("{aside}/{name}"));
        names.iter().try_for_each(|name| move_one(name))?;
        handle.sync_fs()?;
        if_found(move_one(STATE_FILE))?;
        handle.sync_fs().map(|()| Some(path.clone()))
    };
    move_all().map_err(failed("moving the data to", &path))
}
