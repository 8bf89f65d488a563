//! The check with which each seed ends.

use std::rc::Rc;

use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::stats::{RemoteRequest, RemoteResponse};
use ringlog_wire::types::Micros;

use super::{
    KEPT, LOGS, PLAIN, Simulation, actions, audit, consumers, defaults, disk, expiry, maintenance,
    member, mishaps, topic_batches, wear,
};
use crate::support::simulated::{Patience, Server};
use crate::transactions::client::{Role, outwait};
use crate::transactions::consumer::read_everything;
use crate::transactions::history::Outcome;
use crate::transactions::producer::LONG_TIMEOUT;

impl Simulation {
    /// Ends all trouble, lets all transactions time out, compacts, and reads everything.
    pub fn check(&mut self) {
        self.tasks.kill_all_but(&[Role::Janitor, Role::Operator]);
        disk::repair(&self.world);
        actions::repair_store(self);
        wear::end_passing_errors(self);
        maintenance::empty_old_drive(self);
        mishaps::undo(self);
        let (mut server, scene) = (self.start_whole(), Rc::clone(&self.scene));
        scene.refused.take();
        self.tasks.spawn(Role::Janitor, outwait(Rc::clone(&scene.network), LONG_TIMEOUT));
        self.tasks.finish(&mut server, Role::Janitor).unwrap();
        self.tasks.finish(&mut server, Role::Operator).unwrap();
        if !scene.has_remote_acks {
            server.cleaner()(&mut |pause| {
                self.world.advance(Micros(pause.as_micros() as u64));
                server.step().is_err()
            });
        }
        self.tasks.spawn(Role::Auditor, topic_batches::check(Rc::clone(&scene)));
        self.tasks.spawn(Role::Auditor, expiry::check(Rc::clone(&scene)));
        self.tasks.spawn(Role::Auditor, read_everything(Rc::clone(&scene.network)));
        self.tasks.spawn(Role::Auditor, member::check_offset(Rc::clone(&scene)));
        self.tasks.spawn(Role::Auditor, consumers::check_convergence(Rc::clone(&scene)));
        for log in 0..LOGS.len() {
            self.tasks.spawn(Role::Auditor, audit::audit(Rc::clone(&scene), log));
        }
        self.tasks.finish(&mut server, Role::Auditor).unwrap();
        if self.bucket.is_some() {
            self.count_downloaded_markers();
            self.check_copy(&mut server);
        }
        self.check_lists(&mut server);
        let history = scene.network.history.borrow();
        let mut unread = history.unplaced[KEPT].iter();
        assert_eq!(unread.find(|it| history.outcome(it.transaction) == Outcome::Committed), None);
        scene.add("commits", history.count(Outcome::Committed));
        scene.add("aborts", history.count(Outcome::Aborted));
        scene.add("fenced producers", history.fenced);
        scene.add("aborts by a switch of remote.acks", history.released);
        scene.add("transaction timeouts", history.timeouts);
        scene.add("compacted commits", history.compacted);
    }

    /// Starts a server with all partitions online, by the repair that an offline one names.
    fn start_whole(&mut self) -> Server {
        for _ in 0..3 {
            let mut server = self.start(Micros::from_ms(5000)).unwrap();
            defaults::accept_all(&self.scene, &mut server);
            if server.offline.is_empty() {
                return server;
            }
            assert!(
                server.offline.values().all(|it| it.contains("repair")),
                "{:?}",
                server.offline
            );
            server.stop().unwrap();
            self.world.kill();
            self.tasks.poll_without_server(&self.scene.network);
            self.scene.ledger().process_ended(false);
            maintenance::repair_plain(self);
        }
        panic!("no repair brings all partitions online");
    }

    /// Damage is never silent: whatever a fetch was refused for is listed.
    fn check_lists(&self, server: &mut Server) {
        let refused = self.scene.refused.take();
        if !refused.is_empty() {
            server.stop().unwrap();
        }
        for (log, offset) in refused {
            let listed = wear::listed(&self.world, log);
            assert!(listed.iter().any(|it| it.contains(&offset)), "{log}: {offset} is not listed");
        }
    }

    /// The uploader must catch up. Only damage may halt a partition's copy.
    fn check_copy(&self, server: &mut Server) {
        let is_damaged = PLAIN.iter().any(|log| !self.scene.ledger().damaged(*log).is_empty());
        let mut patience = Patience::default();
        loop {
            let body = server.call_control(&RemoteRequest { topic: "" }).unwrap().ok().unwrap();
            let status = RemoteResponse::parse(&body).unwrap();
            let mut rows =
                status.partitions.iter().filter(|row| !is_damaged || row.topic != "plain");
            let is_copied = rows.all(|row| row.error.is_empty() && row.pending_bytes == 0);
            if is_copied && (status.state == "ok" || is_damaged && status.state == "failed") {
                break;
            }
            assert!(!patience.is_over(), "the copy does not catch up: {status:#?}");
            patience.wait(&self.world);
        }
    }
}
