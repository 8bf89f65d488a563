//! Estimates the run time that would decide an inconclusive ratio.

use std::f64::consts::SQRT_2;

use crate::stats::ratio::{EFFECT_MIN, ValueRange};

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
