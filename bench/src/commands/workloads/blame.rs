//! Names what limited a long run, from the evidence of its intervals.

use std::ops::Range;

use crate::machine::schedstat::ThreadTime;
use crate::metrics::row::SATURATED;
use crate::metrics::timeline::{Period, TREND, mb_per_s, mean};
use crate::report::Sentence;
use crate::text::{duration, percent, precise, rounded};

/// Other programs are the cause if they have this share of the drives' traffic.
const NEIGHBOUR_SHARE: f64 = 0.2;
/// The drives are the limit from this share of what they write alone. A group commit leaves them
/// idle while it sends its acks.
const AT_DRIVES: f64 = 0.6;
/// Drives have slowed down if a write takes this many times as long as before.
const SLOWER: f64 = 2.0;

/// Says which resource was saturated in these intervals. A busy thread comes first, because
/// background work can keep a drive busy too.
pub fn limit(all: &[Period], range: Range<usize>, drives_alone: Option<f64>) -> Sentence {
    let (before, during) = (&all[..range.start], &all[range]);
    let of = |value: fn(&Period) -> f64| mean(during, value);
    let (machine, steal) = (of(|it| it.machine_busy), of(|it| it.steal));
    let written = of(|it| it.mb_per_s(it.device_written));
    let [write_ms, earlier_ms] = [during, before].map(|it| mean(it, |it| it.device_write_ms));
    let alone = drives_alone.map(|bytes| bytes / 1e6);
    let wrote = format!("wrote {} MB/s at {} ms a write", precise(written), rounded(write_ms));
    let compared = alone.map_or(String::new(), |alone| {
        format!(", and alone it writes {} MB/s at the same depth", precise(alone))
    });
    let is_slower = of(|it| it.device_busy) >= SATURATED && write_ms >= SLOWER * earlier_ms;
    let (lead, text) = match busiest_thread(during).or_else(|| neighbour(during)) {
        _ if steal >= 1.0 - SATURATED => {
            ("The host was the limit", format!("it withheld {} of the CPU time.", percent(steal)))
        }
        Some(sentence) => return sentence,
        _ if machine >= SATURATED => (
            "This machine's CPUs were the limit",
            format!("they ran {} of the time.", percent(machine)),
        ),
        _ if is_slower && earlier_ms > 0.0 => {
            ("The drive was the limit", format!("it {wrote} ({} ms before).", rounded(earlier_ms)))
        }
        _ if alone.is_some_and(|alone| written >= AT_DRIVES * alone) => {
            ("The drive was the limit", format!("it {wrote}{compared}."))
        }
        _ => (
            "No thread and no drive was at its limit",
            format!("the local drive {wrote}{compared}."),
        ),
    };
    Sentence::new(lead, text)
}

/// The shard or load thread that nearly always ran or waited for a CPU, if there is one.
fn busiest_thread(during: &[Period]) -> Option<Sentence> {
    let means = |of: &dyn Fn(&Period) -> ThreadTime| ThreadTime {
        ran: mean(during, |it| of(it).ran),
        waited: mean(during, |it| of(it).waited),
    };
    let load = means(&|it| ThreadTime { ran: it.busiest_load_thread, waited: it.load_waited });
    let shard = |at| means(&|it| it.shards.get(at).copied().unwrap_or_default());
    let shards: Vec<ThreadTime> = (0..during[0].shards.len()).map(shard).collect();
    let hot = shards.iter().enumerate().max_by(|a, b| a.1.runnable().total_cmp(&b.1.runnable()));
    let times = |it: ThreadTime| match percent(it.ran.min(1.0)) {
        ran if it.ran >= SATURATED => format!("ran {ran} of the time"),
        ran => format!("ran {ran} of the time and waited {} for its CPU", percent(it.waited)),
    };
    let all = shards.iter().map(|shard| shard.ran).sum::<f64>();
    match hot.filter(|(_, hot)| hot.runnable() >= SATURATED.max(load.runnable())) {
        Some((number, hot)) => {
            let others = (shards.len() > 1).then(|| (all - hot.ran) / (shards.len() - 1) as f64);
            let others = others.map(|ran| format!(", and the other shards ran {}", percent(ran)));
            let text = format!("it {}{}.", times(*hot), others.unwrap_or_default());
            Some(Sentence::new(format!("Shard {number} was the limit"), text))
        }
        None if load.runnable() >= SATURATED => {
            let advice = if load.ran >= SATURATED { "; raise --clients" } else { "" };
            let text = format!("its busiest thread {}{advice}.", times(load));
            Some(Sentence::new("The load was the limit", text))
        }
        None => None,
    }
}

/// The other program that took most of the drives' traffic, if it took enough to matter.
fn neighbour(during: &[Period]) -> Option<Sentence> {
    let rate = |of: fn(&Period) -> u64| mean(during, |it| it.mb_per_s(of(it)));
    let (written, read) = (rate(|it| it.others_written), rate(|it| it.others_read));
    let (verb, own, name) = if written >= read {
        ("wrote", written, &during.iter().max_by_key(|it| it.others_written)?.other_writer)
    } else {
        ("read", read, &during.iter().max_by_key(|it| it.others_read)?.other_reader)
    };
    let (name, all) =
        (name.as_deref().unwrap_or("it"), rate(|it| it.device_written + it.device_read));
    let text = format!("{name} {verb} {} of the drive's {} MB/s.", precise(own), precise(all));
    (own > NEIGHBOUR_SHARE * all).then(|| Sentence::new("Another program shared the drive", text))
}

/// Names the moment at which another program began its largest writes.
pub fn other_writer(all: &[Period]) -> Option<Sentence> {
    let is_writing = |it: &Period| {
        it.mb_per_s(it.others_written) >= 1.0 && it.others_written * 30 >= it.device_written
    };
    let writing: Vec<usize> = (0..all.len()).filter(|at| is_writing(&all[*at])).collect();
    let episodes = writing.chunk_by(|a, b| b - a <= TREND).filter(|it| it.len() >= TREND);
    let episode =
        episodes.max_by_key(|it| it.iter().map(|at| all[*at].others_written).sum::<u64>())?;
    let (before, during) = all[..=*episode.last()?].split_at(episode[0]);
    let name = during.iter().max_by_key(|it| it.others_written)?.other_writer.as_deref();
    let writes = precise(mean(during, |it| it.mb_per_s(it.others_written)));
    let lead = format!("Another program, {}", name.unwrap_or("which has ended"));
    Some(match before {
        [] => Sentence::new(format!("{lead}, wrote {writes} MB/s from the start"), ""),
        _ => Sentence::new(
            format!("{lead}, began to write {writes} MB/s after {}", duration(during[0].from_s)),
            format!(
                "appends had {} MB/s beside it, and {} MB/s before.",
                precise(mb_per_s(during)),
                precise(mb_per_s(before))
            ),
        ),
    })
}
