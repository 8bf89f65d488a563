//! Statistics for interleaved trials: the size of a difference, and the confidence in it. All
//! functions are pure, and resampling has a fixed seed.

pub mod ratio;
pub mod tail;

/// The median of some numbers, or the mean of the two in the middle; `None` if there are none.
pub fn median(numbers: &mut [f64]) -> Option<f64> {
    numbers.sort_by(f64::total_cmp);
    let half = numbers.len() / 2;
    let upper = *numbers.get(half)?;
    match numbers.len() % 2 {
        0 => Some((numbers[half - 1] + upper) / 2.0),
        _ => Some(upper),
    }
}

#[cfg(test)]
mod simulated;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn median_of_even_odd_and_none() {
        assert_eq!(median(&mut [3.0, 1.0, 2.0]), Some(2.0));
        assert_eq!(median(&mut [4.0, 1.0, 2.0, 3.0]), Some(2.5));
        assert_eq!(median(&mut []), None);
    }
}
