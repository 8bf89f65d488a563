//! The sentences about a long run: whether its rate was sustained, and what else happened.

use std::ops::Range;

use super::blame::{limit, other_writer};
use super::charts;
use super::long_run::LongRun;
use super::steady::{SteadyState, lasts, slowed_down};
use crate::commands::values::amplification;
use crate::metrics::row::TrialRow;
use crate::metrics::timeline::{BACKLOG_GREW, Period, RunPhase, TREND, Timeline, mb_per_s, mean};
use crate::report::Sentence;
use crate::report::data::{AMPLIFICATION, DataTable, Subject, THROUGHPUT};
use crate::stats::median;
use crate::text::{counted, duration, percent, precise, rounded, rounded_apart, size, thousands};

/// A run's drift is the change between the first and the last of this many parts.
const DRIFT_PARTS: usize = 5;
/// A longer wait for an ack gets a sentence.
const STALL_MS: f64 = 500.0;

pub const SUSTAINED: &str = "Sustained";

pub fn sentences(
    run: &LongRun,
    p99_max_ms: Option<f64>,
    row: &TrialRow,
    timeline: &Timeline,
) -> Vec<Sentence> {
    let (all, slow) = slowdown(run, timeline);
    let steady = SteadyState::find(all, slow.clone());
    let mut first = headline(run, timeline, all, slow.clone());
    if first.lead == SUSTAINED && row.outruns_drive() {
        first = beyond_drive(row);
    }
    let is_kept = first.lead == SUSTAINED;
    if let Some(limit_ms) = p99_max_ms.filter(|_| is_kept) {
        first = with_p99(&first, limit_ms, row, timeline);
    }
    let limited = slow.or(run.workload.load.rate.is_none().then_some(0..all.len()));
    let rest = [
        steady.map(|steady| steady.sentence()),
        limited.filter(|it| !it.is_empty()).map(|it| limit(all, it, timeline.drives_alone)),
        backlog(timeline),
        drift(run, all).filter(|_| is_kept),
        stall(all, timeline),
        timeline.checked.filter(|_| run.load().subscriptions > 0).map(|records| {
            let groups = counted(run.load().subscriptions, "subscription");
            let text = format!("{groups} read each of them once and in order.");
            Sentence::new(format!("{} records were acked", thousands(records as i64)), text)
        }),
        other_writer(all),
        retention(run, &timeline.intervals),
        row.flags
            .iter()
            .find(|flag| flag.starts_with("offsets"))
            .map(|it| Sentence::new("Note", it)),
        (!all.is_empty()).then(|| resources(all, row, timeline)),
    ];
    [first].into_iter().chain(rest.into_iter().flatten()).collect()
}

/// The intervals after the warm-up, and those among them in which the run was too slow.
fn slowdown<'a>(run: &LongRun, timeline: &'a Timeline) -> (&'a [Period], Option<Range<usize>>) {
    let warm_up = timeline.intervals.partition_point(|it| it.phase == RunPhase::WarmUp);
    let all = &timeline.intervals[warm_up..];
    let slow = match run.workload.load.rate {
        Some(rate) => fell_behind(all, rate, run.load().subscriptions),
        None => slowed_down(all, |it| it.acked.bytes),
    };
    (all, slow)
}

/// The numbers of each phase, and of a burst and the steady state after it.
pub fn data(run: &LongRun, row: &TrialRow, timeline: &Timeline) -> DataTable {
    let mut data = charts::data(timeline);
    let whole = Subject::new("whole run", None);
    data.add(&whole, THROUGHPUT, Some(row.sustained().bytes_per_s / 1e6));
    data.add(&whole, AMPLIFICATION, amplification(row));
    let (all, slow) = slowdown(run, timeline);
    SteadyState::find(all, slow).inspect(|steady| steady.add_to(&mut data));
    data
}

/// The verdict on a run whose acks kept their pace only because the page cache took the rest.
fn beyond_drive(row: &TrialRow) -> Sentence {
    let [acked, sustained] =
        [row.accepted, row.sustained()].map(|it| precise(it.bytes_per_s / 1e6));
    let drain = duration(row.drain_seconds.unwrap_or(0.0));
    let text = format!(
        "the drive keeps up with {sustained} of these {acked} MB/s. The page cache took the rest, \
         whose write-back took {drain} after the run."
    );
    Sentence::new("Not sustained", text)
}

fn headline(
    run: &LongRun,
    timeline: &Timeline,
    all: &[Period],
    slow: Option<Range<usize>>,
) -> Sentence {
    let lasted = duration(all.iter().map(|it| it.seconds).sum());
    let rate = |periods: &[Period]| {
        let records = mean(periods, |it| it.acked.records as f64 / it.seconds);
        let bytes = precise(records * run.workload.load.records.mean_bytes() / 1e6);
        format!("{} records/s ({bytes} MB/s)", precise(records))
    };
    if let Some(why) = &timeline.failure {
        return Sentence::new(format!("Failed after {lasted}"), format!("{why}."));
    }
    if timeline.ended_early.as_deref() == Some(BACKLOG_GREW) {
        return Sentence::new("Not sustained", format!("{BACKLOG_GREW}, at {}.", rate(all)));
    }
    if let Some(why) = &timeline.ended_early {
        let lead = format!("Ended early, after {lasted} of {}", duration(run.seconds));
        return Sentence::new(
            lead,
            format!("{why}, so there is no verdict. Until then: {}.", rate(all)),
        );
    }
    if all.len() < TREND {
        return Sentence::new("No verdict", "the run was too short, so raise --duration.");
    }
    let Some(Range { start, end }) = slow else {
        if mb_per_s(all) == 0.0 {
            return Sentence::new("No verdict", format!("no record was acked in {lasted}."));
        }
        return Sentence::new(SUSTAINED, format!("{} for {lasted}.", rate(all)));
    };
    let (before, during) = (&all[..start], &all[start..end]);
    let is_reading =
        mean(during, |it| it.backlog as f64 - (it.behind * run.load().subscriptions as u64) as f64)
            > 0.0;
    let what = match run.workload.load.rate {
        None => format!(
            "appends fell from {} to {} MB/s",
            precise(mb_per_s(before)),
            precise(mb_per_s(during))
        ),
        Some(_) if is_reading && during[0].phase == RunPhase::Tailing => {
            format!("the consumers fell behind {}", rate(during))
        }
        Some(asked) => {
            format!("of {} records/s only {} were acked", thousands(asked as i64), rate(during))
        }
    };
    let when = match before {
        [] => "from the start".to_string(),
        _ => format!(
            "after {} ({})",
            duration(during[0].from_s),
            size(before.iter().map(|it| it.acked.bytes).sum())
        ),
    };
    let until =
        all.get(end).map_or("until the end".into(), |it| format!("until {}", duration(it.from_s)));
    Sentence::new("Not sustained", format!("{what}, {when} and {until}."))
}

/// Holds the p99 of a run that kept its rate against the limit.
fn with_p99(kept: &Sentence, limit_ms: f64, row: &TrialRow, timeline: &Timeline) -> Sentence {
    // A replay is judged by itself, because the calm time around it would hide its p99.
    let replay = timeline.phases.iter().find(|it| it.phase == RunPhase::BacklogDrains);
    let whole_ms = row.histogram.as_ref().map_or(0.0, |all| all.percentile_ms(0.99));
    let p99_ms = replay.map_or(whole_ms, |it| it.publish.measured(0.99).max(whole_ms));
    let (p99, rate) = (rounded_apart(p99_ms, limit_ms).0, kept.text.trim_end_matches('.'));
    let windows = &timeline.windows;
    let over = windows.iter().filter(|it| it.publish.measured(0.99) > limit_ms).count();
    let mut text = format!("{rate}, with a p99 of {p99} ms (limit {limit_ms} ms)");
    if over > 0 && windows.len() > 1 {
        text += &format!("; {over} of {} windows of 10 s were over the limit", windows.len());
    }
    Sentence::new(
        if p99_ms <= limit_ms { SUSTAINED } else { "Rate kept, but too slow" },
        text + ".",
    )
}

/// Compares the end of a run with its start: a closed loop by its rate, and an open one by the
/// median of its intervals' p99.
fn drift(run: &LongRun, all: &[Period]) -> Option<Sentence> {
    let all =
        &all[all.iter().rposition(|it| it.phase != RunPhase::Tailing).map_or(0, |at| at + 1)..];
    let len = Some(all.len() / DRIFT_PARTS).filter(|len| *len >= TREND)?;
    let parts = [&all[..len], &all[all.len() - len..]];
    let p99 = |part: &[Period]| {
        let acked = part.iter().filter(|it| it.publish.n > 0);
        median(&mut acked.map(|it| it.publish.measured(0.99)).collect::<Vec<_>>())
    };
    let (what, [first, last], unit) = match run.workload.load.rate {
        None => ("appends had", parts.map(|part| precise(mb_per_s(part))), "MB/s"),
        Some(_) => {
            ("the intervals' median p99 was", [p99(parts[0])?, p99(parts[1])?].map(rounded), "ms")
        }
    };
    let text =
        format!("{what} {first} {unit} in the first fifth of the run, and {last} in the last.");
    Some(Sentence::new("Drift", text))
}

/// The first intervals in which the queue of an open loop grew, and did not recede soon.
fn fell_behind(all: &[Period], rate: f64, subscriptions: usize) -> Option<Range<usize>> {
    let queue_s = |it: &Period| {
        let unread = if it.phase == RunPhase::Tailing {
            it.backlog / subscriptions.max(1) as u64
        } else {
            0
        };
        (it.behind + unread) as f64 / rate
    };
    // Records wait for a batch and a flush even in a healthy run. Too many are a second's worth,
    // or a twentieth of a short run.
    let usual = all.iter().map(queue_s).fold(f64::MAX, f64::min).min(1.0);
    let excess = ((all.last()?.until_s() - all[0].from_s) / 20.0).min(1.0);
    let is_late = |it: &Period| queue_s(it) > usual + excess;
    let mut end = 0;
    all.chunk_by(|a, b| is_late(a) == is_late(b)).find_map(|stretch| {
        let mut start = end;
        end += stretch.len();
        while start > 0 && queue_s(&all[start - 1]) > usual + excess / 10.0 {
            start -= 1;
        }
        // The first interval has nothing before it to be compared with.
        Some(if start == 1 { 0..end } else { start..end })
            .filter(|range| is_late(&stretch[0]) && lasts(all, range))
    })
}

fn backlog(timeline: &Timeline) -> Option<Sentence> {
    let at = timeline.phases.iter().position(|it| it.phase == RunPhase::BacklogDrains)?;
    let (built, drain) = (&timeline.phases[at.checked_sub(1)?], &timeline.phases[at]);
    let bytes = built.backlog as f64 * drain.read.bytes as f64 / drain.read.records.max(1) as f64;
    let outcome = if timeline.phases.len() > at + 1 || timeline.ended_early.is_none() {
        "drained in"
    } else {
        "was read for"
    };
    let share = |bytes: u64| percent((bytes as f64 / drain.read.bytes.max(1) as f64).min(1.0));
    let from_disk = drain.server_read.map_or(String::new(), |bytes| {
        format!(", and the disk read {} of that for the server", share(bytes))
    });
    Some(Sentence::new(
        format!("A backlog of {} {outcome} {}", size(bytes as u64), duration(drain.seconds)),
        format!("{} MB/s{from_disk}.", precise(drain.mb_per_s(drain.read.bytes))),
    ))
}

fn stall(all: &[Period], timeline: &Timeline) -> Option<Sentence> {
    let longest = |it: &Period| it.publish.at(1.0).unwrap_or(0.0);
    let worst = all.iter().max_by(|a, b| longest(a).total_cmp(&longest(b)))?;
    // In an overloaded run every record waits, and none stands out.
    let is_rare =
        all.iter().filter(|it| longest(it) > longest(worst) / 4.0).count() * 2 < all.len();
    let seconds = Some(longest(worst) / 1e3).filter(|_| longest(worst) >= STALL_MS && is_rare)?;
    let is_host = |(from, to): &(f64, f64)| {
        to - from > seconds / 2.0 && *to > worst.from_s - seconds && *from < worst.until_s()
    };
    let cause = if timeline.stalls.iter().any(is_host) { ", during a host stall" } else { "" };
    let text = format!(
        "a record waited {} s for its ack, until about {}{cause}.",
        rounded(seconds),
        duration(worst.until_s())
    );
    Some(Sentence::new("The longest stall", text))
}

fn retention(run: &LongRun, all: &[Period]) -> Option<Sentence> {
    run.workload
        .target
        .setting("retention.bytes")
        .filter(|it| *it != "-1" && run.load().subscriptions > 0)?;
    let written: u64 = all.iter().map(|it| it.acked.bytes).sum();
    let Some(at) = all.iter().position(|it| it.has_deleted) else {
        let text = if (1..written).contains(&run.space) {
            "the topics outgrew --space, so lower the server's retention check interval."
        } else {
            "run for longer, or lower --space."
        };
        return Some(Sentence::new("Retention deleted nothing", text));
    };
    let (before, after) = (&all[..at], &all[at..all.len().min(2 * at + TREND)]);
    let space = all.iter().map(|it| it.space).max().filter(|_| run.workload.target.is_managed());
    Some(Sentence::new(
        format!("Retention began after {}", duration(all[at].from_s)),
        format!(
            "{} MB/s before and {} just after. The run wrote {}{}.",
            precise(mb_per_s(before)),
            precise(mb_per_s(after)),
            size(written),
            space.map_or(String::new(), |bytes| format!(
                ", and the free space fell by at most {}",
                size(bytes)
            ))
        ),
    ))
}

fn resources(all: &[Period], row: &TrialRow, timeline: &Timeline) -> Sentence {
    let mut text = format!("the load used {} cores", rounded(mean(all, |it| it.load_cores)));
    let memory = |part: &[Period]| part.iter().filter_map(|it| it.server_memory).max().map(size);
    let (early, late) = all.split_at(all.len() / 2);
    if let Some((early, late)) = memory(early).zip(memory(late)) {
        let cores = rounded(mean(all, |it| it.server_cores.unwrap_or(0.0)));
        text += &format!(
            ", and the server {cores}, with an RSS of {early} in the first half and {late} later"
        );
    }
    if let Some(times) = amplification(row) {
        text += &format!(". The write amplification was {}x", rounded(times));
    }
    for (name, [(cool, before), (warm, after)]) in &timeline.smart_by_drive {
        let written = size((after - before) as u64);
        text +=
            &format!(". By its SMART log {name} wrote {written}, and went from {cool} to {warm} C");
    }
    Sentence::new("Resources", text + ".")
}
