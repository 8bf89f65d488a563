//! Keeps a replica at the head of the journal, and takes over when its [`OwnerWatch`] or an
//! operator says so. It first takes the lease, which stops the owner's acks, and then the root.

use std::sync::Arc;
use std::time::{Duration, Instant};

use ringlog_kafka::stored::is_internal_topic;
use tokio::sync::mpsc::Receiver;

use super::former::{claim_first_root, clear_blank, has_topics};
use super::{POLL_MAX, Standby};
use crate::format::remote::{AccessCopy, BucketState, UploadId};
use crate::messages::login::LoginMode;
use crate::server::access::{grants_rights, rules_for_standby};
use crate::server::config::remote::SILENT_INTERVALS_MIN;
use crate::server::remote::commit::{CommitError, Committer, probe, test_write};
use crate::server::remote::host::{now, timeout};
use crate::server::remote::lease::{self, BucketFacts, OwnerWatch, TakeoverReason};
use crate::server::remote::reader::BucketView;
use crate::server::remote::restore::{
    DamagePolicy, Replica, TAKEOVERS_MAX, Takeover, has_remote_acks, read_access,
    require_silent_owner, require_topics,
};
use crate::server::remote::socket::Promotion;
use crate::server::remote::store::{ETag, StoreError, StoreErrorKind};
use crate::throttle::log_seldom;

/// At least one in this many polls reads the root.
const POLLS_PER_ROOT: u32 = 16;
/// An owner can renew its lease although its ticks fail. A shorter pause is not reported.
const STALE_MIN: Duration = Duration::from_secs(5);
const LISTED_TOPICS_MAX: usize = 20;

pub(super) struct Follower<'a> {
    standby: &'a Standby,
    view: BucketView,
    /// `None` until the bucket has topics.
    replica: Option<Replica>,
    access: Option<AccessCopy>,
    /// The root and the next sequence number that were last seen.
    position: Option<(UploadId, u64)>,
    /// The time at which that position was first seen.
    moved_at: Instant,
    /// The replica has all up to that position.
    is_updated: bool,
    watch: OwnerWatch,
    /// The version of the lease that the watch has last seen.
    lease_tag: Option<ETag>,
    /// The start of the last poll that has read the root.
    checked_at: Instant,
    polls_until_root: u32,
    is_following: bool,
}

impl<'a> Follower<'a> {
    pub fn new(standby: &'a Standby) -> Follower<'a> {
        Follower {
            standby,
            view: BucketView::default(),
            replica: None,
            access: None,
            position: None,
            moved_at: now(),
            is_updated: false,
            watch: OwnerWatch::new(now()),
            lease_tag: None,
            checked_at: now(),
            polls_until_root: 0,
            is_following: false,
        }
    }

    pub async fn run(mut self, mut promotions: Receiver<Promotion>) -> Result<(), String> {
        let (mut promotion, mut has_failed) = (None::<Promotion>, false);
        loop {
            let began = now();
            let stepped = self.step(promotion.as_ref()).await;
            if let Some(promotion) = promotion {
                self.watch.end_claim();
                promotion.answer(stepped.as_ref().err().map(ToString::to_string).as_deref());
            }
            match stepped {
                Ok(true) => return Ok(()),
                Ok(false) => has_failed = false,
                Err(CommitError::Store(error)) if error.kind == StoreErrorKind::Local => {
                    return Err(error.to_string());
                }
                Err(CommitError::Unfit(why)) => return Err(why),
                Err(CommitError::Store(error)) => {
                    // One quick failure is no outage, and the owner may just have replaced an
                    // object.
                    if std::mem::replace(&mut has_failed, true) || self.was_slow(began) {
                        log_seldom!(warn, "the standby cannot follow: {error}");
                        self.watch.on_outage(now());
                        self.is_following = false;
                        self.standby.report_error(&error);
                    }
                    (self.polls_until_root, self.is_updated) = (0, false);
                }
                Err(refusal) => {
                    log_seldom!(warn, "{refusal}");
                    if !self.is_following {
                        self.standby.report_error(&refusal);
                    }
                }
            }
            let next = began + POLL_MAX.min(self.interval());
            let next = self.deadline().filter(|at| *at > began).map_or(next, |at| at.min(next));
            promotion =
                timeout(next.saturating_duration_since(now()), promotions.recv()).await.flatten();
            promotion.take_if(|it| it.is_abandoned());
        }
    }

    /// The owner's interval, or ours while that is unknown.
    fn interval(&self) -> Duration {
        match self.view.head.root.interval_ms {
            0 => self.standby.config.interval,
            ms => Duration::from_millis(ms.clamp(10, u32::MAX.into())),
        }
    }

    fn silence_max(&self) -> Option<Duration> {
        Some(self.standby.config.standby_after?.max(SILENT_INTERVALS_MIN * self.interval()))
    }

    fn was_slow(&self, began: Instant) -> bool {
        self.silence_max().is_some() && now() >= began + self.standby.store.deadline()
    }

    fn deadline(&self) -> Option<Instant> {
        Some(self.watch.deadline(self.silence_max()?))
    }

    /// Returns true if the directory now owns the bucket.
    async fn step(&mut self, promotion: Option<&Promotion>) -> Result<bool, CommitError> {
        let (store, began) = (&self.standby.store, now());
        let is_forced = promotion.is_some_and(|it| it.is_forced);
        match self.poll(promotion.is_some(), is_forced).await {
            Err(error) if error.kind == StoreErrorKind::NotFound && self.position.is_none() => {
                return self.claim_unused(is_forced).await.map(|()| true);
            }
            polled => polled?,
        }
        require_topics(store, &self.view.head).map_err(CommitError::Refused)?;
        if !self.is_updated {
            self.update().await?;
            self.is_updated = true;
        }
        self.report(began);
        let facts = BucketFacts {
            read_at: self.checked_at,
            is_handed_over: self.view.head.is_handed_over(),
            is_complete: outside_cut(&self.view.head).next().is_none(),
        };
        let ordered = match promotion {
            _ if Committer::has_claimed(&self.standby.dirs[0], &self.view.checkpoint)? => {
                Some(TakeoverReason::Unfinished)
            }
            Some(_) if is_forced => Some(TakeoverReason::Forced),
            Some(_) => self.check_promotion().map(|()| Some(TakeoverReason::Promoted))?,
            None => None,
        };
        if let Some(reason) = ordered {
            self.claim_lease(reason).await?;
        } else if let Some(after) = self.silence_max().filter(|_| !self.watch.has_claim(now()))
            && let Some(reason) = self.watch.reason_to_claim(facts, after)
        {
            self.claim_lease(reason).await?;
        }
        match ordered.or(self.watch.reason_to_fence(facts, now())) {
            Some(reason) => self.take_over(reason).await.map(|()| true),
            None => Ok(false),
        }
    }

    /// Refuses a promotion without `--force` that may lose records.
    fn check_promotion(&self) -> Result<(), CommitError> {
        let (store, head) = (&self.standby.store, &self.view.head);
        let silence = self.checked_at.saturating_duration_since(self.watch.heard_at());
        require_silent_owner(store, head, silence).map_err(CommitError::Refused)?;
        let left = self.watch.lease_ends_at().saturating_duration_since(now());
        if !left.is_zero() {
            return Err(CommitError::Refused(format!(
                "the owner's lease runs for another {} s, so it may be alive. Wait, or fence it \
                 with --force: what it has not copied is then lost",
                left.as_secs() + 1
            )));
        }
        if let Some(topics) = listed(&unprotected_topics(head)) {
            return Err(CommitError::Refused(format!(
                "these topics have no copy in the bucket, or an outdated one, and would lose \
                 records: {topics}. Set remote.storage.enable=true for them on the owner, or take \
                 over with --force. Those that have not opted out of the copy then stay offline"
            )));
        }
        let lagging = head.root.topics.iter().filter(|topic| {
            !head.is_handed_over()
                && !is_internal_topic(&topic.name)
                && !has_remote_acks(&topic.settings)
        });
        let Some(topics) = listed(&Vec::from_iter(lagging.map(|topic| topic.name.clone()))) else {
            return Ok(());
        };
        Err(CommitError::Refused(format!(
            "the owner has not handed over, so these topics lack what it has acked since its last \
             upload: {topics}. Start it again, and stop it once it exits with 0; or take over with \
             --force, and salvage those records later"
        )))
    }

    async fn claim_lease(&mut self, reason: TakeoverReason) -> Result<(), CommitError> {
        let (store, after) = (&self.standby.store, self.silence_max().unwrap_or_default());
        let lease =
            self.watch.begin_claim(reason, self.view.head.journal.leader_epoch, now(), after);
        if reason == TakeoverReason::Forced {
            lease::overwrite(store, lease).await?;
        } else {
            self.lease_tag = Some(lease::replace(store, lease, self.lease_tag.as_ref()).await?);
        }
        self.watch.on_lease(Some(lease), now());
        Ok(())
    }

    async fn poll(&mut self, needs_root: bool, is_forced: bool) -> Result<(), StoreError> {
        let (store, began, after) = (&self.standby.store, now(), self.silence_max());
        // The next tick may be missing because it is deleted already, which only the root tells.
        // It is large, so it is read again only when the journal's silence has doubled.
        let checked = self.checked_at.saturating_duration_since(self.moved_at);
        let is_overdue = began >= self.moved_at + 2 * checked.max(self.interval())
            || self.deadline().is_some_and(|deadline| began >= deadline);
        let mut needs_root = needs_root || is_overdue || self.polls_until_root == 0;
        if !needs_root {
            self.polls_until_root -= 1;
            self.view.ticks.advance(store, &mut self.view.head, 1).await?;
            needs_root = self.view.head.is_handed_over() || self.view.ticks.damage().is_some();
        }
        if is_forced {
            self.view.refresh_root(store).await?;
        } else if needs_root {
            self.view.refresh(store).await?;
        }
        if needs_root {
            (self.checked_at, self.polls_until_root) = (began, POLLS_PER_ROOT);
        }
        if self.position.is_none() {
            // The first download takes a while, and "no owner" would invite a second `--force`.
            self.standby.monitor.update_standby(|status| status.error = None);
        }
        if self.position.replace(self.view.position()) != Some(self.view.position()) {
            (self.moved_at, self.is_updated) = (now(), false);
            self.watch.on_write_seen(now());
        }
        if needs_root || after.is_some_and(|after| self.watch.is_lease_due(began, after)) {
            let (lease, tag) = lease::read(store).await?.unzip();
            self.lease_tag = tag;
            self.watch.on_lease(lease, now());
        }
        if let Some(after) = after.filter(|after| self.watch.is_write_test_due(now(), *after)) {
            test_write(store, self.watch.write_test_id()).await?;
            self.watch.on_write_test_passed(now(), after);
        }
        if self.was_slow(began) {
            self.watch.on_outage(now());
        }
        self.standby.monitor.update_standby(|status| status.heard_at = self.watch.heard_at());
        self.view.ticks.damage().map_or(Ok(()), |damage| Err(damage.error.clone()))
    }

    async fn update(&mut self) -> Result<(), CommitError> {
        let Standby { store, dirs, rules, login, .. } = self.standby;
        if self.access != self.view.head.journal.access {
            let file = read_access(store, &self.view).await?;
            let read = rules_for_standby(file.as_deref(), store.url(), login.is_some());
            rules.publish(Arc::new(read.map_err(CommitError::Unfit)?));
            self.access = self.view.head.journal.access;
        }
        let replica = match &mut self.replica {
            Some(replica) => replica,
            none => {
                tracing::info!("the standby checks the store, and downloads {}", store.url());
                // A failover is too late to learn that these keys may not write.
                probe(store).await?;
                dirs.iter().try_for_each(|dir| clear_blank(dir))?;
                none.insert(Replica::begin(dirs)?)
            }
        };
        replica.update(store, &self.view, &mut DamagePolicy::default()).await?;
        Ok(())
    }

    fn report(&mut self, caught_up_at: Instant) {
        let Standby { store, monitor, .. } = self.standby;
        if !std::mem::replace(&mut self.is_following, true) {
            let silence = self.silence_max().map(humantime::format_duration);
            let when =
                silence.map_or("when it is promoted".into(), |it| format!("after {it} of silence"));
            tracing::info!("the standby follows {}, and takes over {when}", store.url());
        }
        let head = &self.view.head;
        let (partitions, topics) = (outside_cut(head).count(), unprotected_topics(head));
        let is_stale =
            now() > self.moved_at + STALE_MIN.max(SILENT_INTERVALS_MIN * self.interval());
        let stale_since = (is_stale && !head.is_handed_over()).then_some(self.moved_at);
        monitor.update_standby(|status| {
            status.stale_since = stale_since;
            (status.caught_up_at, status.is_following, status.error) = (caught_up_at, true, None);
            (status.unprotected, status.unprotected_topics) = (partitions, topics);
        });
    }

    /// A typo in `--remote` must not make a standby serve an empty cluster, so this needs a person.
    async fn claim_unused(&self, is_forced: bool) -> Result<(), CommitError> {
        let Standby { store, dirs, login, .. } = self.standby;
        if *login == Some(LoginMode::Required) && !grants_rights(&dirs[0]) {
            return Err(CommitError::Refused(format!(
                "{} has no owner yet, and nobody could log in here: check --remote, and use the \
                 machine that has the administrator. If none has, stop this server, and run \
                 `ringlog user add NAME --admin --data-dir {}`",
                store.url(),
                dirs[0].display()
            )));
        } else if !is_forced || has_topics(&dirs[0])? {
            return Err(CommitError::Refused(format!(
                "{} has no owner yet: check --remote, and start the machine that has topics. If \
                 none has, begin a new cluster with `ringlog remote promote --force --data-dir {}`",
                store.url(),
                dirs[0].display()
            )));
        }
        claim_first_root(store, &mut Committer::open(store.clone(), &dirs[0])?).await
    }

    async fn take_over(&mut self, reason: TakeoverReason) -> Result<(), CommitError> {
        let (store, mut damage) = (&self.standby.store, DamagePolicy::default());
        tracing::warn!("the standby takes {} over, because {}", store.url(), reason.text());
        // An unfit owner may still be committing.
        let is_forced = matches!(reason, TakeoverReason::Forced | TakeoverReason::Unfit);
        let mut attempts = if is_forced { TAKEOVERS_MAX } else { 1 };
        let replica = self.replica.as_mut().expect("it was just updated");
        (self.polls_until_root, self.is_updated) = (0, false);
        let takeover = loop {
            attempts -= 1;
            match Takeover::begin(store, &mut self.view, replica, &mut damage, is_forced).await {
                Err(CommitError::Refused(_)) if attempts > 0 => {}
                Err(CommitError::Refused(_)) => {
                    self.watch.on_root_lost();
                    let why =
                        format!("no takeover: another server has just written to {}", store.url());
                    return Err(CommitError::Refused(why));
                }
                begun => break begun?,
            }
        };
        let replica = self.replica.take().expect("it was just updated");
        takeover.finish(store, &self.view, replica, damage, Some(&self.standby.topic_defaults))?;
        Ok(())
    }
}

fn unprotected_topics(state: &BucketState) -> Vec<String> {
    let mut topics: Vec<_> = outside_cut(state).collect();
    topics.dedup();
    topics.into_iter().map(str::to_owned).collect()
}

/// Returns `None` for no names.
fn listed(names: &[String]) -> Option<String> {
    let (shown, others) = names.split_at(names.len().min(LISTED_TOPICS_MAX));
    let more =
        if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
    (!shown.is_empty()).then(|| shown.join(", ") + &more)
}

/// The topic of each partition that has no copy, or whose copy ends before the last tick.
fn outside_cut(state: &BucketState) -> impl Iterator<Item = &str> {
    state.root.topics.iter().flat_map(move |topic| {
        let tails =
            (0..topic.partitions.len() as u32).map(|it| state.journal.tails.get(&topic.prefix(it)));
        tails.filter(|tail| !tail.is_some_and(|it| it.is_in_cut)).map(|_| topic.name.as_str())
    })
}
