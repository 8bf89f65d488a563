//! Searches for the load at which each row of `quick` peaks, and for the best of its ceilings.

use ringlog_engine::io::engine::EngineKind;
use ringlog_engine::io::probe::DirFacts;
use ringlog_engine::io::probe::commit::CommitMethod;

use super::loads::{CeilingCase, PeakKind, PeakLoad};
use crate::commands::sizing::Hardware;
use crate::harness::testbed::TrialSpan;
use crate::harness::workload::Case;
use crate::metrics::row::TrialRow;
use crate::trials::metric::Metric;
use crate::trials::scheduler::{PlannedCase, TrialPlan};
use crate::trials::search::Search;

/// A larger load is taken only if it raises the throughput by this factor.
const GAIN_MIN: f64 = 1.07;
/// A step of the search lasts this share of a trial. It only chooses a load, and is not reported.
const SEARCH_SPAN: f64 = 0.25;
const IN_FLIGHT_MAX: u64 = 64 << 20;
/// The run's writes are divided into this many trials.
const WRITING_TRIALS: u64 = 64;
/// The largest batch, in records of 1 KiB. With their headers they fit into `max.message.bytes`.
const KIB_MAX: u32 = 1000;
/// The points of the latency curve have these depths for each shard, beside the peak's.
const SMALL_DEPTHS: [u32; 2] = [16, 64];

#[derive(Clone, Debug)]
pub struct Peak {
    pub load: PeakLoad,
    pub ceiling: Option<CeilingCase>,
}

#[derive(Clone, Debug, Default)]
pub struct Peaks {
    /// Such as "ext4 on vda, Linux 6.18, 2 cores".
    pub machine: String,
    /// How the journal commits on this drive.
    pub commit: Option<CommitMethod>,
    /// The device of each directory.
    pub devices: Vec<String>,
    pub write_limit: u64,
    /// In the order of [`PeakKind::ALL`].
    pub rows: Vec<Peak>,
    /// The headline's load for each number of shards.
    pub by_shards: Vec<(u32, Case)>,
    /// That load has `--io direct`, because the search found it faster.
    pub is_curve_direct: bool,
    /// Small appends at rising depths.
    pub by_depth: Vec<Case>,
    pub is_incomplete: bool,
}

type Step<'a> = &'a dyn Fn(PeakLoad) -> Option<PeakLoad>;

/// Repeats each step while it raises the throughput, and begins again until none does. One trial
/// may be low by chance, so a step ends only after two in a row without a gain.
fn climb(
    first: PeakLoad,
    steps: &[Step<'_>],
    mut rate: impl FnMut(PeakLoad) -> Option<f64>,
) -> PeakLoad {
    let Some(mut best) = rate(first).map(|rate| (first, rate)) else { return first };
    loop {
        let before = best.0;
        for step in steps {
            let (mut load, mut misses) = (best.0, 0);
            while let Some(next) = step(load).filter(|_| misses < 2) {
                (load, misses) = (next, misses + 1);
                if let Some(rate) = rate(next).filter(|rate| *rate > best.1 * GAIN_MIN) {
                    (best, misses) = ((next, rate), 0);
                }
            }
        }
        if best.0 == before {
            return before;
        }
    }
}

/// Finds a row's peak. Each shard of a load has at most `in_flight_max` bytes in flight.
fn find_peak(
    first: PeakLoad,
    in_flight_max: u64,
    rate: impl FnMut(PeakLoad) -> Option<f64>,
) -> PeakLoad {
    let (hardware, is_read) = (first.hardware, first.kind.is_read());
    let fits = |load: &PeakLoad| is_read || u64::from(load.kib * load.depth) << 10 <= in_flight_max;
    // More shards would fill the page cache with more than the drives write back in seconds.
    let is_buffered = first.kind == PeakKind::Os;
    let most =
        if is_buffered { hardware.shards_for(2 * hardware.write_rate) } else { hardware.shards };
    let shards = |load: PeakLoad| {
        (load.shards < most).then(|| PeakLoad { shards: (2 * load.shards).min(most), ..load })
    };
    let depth_max = match first.kind {
        PeakKind::Cached | PeakKind::Cold => 8,
        PeakKind::Small => 4096,
        _ => 1024,
    };
    let depth = |load: PeakLoad| {
        Some(PeakLoad { depth: 4 * load.depth, ..load })
            .filter(|it| it.depth <= depth_max && fits(it))
    };
    let batch = |load: PeakLoad| {
        Some(PeakLoad { kib: KIB_MAX, ..load }).filter(|it| *it != load && fits(it))
    };
    let partitions =
        |load: PeakLoad| (load.partitions < 4).then_some(PeakLoad { partitions: 4, ..load });
    match first.kind {
        PeakKind::Durable | PeakKind::Direct => {
            climb(first, &[&shards, &depth, &batch, &partitions], rate)
        }
        PeakKind::Small => climb(first, &[&shards, &depth], rate),
        PeakKind::Cold => climb(first, &[&depth], rate),
        PeakKind::Os => climb(first, &[&shards], rate),
        PeakKind::Single | PeakKind::Cached => first,
    }
}

/// Replaces the first loads among the plan's cases by those that the search finds. `last_shards`
/// is the end of the curve by shards, if the user has named it.
pub fn search(
    search: &mut Search<'_>,
    plan: &mut TrialPlan,
    hardware: Hardware,
    last_shards: Option<u32>,
) -> Peaks {
    let testbed = search.testbed();
    let facts = DirFacts::probe(testbed.device.dir()).ok();
    let mut peaks = Peaks {
        machine: testbed.summary(),
        commit: facts.map(|facts| CommitMethod::probe(EngineKind::Syscall, &facts)),
        devices: testbed.device.names.clone(),
        write_limit: testbed.limits.writes,
        ..Peaks::default()
    };
    let (span, bytes_max) = (plan.cases[0].span, testbed.bytes_for_trials() / WRITING_TRIALS);
    let span = TrialSpan { seconds: span.seconds * SEARCH_SPAN, bytes_max, ..span };
    // The fastest durable load so far, and its throughput.
    let mut headline = (PeakKind::Durable.first_load(hardware), 0.0);
    for kind in PeakKind::ALL {
        let mut load = match (kind, kind.first_load(hardware)) {
            (PeakKind::Direct, _) => PeakLoad { kind, ..headline.0 },
            (PeakKind::Small, first) => PeakLoad { shards: headline.0.shards, ..first },
            (_, first) => first,
        };
        let is_searched = kind == PeakKind::Durable || !hardware.is_smoke;
        if plan.case(kind.name()).is_some()
            && is_searched
            && !matches!(kind, PeakKind::Single | PeakKind::Cached)
        {
            let mut rate = |load: PeakLoad| {
                Some(search.trial(&load.case(), &span)?.row.sustained().bytes_per_s)
            };
            load = find_peak(load, IN_FLIGHT_MAX.min(bytes_max / 4), &mut rate);
            if matches!(kind, PeakKind::Durable | PeakKind::Direct)
                && let Some(rate) = rate(load).filter(|rate| *rate > headline.1)
            {
                headline = (load, rate);
            }
            if kind != PeakKind::Os && plan.case(&load.at_own_depth().name).is_none() {
                let like = plan.cases[0].clone();
                plan.cases.push(once(load.at_own_depth(), &like));
            }
        }
        let mut candidates = load.ceilings();
        candidates.retain(|one| plan.case(&one.case.name).is_some());
        let scores: Vec<f64> = (candidates.iter().filter(|_| is_searched))
            .map(|one| search.trial(&one.case, &span).map_or(0.0, |it| score(kind, &it.row)))
            .collect();
        let best = (0..scores.len()).rev().max_by(|a, b| scores[*a].total_cmp(&scores[*b]));
        let ceiling = candidates.into_iter().nth(best.unwrap_or(0));
        for case in [Some(load.case()), ceiling.as_ref().map(|one| one.case.clone())] {
            let Some(case) = case else { continue };
            let cases = plan.cases.iter_mut();
            cases.filter(|one| one.case.name == case.name).for_each(|one| one.case = case.clone());
        }
        let shared = peaks.rows.first().filter(|_| kind == PeakKind::Direct);
        let ceiling = shared.map_or(ceiling, |row| row.ceiling.clone());
        peaks.rows.push(Peak { load, ceiling });
    }
    peaks.is_incomplete = search.is_over();
    add_curves(&mut peaks, plan, headline.0, last_shards);
    peaks
}

/// Plans one trial of a case, beside those of `like`.
fn once(case: Case, like: &PlannedCase) -> PlannedCase {
    PlannedCase { group: like.group, ..PlannedCase::new(case, like.span, 1) }
}

/// Higher is better.
pub fn score(kind: PeakKind, row: &TrialRow) -> f64 {
    match kind {
        PeakKind::Single => Metric::P50.of(row).map_or(0.0, f64::recip),
        _ => row.rate(),
    }
}

fn add_curves(peaks: &mut Peaks, plan: &mut TrialPlan, durable: PeakLoad, last: Option<u32>) {
    let mut add = |peak: PeakLoad, load: PeakLoad, name: String| {
        let like = plan.cases.iter().find(|one| one.case == peak.case())?.clone();
        if load == peak {
            return Some(like.case);
        }
        let case = load.case_named(&name);
        plan.cases.push(once(case.clone(), &like));
        Some(case)
    };
    let small = peaks.rows[PeakKind::Small as usize].load;
    peaks.is_curve_direct = durable.kind == PeakKind::Direct;
    // The curve ends one step behind the knee, unless the user has named its end.
    let last = last.unwrap_or((2 * durable.shards).min(durable.hardware.shards));
    for shards in (0..7).map(|power| 1 << power).filter(|shards| *shards < last).chain([last]) {
        let case =
            add(durable, PeakLoad { shards, ..durable }, format!("durable, {shards} shards"));
        peaks.by_shards.extend(case.map(|case| (shards, case)));
    }
    for depth in SMALL_DEPTHS.into_iter().chain([small.depth]) {
        peaks.by_depth.extend(add(
            small,
            PeakLoad { depth, ..small },
            format!("small, depth {depth}"),
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn first(kind: PeakKind, shards: u32) -> PeakLoad {
        kind.first_load(Hardware { shards, ..Hardware::default() })
    }

    #[test]
    fn one_low_trial_does_not_end_a_step() {
        let noisy = |load: PeakLoad| Some(if load.shards == 2 { 1.0 } else { modelled(load) });
        assert_eq!(find_peak(first(PeakKind::Durable, 64), 64 << 20, noisy).shards, 8);
    }

    /// A drive of 7,000 MB/s that needs 8 MiB in flight, and shards that take 1,100 MB/s each.
    fn modelled(load: PeakLoad) -> f64 {
        let in_flight_mib = f64::from(load.kib * load.depth * load.shards) / 1024.0;
        (f64::from(load.shards) * 1100.0).min(7000.0).min(in_flight_mib * 875.0)
    }

    #[test]
    fn the_search_stops_at_the_drive_with_few_trials_and_no_more_shards_than_that_needs() {
        let mut trials = std::collections::HashSet::new();
        let peak = find_peak(first(PeakKind::Durable, 64), 64 << 20, |load| {
            trials.insert(format!("{load:?}"));
            Some(modelled(load))
        });
        assert_eq!((peak.shards, modelled(peak)), (8, 7000.0));
        assert!(trials.len() <= 12, "{trials:#?}");
    }

    #[test]
    fn shards_are_raised_again_once_a_deeper_queue_makes_them_the_limit() {
        // A network disk gives what its depth allows, however many shards share that depth.
        let rate = |load: PeakLoad| {
            Some((f64::from(load.shards) * 1100.0).min(f64::from(load.depth) * 20.0))
        };
        let peak = find_peak(first(PeakKind::Durable, 6), 64 << 20, rate);
        assert_eq!((peak.shards, peak.depth), (6, 256));
    }

    #[test]
    fn every_load_that_a_search_may_reach_is_a_valid_workload() {
        for kind in PeakKind::ALL {
            let mut rate = 1.0;
            let peak = find_peak(first(kind, 64), u64::MAX / 2, |load| {
                rate *= 2.0;
                (load.case().workload.partitions() >= load.shards as usize).then_some(rate)
            });
            assert_eq!(peak.ceilings().is_empty(), kind.ceiling_name().is_none());
            peak.at_own_depth();
        }
    }
}
