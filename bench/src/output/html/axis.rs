//! Chart axes: the mapping from values to pixels, and the choice of ticks.

use super::text::number;

/// The range of drawable values. Measurements never exceed it, and labels outside it would be too
/// long.
pub const DRAWABLE: std::ops::RangeInclusive<f64> = 1e-6..=1e12;

/// One axis: the values at its two ends, and their pixel positions.
#[derive(Clone, Copy, Debug)]
pub struct Axis {
    pub is_linear: bool,
    pub values: (f64, f64),
    pub pixels: (f64, f64),
}

impl Axis {
    pub fn at(&self, value: f64) -> f64 {
        let ((low, high), (from, to)) = (self.values, self.pixels);
        let part = if self.is_linear {
            (value - low) / (high - low)
        } else {
            (value / low).ln() / (high / low).ln()
        };
        from + part * (to - from)
    }

    pub fn holds(&self, value: f64) -> bool {
        (self.values.0..=self.values.1).contains(&value)
    }

    /// Pixels per decade.
    fn decade(&self) -> f64 {
        (self.at(self.values.0 * 10.0) - self.pixels.0).abs()
    }
}

/// Returns the element at `place` of the series 1, 2, 5, 10, 20, ... Negative indexes give 0.5,
/// 0.2, 0.1, ...
pub fn round_number(place: i32) -> f64 {
    let first = [1.0, 2.0, 5.0][place.rem_euclid(3) as usize];
    match place.div_euclid(3) {
        // Dividing gives the nearest possible value of 0.2, which multiplying by 0.1 doesn't.
        decade if decade < 0 => first / 10f64.powi(-decade),
        decade => first * 10f64.powi(decade),
    }
}

/// The index of the greatest element of that series that is at most `value`.
pub fn round_place(value: f64) -> i32 {
    let decade = value.log10().floor() as i32 * 3;
    let places = (decade - 1..decade + 4).rev();
    places.into_iter().find(|place| round_number(*place) <= value).unwrap_or(decade)
}

/// Chooses ticks for the y axis, at least 26 pixels apart.
pub fn upward(axis: &Axis) -> Vec<f64> {
    let decade = axis.decade();
    let step = match decade * 0.3 {
        apart if apart >= 26.0 => 1,
        _ => 3 * (26.0 / decade).ceil().clamp(1.0, 20.0) as i32,
    };
    let places = round_place(axis.values.0)..=round_place(axis.values.1);
    let chosen = places.filter(|place| place.rem_euclid(step) == 0).map(round_number);
    chosen.filter(|value| axis.holds(*value)).collect()
}

/// Chooses ticks for a linear axis, in at most `most` equal steps from 0.
pub fn even(axis: &Axis, most: f64) -> Vec<f64> {
    let least = axis.values.1 / most;
    let place = round_place(least);
    let step = match round_number(place) {
        step if step >= least => step,
        _ => round_number(place + 1),
    };
    (0..=most as usize).map(|at| at as f64 * step).filter(|value| axis.holds(*value)).collect()
}

/// Lists the ticks of a logarithmic axis by priority: 10 and 100, then 50, then 20.
pub fn decades_first(axis: &Axis) -> Vec<f64> {
    let places = round_place(axis.values.0)..=round_place(axis.values.1);
    let mut places: Vec<i32> = places.collect();
    places.sort_by_key(|place| [0, 2, 1][place.rem_euclid(3) as usize]);
    places.into_iter().map(round_number).filter(|value| axis.holds(*value)).collect()
}

/// Names the percentile that one in `records` exceeds: "p99.9" for 1,000.
pub fn percentile(records: f64) -> String {
    let decimals = (records.log10().ceil() as i32 - 2).max(1);
    format!("p{}", number(100.0 - 100.0 / records, decimals + 2))
}
