//! The loads under which each policy is measured. All run on the engine of `soak`, without
//! consumers.
//!
//! Policies are topics of one server wherever their flags allow it.

use super::FlushArgs;
use super::policy::Policy;
use crate::commands::sizing::LARGE_WRITES;
use crate::harness::workload::{
    Case, CeilingLoop, CeilingWorkload, Load, MixedLoad, ProduceWorkload, RestartWorkload, Workload,
};
use crate::load::records::RecordSpec;
use crate::server::target::ServerSpec;

pub const DRIVE_ALONE: &str = "drive alone";
/// The number of rates beside the user's, unless the user names them.
const OTHER_RATES: usize = 4;
/// A round rate differs from the user's by more than this factor.
const APART_MIN: f64 = 1.2;
/// The rates reach down to at least this share of the highest one.
const LOWEST_SHARE: f64 = 0.05;

/// The policies under the user's load, and then the safe ones under each alternative.
pub fn policies(flags: &FlushArgs) -> Vec<Policy> {
    let mut all = if flags.arms.is_empty() {
        Policy::built_in(flags.load.partitions)
    } else {
        flags.arms.clone()
    };
    all.extend(flags.remote.as_ref().map(|remote| remote.advised.clone()));
    let safe: Vec<Policy> = all.iter().filter(|it| it.loss() <= flags.max_loss).cloned().collect();
    for alternative in &flags.alternatives {
        all.extend(safe.iter().map(|it| it.under(alternative)));
    }
    all
}

/// The rates of the steps, ascending: the user's, and those of `--rates`. Without that flag they
/// are round numbers, evenly spread from below the user's rate up to `highest`.
pub fn rates(flags: &FlushArgs, highest: f64) -> Vec<f64> {
    let mut rates = flags.rates.clone();
    if rates.is_empty() {
        let lowest = (flags.rate() / 2.0).min(highest * LOWEST_SHARE);
        let round = (0..9).flat_map(|power| [1.0, 2.0, 5.0].map(|it| it * 10f64.powi(power)));
        let is_apart = |rate: f64| (rate / flags.rate()).ln().abs() > APART_MIN.ln();
        let round = round.filter(|rate| (lowest..=highest).contains(rate) && is_apart(*rate));
        let round: Vec<f64> = round.collect();
        let at = |step: usize| (step * round.len().saturating_sub(1)).div_ceil(OTHER_RATES - 1);
        rates.extend((0..OTHER_RATES).filter_map(|step| round.get(at(step))));
    }
    rates.push(flags.rate());
    rates.sort_by(f64::total_cmp);
    rates.dedup();
    rates
}

/// The user's load under one policy.
#[derive(Copy, Clone)]
pub struct PolicyLoad<'a> {
    pub flags: &'a FlushArgs,
    pub policy: &'a Policy,
    /// The most requests in flight on each connection, which bounds the queue of an overload.
    pub window: u32,
}

impl<'a> PolicyLoad<'a> {
    pub fn new(flags: &'a FlushArgs, policy: &'a Policy) -> Self {
        Self { flags, policy, window: policy.load(flags).shape.window }
    }

    /// Without a rate, the load is a closed loop.
    pub fn at(self, rate: Option<f64>) -> Case {
        let Self { flags, policy, window } = self;
        let remote = flags.remote.as_ref().filter(|remote| remote.advised.flags == policy.flags);
        let target = ServerSpec::with_flags(&remote.map_or(policy, |it| &it.measured).flags);
        let mut load = policy.load(flags).at(rate);
        // The window of a producer that lingers decides its batches, so that stays the user's.
        if rate.is_none() || load.linger.is_none() {
            load.shape.window = window;
        }
        let produce =
            ProduceWorkload { mixed: Some(self.step(rate)), ..ProduceWorkload::new(load, target) };
        Case::new(policy.label(), Workload::Produce(produce))
    }

    pub fn restart(self) -> Case {
        let target = ServerSpec::with_flags(self.policy.flags.clone());
        let workload =
            Workload::Restart(RestartWorkload { load: Load::default(), target, log: 256 << 20 });
        Case::new(self.policy.label(), workload)
    }

    fn step(self, rate: Option<f64>) -> MixedLoad {
        let warm_up_s = if rate.is_some() { self.flags.limits.span(0.0).warm_up } else { 0.0 };
        MixedLoad { subscriptions: 0, warm_up_s, is_step: true, ..MixedLoad::default() }
    }
}

/// The user's records at a rate, committed to the drive without a server.
pub fn drive_at(flags: &FlushArgs, rate: f64) -> Case {
    // One commit takes a whole request, however many partitions that has.
    let batch = flags.load.request_records() as u32;
    let load = Load::closed(RecordSpec { batch, ..flags.load.records.clone() }, flags.load.shape);
    Case::new(
        DRIVE_ALONE,
        Workload::Ceiling(CeilingWorkload::plain(CeilingLoop::Dsync, load.at(Some(rate)))),
    )
}

/// The write bandwidth of the drives, by so many jobs.
pub fn drive_peak(jobs: u32) -> Case {
    Case::parse(DRIVE_ALONE, &format!("ceiling --threads {jobs} {LARGE_WRITES}"), None)
}
