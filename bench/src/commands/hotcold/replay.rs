//! Decides how fast a consumer may replay old records while the live producers keep their p99.

use serde::Serialize;

use crate::report::data::{DataTable, Estimate, Subject};
use crate::report::{AxisScale, Chart, ChartLine, LimitLine, LineChart, NamedAxis, Sentence};
use crate::text::{duration, rounded, rounded_apart};

use super::lag::PRODUCER_P99;

/// The paces that are tried, as shares of a cold reader's full speed.
pub const SHARES: [f64; 5] = [0.03, 0.1, 0.25, 0.5, 0.75];
const HOUR_S: f64 = 3600.0;

/// The name of the trials at one of [`SHARES`].
pub fn row_name(share: f64) -> String {
    format!("replay at {:.0} %", 100.0 * share)
}

/// The live producers beside a cold reader, in all its trials together.
#[derive(Copy, Clone, Debug, Serialize)]
pub struct Replay {
    /// The reader's speed in stored bytes, which may be below its pace.
    pub mb_per_s: f64,
    pub producer_p99_ms: Estimate,
    pub keeps_up: bool,
    pub is_paced: bool,
}

pub struct Decision {
    pub limit_ms: f64,
    /// The producers without a reader.
    pub alone: Replay,
    /// The stored MB/s of the live load.
    pub load_mb_per_s: f64,
    /// By ascending pace. The last one has none.
    pub replays: Vec<Replay>,
}

impl Decision {
    fn is_kept(&self, replay: &Replay) -> bool {
        replay.keeps_up && replay.producer_p99_ms.value <= self.limit_ms
    }

    pub fn fastest(&self) -> Option<&Replay> {
        self.replays.iter().rfind(|it| self.is_kept(it))
    }

    /// The seconds in which a consumer makes up an hour's lag, while new records keep arriving.
    pub fn catch_up_s(&self) -> Option<f64> {
        let gain = self.fastest()?.mb_per_s - self.load_mb_per_s;
        (gain > 0.0).then(|| HOUR_S * self.load_mb_per_s / gain)
    }

    fn p99(&self, replay: &Replay) -> String {
        let ms = rounded_apart(replay.producer_p99_ms.value, self.limit_ms).0;
        if replay.keeps_up { format!("a p99 of {ms} ms") } else { "a growing queue".into() }
    }

    pub fn sentence(&self) -> Option<Sentence> {
        let (limit, slowest) = (self.limit_ms, self.replays.first()?);
        let Some(best) = self.fastest() else {
            let text = if self.is_kept(&self.alone) {
                let speed = rounded(slowest.mb_per_s);
                format!("even beside {speed} MB/s the producers have {}.", self.p99(slowest))
            } else {
                format!("even without a reader the producers have {}.", self.p99(&self.alone))
            };
            return Some(Sentence::new(format!("No replay keeps a p99 of {limit} ms"), text));
        };
        let speed = rounded(best.mb_per_s);
        let lead = if best.is_paced {
            format!("Replay at up to {speed} MB/s")
        } else {
            format!("Replay at full speed, {speed} MB/s")
        };
        let next = self.replays.iter().find(|it| it.mb_per_s > best.mb_per_s && !self.is_kept(it));
        let next = next.filter(|_| best.is_paced).map_or(String::new(), |it| {
            format!(", but {} at {} MB/s", self.p99(it), rounded(it.mb_per_s))
        });
        let hour =
            format!("An hour's lag ({} GB stored)", rounded(HOUR_S * self.load_mb_per_s / 1e3));
        let takes = match self.catch_up_s() {
            Some(seconds) => format!("would then take {}", duration(seconds)),
            None => "is never made up, because the load is faster".into(),
        };
        let is_tight =
            self.replays.iter().any(|it| it.mb_per_s < best.mb_per_s && !self.is_kept(it));
        let doubt =
            if is_tight { " A slower replay broke the limit, so there is no margin." } else { "" };
        let text = format!(
            "producers have {} (limit {limit}){next}. {hour} {takes}.{doubt}",
            self.p99(best)
        );
        Some(Sentence::new(lead, text))
    }

    pub fn add_to(&self, data: &mut DataTable) {
        for it in &self.replays {
            let parameters = vec![("replay_mb_per_s".into(), format!("{:.1}", it.mb_per_s))];
            let subject = Subject { parameters, ..Subject::new("replay", None) };
            data.add(&subject, PRODUCER_P99, Some(it.producer_p99_ms));
        }
    }

    pub fn chart(&self) -> Option<Chart> {
        let all = || std::iter::once(&self.alone).chain(&self.replays);
        let points = all().zip(1..).map(|(it, place)| (place.into(), it.producer_p99_ms.value));
        let (title, labels) = (self.sentence()?.lead, all().map(|it| rounded(it.mb_per_s)));
        Some(Chart::Curves(LineChart {
            name: "replay".into(),
            spoken: format!("{title}."),
            title,
            up: "the live producers' p99, milliseconds".into(),
            scale: AxisScale::Named,
            named: Some(NamedAxis { title: "the replay's MB/s".into(), labels: labels.collect() }),
            limit: Some(LimitLine {
                value: self.limit_ms,
                name: format!("over {} ms", self.limit_ms),
            }),
            lines: vec![ChartLine { has_dots: true, ..ChartLine::new("p99", points.collect()) }],
            ..LineChart::default()
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::terminal::line;

    fn decide(alone_ms: f64, p99s_ms: [f64; 3]) -> String {
        let replay = |mb_per_s: f64, ms: f64| Replay {
            mb_per_s,
            producer_p99_ms: ms.into(),
            keeps_up: true,
            is_paced: mb_per_s < 1000.0,
        };
        let replays = [10.0, 120.0, 1000.0].into_iter().zip(p99s_ms).map(|it| replay(it.0, it.1));
        let (alone, replays) = (replay(0.0, alone_ms), replays.collect());
        line(&Decision { limit_ms: 10.0, alone, load_mb_per_s: 20.0, replays }.sentence().unwrap())
    }

    #[test]
    fn the_advised_replay_is_the_fastest_within_the_limit_and_its_time_counts_the_new_records() {
        assert_eq!(
            decide(1.0, [2.0, 8.0, 40.0]),
            "Replay at up to 120 MB/s: producers have a p99 of 8.0 ms (limit 10), but a p99 of 40 \
             ms at 1,000 MB/s. An hour's lag (72 GB stored) would then take 12 min."
        );
        assert!(decide(1.0, [2.0, 3.0, 4.0]).starts_with("Replay at full speed, 1,000 MB/s"));
        assert!(decide(1.0, [11.0, 9.0, 40.0]).ends_with("so there is no margin."));
        assert!(decide(1.0, [2.0, 30.0, 40.0]).contains("is never made up"));
    }

    #[test]
    fn a_limit_that_no_replay_keeps_is_blamed_on_the_reader_only_if_the_load_alone_keeps_it() {
        assert!(decide(1.0, [20.0; 3]).contains("even beside 10 MB/s"));
        assert!(
            decide(15.0, [20.0; 3]).contains("without a reader the producers have a p99 of 15")
        );
    }
}
