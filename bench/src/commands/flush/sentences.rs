//! The sentences of the report: the advice, the headroom or what to change, and the method.

use super::advice::Advice;
use super::results::{FlushResults, PolicyResult};
use super::search::Cutoff;
use super::{FlushArgs, cases};
use crate::report::Sentence;
use crate::server::target::Loss;
use crate::text::{rounded, rounded_apart, thousands};

/// Another policy's highest rate is mentioned if it is higher by more than this factor.
const CLEARLY_HIGHER: f64 = 1.5;

pub fn all(flags: &FlushArgs, results: &FlushResults, advice: Advice<'_>) -> Vec<Sentence> {
    let mut sentences = match advice {
        Advice::Use(best) => vec![recommendation(flags, best), headroom(flags, results, best)],
        Advice::Nearest(nearest) => {
            vec![refusal(flags, results, nearest), changes(flags, results, nearest)]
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

/// Describes each policy's routes and syncs, over all trials at the user's rate.
pub fn write_paths(results: &FlushResults) -> Vec<Sentence> {
    let sentence = |it: &PolicyResult| {
        let counts = it.write_path?.text(thousands);
        Some(Sentence::new(format!("'{}'", it.policy.label()), format!("{counts}.")))
    };
    results.candidates.iter().filter_map(sentence).collect()
}

fn limit(flags: &FlushArgs) -> String {
    format!("{} ms", flags.p99)
}

/// Formats a latency, with a third digit if it would look like the limit.
fn beside_limit(flags: &FlushArgs, ms: f64) -> String {
    rounded_apart(ms, flags.p99).0
}

/// The user's load: "10,000 records/s over 200 partitions".
pub fn load(flags: &FlushArgs) -> String {
    let (rate, partitions) = (thousands(flags.rate as i64), thousands(flags.partitions.into()));
    let plural = if flags.partitions == 1 { "" } else { "s" };
    format!("{rate} records/s over {partitions} partition{plural}")
}

/// The measured p99, and the limit.
fn p99_and_limit(flags: &FlushArgs, candidate: &PolicyResult) -> String {
    let p99 = beside_limit(flags, candidate.p99.measured_ms);
    let doubt = if candidate.is_doubtful() { ", too close to be sure" } else { "" };
    format!("a p99 of {p99} ms (limit {}{doubt})", limit(flags))
}

fn loss(candidate: &PolicyResult) -> String {
    match (candidate.policy.loss(), candidate.exposure.filter(|it| it.records > 0.0)) {
        (Loss::Remote, _) => "nothing acked, and neither does the loss of the machine".into(),
        (Loss::None, _) => "nothing acked".into(),
        (Loss::Bounded, Some(seen)) => format!(
            "acked records: up to {} ({} ms of the load) in this run",
            rounded(seen.records),
            rounded(seen.ms)
        ),
        (Loss::Bounded, None) => "a bounded number of acked records".into(),
        (Loss::Unbounded, _) => "all that the kernel has not written back".into(),
    }
}

fn recommendation(flags: &FlushArgs, best: &PolicyResult) -> Sentence {
    let method = best.policy.method().map(|name| format!(", using --flush-method {name}"));
    let text = format!(
        "{} with {}{}. A power cut loses {}.",
        load(flags),
        p99_and_limit(flags, best),
        method.unwrap_or_default(),
        loss(best)
    );
    Sentence::new(format!("Use '{}'", best.policy.name), text)
}

/// Says up to which rate the recommended policy keeps the limit.
fn headroom(flags: &FlushArgs, results: &FlushResults, best: &PolicyResult) -> Sentence {
    let rate = best.max_rate.rate.unwrap_or(flags.rate);
    let shown = thousands(rate as i64);
    let mut text = match (best.max_rate.cutoff, best.max_rate.broke_at) {
        (Some(cutoff), _) => {
            format!("it keeps the limit up to at least {shown} records/s; {}", reason(cutoff))
        }
        (None, broke_at) => {
            let above = broke_at.map(|it| format!(", and broke it at {}", thousands(it as i64)));
            format!("it keeps the limit up to {shown} records/s{}", above.unwrap_or_default())
        }
    };
    let rivals = results.candidates.iter().filter(|it| it.meets_limits());
    if let Some((rival, rival_rate)) = highest_rate(rivals)
        && rival_rate > rate * CLEARLY_HIGHER
    {
        let (label, rival_rate) = (rival.policy.label(), thousands(rival_rate as i64));
        text.push_str(&format!("; '{label}' keeps it at {rival_rate}"));
    }
    let lead = match best.max_rate.cutoff {
        _ if rate > flags.rate => "Headroom",
        Some(_) => "Headroom is unknown",
        None => "Little headroom",
    };
    Sentence::new(lead, text + ".")
}

pub fn reason(cutoff: Cutoff) -> &'static str {
    match cutoff {
        Cutoff::Time => "the search ran out of time (--budget)",
        Cutoff::Bytes => "the search ran out of bytes (--max-write)",
        Cutoff::InvalidTrial => "other rates had no valid trial, as when the client sends late",
        Cutoff::Unconfirmed => "repeated trials disagreed about the highest rate",
        Cutoff::NotSearched => "only --rates were tried",
    }
}

fn highest_rate<'a>(
    all: impl Iterator<Item = &'a PolicyResult>,
) -> Option<(&'a PolicyResult, f64)> {
    all.filter_map(|it| Some((it, it.max_rate.rate?))).max_by(|a, b| a.1.total_cmp(&b.1))
}

fn refusal(flags: &FlushArgs, results: &FlushResults, nearest: &PolicyResult) -> Sentence {
    let (label, load) = (nearest.policy.label(), load(flags));
    let mut text = if nearest.keeps_up {
        format!("'{label}' is nearest, with {} at {load}.", p99_and_limit(flags, nearest))
    } else {
        let p99 = p99_and_limit(flags, nearest);
        format!("'{label}' is nearest, with {p99}, but does not keep up with {load}.")
    };
    if !nearest.is_safe && nearest.policy.loss() == Loss::None {
        text.push_str(" It is not safe enough: its acked records are only on this machine.");
    } else if !nearest.is_safe {
        text.push_str(&format!(" It is not safe enough: a power cut loses {}.", loss(nearest)));
    }
    let without_stalls_ms = nearest.p99.without_stalls_ms;
    if nearest.is_safe && nearest.keeps_up && without_stalls_ms <= flags.p99 {
        let without = beside_limit(flags, without_stalls_ms);
        text.push_str(&format!(" It has {without} ms without the hypervisor's pauses."));
        return Sentence::new(format!("{} on this machine", results.refusal()), text);
    }
    Sentence::new(results.refusal(), text)
}

/// Lists the changes that the results support, or else one to try.
fn changes(flags: &FlushArgs, results: &FlushResults, nearest: &PolicyResult) -> Sentence {
    let mut options = Vec::new();
    let safe = results.candidates.iter().filter(|it| it.is_safe);
    if cases::policies(flags).iter().all(|policy| policy.loss() > flags.max_loss) {
        options.push("add a durable policy with --arm \"group=--flush group\"".to_string());
    }
    if let Some((candidate, rate)) = highest_rate(safe) {
        let (label, rate) = (candidate.policy.label(), thousands(rate as i64));
        options.push(format!("lower the rate to {rate} records/s, with '{label}'"));
    }
    if nearest.is_safe && nearest.keeps_up {
        let p99 = beside_limit(flags, nearest.p99.measured_ms);
        options.push(format!("accept a p99 above {p99} ms"));
    }
    // Nobody should accept a loss while a safe policy is untried.
    let fast = results.candidates.iter().filter(|it| it.is_fast() && !results.lacks_safe_policy());
    if let Some(lossy) = fast.min_by_key(|it| it.policy.loss()) {
        let value = format!("{:?}", lossy.policy.loss()).to_lowercase();
        options.push(format!("accept --max-loss {value}, with '{}'", lossy.policy.label()));
    }
    let fill_ms = f64::from(flags.records.batch - 1) / flags.rate * 1e3;
    if fill_ms > flags.p99 / 2.0 {
        options.push(format!("lower --batch, since a batch takes {} ms to fill", rounded(fill_ms)));
    }
    if options.is_empty() {
        options.push("try a lower --rate, a larger --batch or a faster drive".to_string());
    }
    Sentence::new("What to change", format!("{}.", options.join("; or ")))
}

/// Repeats the load and the limits.
pub fn question(flags: &FlushArgs) -> String {
    let loss = match flags.max_loss {
        Loss::Remote => "no loss with the machine or",
        Loss::None => "no loss",
        Loss::Bounded => "a bounded loss",
        Loss::Unbounded => "any loss",
    };
    let bytes = String::from(flags.records.sizes());
    let (load, limit) = (load(flags), limit(flags));
    format!("Asked for: {load}, {bytes} bytes each, p99 within {limit}, {loss} on a power cut.")
}

pub fn command(advice: Advice<'_>) -> Option<Sentence> {
    let flags = &advice.recommended()?.policy.flags;
    Some(Sentence::new("To use it", format!("ringlog serve --data-dir DIR {flags}")))
}

pub fn method(flags: &FlushArgs) -> Vec<String> {
    let seconds = cases::trial_seconds(flags);
    let mut paragraphs = vec![
        format!(
            "The policies had trials of {seconds} s in random order, over {} connections with {} \
             records a request. Latency counts from the moment a record was due until its ack, so \
             it includes queueing. Percentiles are those of all trials together, and no trial was \
             dropped for noise.",
            flags.shape.connections, flags.records.batch
        ),
        "Syncs are the system calls that the server has counted: fdatasync, fsync, syncfs and \
         writes with RWF_DSYNC. The sync wait is timed by the server for each append, and may \
         include the rest of an earlier sync. The loss is sampled ten times a second, and includes \
         written records whose acks were held back."
            .to_string(),
    ];
    if flags.rates.is_empty() {
        let text = "A bisection looked for each policy's highest rate within the limit. The table \
                    has only rates that kept the limit again, in the interleaved trials. Those are \
                    bursts: a drive may sustain less.";
        paragraphs.push(text.into());
    }
    let filling = flags.records.filling(flags.rate, flags.rate);
    if !filling.is_empty() {
        paragraphs.push(format!("A request waits until its records are there: {filling}."));
    }
    paragraphs
}
