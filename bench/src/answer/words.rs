//! Puts into words how sure a finding is, and gives the range on which that rests.

use std::f64::consts::SQRT_2;

use super::Sentence;
use crate::stats::ratio::{Certainty, Compared, MATTERS, Range};
use crate::stats::tail::{SLOW, Within};
use crate::text::{percent, spoken};

/// Longest run that is still recommended, in seconds.
const BUDGET_MAX_S: f64 = 7200.0;
/// From this factor on, the text says "1.6 times as fast" instead of "60 % faster".
const TIMES_FROM: f64 = 1.6;

/// The factor by which one thing is better than another. Above 1 it is better, even if the figure
/// is one of which less is better, such as a latency.
#[derive(Clone, Debug, PartialEq)]
pub struct Gain {
    pub times: f64,
    pub range: Option<Range>,
    pub certainty: Certainty,
}

impl Gain {
    /// Makes a gain of a comparison. `less_is_better` is true for figures such as latencies.
    pub fn of(compared: &Compared, less_is_better: bool) -> Gain {
        let Compared { times, range, certainty, .. } = *compared;
        let gain = Gain { times, range, certainty };
        if less_is_better { gain.turned() } else { gain }
    }

    /// The gain of the other thing over this one.
    pub fn turned(&self) -> Gain {
        let turned = |range: Range| Range { low: 1.0 / range.high, high: 1.0 / range.low };
        let Gain { times, range, certainty } = *self;
        Gain { times: 1.0 / times, range: range.map(turned), certainty }
    }

    /// The gain in words: "12 % faster", "2.9 times as fast", "40 % slower".
    pub fn words(&self, better: &str, worse: &str) -> String {
        let faster = |times: f64, word: &str| match times {
            TIMES_FROM.. => format!("{} times {}", spoken(times), as_much(word)),
            _ => format!("{:.0} % {word}", (times - 1.0) * 100.0),
        };
        match self.times {
            1.0.. => faster(self.times, better),
            times if times > 1.0 / TIMES_FROM => {
                format!("{:.0} % {worse}", (1.0 / times - 1.0) * 100.0)
            }
            times => faster(1.0 / times, worse),
        }
    }

    /// The range in words: "8 to 16 %", "2.5 to 3.5 times". If the thing is worse, both ends say
    /// how much worse.
    fn range_words(&self) -> Option<String> {
        let range = self.range?;
        let (low, high) = match self.times >= 1.0 {
            true => (range.low, range.high),
            false => (1.0 / range.high, 1.0 / range.low),
        };
        let middle = self.times.max(1.0 / self.times);
        Some(match middle {
            TIMES_FROM.. => format!("{} to {} times", spoken(low), spoken(high)),
            _ => format!("{:.0} to {:.0} %", (low - 1.0) * 100.0, (high - 1.0) * 100.0),
        })
    }

    /// The sentence that says how sure the gain is. `seconds` is the time that the run took. If
    /// it was too short to decide, the sentence recommends a longer one.
    pub fn sentence(&self, (better, worse): (&str, &str), seconds: f64) -> Sentence {
        let what = self.words(better, worse);
        let what = match self.range_words() {
            Some(range) => format!("{what} ({range})"),
            None => what,
        };
        match self.certainty {
            Certainty::Sure => Sentence::new("Sure", format!("{what}.")),
            Certainty::Likely => Sentence::new("Likely", format!("{what}.")),
            Certainty::NoDifference => Sentence::new(
                "No difference that matters",
                format!("both are alike, give or take {:.0} %.", MATTERS * 100.0),
            ),
            Certainty::TooClose => {
                Sentence::new("Too close to tell", self.undecided((better, worse), seconds))
            }
        }
    }

    fn undecided(&self, (better, worse): (&str, &str), seconds: f64) -> String {
        let Some(Range { low, high }) = self.range else {
            return "each had only a turn or two; give it more time with --budget.".to_string();
        };
        let end = |times: f64| Gain { times, ..self.clone() }.words(better, worse);
        let text = format!("between {} and {}.", end(high), end(low));
        match longer_run(self.times, Range { low, high }, seconds) {
            Some(budget) => format!("{text} {budget} should settle it."),
            None => text,
        }
    }
}

/// The `--budget` option for a run that could decide a ratio, after `seconds` gave this interval.
/// Returns `None` if that run would be too long to recommend.
pub fn longer_run(times: f64, range: Range, seconds: f64) -> Option<String> {
    // An interval half as wide takes four times as many blocks. The advice is always a run at
    // least twice as long.
    let needed = times.ln().abs().max(MATTERS);
    let wider = ((range.high / range.low).ln() / 2.0 / needed).max(SQRT_2);
    Some(seconds * wider * wider).filter(|more| *more <= BUDGET_MAX_S).map(budget)
}

/// Turns "faster" into "as fast", to follow words such as "2.9 times".
fn as_much(word: &str) -> &str {
    match word {
        "faster" => "as fast",
        "slower" => "as slow",
        "faster at full load" => "as fast at full load",
        "slower at full load" => "as slow at full load",
        "cheaper" => "as cheap",
        "shorter" => "as short",
        "longer" => "as long",
        "costlier" => "as costly",
        other => other,
    }
}

/// The option that gives a run at least this many seconds.
fn budget(seconds: f64) -> String {
    match seconds {
        ..60.0 => "--budget 60s".to_string(),
        _ => format!("--budget {:.0}min", (seconds / 60.0).ceil()),
    }
}

/// The sentence that says whether 99 of 100 records keep within a limit, and how sure that is.
pub fn within_sentence(within: &Within, limit: &str) -> Sentence {
    let lead = match within.certainty {
        Certainty::Sure | Certainty::NoDifference => "Sure",
        Certainty::Likely => "Likely",
        Certainty::TooClose => "Not sure",
    };
    let range = within.range.map_or(String::new(), |range| {
        format!(" ({} to {})", percent(range.low).trim_end_matches(" %"), percent(range.high))
    });
    let may = percent(SLOW);
    let text = match within.slower {
        0.0 => format!("no record took over {limit}; {may} is allowed."),
        slower => {
            format!(
                "{} of the records took over {limit}{range}; {may} is allowed.",
                percent(slower)
            )
        }
    };
    Sentence::new(lead, text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gain(times: f64, range: (f64, f64), certainty: Certainty) -> Gain {
        Gain { times, range: Some(Range { low: range.0, high: range.1 }), certainty }
    }

    fn said(gain: &Gain) -> String {
        let Sentence { lead, text } = gain.sentence(("faster", "slower"), 60.0);
        format!("{lead}: {text}")
    }

    #[test]
    fn every_finding_has_its_words_and_its_range() {
        let sure = gain(1.12, (1.08, 1.16), Certainty::Sure);
        assert_eq!(said(&sure), "Sure: 12 % faster (8 to 16 %).");
        assert_eq!(said(&sure.turned()), "Sure: 12 % slower (8 to 16 %).");
        let large = gain(2.9, (2.5, 3.5), Certainty::Sure);
        assert_eq!(said(&large), "Sure: 2.9 times as fast (2.5 to 3.5 times).");
        let likely = gain(1.06, (1.01, 1.11), Certainty::Likely);
        assert_eq!(said(&likely), "Likely: 6 % faster (1 to 11 %).");
        let alike = gain(1.0, (0.97, 1.03), Certainty::NoDifference);
        assert!(said(&alike).contains("give or take 5 %"), "{}", said(&alike));
    }

    #[test]
    fn what_is_too_close_says_how_long_a_run_would_settle_it() {
        let close = gain(0.99, (0.89, 1.09), Certainty::TooClose);
        assert_eq!(
            said(&close),
            "Too close to tell: between 9 % faster and 12 % slower. --budget 5min should settle it."
        );
        let none = Gain { range: None, ..close };
        assert!(said(&none).contains("--budget"));
    }

    #[test]
    fn less_of_a_latency_is_a_gain() {
        let (times, certainty) = (0.5, Certainty::Sure);
        let range = Some(Range { low: 0.4, high: 0.8 });
        let compared = Compared { times, range, certainty, blocks: 9, neighbours: 0.0 };
        let gain = Gain::of(&compared, true);
        assert_eq!((gain.times, gain.range), (2.0, Some(Range { low: 1.25, high: 2.5 })));
    }

    #[test]
    fn a_limit_is_told_by_the_share_that_broke_it() {
        let range = Some(Range { low: 0.0, high: 0.009 });
        let within = Within { slower: 0.005, range, holds: true, certainty: Certainty::Likely };
        let Sentence { lead, text } = within_sentence(&within, "10 ms");
        assert_eq!(lead, "Likely");
        assert_eq!(text, "0.5 % of the records took over 10 ms (0 to 0.9 %); 1 % is allowed.");
    }
}
