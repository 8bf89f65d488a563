//! Leaves topics to the server's defaults, and then leaves the flags out.
//!
//! In some seeds "kept" has its retention only from a flag, and "kept" and "plain" their
//! `remote.acks` only from being created in a pair. Later servers and standbys may lack both flags.
//! A partition that a takeover finds incomplete must stay offline until the operator accepts that.

use std::cell::Cell;
use std::rc::Rc;

use ringlog_wire::protocol::topics::AlterRequest;
use tracing::info;

use super::{Scene, Simulation};
use crate::settings::values::Change;
use crate::support::simulated::Server;
use crate::transactions::client::{Client, Role, alteration};

pub const FOR_EVER: &[&str] = &["retention.ms=-1"];
pub const PAUSED: Change = ("remote.log.copy.disable", Some("true"));
const ACCEPTANCE: Change = ("ringlog.incomplete", None);

#[derive(Default)]
pub struct Defaults {
    /// This seed relies on the defaults.
    pub are_used: bool,
    /// The first server, which has all flags, is creating the topics.
    pub is_first_start: Cell<bool>,
    /// "plain" has no copy, and nobody has opted it out.
    pub is_plain_paused: Cell<bool>,
    /// A failover has lost that "plain", and no acceptance was sent since.
    is_plain_withheld: Cell<bool>,
}

impl Defaults {
    pub fn of(seed: u64) -> Defaults {
        Defaults { are_used: seed % 4 < 2, is_first_start: true.into(), ..Defaults::default() }
    }

    /// Returns true if a new topic is to get its `remote.acks` from the pair. The random settings
    /// of "t" would make that yield.
    pub fn give_remote_acks(&self, topic: &str) -> bool {
        self.are_used && self.is_first_start.get() && topic != "t"
    }

    pub fn on_failover(&self) {
        self.is_plain_withheld.update(|is| is || self.is_plain_paused.get());
    }

    /// Call this before a request that may give "plain" a copy, or delete it.
    pub fn forget_plain(&self) {
        self.is_plain_paused.set(false);
        self.is_plain_withheld.set(false);
    }
}

pub fn draw_flags(it: &mut Simulation) -> &'static [&'static str] {
    let Defaults { are_used, is_first_start, .. } = &it.scene.defaults;
    let is_given = *are_used && (is_first_start.get() || it.prng.coin());
    it.scene.count_if(*are_used && !is_given, "starts with flags left out");
    if is_given { FOR_EVER } else { &[] }
}

fn withheld_topics(server: &Server) -> Vec<String> {
    let named = server.offline.values().filter_map(|why| {
        Some(
            why.split_once(" --accept-loss`")?.0.rsplit_once("`ringlog topic alter ")?.1.to_owned(),
        )
    });
    let mut topics = Vec::from_iter(named);
    topics.sort();
    topics.dedup();
    topics
}

/// No flag that is left out may have changed what the topics promise.
pub fn check_start(scene: &Scene, server: &Server) {
    for spec in server.specs.values() {
        let settings = &spec.settings;
        assert!(spec.topic != "kept" || settings.log.retention_ms == -1, "{settings:?}");
        let is_promised =
            ["kept", "plain"].contains(&&*spec.topic) && scene.acks_remotely(&spec.topic);
        assert!(!is_promised || settings.remote_acks, "{}: {settings:?}", spec.topic);
        assert!(spec.topic != "plain" || !scene.defaults.is_plain_withheld.get(), "a silent loss");
    }
    scene.count_if(!withheld_topics(server).is_empty(), "starts with withheld partitions");
}

/// Sends each request once. It may be lost in a crash.
pub fn accept_losses(it: &mut Simulation, server: &mut Server) {
    for topic in withheld_topics(server) {
        info!("the loss of {topic} is accepted");
        it.scene.defaults.is_plain_withheld.update(|is| is && topic != "plain");
        it.spawn(Role::Admin, async move |scene: Rc<Scene>, _| {
            let mut client = Client::new(&scene.network);
            let request = crate::support::kafka::frame(1, alteration(&topic, &[ACCEPTANCE]), &[]);
            client.send(0, &request).await;
            client.receive(0).await;
        });
    }
}

/// Call this when the disks work.
pub fn accept_all(scene: &Scene, server: &mut Server) {
    scene.defaults.is_plain_withheld.set(false);
    for name in &withheld_topics(server) {
        let request = AlterRequest { name, changes: vec![ACCEPTANCE] };
        server.call_control(&request).unwrap().ok().unwrap();
    }
}
