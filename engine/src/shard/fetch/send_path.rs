//! Chooses the send path of a fetch response: send, zero-copy send, sendfile(2) or splice(2).
//!
//! 1. The connection's transport may forbid zero-copy, and `--fetch-path` may force a path.
//! 2. Small responses are copied.
//! 3. Otherwise the response's size and the peer's locality select a path: initially the best one
//!    in the calibration, or a plain send without a calibration.
//! 4. Trials on live traffic correct that choice, by comparing the shard's CPU time per byte.
//!
//! ```text
//! trial: a pause -> a run on the best path -> a run on a rival
//!        -> the rival wins twice in a row: it becomes the best path
//!        -> else: the next rival is tried, after a longer pause
//! ```
//! A run during which the shard did much other work is discarded.

use crate::io::Io;
use crate::io::send_path::{SIZES, SendPath, SendRates, size_class};
use crate::shard::FetchConfig;
use crate::shard::connections::transport::Transport;
use crate::shard::context::Context;
use crate::types::{Micros, ShardId};

/// Responses with fewer bytes of records use a plain send, unless a path is forced.
const SMALL: u64 = 8 << 10;
/// With `--autotune off`, responses of at least this many bytes use sendfile(2).
const FIXED_SENDFILE_BYTES: u64 = 64 << 10;
/// The first and the longest pause between trials, in responses of one class. Each trial that
/// changes nothing doubles the pause.
const REPLIES_BETWEEN: std::ops::RangeInclusive<u32> = 4096..=262_144;
/// The first responses of a run are a warm-up, because the socket still holds those of the previous
/// path. After them, a run has at least this many responses and bytes.
const WARM_UP_REPLIES: u32 = 64;
const RUN_REPLIES: u32 = 64;
const RUN_BYTES: u64 = 4 << 20;
/// A longer run measures the peer's pauses rather than the path.
const RUN_TIME_MAX: Micros = Micros(1_000_000);
/// The share of the shard's traffic that must belong to the run, in percent.
const RUN_SHARE: u64 = 80;
/// Lead that a rival needs, in percent, and the number of trials in a row that it has to win.
const LEAD: u64 = 10;
const WINS: u8 = 2;

/// The locality of a peer, which determines the cost of sending.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
enum Peer {
    /// On this machine, where every path copies.
    Local,
    Remote,
}

/// The shard's clocks and traffic at the start or end of a run.
#[derive(Copy, Clone, Debug, Default)]
struct Sample {
    now: Micros,
    thread_time: Micros,
    /// Bytes appended and fetched by all requests.
    moved: u64,
}

/// The result of a valid run: the bytes sent and the CPU time.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
struct RunCost {
    path: SendPath,
    bytes: u64,
    took: Micros,
}

impl RunCost {
    fn beats(&self, other: &RunCost) -> bool {
        let cross = |bytes: u64, took: Micros| u128::from(bytes) * u128::from(took.0);
        cross(self.bytes, other.took) * 100 > cross(other.bytes, self.took) * u128::from(100 + LEAD)
    }
}

/// The choice for one size class and one locality.
#[derive(Copy, Clone, Debug)]
struct SizeChoice {
    best: SendPath,
    rival: SendPath,
    wins: u8,
    replies: u32,
    /// The number of responses before the next trial.
    pause: u32,
}

/// Consecutive responses on one path, which measure its cost.
#[derive(Debug)]
struct TrialRun {
    choice: usize,
    path: SendPath,
    replies: u32,
    bytes: u64,
    begun: Option<Sample>,
    /// The best path's result, if this is the rival's run.
    before: Option<RunCost>,
}

#[derive(Debug)]
pub(super) struct SendPathChooser {
    forced: Option<SendPath>,
    /// `--autotune off`: the size of a response alone decides.
    is_fixed: bool,
    has_send_zc: bool,
    choices: [SizeChoice; 2 * SIZES.len()],
    run: Option<TrialRun>,
}

fn choice_for(peer: Peer, bytes: u64) -> usize {
    size_class(bytes) + if peer == Peer::Remote { SIZES.len() } else { 0 }
}

impl SendPathChooser {
    /// Makes the initial choice from the settings and the calibration, and logs it.
    pub fn new(config: &FetchConfig, shard: ShardId) -> SendPathChooser {
        // All shards start with the same choice, so only one logs it.
        if shard == ShardId(0) {
            match (config.forced_path, &config.rates) {
                (Some(path), _) => {
                    tracing::debug!(
                        "fetch path: {} for every response from the page cache (--fetch-path)",
                        path.name()
                    );
                }
                (None, Some(rates)) => {
                    tracing::debug!("fetch path: chosen by the calibration: {rates}");
                }
                (None, None) => {
                    tracing::debug!("fetch path: send, until the calibration ends");
                }
            }
        }
        SendPathChooser::with(config.forced_path, config.rates.as_ref(), config.has_send_zc)
    }

    fn with(
        forced: Option<SendPath>,
        rates: Option<&SendRates>,
        has_send_zc: bool,
    ) -> SendPathChooser {
        let choices = std::array::from_fn(|at| {
            let best = rates.map_or(SendPath::Send, |rates| rates.0[at % SIZES.len()].best());
            let rival = if best == SendPath::Send { SendPath::Sendfile } else { SendPath::Send };
            SizeChoice { best, rival, wins: 0, replies: 0, pause: *REPLIES_BETWEEN.start() }
        });
        SendPathChooser { forced, is_fixed: false, has_send_zc, choices, run: None }
    }

    pub fn fix(&mut self) {
        self.is_fixed = true;
    }

    /// The path for a response with this many bytes of records.
    pub fn choose_for<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        transport: &Transport,
        bytes: u64,
    ) -> SendPath {
        if !transport.allows_zero_copy() {
            return SendPath::Send;
        }
        let peer = if transport.is_local() { Peer::Local } else { Peer::Remote };
        let path = self.choose(peer, bytes);
        if self.wants_sample() {
            let (now, thread_time) = (cx.events.now(), cx.events.io().thread_time());
            let moved = cx.metrics.bytes_moved();
            if let Some(cost) = self.sample(Sample { now, thread_time, moved }) {
                cx.metrics.count(|sum| sum.charge(cost.path, cost.bytes, cost.took));
            }
        }
        path
    }

    fn choose(&mut self, peer: Peer, bytes: u64) -> SendPath {
        if let Some(forced) = self.forced {
            return forced;
        }
        if bytes < SMALL {
            return SendPath::Send;
        }
        if self.is_fixed {
            return if bytes < FIXED_SENDFILE_BYTES { SendPath::Send } else { SendPath::Sendfile };
        }
        let at = choice_for(peer, bytes);
        let choice = &mut self.choices[at];
        match &mut self.run {
            Some(run) if run.choice == at => {
                run.replies += 1;
                run.bytes += bytes;
                return run.path;
            }
            Some(_) => {}
            None => {
                choice.replies += 1;
                if choice.replies >= choice.pause {
                    choice.replies = 0;
                    self.run = Some(TrialRun::new(at, choice.best, None));
                }
            }
        }
        choice.best
    }

    /// Returns true if a run begins or ends now, and so needs [`SendPathChooser::sample`].
    fn wants_sample(&self) -> bool {
        self.run.as_ref().is_some_and(|run| match run.begun {
            None => run.replies >= WARM_UP_REPLIES,
            Some(_) => run.is_full(),
        })
    }

    /// Begins or ends the measurement of a run. Returns the result of a valid run.
    fn sample(&mut self, sample: Sample) -> Option<RunCost> {
        let run = self.run.as_mut()?;
        let Some(begun) = run.begun else {
            (run.begun, run.replies, run.bytes) = (Some(sample), 0, 0);
            return None;
        };
        let run = self.run.take().expect("looked at above");
        let moved = (sample.moved - begun.moved).max(1);
        let took = sample.thread_time.since(begun.thread_time);
        let counts = sample.now.since(begun.now) <= RUN_TIME_MAX
            && run.bytes * 100 >= moved * RUN_SHARE
            && took > Micros(0);
        if !counts {
            return None;
        }
        let cost = RunCost { path: run.path, bytes: run.bytes, took };
        match &run.before {
            None => {
                let rival = self.choices[run.choice].rival;
                self.run = Some(TrialRun::new(run.choice, rival, Some(cost)));
            }
            Some(best) => self.compare_send_paths(run.choice, cost.beats(best)),
        }
        Some(cost)
    }

    fn compare_send_paths(&mut self, at: usize, rival_won: bool) {
        let is_remote = at >= SIZES.len();
        let choice = &mut self.choices[at];
        choice.pause = (choice.pause * 2).min(*REPLIES_BETWEEN.end());
        if rival_won {
            choice.pause = *REPLIES_BETWEEN.start();
            choice.wins += 1;
            if choice.wins < WINS {
                return;
            }
            let size = SIZES[at % SIZES.len()] >> 10;
            let (best, rival) = (choice.best.name(), choice.rival.name());
            let peers = if is_remote { "remote" } else { "local" };
            tracing::info!(
                "fetch path: {rival} instead of {best} for responses of about {size} KiB to \
                 {peers} peers: it took less CPU time twice in a row"
            );
            std::mem::swap(&mut choice.best, &mut choice.rival);
        }
        choice.wins = 0;
        // The next rival is chosen round-robin among the available paths.
        let zero_copy = is_remote && self.has_send_zc;
        let order = [SendPath::Send, SendPath::Sendfile, SendPath::SendZc, SendPath::Splice];
        let from = order.iter().position(|path| *path == choice.rival).unwrap_or(0);
        let may =
            |path: &SendPath| *path != choice.best && (*path != SendPath::SendZc || zero_copy);
        let next = (1..=order.len()).map(|step| order[(from + step) % order.len()]).find(may);
        choice.rival = next.unwrap_or(choice.rival);
    }
}

impl TrialRun {
    fn new(choice: usize, path: SendPath, before: Option<RunCost>) -> TrialRun {
        TrialRun { choice, path, replies: 0, bytes: 0, begun: None, before }
    }

    fn is_full(&self) -> bool {
        self.replies >= RUN_REPLIES && self.bytes >= RUN_BYTES
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::send_path::SendRate;

    const SETTLED: usize = 40_000;

    /// Serves responses with the given cost for each path. Returns the path that was used most.
    fn serve(
        paths: &mut SendPathChooser,
        peer: Peer,
        replies: usize,
        cost: fn(SendPath) -> u64,
    ) -> SendPath {
        let (mut sample, mut used) = (Sample::default(), [0_usize; 4]);
        let bytes = 1 << 20;
        for _ in 0..replies {
            let path = paths.choose(peer, bytes);
            used[path as usize] += 1;
            if paths.wants_sample() {
                paths.sample(sample);
            }
            sample.moved += bytes;
            sample.thread_time = sample.thread_time.plus(Micros(cost(path)));
            sample.now = sample.now.plus(Micros(cost(path) + 50));
        }
        let most = SendPath::ALL.into_iter().max_by_key(|path| used[*path as usize]);
        let rest = replies - used.iter().max().unwrap();
        assert!(replies != SETTLED || rest * 40 < replies, "{rest} of {replies} for trials");
        most.unwrap()
    }

    #[test]
    fn trials_take_splice_up_and_give_it_up() {
        let lucky = SendRate { bytes: 1 << 20, send: 1000, sendfile: 3000, splice: 4000 };
        let mut paths = SendPathChooser::with(None, Some(&SendRates([lucky; SIZES.len()])), true);
        assert_eq!(paths.choose(Peer::Local, 1 << 20), SendPath::Splice);
        serve(&mut paths, Peer::Local, 20_000, |path| {
            100 + 50 * u64::from(path == SendPath::Splice)
        });
        let cheap = |path| 100 - 50 * u64::from(path == SendPath::Splice);
        assert_ne!(serve(&mut paths, Peer::Local, 1000, cheap), SendPath::Splice);
        assert_eq!(serve(&mut paths, Peer::Local, 200_000, cheap), SendPath::Splice);
    }

    #[test]
    fn what_serving_costs_corrects_the_first_figures() {
        let wrong = SendRate { bytes: 1 << 20, send: 1000, sendfile: 3000, splice: 10 };
        let mut paths = SendPathChooser::with(None, Some(&SendRates([wrong; SIZES.len()])), true);
        assert_eq!(paths.choose(Peer::Local, 1 << 20), SendPath::Sendfile);
        assert_eq!(paths.choose(Peer::Local, 100), SendPath::Send, "small ones copy");
        let cost = |path| match path {
            SendPath::SendZc => 50,
            SendPath::Send => 100,
            _ => 200,
        };
        serve(&mut paths, Peer::Local, 20_000, cost);
        assert_eq!(serve(&mut paths, Peer::Local, SETTLED, cost), SendPath::Send);
        // Zero-copy sends are tried only for remote peers.
        assert_eq!(paths.choose(Peer::Remote, 1 << 20), SendPath::Sendfile);
        serve(&mut paths, Peer::Remote, 80_000, cost);
        assert_eq!(serve(&mut paths, Peer::Remote, SETTLED, cost), SendPath::SendZc);
    }

    #[test]
    fn runs_among_other_work_say_nothing() {
        let mut paths = SendPathChooser::with(None, None, false);
        let mut sample = Sample::default();
        for _ in 0..100_000 {
            assert_eq!(paths.choose(Peer::Local, 1 << 20), SendPath::Send);
            if paths.wants_sample() {
                assert_eq!(paths.sample(sample), None);
            }
            sample.moved += 3 << 20;
            sample.thread_time = sample.thread_time.plus(Micros(100));
        }
        let mut forced = SendPathChooser::with(Some(SendPath::Splice), None, false);
        assert_eq!(forced.choose(Peer::Remote, 1), SendPath::Splice);
    }
}
