//! Bounds the work of one event-loop iteration.
//!
//! A step asks for its estimated cost before it begins. Each connection with news gets a *light
//! turn*, which is enough for a few small requests. Whatever exceeds that runs only within the
//! iteration's *quota*, and otherwise waits in the *backlog*, which is served round-robin by cost.
//! So an iteration has its light turns, one quota, and the step that has crossed the quota.

use std::collections::VecDeque;

use crate::shard::event_loop::ids::ConnId;

/// A durable append passes three iterations, and should lose under a millisecond in them.
pub const QUOTA_NS: u64 = 250_000;
const LIGHT_TURNS_PER_QUOTA: u64 = 5;
/// All light turns of an iteration get this many quotas, so that a crowd's acks leave in time.
const LIGHT_QUOTAS_MAX: u64 = 8;
/// While completions arrive, this many iterations pass before the backlog runs again. In those, a
/// small append gets from its socket to the drive.
const PAUSE_ITERATIONS: u8 = 2;

/// Suspended work. Its state is in the connection or the task, which may be gone when it resumes.
#[derive(Copy, Clone, Debug)]
pub(in crate::shard) enum Continuation {
    Requests(ConnId),
    Send(ConnId),
    Task(ConnId, u32),
}

impl Continuation {
    pub fn conn(self) -> ConnId {
        let (Self::Requests(conn) | Self::Send(conn) | Self::Task(conn, _)) = self;
        conn
    }
}

#[derive(Debug, Default)]
pub(in crate::shard) struct WorkBudget {
    quota: u64,
    light_turn: u64,
    spent: u64,
    /// A step of any cost may begin while less than this is spent.
    open_until: u64,
    /// Other steps must end within this.
    turn_end: u64,
    /// No light turn begins once this much is spent.
    turns_end: u64,
    /// Each entry has the rounds that it still sits out, one for each quota that its step costs.
    backlog: VecDeque<(Continuation, u64)>,
    is_backlog_due: bool,
    paused_iterations: u8,
    /// The work of the light turns since the backlog last ran.
    light_work: u64,
}

impl WorkBudget {
    pub fn new(quota: u64) -> WorkBudget {
        WorkBudget { quota, light_turn: quota / LIGHT_TURNS_PER_QUOTA, ..WorkBudget::default() }
    }

    pub fn quota(&self) -> u64 {
        self.quota
    }

    /// A codec's step that costs more is offloaded. For a shorter one, waking two
    /// threads would cost a lone client too much.
    pub fn step_max(&self) -> u64 {
        3 * self.quota
    }

    #[inline]
    pub fn has_backlog(&self) -> bool {
        !self.backlog.is_empty()
    }

    pub fn spent(&self) -> u64 {
        self.spent
    }

    /// Returns true if the next iteration must not sleep. After a full quota, the submission does
    /// much of the work, and must count as busy time.
    #[inline]
    pub fn is_busy(&self) -> bool {
        self.spent >= self.quota || self.has_backlog()
    }

    #[inline]
    pub fn begin_iteration(&mut self, has_completions: bool) {
        self.open_until = self.quota;
        if self.is_busy() {
            self.open_until = 0;
            self.light_work =
                if self.paused_iterations > 0 { self.light_work + self.spent } else { 0 };
            self.is_backlog_due = !has_completions || self.paused_iterations == PAUSE_ITERATIONS;
            self.paused_iterations =
                if self.is_backlog_due { 0 } else { self.paused_iterations + 1 };
        } else {
            self.paused_iterations = 0;
        }
        (self.spent, self.turn_end, self.turns_end) = (0, self.light_turn, self.quota);
    }

    /// Gives the requests their light turns, whatever the completions before them have spent.
    #[inline]
    pub fn begin_requests(&mut self) {
        self.turns_end = self.spent + LIGHT_QUOTAS_MAX * self.quota;
    }

    /// Begins a light turn. Returns false instead if this iteration has had enough of them.
    #[inline]
    pub fn begin_turn(&mut self) -> bool {
        let has_turn = self.spent < self.turns_end;
        if has_turn {
            self.turn_end = self.spent + self.light_turn;
        }
        has_turn
    }

    /// Returns true if more than a light turn's work was done since that turn began.
    #[inline]
    pub fn has_exceeded_turn(&self) -> bool {
        self.spent > self.turn_end
    }

    #[inline]
    pub fn charge(&mut self, cost: u64) {
        self.spent += cost;
    }

    /// Returns true if a step may begin now. Otherwise `later` joins the backlog, and the caller
    /// must not ask again until that is resumed.
    #[inline]
    pub fn admit(&mut self, cost: u64, later: Continuation) -> bool {
        let fits = self.spent < self.open_until || self.spent + cost <= self.turn_end;
        if !fits {
            self.suspend(cost, later);
        }
        fits
    }

    /// Like [`WorkBudget::admit`], and charges an admitted step.
    #[inline]
    pub fn spend(&mut self, cost: u64, later: Continuation) -> bool {
        let is_admitted = self.admit(cost, later);
        if is_admitted {
            self.charge(cost);
        }
        is_admitted
    }

    #[cold]
    fn suspend(&mut self, cost: u64, later: Continuation) {
        self.backlog.push_back((later, cost / self.quota));
    }

    /// Returns the total at which the backlog must stop, if it runs in this iteration. It gets as
    /// much as the light turns have had, so that a crowd of small requests cannot starve it.
    #[inline]
    pub fn open_backlog(&mut self) -> Option<u64> {
        std::mem::take(&mut self.is_backlog_due).then(|| {
            let share = self.light_work + self.spent;
            self.spent + share.clamp(self.quota, LIGHT_QUOTAS_MAX * self.quota)
        })
    }

    /// Begins the next turn of the backlog, whose first step is always admitted.
    pub fn next_of_backlog(&mut self, end: u64) -> Option<Continuation> {
        while self.spent < end {
            self.open_until = end.min(self.spent + self.quota);
            match self.backlog.pop_front()? {
                (next, 0) => return Some(next),
                (next, rounds) => self.backlog.push_back((next, rounds - 1)),
            }
        }
        None
    }
}
