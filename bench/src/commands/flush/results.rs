//! Aggregates the trials of each policy: everything that the advice and the report rest on.

use serde_json::{Value, json};

use super::FlushArgs;
use super::cases::{self, DRIVE_ALONE};
use super::policy::Policy;
use super::trials::{RowTrials, Steps};
use crate::commands::values::{STORED, amplification, stored};
use crate::metrics::histogram::Latencies;
use crate::metrics::row::{Bottleneck, TrialRow};
use crate::metrics::write_path::WritePathCounts;
use crate::report::data::{
    AMPLIFICATION, CPU_TIME, DataTable, Estimate, P50, P99, Quantity, Subject,
};
use crate::server::target::Loss;
use crate::stats::ratio::Certainty;
use crate::stats::tail::{LimitCheck, SLOW, within};
use crate::trials::Trial;

pub const MAX_RATE: Quantity = Quantity { metric: "max rec/s", unit: "rec/s" };
const AT_RISK: Quantity = Quantity { metric: "not yet durable", unit: "records" };

/// The share of a step's records that may lack an ack at its end without proving an overload.
const BACKLOG_SHARE_MAX: f64 = 0.1;
/// With remote acks, the records of about this many seconds always wait for a tick and its PUT.
const REMOTE_BACKLOG_S: f64 = 0.15;

#[derive(Clone, Debug, Default)]
pub struct FlushResults {
    pub candidates: Vec<PolicyResult>,
    pub unmeasured: Vec<Unmeasured>,
    /// The rates of the steps, ascending.
    pub rates: Vec<f64>,
    /// The latencies of the drive alone, and its MB/s.
    pub drive: Vec<RateResult>,
    pub drive_speed: Option<Estimate>,
    /// The reason why no durable ack can keep the limit on this machine, if there is one.
    pub machine_limit: Option<MachineLimit>,
}

#[derive(Copy, Clone, Debug, PartialEq)]
pub enum MachineLimit {
    /// The drive alone has this p99 in milliseconds.
    Drive(f64),
    /// The hypervisor paused the machine for this share of the time.
    HostStalls(f64),
}

/// A policy without a valid trial at the user's rate.
#[derive(Clone, Debug)]
pub struct Unmeasured {
    pub policy: Policy,
    pub reason: String,
    pub is_safe: bool,
}

/// The trials of a policy at one rate. Latencies are in milliseconds, and include host stalls.
#[derive(Copy, Clone, Debug, PartialEq)]
pub struct RateResult {
    pub rate: f64,
    pub p50: Estimate,
    pub p99: Estimate,
    pub keeps_up: bool,
    pub seconds: f64,
}

/// The results of a policy, at the user's rate unless a field says otherwise.
#[derive(Clone, Debug)]
pub struct PolicyResult {
    pub policy: Policy,
    /// Its place in [`cases::policies`].
    pub index: usize,
    pub trials: usize,
    /// The steps of the rounds, by which the policies are ranked.
    pub steps: RateResult,
    /// True if the policy has had its long run, whatever became of that.
    pub was_held: bool,
    /// True if that run has a valid result.
    pub is_confirmed: bool,
    /// The long run, or else the steps. Its ranges cover both.
    pub own: RateResult,
    /// The share of records over the limit.
    pub within: LimitCheck,
    pub limit_ms: f64,
    /// Whether a power cut loses no more than the user accepts.
    pub is_safe: bool,
    /// The most records per second, at any latency, that the drive also writes back.
    pub peak: Option<Estimate>,
    /// The same in the steps alone, which is all that the policies without a long run have.
    pub step_peak: Option<Estimate>,
    /// True if the load's own CPU time has limited the peak.
    pub is_peak_of_load: bool,
    pub syncs_per_s: Option<f64>,
    /// The sums over all trials.
    pub write_path: Option<WritePathCounts>,
    pub sync_wait_p99_ms: Option<f64>,
    pub write_amplification: Option<f64>,
    /// The bytes per second that the drives wrote.
    pub drive_bytes_per_s: Option<f64>,
    /// The same for each byte of keys and values, in the steps, which all policies have.
    pub wear: Option<f64>,
    /// The most records that were seen written and not yet durable, where acks don't wait for that.
    pub exposed_records: Option<f64>,
    pub stored_mb_per_s: Option<f64>,
    pub cpu_s_per_gb: Option<f64>,
    /// The latencies as [`Latencies::curve`] gives them.
    pub percentiles: Vec<(f64, f64)>,
    /// All rates, ascending.
    pub by_rate: Vec<RateResult>,
}

/// The valid trials that have latencies.
fn usable<'t>(all: impl IntoIterator<Item = &'t Trial>) -> Vec<&'t Trial> {
    all.into_iter().filter(|it| it.row.is_valid() && it.row.latency.n > 0).collect()
}

fn at_rate(all: &[Trial], rate: f64) -> Vec<&Trial> {
    usable(all.iter().filter(|trial| trial.case.workload.rate() == Some(rate)))
}

/// True if the server and the drive kept up. One slow sync at the end of a step leaves a small
/// backlog too, so that is left to the p99 limit.
pub fn keeps_up(trial @ Trial { case, row }: &Trial) -> bool {
    let is_remote = case.workload.target().is_some_and(|it| it.loss() == Loss::Remote);
    let has_small_backlog = row.open.as_ref().is_some_and(|open| {
        let usual = if is_remote { open.offered * REMOTE_BACKLOG_S } else { 0.0 };
        (open.behind as f64) < row.records as f64 * BACKLOG_SHARE_MAX + usual
    });
    (trial.kept_up() || has_small_backlog) && !row.outruns_drive()
}

impl RateResult {
    /// The range of a percentile is that of the trials, or of a long run's windows of ten seconds.
    fn of(trials: &[&Trial], peak: Option<Estimate>) -> Option<Self> {
        let rate = trials.first()?.case.workload.rate()?;
        let each = || trials.iter().filter_map(|trial| trial.row.histogram.as_ref());
        let windows =
            trials.iter().filter_map(|it| it.row.timeline.as_ref()).flat_map(|it| &it.windows);
        let percentile = |quantile: f64| {
            let of_windows = windows.clone().filter_map(|window| window.publish.at(quantile));
            let samples = each().map(|it| it.percentile_ms(quantile)).chain(of_windows);
            Estimate::new(Latencies::merged(each()).percentile_ms(quantile), samples)
        };
        let kept = trials.iter().filter(|trial| keeps_up(trial)).count();
        Some(Self {
            rate,
            p50: percentile(0.5),
            p99: percentile(0.99),
            keeps_up: kept * 2 >= trials.len() && peak.is_none_or(|peak| rate <= peak.high),
            seconds: trials.iter().map(|trial| trial.row.seconds).sum(),
        })
    }

    /// Extends the ranges by those of the steps. They lie minutes before a long run, so they show a
    /// drift of the machine that its windows cannot.
    fn with_ranges_of(self, steps: Self) -> Self {
        let both =
            |a: Estimate, b: Estimate| Estimate::new(a.value, [a.low, a.high, b.low, b.high]);
        Self { p50: both(self.p50, steps.p50), p99: both(self.p99, steps.p99), ..self }
    }
}

impl FlushResults {
    pub fn new(flags: &FlushArgs, steps: &Steps) -> Self {
        let alone = |rate: &f64| RateResult::of(&at_rate(&steps.drive.steps, *rate), None);
        let mut results = Self {
            rates: steps.rates.clone(),
            drive: steps.rates.iter().filter_map(alone).collect(),
            drive_speed: Estimate::median(steps.drive.peaks.iter().map(|it| it.row.rate() / 1e6)),
            ..Self::default()
        };
        for (index, (policy, own)) in
            cases::policies(flags).into_iter().zip(&steps.policies).enumerate()
        {
            if let Some(candidate) = PolicyResult::new(flags, (index, &policy), own, &steps.rates) {
                results.candidates.push(candidate);
                continue;
            }
            let reason = own.steps.iter().chain(&own.peaks).find_map(|it| it.row.invalid.first());
            let reason = reason.cloned().unwrap_or("the run ended before its first trial".into());
            let is_safe = policy.loss() <= flags.max_loss;
            // A policy that cannot run here is named once.
            if !results.unmeasured.iter().any(|it| it.policy.flags == policy.flags) {
                results.unmeasured.push(Unmeasured { policy, reason, is_safe });
            }
        }
        results.machine_limit = results.find_machine_limit(flags, steps);
        results
    }

    fn find_machine_limit(&self, flags: &FlushArgs, steps: &Steps) -> Option<MachineLimit> {
        let alone = self.drive.iter().find(|it| it.rate == flags.rate()).map(|it| it.p99.value);
        let durable = self.candidates.iter().filter(|it| it.policy.loss() <= Loss::None);
        let trials = durable
            .map(|it| &steps.policies[it.index])
            .flat_map(|own| at_rate(&own.steps, flags.rate()).into_iter().chain(usable(&own.hold)));
        let stalls = trials.clone().filter_map(|trial| trial.row.stalls);
        let long_ms: f64 =
            stalls.filter(|it| it.longest_ms > flags.p99).map(|it| it.total_ms).sum();
        let share = long_ms / 1e3 / trials.map(|trial| trial.row.seconds).sum::<f64>();
        let of_drive = alone.filter(|ms| *ms > flags.p99).map(MachineLimit::Drive);
        of_drive.or((share > SLOW).then_some(MachineLimit::HostStalls(share)))
    }

    /// Policies are ranked by the p99 of their steps, unless the machine decides that for all.
    pub fn ranks_by_p50(&self) -> bool {
        self.machine_limit.is_some()
    }

    pub fn ranked_latency(&self, policy: &PolicyResult) -> Estimate {
        if self.ranks_by_p50() { policy.steps.p50 } else { policy.steps.p99 }
    }

    /// True if a policy that is safe enough has no result, so that it might meet the limits.
    pub fn lacks_safe_policy(&self) -> bool {
        self.unmeasured.iter().any(|it| it.is_safe)
    }

    /// The verdict if no policy with a result meets the limits.
    pub fn refusal(&self) -> &'static str {
        if self.lacks_safe_policy() {
            "No measured policy meets the limits"
        } else {
            "No policy meets the limits"
        }
    }

    /// A rate that is not kept has no latencies, because those only show how long its queue grew.
    pub fn data(&self, flags: &FlushArgs) -> DataTable {
        let mut data = DataTable::default();
        let add_rates = |data: &mut DataTable, row: &str, all: &[RateResult]| {
            for one in all.iter().filter(|one| one.keeps_up) {
                data.add(&Subject::new(row, Some(one.rate)), P50, Some(one.p50));
                data.add(&Subject::new(row, Some(one.rate)), P99, Some(one.p99));
            }
        };
        for it in &self.candidates {
            let label = it.policy.label();
            add_rates(&mut data, &label, &it.by_rate);
            data.add(&Subject::new(&label, None), MAX_RATE, it.peak);
            let own = Subject::new(&label, Some(it.own.rate));
            data.add(&own, AMPLIFICATION, it.write_amplification);
            data.add(&own, CPU_TIME, it.cpu_s_per_gb);
            data.add(
                &own,
                AT_RISK,
                it.exposed_records.filter(|_| it.policy.loss() == Loss::Bounded),
            );
            data.add(&own, STORED, it.stored_mb_per_s);
        }
        add_rates(&mut data, DRIVE_ALONE, &self.drive);
        let stored = self.candidates.first().and_then(|it| Some(it.own.rate / it.stored_mb_per_s?));
        let per_mb = stored.unwrap_or(1e6 / flags.load.records.mean_bytes());
        let records =
            |it: Estimate| Estimate::new(it.value * per_mb, [it.low * per_mb, it.high * per_mb]);
        data.add(&Subject::new(DRIVE_ALONE, None), MAX_RATE, self.drive_speed.map(records));
        data
    }
}

fn sustained_rate(closed_loops: &[&Trial]) -> Option<Estimate> {
    Estimate::median(closed_loops.iter().map(|it| it.row.sustained().records_per_s))
}

/// The long closed loop decides if there was one, and else those of the steps.
fn peak(long: Option<Estimate>, steps: Option<Estimate>) -> Option<Estimate> {
    Some(Estimate::new(long.or(steps)?.value, steps.iter().flat_map(|it| [it.low, it.high])))
}

impl PolicyResult {
    fn new(
        flags: &FlushArgs,
        (index, policy): (usize, &Policy),
        all: &RowTrials,
        rates: &[f64],
    ) -> Option<Self> {
        let step_peak = sustained_rate(&usable(&all.peaks));
        let peak = peak(sustained_rate(&usable(&all.peak_hold)), step_peak);
        let own_rate = policy.rate(flags);
        let (short, long) = (at_rate(&all.steps, own_rate), usable(&all.hold));
        let steps = RateResult::of(&short, peak)?;
        let own = RateResult::of(&long, peak).map_or(steps, |long| long.with_ranges_of(steps));
        let others = rates.iter().filter(|rate| **rate != own_rate);
        let others = others.filter_map(|rate| RateResult::of(&at_rate(&all.steps, *rate), peak));
        let mut by_rate = Vec::from_iter(others.chain([own]));
        by_rate.sort_by(|a, b| a.rate.total_cmp(&b.rate));
        let trials = if long.is_empty() { &short } else { &long };
        let rows = || trials.iter().map(|trial| &trial.row);
        let median =
            |of: fn(&TrialRow) -> Option<f64>| Some(Estimate::median(rows().filter_map(of))?.value);
        let wear = |it: &&Trial| Some(amplification(&it.row)? / it.row.record_share());
        // Another writer may have spoiled the hold's count of the drive's bytes.
        let counted = if rows().any(|row| amplification(row).is_some()) { trials } else { &short };
        let of_drive = |of: fn(&TrialRow) -> Option<f64>| {
            Some(Estimate::median(counted.iter().filter_map(|trial| of(&trial.row)))?.value)
        };
        let waits = Latencies::merged(rows().filter_map(|row| row.sync_wait.as_ref()));
        let has_waits = waits.summary().n > 0 && policy.setting() != "os";
        let last_peak = all.peak_hold.as_ref().or(all.peaks.last());
        Some(Self {
            policy: policy.clone(),
            index,
            trials: short.len() + long.len(),
            steps,
            was_held: all.hold.is_some(),
            is_confirmed: !long.is_empty(),
            own,
            within: within_limit(&[&short[..], &long].concat(), own.p99.value, flags.p99),
            limit_ms: flags.p99,
            is_safe: policy.loss() <= flags.max_loss,
            peak,
            step_peak,
            is_peak_of_load: last_peak.is_some_and(|it| it.row.bound == Bottleneck::ClientCpu),
            syncs_per_s: median(|row| Some(row.served?.write_path?.syncs() as f64 / row.seconds)),
            write_path: WritePathCounts::sum(rows().filter_map(|row| row.served?.write_path)),
            sync_wait_p99_ms: has_waits.then(|| waits.percentile_ms(0.99)),
            write_amplification: of_drive(amplification),
            drive_bytes_per_s: of_drive(|row| Some(amplification(row)? * row.rate())),
            wear: Estimate::median(short.iter().filter_map(wear)).map(|it| it.value),
            exposed_records: rows().filter_map(exposed_records).reduce(f64::max),
            stored_mb_per_s: median(stored),
            cpu_s_per_gb: median(|row| row.cpu_s_per_gb.server),
            percentiles: Latencies::merged(rows().filter_map(|row| row.histogram.as_ref())).curve(),
            by_rate,
        })
    }

    /// Returns true if the policy keeps up with the user's rate, within the p99 limit.
    pub fn is_fast(&self) -> bool {
        self.own.keeps_up && self.own.p99.value <= self.limit_ms
    }

    pub fn meets_limits(&self) -> bool {
        self.is_fast() && self.is_safe
    }

    /// The highest rate that kept the limit in every round. If the user's rate broke it, a higher
    /// one kept it only by chance.
    pub fn highest_within_limit(&self) -> Option<f64> {
        let is_kept = |it: &&RateResult| match it.rate == self.own.rate {
            true => self.is_fast(),
            false => {
                it.keeps_up
                    && it.p99.high <= self.limit_ms
                    && (self.is_fast() || it.rate < self.own.rate)
            }
        };
        self.by_rate.iter().rfind(is_kept).map(|it| it.rate)
    }

    /// The lowest rate above that which broke the limit in every round.
    pub fn lowest_beyond_limit(&self) -> Option<f64> {
        let above = self.by_rate.iter().filter(|it| Some(it.rate) > self.highest_within_limit());
        above.filter(|it| it.p99.low > self.limit_ms).map(|it| it.rate).next()
    }

    /// An element of `details.answer.candidates`.
    pub fn json(&self, flags: &FlushArgs) -> Value {
        let (p50_ms, p99_ms) = (self.own.p50.value, self.own.p99.value);
        json!({
            "arm": self.policy.label(),
            "label": self.policy.label(),
            "flags": self.policy.flags,
            "loss": self.policy.loss(),
            "rounds": self.trials,
            "seconds": self.own.seconds,
            "p50_ms": p50_ms,
            "p50_with_stops_ms": p50_ms,
            "p99_ms": p99_ms,
            "p99_with_stops_ms": p99_ms,
            "p99_judged_ms": p99_ms,
            "cpu_s_per_gb": self.cpu_s_per_gb,
            "device_bytes": self.write_amplification,
            "most": self.peak.map(|peak| peak.value),
            "max_rate": self.highest_within_limit(),
            "max_rate_cutoff": (!flags.rates.is_empty()).then_some("not-searched"),
            "syncs_per_s": self.syncs_per_s,
            "write_path": self.write_path,
            "sync_wait_p99_ms": self.sync_wait_p99_ms,
            "exposed_records": self.exposed_records,
            "is_fast": self.is_fast(),
            "is_safe": self.is_safe,
            "within": self.within,
        })
    }
}

fn exposed_records(row: &TrialRow) -> Option<f64> {
    let [_, bytes_max] = row.exposed_bytes?;
    Some(bytes_max as f64 * row.records as f64 / row.bytes.max(1) as f64)
}

fn within_limit(trials: &[&Trial], p99_ms: f64, limit_ms: f64) -> LimitCheck {
    let latencies = trials.iter().filter_map(|trial| trial.row.histogram.as_ref());
    let slower: Vec<f64> = latencies.clone().map(|it| it.slower_than(limit_ms)).collect();
    let records = latencies.map(|it| it.summary().n).sum();
    // The p99 in the table decides. The mean of the trials' shares can differ from it.
    let holds = p99_ms <= limit_ms;
    match within(&slower, records, true) {
        Some(within) => LimitCheck { holds, ..within },
        None => LimitCheck { slower: 0.0, range: None, holds, certainty: Certainty::TooClose },
    }
}
