//! Decides an append's route: the writes and the sync that make it durable.
//!
//! [`route`] is the only place with these rules. The log asks it for each append, and the server
//! for its greeting. The log itself decides whether the journal is safe to use at all.

use super::flush::{FlushMethod, FlushPolicy};
use crate::types::Micros;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Route {
    /// A write to the segment, which is flushed when the policy says so. One `syncfs` may replace
    /// the flushes of many logs.
    InPlace,
    /// A write to the segment, and an `fdatasync` for this append alone.
    OwnFlush,
    /// A write to the segment with `RWF_DSYNC`.
    Dsync,
    /// A write to the segment, and then a journal commit.
    WriteThrough,
    /// A journal commit. The segment later gets many appends in one write.
    WriteBehind,
    /// The appends of all logs are gathered, written to their segments, and flushed together.
    Gathered,
}

impl Route {
    #[inline]
    pub fn is_journaled(self) -> bool {
        matches!(self, Route::WriteThrough | Route::WriteBehind)
    }

    /// Returns true if the append waits for a commit of its shard, in the journal or in place.
    #[inline]
    pub fn awaits_commit(self) -> bool {
        self.is_journaled() || self == Route::Gathered
    }

    /// Returns true if a `syncfs` may stand in for an `fdatasync` of the segment. The route `Dsync`
    /// needs one where `RWF_DSYNC` does not cover a file's growth.
    pub fn shares_flushes(self) -> bool {
        !matches!(self, Route::OwnFlush | Route::Dsync)
    }
}

/// The state of a log's shard, as of the log's last plan.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct ShardLoad {
    /// The drive has no time to write anything twice: see `policy::bandwidth`.
    pub is_bandwidth_limited: bool,
    /// No other log has had an append for a while.
    pub is_sole_writer: bool,
    pub lacks_descriptors: bool,
    /// The journal's commits follow each other without a pause.
    pub has_frequent_commits: bool,
    pub has_remote_acks: bool,
    /// Write-behind has not used up its part of the buffer pool.
    pub has_memory: bool,
    pub is_disk_filling: bool,
}

/// The state of a log that has a journal, and may safely use it.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct JournalLoad {
    pub shard: ShardLoad,
    /// The log's recent flushes were large, or the append would not fit a journal entry.
    pub is_large: bool,
}

#[inline(always)]
pub fn route(policy: FlushPolicy, method: FlushMethod, journal: Option<JournalLoad>) -> Route {
    if let (FlushPolicy::Group { .. }, Some(JournalLoad { shard, is_large })) = (policy, journal)
        // For these, an `fdatasync` is no slower than a commit, and writes the bytes only once.
        && (shard.is_bandwidth_limited || !(shard.is_sole_writer || is_large))
        // A log with journaled bytes cannot close its file.
        && !shard.lacks_descriptors
    {
        if shard.is_bandwidth_limited {
            return Route::Gathered;
        }
        // An upload takes unwritten bytes from memory, which spares it the opening of each file.
        let pays = shard.has_frequent_commits || shard.has_remote_acks;
        // A disk that fills up must refuse appends, and not strand acked ones in the journal.
        let defers = pays && shard.has_memory && !shard.is_disk_filling;
        return if defers { Route::WriteBehind } else { Route::WriteThrough };
    }
    match (policy, method) {
        (FlushPolicy::Dsync, _)
        | (FlushPolicy::Each | FlushPolicy::Group { linger: Micros(0) }, FlushMethod::Dsync) => {
            Route::Dsync
        }
        (FlushPolicy::Each, FlushMethod::Fdatasync) => Route::OwnFlush,
        // A linger exists to share a flush, and the other policies' acks do not wait for the disk.
        _ => Route::InPlace,
    }
}

#[cfg(test)]
mod tests {
    use super::Route::*;
    use super::*;

    fn busy() -> JournalLoad {
        let shard =
            ShardLoad { has_frequent_commits: true, has_memory: true, ..ShardLoad::default() };
        JournalLoad { shard, is_large: false }
    }

    #[test]
    fn each_policy_and_method_has_its_route() {
        // The columns are the methods fdatasync, dsync and journal.
        for (policy, routes) in [
            ("group", [InPlace, Dsync, WriteBehind]),
            ("group:50us", [InPlace, InPlace, WriteBehind]),
            ("each", [OwnFlush, Dsync, OwnFlush]),
            ("dsync", [Dsync; 3]),
            ("interval:10ms", [InPlace; 3]),
            ("bytes:1MiB", [InPlace; 3]),
            ("records:10", [InPlace; 3]),
            ("records:10,interval:10ms", [InPlace; 3]),
            ("os", [InPlace; 3]),
        ] {
            let of = |method, journal| route(policy.parse().unwrap(), method, journal);
            let (plain, dsync) = (FlushMethod::Fdatasync, FlushMethod::Dsync);
            let found = [of(plain, None), of(dsync, None), of(plain, Some(busy()))];
            assert_eq!(found, routes, "{policy}");
        }
    }

    #[test]
    fn the_load_chooses_among_the_routes_of_group_commit() {
        type Change = fn(&mut JournalLoad);
        // The columns are without and with `remote.acks`.
        let table: [(Change, [Route; 2]); 9] = [
            (|it| it.shard.is_bandwidth_limited = true, [Gathered; 2]),
            (|it| (it.shard.is_bandwidth_limited, it.is_large) = (true, true), [Gathered; 2]),
            (|_| (), [WriteBehind; 2]),
            (|it| it.is_large = true, [InPlace; 2]),
            (|it| it.shard.is_sole_writer = true, [InPlace; 2]),
            (|it| it.shard.lacks_descriptors = true, [InPlace; 2]),
            (|it| it.shard.has_frequent_commits = false, [WriteThrough, WriteBehind]),
            (|it| it.shard.has_memory = false, [WriteThrough; 2]),
            (|it| it.shard.is_disk_filling = true, [WriteThrough; 2]),
        ];
        for (change, routes) in table {
            let mut load = busy();
            change(&mut load);
            let found = [false, true].map(|has_remote_acks| {
                load.shard.has_remote_acks = has_remote_acks;
                route(FlushPolicy::default(), FlushMethod::Fdatasync, Some(load))
            });
            assert_eq!(found, routes, "{load:?}");
        }
    }
}
