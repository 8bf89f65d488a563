//! Finds performance cliffs: cells that are much slower than their neighbours predict.

/// A cell is a cliff if its rate is below this fraction of the prediction.
const CLIFF: f64 = 0.8;

/// Requests per second of one load: a row for each number of clients, and in it a value for each
/// size of a request. `None` where nothing was measured.
pub type RateGrid = Vec<Vec<Option<f64>>>;

/// The rate that a cell's neighbours predict, if the cell is a cliff.
///
/// - Across sizes: a request costs a fixed time plus a time per byte, so on logarithmic axes the
///   rate never lies below the straight line between two neighbours. At the ends, a smaller request
///   should be no slower, and a larger one should move as many bytes.
/// - Across clients: the rate should reach that of the slower neighbour. Nothing is predicted for a
///   single request in flight, whose rate follows from its latency.
pub fn expected(rates: &RateGrid, bytes: &[u64], row: usize, column: usize) -> Option<f64> {
    let rate = rates[row][column]?;
    let by_size = among_sizes(&rates[row], bytes, column);
    let by_clients = among_clients(rates, row, column);
    let expected = by_size.into_iter().chain(by_clients).reduce(f64::max)?;
    (rate < expected * CLIFF).then_some(expected)
}

fn among_sizes(row: &[Option<f64>], bytes: &[u64], at: usize) -> Option<f64> {
    let size = |at: usize| bytes[at] as f64;
    let smaller = at.checked_sub(1).and_then(|at| Some((size(at), row[at]?)));
    let larger = row.get(at + 1).and_then(|rate| Some((size(at + 1), (*rate)?)));
    match (smaller, larger) {
        (Some((low, fast)), Some((high, slow))) => {
            let part = (size(at) / low).ln() / (high / low).ln();
            Some(fast.powf(1.0 - part) * slow.powf(part))
        }
        (Some((low, rate)), None) => Some(rate * low / size(at)),
        (None, Some((_, rate))) => Some(rate),
        (None, None) => None,
    }
}

fn among_clients(rates: &RateGrid, row: usize, column: usize) -> Option<f64> {
    let fewer = rates[row.checked_sub(1)?][column];
    let more = rates.get(row + 1).and_then(|row| row[column]);
    fewer.into_iter().chain(more).reduce(f64::min)
}

#[cfg(test)]
mod tests {
    use super::*;

    const BYTES: [u64; 5] = [100, 1000, 4000, 16_000, 64_000];

    /// A server that needs 5 us for a request and 1 ns for each byte, and 50 us more for a single
    /// client.
    fn even() -> RateGrid {
        let rate = |wait: f64, bytes: &u64| Some(1e6 / (wait + 5.0 + *bytes as f64 / 1000.0));
        [50.0, 0.0, 0.0, 0.0].map(|wait| BYTES.iter().map(|it| rate(wait, it)).collect()).to_vec()
    }

    fn cliffs(rates: &RateGrid) -> Vec<(usize, usize)> {
        let all = (0..rates.len()).flat_map(|row| (0..BYTES.len()).map(move |at| (row, at)));
        all.filter(|&(row, at)| expected(rates, &BYTES, row, at).is_some()).collect()
    }

    #[test]
    fn an_even_map_has_no_cliff() {
        assert_eq!(cliffs(&even()), []);
    }

    #[test]
    fn a_slow_cell_is_a_cliff_wherever_it_lies_and_its_neighbours_are_none() {
        for row in 0..4 {
            for column in 0..BYTES.len() {
                let mut rates = even();
                // The largest size has only one neighbour, which says less about it.
                let share = if column == BYTES.len() - 1 { 0.3 } else { 0.6 };
                rates[row][column] = rates[row][column].map(|rate| rate * share);
                assert_eq!(cliffs(&rates), [(row, column)]);
            }
        }
    }

    #[test]
    fn noise_is_no_cliff() {
        let mut rates = even();
        for (at, rate) in rates.iter_mut().flatten().enumerate() {
            *rate = rate.map(|rate| rate * if at % 2 == 0 { 0.95 } else { 1.05 });
        }
        assert_eq!(cliffs(&rates), []);
    }

    #[test]
    fn a_cell_without_neighbours_is_no_cliff() {
        let mut rates = vec![vec![None; BYTES.len()]; 3];
        rates[1][2] = Some(1.0);
        assert_eq!(cliffs(&rates), []);
        rates[1][4] = Some(100.0);
        assert_eq!(cliffs(&rates), [], "only cells that touch are neighbours");
    }
}
