//! Chooses the way in which a log writes, where the settings leave that open: with zeros ahead of
//! the records or without (`--prealloc auto`), by which flush method (`--flush-method auto`), and
//! whether a shared flush waits for more producers (the policy `group`).
//!
//! The first choice follows from what was measured on this machine. Then the log's own traffic
//! corrects it: now and then some appends go another way, and the way in which their acks come
//! sooner is kept. `policy::trials` has the rules. An ack means the same whatever the way.

use std::path::Path;

use super::acks::DurableWaits;
use super::config::LogConfig;
use super::prealloc::rate::Rate;
use crate::policy::FlushPolicy;
use crate::policy::flush::{FlushMethod, writes_durably};
use crate::policy::prealloc::Prealloc;
use crate::policy::trials::{Released, Trials, Verdict};
use crate::types::Micros;

/// The result of a trial of zeros holds for flushes that differ from its own by up to this factor.
const SIMILAR_FLUSHES: u64 = 4;

/// A way of writing.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) struct WriteWay {
    /// The method that prepares space behind the records; never `Auto`.
    pub prealloc: Prealloc,
    pub flush_method: FlushMethod,
    /// A shared flush waits a moment for the producers that the last one answered.
    pub waits_for_company: bool,
}

impl WriteWay {
    /// The way that gives another answer to this question.
    fn rival(self, question: Question, direct: bool) -> WriteWay {
        match (question, self.prealloc, self.flush_method) {
            (Question::Zeros, Prealloc::Zero, _) => {
                WriteWay { prealloc: Prealloc::without_zeros(direct), ..self }
            }
            (Question::Zeros, ..) => WriteWay { prealloc: Prealloc::Zero, ..self },
            (Question::FlushMethod, _, FlushMethod::Dsync) => {
                WriteWay { flush_method: FlushMethod::Fdatasync, ..self }
            }
            (Question::FlushMethod, _, FlushMethod::Fdatasync) => {
                WriteWay { flush_method: FlushMethod::Dsync, ..self }
            }
            (Question::Company, ..) => {
                WriteWay { waits_for_company: !self.waits_for_company, ..self }
            }
        }
    }
}

/// The subject of a trial. Its two ways differ in nothing else.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
enum Question {
    #[default]
    Zeros,
    FlushMethod,
    Company,
}

impl Question {
    /// The settings leave the answer to the log, and it makes a difference to acks.
    fn is_open(self, config: &LogConfig, policy: FlushPolicy) -> bool {
        match self {
            Question::Company => policy == FlushPolicy::Group { linger: Micros(0) },
            Question::Zeros => {
                matches!(config.prealloc, Prealloc::Auto { .. }) && policy.promises_durable()
            }
            Question::FlushMethod => {
                config.may_change_flush_method
                    && config.direct
                    && writes_durably(policy, FlushMethod::Dsync)
                    && !writes_durably(policy, FlushMethod::Fdatasync)
            }
        }
    }

    fn next(self) -> Question {
        match self {
            Question::Zeros => Question::FlushMethod,
            Question::FlushMethod => Question::Company,
            Question::Company => Question::Zeros,
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct WayChooser {
    trials: Trials,
    question: Question,
    /// The best way, once a rival has been tried.
    best: Option<WriteWay>,
    /// The usual size of a flush when `best` was set, in bytes.
    best_flush_bytes: u64,
    /// The way in which the last acks were released, and whether it had taken effect by then.
    last: Option<WriteWay>,
    has_taken_effect: bool,
    /// Bytes of the log that were durable by then.
    durable_bytes: u64,
}

impl WayChooser {
    /// The way for the next appends.
    pub fn current(&self, config: &LogConfig, policy: FlushPolicy, rate: &Rate) -> WriteWay {
        let mut way = WriteWay {
            prealloc: config.prealloc.under(policy, config.direct, rate.flush_bytes()),
            flush_method: config.flush_method,
            waits_for_company: Question::Company.is_open(config, policy),
        };
        if let Some(best) = self.best {
            if Question::Zeros.is_open(config, policy) && self.still_holds(best.prealloc, rate) {
                way.prealloc = best.prealloc;
            }
            if Question::FlushMethod.is_open(config, policy) {
                way.flush_method = best.flush_method;
            }
            if Question::Company.is_open(config, policy) {
                way.waits_for_company = best.waits_for_company;
            }
        }
        match self.trials.tries_rival() && self.question.is_open(config, policy) {
            true => way.rival(self.question, config.direct),
            false => way,
        }
    }

    /// True if the last trial says something about the present flushes. Zeros that paid also pay
    /// for smaller flushes, but maybe not for much larger ones, and the other way round.
    fn still_holds(&self, best: Prealloc, rate: &Rate) -> bool {
        let fits = match best {
            Prealloc::Zero => rate.flush_bytes() / SIMILAR_FLUSHES <= self.best_flush_bytes,
            _ => rate.flush_bytes() >= self.best_flush_bytes / SIMILAR_FLUSHES,
        };
        // The two ways of a trial must stay the same until it ends.
        fits || self.trials.tries_rival()
    }

    /// Acks were released that had waited for the disk. `way` holds now, `has_zeros` says whether
    /// the next append goes into zeros, and all before `durable_bytes` is on the disk.
    pub fn released(
        &mut self,
        waits: DurableWaits,
        (durable_bytes, rate): (u64, &Rate),
        (way, has_zeros): (WriteWay, bool),
        (config, policy, dir): (&LogConfig, FlushPolicy, &Path),
        now: Micros,
    ) {
        let bytes = durable_bytes.saturating_sub(self.durable_bytes);
        self.durable_bytes = durable_bytes;
        if !self.question.is_open(config, policy) {
            self.question = self.question.next();
            return;
        }
        let is_new = self.last.replace(way) != Some(way);
        // Zeros that were written before are used up first. Later, appends may overtake the zeros
        // now and then: that is what this way costs.
        self.has_taken_effect = match way.prealloc {
            Prealloc::Zero | Prealloc::Recycle => has_zeros || self.has_taken_effect && !is_new,
            _ => !has_zeros,
        };
        let released = Released { acks: waits.acks, waited: waits.waited, bytes };
        let was_tried = self.trials.tries_rival();
        let verdict = self.trials.released(&released, self.has_taken_effect, now);
        if self.trials.tries_rival() && !was_tried {
            (self.best, self.best_flush_bytes) = (Some(way), rate.flush_bytes());
        }
        let Some(verdict) = verdict else { return };
        if verdict.is_rival_better {
            let before = way.rival(self.question, config.direct);
            log_change(self.question, (before, way), &verdict, dir);
            (self.best, self.best_flush_bytes) = (Some(way), rate.flush_bytes());
        }
        self.question = self.question.next();
    }
}

fn log_change(
    question: Question,
    (before, now): (WriteWay, WriteWay),
    verdict: &Verdict,
    dir: &Path,
) {
    let (setting, before, now) = match question {
        Question::Zeros => ("prealloc", before.prealloc.text(), now.prealloc.text()),
        Question::FlushMethod => {
            ("flush method", before.flush_method.text(), now.flush_method.text())
        }
        Question::Company => {
            let text = |way: WriteWay| match way.waits_for_company {
                true => "after a wait for producers",
                false => "at once",
            };
            ("shared flushes begin", text(before), text(now))
        }
    };
    let Verdict { best_wait: Micros(before_us), rival_wait: Micros(now_us), .. } = verdict;
    tracing::debug!(
        dir = %dir.display(),
        "{setting}: {now} instead of {before}: acks came after {now_us} us, not after {before_us} \
         us, twice in a row"
    );
}
