//! The trials of a run, by policy and by their purpose.

use crate::trials::Trial;

/// The trials of one policy, or of the drive alone. They include the invalid ones.
#[derive(Clone, Debug, Default)]
pub struct RowTrials {
    /// The open loops of all rounds.
    pub steps: Vec<Trial>,
    /// The closed loops of all rounds.
    pub peaks: Vec<Trial>,
    pub hold: Option<Trial>,
    pub peak_hold: Option<Trial>,
}

#[derive(Clone, Debug, Default)]
pub struct Steps {
    pub rates: Vec<f64>,
    pub step_s: f64,
    /// In the order of [`cases::policies`].
    pub policies: Vec<RowTrials>,
    pub drive: RowTrials,
    /// The bytes of the drives, if they are known.
    pub capacity: Option<u64>,
    /// True if the drive slowed down for good, so that the trials before that were dropped.
    pub began_again: bool,
    /// True if the write limit has left no room for some peaks or rates.
    pub is_cut: bool,
}
