//! Decides whether the cleaner may swap sealed segments for their compacted copies, and why not.

use crate::compaction::OldSegment;
use crate::types::Offset;

#[derive(Copy, Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum SwapRefusal {
    #[error("the topic's settings have changed since the pass began")]
    NewSettings,
    #[error("segments are being uploaded")]
    Uploading,
    /// A replay writes to a segment by its name, which the compacted copy would have. The remote
    /// journal reads it by position.
    #[error("the local or the remote journal needs these segments")]
    Journaled,
    #[error("an earlier swap has not finished")]
    EarlierSwap,
    #[error("the segments have changed, or the log is closing, damaged or being reindexed")]
    LogChanged,
}

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
enum SwapState {
    #[default]
    Idle,
    /// The cleaner is renaming sealed segments.
    Running,
    /// A rename has failed. The new segments keep temporary names until the next recovery.
    Interrupted,
}

#[derive(Debug, Default)]
pub(crate) struct SwapGate {
    state: SwapState,
    /// The cleaner has not been told yet that its copy of the topic's settings may be outdated.
    has_new_settings: bool,
    is_uploading: bool,
    /// The cleaner skips this log until the next restart.
    is_given_up: bool,
    /// The number of swaps that have begun, by which the upload thread notices them.
    swaps: u64,
    /// They have replaced no record at or after this offset.
    swapped_to: i64,
}

impl SwapGate {
    pub fn note_new_settings(&mut self) {
        self.has_new_settings = true;
    }

    pub fn give_up(&mut self) {
        self.is_given_up = true;
    }

    pub fn is_given_up(&self) -> bool {
        self.is_given_up
    }

    pub fn set_uploading(&mut self, is_uploading: bool) {
        self.is_uploading = is_uploading;
    }

    /// Takes over from the gate of a log that this one replaces.
    pub fn inherit(&mut self, old: &SwapGate) {
        *self = SwapGate { state: self.state, has_new_settings: true, ..*old };
    }

    /// Begins a pass of the cleaner, and returns the base offset from which no segment may be
    /// swapped. `journaled` is the first segment that one of the journals needs. After a
    /// refusal, the cleaner must fetch the settings again.
    pub fn begin_pass(&mut self, journaled: Option<Offset>) -> Result<i64, SwapRefusal> {
        if std::mem::take(&mut self.has_new_settings) {
            return Err(SwapRefusal::NewSettings);
        }
        Ok(if self.is_uploading { 0 } else { journaled.map_or(i64::MAX, Offset::get) })
    }

    /// Begins the swap of the `old` segments, which lasts until [`SwapGate::end_swap`].
    pub(super) fn begin_swap(
        &mut self,
        old: &[OldSegment],
        journaled: Option<Offset>,
        has_log_changed: bool,
    ) -> Result<(), SwapRefusal> {
        self.check_settings()?;
        if self.is_uploading {
            Err(SwapRefusal::Uploading)
        } else if journaled.is_some_and(|first| old.iter().any(|one| one.base >= first.get())) {
            Err(SwapRefusal::Journaled)
        } else if !self.is_idle() {
            // A cleaner that asks again has given up its last swap.
            self.end_swap(true);
            Err(SwapRefusal::EarlierSwap)
        } else if has_log_changed {
            Err(SwapRefusal::LogChanged)
        } else {
            (self.state, self.swaps) = (SwapState::Running, self.swaps + 1);
            Ok(())
        }
    }

    /// New settings also cancel a swap that has begun, until the segments are exchanged.
    pub fn check_settings(&self) -> Result<(), SwapRefusal> {
        if self.has_new_settings { Err(SwapRefusal::NewSettings) } else { Ok(()) }
    }

    pub(super) fn end_swap(&mut self, are_named: bool) {
        let is_finished = are_named && !self.is_interrupted();
        self.state = if is_finished { SwapState::Idle } else { SwapState::Interrupted };
    }

    /// Only then may the log rename or delete sealed segments.
    pub(super) fn is_idle(&self) -> bool {
        self.state == SwapState::Idle
    }

    /// The log must not close meanwhile.
    pub(crate) fn is_running(&self) -> bool {
        self.state == SwapState::Running
    }

    pub(super) fn is_interrupted(&self) -> bool {
        self.state == SwapState::Interrupted
    }

    pub(super) fn note_swapped(&mut self, end: Offset) {
        self.swapped_to = self.swapped_to.max(end.get());
    }

    pub fn swapped_to(&self) -> i64 {
        self.swapped_to
    }

    pub fn swaps(&self) -> u64 {
        self.swaps
    }
}
