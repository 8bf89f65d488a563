//! The sentences of the report: the advice, the headroom or what to change, the wear, and the
//! method.

use std::time::Duration;

use super::advice::{Advice, ranking};
use super::results::{FlushResults, MachineLimit, PolicyResult, RateResult};
use super::trials::Steps;
use super::{FlushArgs, cases};
use crate::commands::values::load_text;
use crate::harness::workload::Load;
use crate::report::Sentence;
use crate::report::data::Estimate;
use crate::server::target::{Loss, ServerSpec};
use crate::text::{counted, duration, factor, percent, rounded, rounded_apart, thousands};

const SECONDS_A_DAY: f64 = 86_400.0;
/// Two policies tie if their latencies lie within this factor, or if the ranges of those overlap.
const TIE_FACTOR: f64 = 4.0 / 3.0;
/// A peak that keeps less than this share in its long run casts doubt on those that had none.
const HELD_SHARE_MIN: f64 = 0.75;

pub fn all(
    flags: &FlushArgs,
    results: &FlushResults,
    steps: &Steps,
    advice: Advice<'_>,
) -> Vec<Sentence> {
    let mut sentences = match advice {
        Advice::Use(best) => {
            let rest =
                [unconfirmed(results, best), Some(headroom(best)), wear(results, steps, best)];
            [recommendation(flags, best)].into_iter().chain(rest.into_iter().flatten()).collect()
        }
        Advice::Nearest(nearest) => {
            let first = [refusal(flags, results, nearest), changes(flags, results, nearest)];
            first.into_iter().chain(ranks(results, nearest)).collect()
        }
        Advice::NoResults if results.candidates.is_empty() => {
            vec![Sentence::new("Nothing could be measured", "there is no advice.")]
        }
        Advice::NoResults => {
            vec![Sentence::new("There is no advice", "no policy that is safe enough has a result.")]
        }
    };
    sentences.extend(results.unmeasured.iter().map(|it| {
        Sentence::new(format!("No result for '{}'", it.policy.label()), format!("{}.", it.reason))
    }));
    sentences
}

/// The findings that follow the table.
pub fn notes(
    flags: &FlushArgs,
    results: &FlushResults,
    steps: &Steps,
    advice: Advice<'_>,
) -> Vec<Sentence> {
    let again = Sentence::new("All of this was measured after the drive had slowed down", "");
    let cut = Sentence::new("Some peaks and rates are missing", "raise --max-write for them.");
    let conditions =
        steps.began_again.then_some(again).into_iter().chain(steps.is_cut.then_some(cut));
    let others = advice.subject().and_then(|it| other_loads(flags, results, it));
    others.into_iter().chain(fallen_peak(results)).chain(conditions).collect()
}

/// Compares the loads under the policy that the answer is about.
fn other_loads(
    flags: &FlushArgs,
    results: &FlushResults,
    subject: &PolicyResult,
) -> Option<Sentence> {
    let part = |it: &PolicyResult| {
        let name =
            Some(it.policy.load_flags(flags)).filter(|it| !it.is_empty()).unwrap_or("your load");
        let wear = it.wear.zip(subject.wear).map_or("-".into(), |(own, of)| factor(own / of));
        let values = format!("{} / {wear}", rounded(it.steps.p99.value));
        format!("{name}: {}", if it.steps.keeps_up { &values } else { "overloaded" })
    };
    let own = results.candidates.iter().filter(|it| it.policy.flags == subject.policy.flags);
    let parts: Vec<String> = own.map(part).collect();
    (parts.len() > 1).then(|| {
        Sentence::new(
            "",
            format!("In short steps, the p99 in ms / the wear with {}.", parts.join("; ")),
        )
    })
}

/// Only one policy's peak gets a long run. If it falls there, the table would make that policy look
/// slower than the others.
fn fallen_peak(results: &FlushResults) -> Option<Sentence> {
    let of_policy = |it: &PolicyResult| {
        let (held, short) = (it.peak?.value, it.step_peak?.value);
        let (label, rate) = (it.policy.label(), rounded(short));
        let text = format!("they are from short steps, in which '{label}' had {rate} records/s.");
        (held < short * HELD_SHARE_MIN)
            .then(|| Sentence::new("The other peaks may be too high", text))
    };
    let has_others = results.candidates.iter().filter(|it| it.peak.is_some()).count() > 1;
    results.candidates.iter().find_map(of_policy).filter(|_| has_others)
}

/// Such as "10,000 records/s over 200 partitions".
pub fn load(flags: &FlushArgs, of: &PolicyResult) -> String {
    let partitions = counted(of.policy.load(flags).partitions as usize, "partition");
    format!("{} records/s over {partitions}", thousands(of.own.rate as i64))
}

/// Such as "a p99 of 1.9 ms (1.7-2.3) for 50 s". A p99 that would look like the limit gets a third
/// digit.
fn held(candidate: &PolicyResult) -> String {
    let (RateResult { p99, seconds, .. }, limit_ms) = (candidate.own, candidate.limit_ms);
    let text = p99.text(rounded, "ms").replacen(
        &rounded(p99.value),
        &rounded_apart(p99.value, limit_ms).0,
        1,
    );
    format!("a p99 of {text} for {}", duration(seconds))
}

fn loss(candidate: &PolicyResult) -> String {
    match (candidate.policy.loss(), candidate.exposed_records.filter(|records| *records > 0.0)) {
        (Loss::Remote, _) => "nothing acked, and neither does the loss of the machine".into(),
        (Loss::None, _) => "nothing acked".into(),
        (Loss::Bounded, Some(records)) => format!(
            "acked records: up to {} ({} ms of the load) in this run",
            rounded(records),
            rounded(records / candidate.own.rate * 1e3)
        ),
        (Loss::Bounded, None) => "a bounded number of acked records".into(),
        (Loss::Unbounded, _) => "all that the kernel has not written back".into(),
    }
}

fn recommendation(flags: &FlushArgs, best: &PolicyResult) -> Sentence {
    let io =
        if ServerSpec::with_flags(&best.policy.flags).is_direct() { "direct" } else { "buffered" };
    let own = Some(best.policy.load_flags(flags)).filter(|own| !own.is_empty());
    let own = own.map_or(String::new(), |own| format!(" and {own}"));
    let text = format!("it had {}. A power cut loses {}.", held(best), loss(best));
    Sentence::new(
        format!("Use '{}' with {io} I/O{own}", best.policy.server_label().replace(" (direct)", "")),
        text,
    )
}

/// Says so if only short steps speak for the advised policy, or for a safer one.
fn unconfirmed(results: &FlushResults, best: &PolicyResult) -> Option<Sentence> {
    if !best.is_confirmed {
        let text = "its long run is missing, and short steps may not meet a checkpoint.";
        return Some(Sentence::new("This advice is unconfirmed", text));
    }
    let mut safer = ranking(results).into_iter().filter(|it| it.policy.loss() < best.policy.loss());
    let failed = safer.clone().find(|it| it.was_held).map(|it| it.policy.label());
    let failed = failed.map_or(String::new(), |it| format!(", and '{it}' broke it in a long run"));
    let label = safer.find(|it| it.is_fast())?.policy.label();
    let text = format!("it kept the limit in short steps only{failed}. Try it alone with --arm.");
    Some(Sentence::new(format!("'{label}' is safer, but unconfirmed"), text))
}

fn sustains(candidate: &PolicyResult) -> Option<String> {
    let bound = if candidate.is_peak_of_load { "at least " } else { "" };
    Some(format!("sustains {bound}{}", candidate.peak?.text(rounded, "records/s")))
}

/// Says up to which rate the recommended policy keeps the limit, and what it sustains at most.
fn headroom(best: &PolicyResult) -> Sentence {
    let kept = thousands(best.highest_within_limit().unwrap_or(best.own.rate) as i64);
    let broke =
        best.lowest_beyond_limit().map(|it| format!(", but not at {}", thousands(it as i64)));
    let kept = format!("it kept the limit at {kept} records/s{}.", broke.unwrap_or_default());
    let text = match sustains(best) {
        // An alternative load has run only at its own rate.
        Some(peak) if best.by_rate.len() == 1 => format!("at any latency it {peak}."),
        Some(peak) => format!("{kept} At any latency it {peak}."),
        None => kept,
    };
    Sentence::new("Headroom", text)
}

fn wear(results: &FlushResults, steps: &Steps, best: &PolicyResult) -> Option<Sentence> {
    let bytes_per_s = best.drive_bytes_per_s?;
    let daily = bytes_per_s * SECONDS_A_DAY;
    let dwpd = steps.capacity.map(|bytes| format!(" ({} DWPD)", rounded(daily / bytes as f64)));
    let share = results.drive_speed.map(|speed| percent(bytes_per_s / 1e6 / speed.value));
    let share = share.map(|share| format!(", or {share} of its bandwidth"));
    let (dwpd, share) = (dwpd.unwrap_or_default(), share.unwrap_or_default());
    Some(Sentence::new(
        "Wear",
        format!("the drive writes {} TB a day{dwpd}{share}.", rounded(daily / 1e12)),
    ))
}

fn refusal(flags: &FlushArgs, results: &FlushResults, nearest: &PolicyResult) -> Sentence {
    let (label, load) = (nearest.policy.label(), load(flags, nearest));
    let mut text = match sustains(nearest) {
        _ if nearest.own.keeps_up => {
            format!("'{label}' is nearest, with {} at {load}.", held(nearest))
        }
        Some(peak) if nearest.peak.is_some_and(|it| it.low > nearest.own.rate) => {
            format!("'{label}' is nearest, but fell behind at {load}, although it {peak}.")
        }
        Some(peak) => format!("'{label}' is nearest, but does not keep up with {load}: it {peak}."),
        None => format!("'{label}' is nearest, but does not keep up with {load}."),
    };
    if !nearest.is_safe && nearest.policy.loss() == Loss::None {
        text.push_str(" It is not safe enough: its acked records are only on this machine.");
    } else if !nearest.is_safe {
        text.push_str(&format!(" It is not safe enough: a power cut loses {}.", loss(nearest)));
    }
    let cause = match results.machine_limit.filter(|_| nearest.is_safe && nearest.own.keeps_up) {
        Some(MachineLimit::Drive(ms)) => {
            format!("The drive alone has {} ms.", rounded_apart(ms, flags.p99).0)
        }
        Some(MachineLimit::HostStalls(share)) => {
            format!("The hypervisor paused it for {} of the time.", percent(share))
        }
        None => return Sentence::new(results.refusal(), text),
    };
    Sentence::new(format!("{} on this machine", results.refusal()), format!("{text} {cause}"))
}

/// Orders the policies that are safe enough and keep up, if there are several. Those whose order
/// another run might reverse are called a tie.
fn ranks(results: &FlushResults, nearest: &PolicyResult) -> Option<Sentence> {
    let latency = |it: &PolicyResult| results.ranked_latency(it);
    let mut all = Vec::from_iter(results.candidates.iter().filter(|it| {
        it.is_safe && it.steps.keeps_up && it.policy.alternative == nearest.policy.alternative
    }));
    all.sort_by(|a, b| latency(a).value.total_cmp(&latency(b).value));
    // A policy is compared with the fastest one of a tie, so that small differences cannot add up.
    let mut ties: Vec<Vec<&PolicyResult>> = Vec::new();
    for policy in &all {
        let Estimate { value, low, .. } = latency(policy);
        let is_near = |best: Estimate| value <= best.value * TIE_FACTOR || low <= best.high;
        match ties.last_mut().filter(|tie| is_near(latency(tie[0]))) {
            Some(tie) => tie.push(policy),
            None => ties.push(vec![policy]),
        }
    }
    let leads = ties.first()?.iter().any(|it| it.index == nearest.index);
    let is_kept = !leads && nearest.policy.is_default();
    let end = if is_kept { ". The default stays unless another halves its latency." } else { "." };
    let text = |mut tie: Vec<&PolicyResult>| {
        let ms = rounded(latency(tie[0]).value);
        tie.sort_by_key(|it| (!it.policy.is_default(), it.index));
        let labels: Vec<String> = tie.iter().map(|it| it.policy.server_label()).collect();
        match &labels[..] {
            [only] => format!("{only} at {ms} ms"),
            _ => format!("a tie of {} from {ms} ms", labels.join(", ")),
        }
    };
    let lead = format!("Ranking by {}", if results.ranks_by_p50() { "p50" } else { "p99" });
    let text = ties.into_iter().map(text).collect::<Vec<_>>().join("; then ");
    (all.len() > 1).then(|| Sentence::new(lead, text + end))
}

/// Lists the changes that the results support, or else one to try.
fn changes(flags: &FlushArgs, results: &FlushResults, nearest: &PolicyResult) -> Sentence {
    let mut options = Vec::new();
    if cases::policies(flags).iter().all(|policy| policy.loss() > flags.max_loss) {
        options.push("add a durable policy with --arm \"group=--flush group\"".to_string());
    }
    if nearest.is_safe && nearest.own.keeps_up {
        options.push(format!(
            "accept a p99 above {} ms",
            rounded_apart(nearest.own.p99.value, flags.p99).0
        ));
    }
    if let Some(rate) =
        nearest.highest_within_limit().filter(|it| nearest.is_safe && *it < nearest.own.rate)
    {
        options.push(format!("lower the rate to {} records/s", thousands(rate as i64)));
    }
    // Nobody should accept a loss while a safe policy is untried.
    let lossy = results.candidates.iter().filter(|it| !it.is_safe && !results.lacks_safe_policy());
    if let Some(lossy) = lossy.filter(|it| it.is_fast()).min_by_key(|it| it.policy.loss()) {
        let value = format!("{:?}", lossy.policy.loss()).to_lowercase();
        options.push(format!("accept --max-loss {value}, with '{}'", lossy.policy.label()));
    }
    let (load, wait_ms) = (nearest.policy.load(flags), wait_ms(nearest.policy.load(flags)));
    if wait_ms > flags.p99 / 2.0 {
        let flag = if load.linger.is_some() { "--linger" } else { "--batch" };
        options.push(format!(
            "lower {flag}, since a record waits up to {} ms for its request",
            rounded(wait_ms)
        ));
    }
    if options.is_empty() {
        options.push("try a lower --rate, a larger --batch or a faster drive".to_string());
    }
    Sentence::new("What to change", format!("{}.", options.join("; or ")))
}

/// The longest time for which a record waits for the others of its request.
fn wait_ms(load: &Load) -> f64 {
    let fill_ms = f64::from(load.records.batch - 1) / load.rate.unwrap_or(f64::MAX) * 1e3;
    let lingered = |time: Duration| {
        (time.as_secs_f64() * 1e3).min(fill_ms * f64::from(load.shape.connections))
    };
    load.linger.map_or(fill_ms, lingered)
}

/// Repeats the load that the answer is about, and the limits.
pub fn question(flags: &FlushArgs, steps: &Steps, advice: Advice<'_>) -> String {
    let loss = match flags.max_loss {
        Loss::Remote => "no loss with the machine",
        Loss::None => "no loss",
        Loss::Bounded => "a bounded loss",
        Loss::Unbounded => "any loss",
    };
    let load = advice.subject().map_or(&flags.load, |it| it.policy.load(flags));
    let own = advice.subject().into_iter().flat_map(|it| &steps.policies[it.index].steps);
    let own =
        Vec::from_iter(own.filter(|it| it.row.is_valid() && it.case.workload.rate() == load.rate));
    format!("{} Limits: a p99 of {} ms, {loss}.", load_text(load, &own), flags.p99)
}

/// The flags of the advised policy. Where the machine is the limit, they are those of the nearest
/// one.
pub fn command(results: &FlushResults, advice: Advice<'_>) -> Option<Sentence> {
    let is_usable =
        |it: &&PolicyResult| it.is_safe && it.own.keeps_up && results.machine_limit.is_some();
    let policy = &advice.recommended().or(advice.subject().filter(is_usable))?.policy;
    Some(if policy.is_default() {
        Sentence::new("To use it, keep the defaults", "ringlog serve --data-dir DIR")
    } else {
        Sentence::new("To use it", format!("ringlog serve --data-dir DIR {}", policy.flags))
    })
}

pub fn method(flags: &FlushArgs, results: &FlushResults, steps: &Steps) -> Vec<String> {
    let counts = |it: &PolicyResult| {
        Some(format!("'{}': {}.", it.policy.label(), it.write_path?.text(thousands)))
    };
    let own = results.candidates.iter().filter(|it| it.policy.alternative.is_none());
    let counts: Vec<String> = own.filter_map(counts).collect();
    let paragraphs = [
        format!(
            "In each round, every policy was held for {} at its peak and at each rate below that. \
             Each step ended with its write-back, and counts only if \
             the drive kept up with that too. The first policy of the answer was then held for \
             longer, and its values at your rate and its peak are from there.",
            duration(steps.step_s)
        ),
        "Latency counts from the moment a record was due until its ack, so it includes queueing \
         and host stalls. A range in parentheses has the lowest and the highest value of the \
         rounds and of the long run's windows of 10 s. The drive alone commits the same records \
         with O_DIRECT and RWF_DSYNC, without a server. The loss is sampled ten times a second, \
         and includes written records whose acks were held back."
            .to_string(),
        format!("The server counted this at your rate. {}", counts.join(" ")),
    ];
    let filling = Some(wait_ms(&flags.load)).filter(|ms| *ms > 0.0).map(|ms| {
        format!(
            "A record waits up to {} ms for its request, and its latency includes that.",
            rounded(ms)
        )
    });
    paragraphs.into_iter().chain(filling).collect()
}
