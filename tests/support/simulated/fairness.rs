//! Checks each iteration of a simulated server's shard against the work budget.

use ringlog_engine::shard::simulated::SimulatedShard;

/// The completions and the timers get one quota each, and the light turns and the backlog eight.
const QUOTAS_MAX: u64 = 18;
/// Each of those may end with a step that is not cut, such as the copy of a response.
const LAST_STEPS_NS_MAX: u64 = 150_000;
/// The backlog is served in order, so nobody starves while it runs at least this often.
const BACKLOG_PAUSE_MAX: u32 = 3;

#[derive(Default)]
pub(super) struct Fairness {
    backlog_turns: u64,
    paused_iterations: u32,
}

impl Fairness {
    pub fn check(&mut self, shard: &SimulatedShard) {
        let (work, quota) = (shard.last_work_ns(), shard.work_quota_ns());
        assert!(
            work <= QUOTAS_MAX * quota + LAST_STEPS_NS_MAX,
            "an iteration of {work} ns, with a quota of {quota}"
        );
        let turns = shard.counters().backlog_turns;
        let is_paused =
            std::mem::replace(&mut self.backlog_turns, turns) == turns && shard.has_backlog();
        self.paused_iterations = if is_paused { self.paused_iterations + 1 } else { 0 };
        assert!(self.paused_iterations <= BACKLOG_PAUSE_MAX, "suspended work starves");
    }
}
