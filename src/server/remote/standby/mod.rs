//! `--standby`: the server follows the bucket until it owns it, and only then starts to serve.
//!
//! | File        | Job                                                                       |
//! |-------------|---------------------------------------------------------------------------|
//! | `former`    | lets a used directory serve again, or else sets its data aside            |
//! | `trim`      | finds the records in that data which the successor lacks, removes others  |
//! | `fenced`    | reads those records                                                       |
//! | `follower`  | keeps a replica up to date, and takes over                                |

pub(crate) mod fenced;
mod follower;
mod former;
mod trim;

use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{Either, select};
use tokio::sync::mpsc::{Receiver, channel};

use super::RemoteMonitor;
use super::commit::STATE_FILE;
use super::host::sleep;
use super::restore::failed;
use super::socket::{Promotion, RoleSocket};
use super::store::Store;
use crate::access::SharedRules;
use crate::io::process::lock::{DirLock, WithoutLocks};
use crate::messages::login::LoginMode;
use crate::server::config::ServerConfig;
use crate::server::config::remote::RemoteConfig;
use crate::server::topic_config::TopicDefaults;
use follower::Follower;

const STOP_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The greatest time between two looks at the bucket.
const POLL_MAX: Duration = Duration::from_secs(1);

pub(super) struct Standby {
    pub store: Store,
    pub config: RemoteConfig,
    pub dirs: Vec<PathBuf>,
    pub monitor: RemoteMonitor,
    /// The owner's users and ACLs guard the metrics page.
    pub rules: SharedRules,
    /// The value of `--login`, or `None` for `auto`.
    pub login: Option<LoginMode>,
    pub topic_defaults: TopicDefaults,
}

impl Standby {
    /// Returns when the directories own the bucket.
    pub async fn run(&self, mut promotions: Receiver<Promotion>) -> Result<(), String> {
        self.monitor.update_standby(|_| {});
        self.monitor.set_salvage_dirs(fenced::dirs_to_salvage(&self.dirs));
        if !former::reclaim(self, &mut promotions).await? {
            self.monitor.set_salvage_dirs(fenced::dirs_to_salvage(&self.dirs));
            self.monitor.update_standby(|status| (status.was_owner, status.error) = (false, None));
            Follower::new(self).run(promotions).await?;
        }
        self.monitor.role().end_standby();
        Ok(())
    }

    /// Tells `ringlog remote status` why the standby does not follow.
    fn report_error(&self, error: &impl ToString) {
        let error = Some(error.to_string());
        self.monitor.update_standby(|it| (it.is_following, it.error) = (false, error));
    }
}

/// Returns true when the server may start, or false once it `is_stopped`.
pub(in crate::server) fn stand_by(
    server: &ServerConfig,
    monitor: &RemoteMonitor,
    rules: &SharedRules,
    is_stopped: impl Fn() -> bool,
) -> Result<bool, String> {
    let (config, dirs) = (server.remote().expect("--standby needs it"), server.data_dirs.clone());
    let store =
        Store::open(&config.location, Arc::clone(monitor.counters())).map_err(|e| e.to_string())?;
    std::fs::create_dir_all(&dirs[0])
        .map_err(|error| failed("creating", &dirs[0])(error).message)?;
    // An owner's directory that is missing is probably not mounted, so nothing is created there.
    // The replica reports one that it lacks, and does without it.
    if !dirs[0].join(STATE_FILE).exists() {
        dirs[1..].iter().for_each(|dir| _ = std::fs::create_dir_all(dir));
    }
    let store = store.for_role(config.standby_after);
    let without_locks =
        if server.allow_unlocked { WithoutLocks::Proceed } else { WithoutLocks::Refuse };
    let locks =
        dirs.iter().filter(|dir| dir.is_dir()).map(|dir| DirLock::acquire(dir, without_locks));
    let _locks = locks.collect::<Result<Vec<_>, _>>().map_err(|error| error.to_string())?;
    let (monitor, rules, topic_defaults) =
        (monitor.clone(), rules.clone(), server.resolve_topic_defaults()?);
    let login = server.security.given_login();
    let standby = Standby { store, config, dirs, monitor, rules, login, topic_defaults };
    let runtime =
        tokio::runtime::Builder::new_current_thread().thread_name("standby").enable_all().build();
    let runtime = runtime.map_err(|error| format!("starting the standby: {error}"))?;
    let (to_follower, promotions) = channel(1);
    runtime.block_on(async {
        let _socket =
            RoleSocket::of_standby(&standby.dirs[0], to_follower, standby.monitor.clone())?;
        let stopped = async {
            while !is_stopped() {
                sleep(STOP_POLL_INTERVAL).await;
            }
        };
        match select(pin!(standby.run(promotions)), pin!(stopped)).await {
            Either::Left((ended, _)) => ended.map(|()| true),
            Either::Right(_) => Ok(false),
        }
    })
}
