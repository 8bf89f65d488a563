//! Formats the confidence in a result, and estimates the run time that would raise it.

use std::f64::consts::SQRT_2;

use super::Sentence;
use crate::stats::ratio::{Certainty, EFFECT_MIN, ValueRange};
use crate::stats::tail::{LimitCheck, SLOW};
use crate::text::percent;

const BUDGET_MAX_S: f64 = 7200.0;

/// The `--budget` option for a run that could decide a ratio, after `seconds` gave this interval.
/// Returns `None` if that run would be too long to recommend.
pub fn longer_run(times: f64, range: ValueRange, seconds: f64) -> Option<String> {
    // An interval half as wide takes four times as many blocks. The advice is always a run at
    // least twice as long.
    let needed = times.ln().abs().max(EFFECT_MIN);
    let wider = ((range.high / range.low).ln() / 2.0 / needed).max(SQRT_2);
    Some(seconds * wider * wider).filter(|more| *more <= BUDGET_MAX_S).map(budget)
}

/// The `--budget` flag for a run of at least `seconds`.
fn budget(seconds: f64) -> String {
    match seconds {
        ..60.0 => "--budget 60s".to_string(),
        _ => format!("--budget {:.0}min", (seconds / 60.0).ceil()),
    }
}

/// The sentence that says whether the p99 is within `limit`, and with what confidence.
pub fn limit_sentence(within: &LimitCheck, limit: &str) -> Sentence {
    let lead = match within.certainty {
        Certainty::Sure | Certainty::NoDifference => "Conclusive",
        Certainty::Likely => "Likely",
        Certainty::TooClose => "Inconclusive",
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

    #[test]
    fn a_limit_is_reported_by_the_share_that_broke_it() {
        let range = Some(ValueRange { low: 0.0, high: 0.009 });
        let within = LimitCheck { slower: 0.005, range, holds: true, certainty: Certainty::Likely };
        let Sentence { lead, text } = limit_sentence(&within, "10 ms");
        assert_eq!(lead, "Likely");
        assert_eq!(text, "0.5 % of the records took over 10 ms (0 to 0.9 %); 1 % is allowed.");
    }
}
