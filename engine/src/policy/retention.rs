//! Decides which segments retention deletes, as Kafka does: oldest first, by log start offset, then
//! by size, then by age. `log::retention` deletes them.
//!
//! Unlike in Kafka, a segment's arrival protects it under the built-in retention, and after a jump
//! of the clock. The arrival is the mtime of its file.

use crate::types::WallMs;

/// The most that a valid timestamp may be ahead of the clock, as in Kafka's default. Beyond it,
/// retention uses the file's mtime.
pub const FUTURE_MS: i64 = 3_600_000;

/// A segment as retention sees it, including staged appends.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct RetentionCandidate {
    /// The next segment's base offset, or the log end offset for the last segment.
    pub end: i64,
    pub size: u64,
    /// The greatest timestamp in the segment, or -1 if there is none.
    pub newest: WallMs,
    /// The file's mtime. Only known after [`RetentionDecision::AskAge`].
    pub modified: Option<WallMs>,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct RetentionLimits {
    /// True if `cleanup.policy` contains `delete`.
    pub deletes: bool,
    /// `retention.ms`; negative means unlimited.
    pub retention_ms: i64,
    /// `retention_ms` must also have passed since a segment's arrival.
    pub counts_from_arrival: bool,
    /// `retention.bytes`; negative means unlimited.
    pub retention_bytes: i64,
}

/// The log's offsets, and the current time.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct LogState {
    pub start: i64,
    pub high_watermark: i64,
    pub now: WallMs,
    /// `now` without the clock's recent jumps. A timestamp alone expires by this.
    pub trusted: WallMs,
    /// `now` without the jumps of the last `retention_ms`. A segment expires by this if its arrival
    /// does too.
    pub trusted_since_arrival: WallMs,
}

/// The number of leading segments to delete, by the rule that selected them.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct ExpiredSegments {
    pub by_start: usize,
    pub by_size: usize,
    pub by_age: usize,
}

impl ExpiredSegments {
    pub fn count(&self) -> usize {
        self.by_start + self.by_size + self.by_age
    }
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum RetentionDecision {
    Doomed(ExpiredSegments),
    /// The decision needs the mtime of the segment at this index.
    AskAge(usize),
}

/// True if a timestamp is too far ahead of the clock to be valid.
pub fn is_future(timestamp: WallMs, now: WallMs) -> bool {
    timestamp > now.saturating_add(FUTURE_MS)
}

/// Applies retention to `count` segments, oldest first. Even a non-empty active segment can expire;
/// the caller must then roll first.
pub fn judge(
    count: usize,
    candidate: impl Fn(usize) -> RetentionCandidate,
    limits: &RetentionLimits,
    log: &LogState,
) -> RetentionDecision {
    let is_deletable = |at: usize| {
        let one = candidate(at);
        one.end <= log.high_watermark && (at + 1 < count || one.size > 0)
    };
    let mut at = 0;
    while at + 1 < count && candidate(at).end <= log.start && is_deletable(at) {
        at += 1;
    }
    let mut expired = ExpiredSegments { by_start: at, ..ExpiredSegments::default() };
    if let Ok(bound) = u64::try_from(limits.retention_bytes)
        && limits.deletes
    {
        let total: u64 = (at..count).map(|at| candidate(at).size).sum();
        let mut excess = total.checked_sub(bound);
        while at < count && is_deletable(at) {
            excess = excess.and_then(|excess| excess.checked_sub(candidate(at).size));
            if excess.is_none() {
                break;
            }
            at += 1;
        }
        expired.by_size = at - expired.by_start;
    }
    if limits.deletes && limits.retention_ms >= 0 {
        let is_over = |time: WallMs, now: WallMs| now.saturating_sub(time) > limits.retention_ms;
        for next in (at..count).take_while(|next| is_deletable(*next)) {
            let RetentionCandidate { newest, modified, .. } = candidate(next);
            let is_time = newest >= 0 && !is_future(newest, log.now);
            if is_time && !is_over(newest, log.trusted_since_arrival) {
                break;
            }
            let is_time_enough = is_time && !limits.counts_from_arrival && next == at;
            if !(is_time_enough && is_over(newest, log.trusted)) {
                match modified {
                    None => return RetentionDecision::AskAge(next),
                    // A wrong clock has stamped it. It has arrived before the next, and goes with
                    // it.
                    Some(modified) if is_future(modified, log.now) => continue,
                    Some(modified) if is_over(modified, log.trusted_since_arrival) => {}
                    Some(_) => break,
                }
            }
            at = next + 1;
        }
        expired.by_age = at - expired.by_start - expired.by_size;
    }
    RetentionDecision::Doomed(expired)
}

#[cfg(test)]
mod tests {
    use super::*;

    const FOR_EVER: RetentionLimits = RetentionLimits {
        deletes: true,
        retention_ms: -1,
        counts_from_arrival: false,
        retention_bytes: -1,
    };
    const NOW: LogState = LogState {
        start: 0,
        high_watermark: 100,
        now: 10_000_000,
        trusted: 10_000_000,
        trusted_since_arrival: 10_000_000,
    };

    /// Segments of ten offsets each.
    fn log(sizes_and_times: &[(u64, i64)]) -> Vec<RetentionCandidate> {
        let one = |(at, (size, newest)): (usize, &(u64, i64))| RetentionCandidate {
            end: (at as i64 + 1) * 10,
            size: *size,
            newest: *newest,
            modified: None,
        };
        sizes_and_times.iter().enumerate().map(one).collect()
    }

    fn expired(
        log: &[RetentionCandidate],
        limits: RetentionLimits,
        state: LogState,
    ) -> ExpiredSegments {
        match judge(log.len(), |at| log[at], &limits, &state) {
            RetentionDecision::Doomed(expired) => expired,
            RetentionDecision::AskAge(at) => panic!("the age of {at} was asked for"),
        }
    }

    #[test]
    fn size_never_goes_below_its_bound() {
        let segments = log(&[(100, 0), (100, 0), (100, 0), (50, 0)]);
        let at = |bytes| {
            let limits = RetentionLimits { retention_bytes: bytes, ..FOR_EVER };
            expired(&segments, limits, NOW).by_size
        };
        assert_eq!(
            [351, 350, 251, 250, 249, 151, 150, 50, 49].map(at),
            [0, 0, 0, 1, 1, 1, 2, 3, 3]
        );
        assert_eq!(at(0), 4, "the active one too");
        let compacted =
            RetentionLimits { deletes: false, retention_bytes: 0, retention_ms: 0, ..FOR_EVER };
        assert_eq!(expired(&segments, compacted, NOW).count(), 0);
    }

    #[test]
    fn age_is_strict_and_stops_at_the_first_that_stays() {
        let limits = RetentionLimits { retention_ms: 1000, ..FOR_EVER };
        let old = NOW.now - 1001;
        let of = |times: [i64; 3]| expired(&log(&times.map(|time| (1, time))), limits, NOW).by_age;
        assert_eq!(of([old, old, old]), 3);
        assert_eq!(of([old, old + 1, old]), 1);
        assert_eq!(of([NOW.now + FUTURE_MS, old, old]), 0, "a lead that is allowed is a time");
    }

    #[test]
    fn no_time_and_a_future_one_ask_for_the_files_age() {
        let limits = RetentionLimits { retention_ms: 1000, ..FOR_EVER };
        for newest in [-1, NOW.now + FUTURE_MS + 1, i64::MAX] {
            let mut segments = log(&[(1, newest), (1, NOW.now)]);
            let verdict = judge(2, |at| segments[at], &limits, &NOW);
            assert_eq!(verdict, RetentionDecision::AskAge(0), "{newest}");
            segments[0].modified = Some(NOW.now - 1001);
            assert_eq!(expired(&segments, limits, NOW).by_age, 1, "{newest}");
            segments[0].modified = Some(NOW.now - 1000);
            assert_eq!(expired(&segments, limits, NOW).by_age, 0, "{newest}");
        }
    }

    #[test]
    fn a_segment_with_an_arrival_in_the_future_goes_with_the_next_that_arrived_long_ago() {
        let limits = RetentionLimits { retention_ms: 1000, ..FOR_EVER };
        let (future, old) = (NOW.now + FUTURE_MS + 1, NOW.now - 1001);
        for (arrival, count) in [(old, 2), (old + 1, 0), (future, 0)] {
            let mut segments = log(&[(1, future), (1, old)]);
            (segments[0].modified, segments[1].modified) = (Some(future), Some(arrival));
            assert_eq!(expired(&segments, limits, NOW).by_age, count, "{arrival}");
        }
    }

    #[test]
    fn closed_segments_below_the_log_start_are_always_deleted() {
        let limits = RetentionLimits { deletes: false, ..FOR_EVER };
        let segments = log(&[(1, 0), (1, 0), (1, 0)]);
        let at = |start| expired(&segments, limits, LogState { start, ..NOW }).by_start;
        assert_eq!([9, 10, 20, 29, 30, 99].map(at), [0, 1, 2, 2, 2, 2]);
    }

    #[test]
    fn segments_past_the_high_watermark_and_an_empty_active_one_stay() {
        let limits = RetentionLimits { retention_ms: 0, retention_bytes: 0, ..FOR_EVER };
        let segments = log(&[(1, 0), (1, 0), (1, 0)]);
        let at = |high_watermark| {
            expired(&segments, limits, LogState { start: 99, high_watermark, ..NOW }).count()
        };
        assert_eq!([9, 10, 29, 30].map(at), [0, 1, 2, 3]);
        assert_eq!(expired(&log(&[(1, 0), (0, -1)]), limits, NOW).count(), 1);
        assert_eq!(expired(&log(&[(0, -1)]), limits, NOW).count(), 0);
    }
}
