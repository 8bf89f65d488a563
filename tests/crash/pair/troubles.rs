//! The kinds of trouble that a pair meets, each with what it must do to the owner.

use std::ops::Range;

use ringlog::internals::simulation::SimulatedBucket;
use ringlog_engine::io::Errno;
use ringlog_engine::io::sim::Faults;
use ringlog_engine::messages::ToControl;
use ringlog_wire::types::Micros;

use super::{APPEND_EVERY_MS, Pair, STANDBY_AFTER_MS, TOPICS};

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    Stays,
    IsReplaced,
    /// It is replaced without any loss.
    HandsOver,
}

/// The function begins the trouble, and returns the milliseconds after which it is repaired.
pub type Trouble = (&'static str, Outcome, fn(&mut Pair) -> u64);

pub const TROUBLES: [Trouble; 24] = [
    ("a burst on a slow line", Outcome::Stays, Pair::burst),
    ("a short pause", Outcome::Stays, |it| it.pause(it.owner, 0..STANDBY_AFTER_MS / 2)),
    ("a paused standby", Outcome::Stays, |it| it.pause(1 - it.owner, 0..3 * STANDBY_AFTER_MS)),
    ("a quick restart", Outcome::Stays, |it| it.kill(it.owner, 0..STANDBY_AFTER_MS / 4)),
    ("a restarted standby", Outcome::Stays, |it| it.kill(1 - it.owner, 0..STANDBY_AFTER_MS)),
    ("a slow disk", Outcome::Stays, |it| {
        it.pause_transactions();
        it.machines[it.owner].has_slow_disk = true;
        2 * STANDBY_AFTER_MS
    }),
    ("an outage of the store", Outcome::Stays, |it| it.outage(|line| line.set_losses(1000))),
    ("a store that refuses writes", Outcome::Stays, |it| {
        it.outage(|line| line.refuse_writes(true))
    }),
    ("a full store", Outcome::Stays, |it| it.outage(|line| line.set_full(true))),
    ("a silent store", Outcome::Stays, |it| it.outage(|line| line.set_silent(true))),
    ("a restart while the store is silent", Outcome::Stays, |it| {
        let ms = it.outage(|line| line.set_silent(true));
        it.kill(it.owner, 0..STANDBY_AFTER_MS / 4);
        ms.max(STANDBY_AFTER_MS)
    }),
    ("a short stall of a drive", Outcome::Stays, |it| it.stall_drive(STANDBY_AFTER_MS * 9 / 10)),
    ("a power cut", Outcome::IsReplaced, |it| {
        it.machines[it.owner].world.power_cut();
        it.kill(it.owner, LONG_MS)
    }),
    ("a long pause", Outcome::IsReplaced, |it| it.pause(it.owner, LONG_MS)),
    ("a cut line", Outcome::IsReplaced, |it| {
        it.machines[it.owner].line.set_losses(1000);
        LONG_MS.start
    }),
    ("a silent line", Outcome::IsReplaced, |it| {
        it.machines[it.owner].line.set_silent(true);
        LONG_MS.start
    }),
    ("a store that refuses the owner's writes", Outcome::IsReplaced, |it| {
        it.machines[it.owner].line.set_full(true);
        LONG_MS.start
    }),
    ("a hung drive", Outcome::IsReplaced, |it| it.stall_drive(LONG_MS.end)),
    ("a stop on a hung drive", Outcome::IsReplaced, |it| {
        it.stall_drive(LONG_MS.end);
        it.run_for(Micros::from_ms(2 * APPEND_EVERY_MS));
        it.server().control.handle(ToControl::StopAsked);
        LONG_MS.end
    }),
    ("a hung upload thread", Outcome::IsReplaced, |it| {
        it.server().hang_uploads();
        it.has_hung_thread = true;
        0
    }),
    ("a crash loop", Outcome::IsReplaced, |it| {
        it.machines[it.owner].crashes_until = it.now.plus(Micros::from_ms(LONG_MS.start));
        LONG_MS.start
    }),
    ("a dead disk", Outcome::IsReplaced, |it| {
        let path = format!("/{}-0/", TOPICS[it.prng.below(2) as usize]);
        let fail = |faults: &mut Faults, nth| faults.fail_fdatasync(&path, nth, Errno::EIO);
        it.machines[it.owner].world.faults(|faults| (1..20).for_each(|nth| fail(faults, nth)));
        0
    }),
    ("a hung shard", Outcome::IsReplaced, |it| {
        it.pause_transactions();
        let shard = it.prng.below(2) as usize;
        it.server().hang_shard(shard);
        it.has_hung_thread = true;
        0
    }),
    ("a clean stop", Outcome::HandsOver, |it| {
        it.server().control.handle(ToControl::StopAsked);
        it.has_stopped = true;
        0
    }),
];
const LONG_MS: Range<u64> = 2 * STANDBY_AFTER_MS..3 * STANDBY_AFTER_MS;

impl Pair {
    fn draw_ms(&mut self, range: Range<u64>) -> (u64, Micros) {
        let ms = range.start + self.prng.below(range.end - range.start);
        (ms, self.now.plus(Micros::from_ms(ms)))
    }

    fn pause(&mut self, machine: usize, ms: Range<u64>) -> u64 {
        let (ms, until) = self.draw_ms(ms);
        self.machines[machine].paused_until = until;
        ms
    }

    fn kill(&mut self, machine: usize, ms: Range<u64>) -> u64 {
        let (ms, until) = self.draw_ms(ms);
        self.machines[machine].kill(until);
        ms
    }

    /// One tick takes longer than twice `--standby-after`.
    fn burst(&mut self) -> u64 {
        self.machines[self.owner].line.slow_uploads(20_000);
        self.append(1, 48 << 10);
        3 * STANDBY_AFTER_MS
    }

    /// Both machines have the fault for the same time.
    fn outage(&mut self, begin: fn(&SimulatedBucket)) -> u64 {
        self.machines.iter().for_each(|machine| begin(&machine.line));
        self.prng.below(3 * STANDBY_AFTER_MS)
    }

    /// The next `fdatasync` of one segment takes this long, while its shard continues to iterate.
    fn stall_drive(&mut self, ms: u64) -> u64 {
        let path = format!("/{}-0/0", TOPICS[self.prng.below(2) as usize]);
        let world = &self.machines[self.owner].world;
        world.faults(|faults| faults.stall_fdatasync(&path, 1, ms * 1000));
        ms + APPEND_EVERY_MS
    }

    /// While a simulated coordinator waits for its log, the other machine stands still. So no
    /// transaction runs during a trouble that holds that log up. The trouble begins after this.
    fn pause_transactions(&mut self) {
        self.transactor().is_paused = true;
        self.run_until("the last transaction", |it| it.transactor().is_idle());
        self.run_for(Micros::from_ms(APPEND_EVERY_MS));
        self.trouble_began_at = self.now;
    }
}
