//! The model of which records a log must retain.
//!
//! An acked record must stay until the settings in force allow its removal: for compaction, at the
//! moment when the cleaner requests the segment swap; for retention, at any moment.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use ringlog_engine::policy::FlushPolicy;
use ringlog_wire::protocol::produce::ProduceResponse;
use ringlog_wire::types::AckLevel;

/// The values of all settings, as the server describes them.
pub type Settings = BTreeMap<String, String>;

#[derive(Copy, Clone, Debug)]
pub struct Record {
    /// A number that no other record has. It is stored in a header.
    pub id: u64,
    pub key: Option<u8>,
    /// `None` for a tombstone.
    pub value_len: Option<usize>,
    pub time_ms: i64,
}

/// The records that a consumer reads, by offset.
#[derive(Debug, Default)]
pub struct Contents {
    pub start: i64,
    pub end: i64,
    pub records: BTreeMap<i64, Record>,
}

struct Entry {
    record: Record,
    /// Compaction was allowed to remove it.
    is_removable: bool,
    /// The earliest delete horizon that a pass may have given it.
    horizon_ms: i64,
}

struct Append {
    records: Vec<Record>,
    is_promised_durable: bool,
}

/// An event that permits removals. It is applied once the offsets of all appends are known.
enum Permission {
    Exchange {
        offsets: Range<i64>,
        active_base: i64,
        round_began_ms: i64,
    },
    /// The end of a time in which retention ran. No record from `next_id` on existed yet.
    Retention {
        next_id: u64,
    },
}

#[derive(Default)]
pub struct Model {
    settings: Settings,
    /// All acked records, by offset.
    log: Vec<Entry>,
    /// Appends without a response, in order.
    in_flight: VecDeque<Append>,
    permissions: Vec<(Permission, Settings, i64)>,
    next_id: u64,
    durable_end: i64,
    /// The bounds on the log start offset.
    start_min: i64,
    start_max: i64,
    round_began_ms: i64,
    /// The greatest end offset of a segment that only the object store had.
    evicted_end: i64,
}

fn number(settings: &Settings, name: &str) -> i64 {
    settings[name].parse().unwrap()
}

fn cleans_by(settings: &Settings, policy: &str) -> bool {
    settings.get("cleanup.policy").is_some_and(|list| list.contains(policy))
}

impl Model {
    pub fn next_id(&mut self) -> u64 {
        self.next_id += 1;
        self.next_id - 1
    }

    pub fn end(&self) -> i64 {
        self.log.len() as i64
    }

    pub fn is_compacted(&self) -> bool {
        cleans_by(&self.settings, "compact")
    }

    fn permit(&mut self, permission: Permission, now_ms: i64) {
        self.permissions.push((permission, self.settings.clone(), now_ms));
    }

    pub fn set_settings(&mut self, settings: Settings, now_ms: i64) {
        self.permit(Permission::Retention { next_id: self.next_id }, now_ms);
        self.in_flight.iter_mut().for_each(|append| append.is_promised_durable = false);
        self.settings = settings;
    }

    pub fn begin_round(&mut self, now_ms: i64) {
        self.round_began_ms = now_ms;
    }

    /// Records the cleaner's request to swap the segments with these offsets.
    pub fn exchange_asked(&mut self, offsets: Range<i64>, active_base: i64, now_ms: i64) {
        let round_began_ms = self.round_began_ms;
        self.permit(Permission::Exchange { offsets, active_base, round_began_ms }, now_ms);
    }

    pub fn evicted(&mut self, end: Option<i64>) {
        self.evicted_end = self.evicted_end.max(end.unwrap_or(0));
    }

    pub fn deletion_asked(&mut self, before: i64) {
        self.start_max = self.start_max.max(before);
    }

    pub fn deletion_acked(&mut self, before: i64) {
        self.start_min = self.start_min.max(before);
    }

    pub fn sent(&mut self, records: Vec<Record>, level: AckLevel) {
        let policy: FlushPolicy = self.settings["flush.policy"].parse().unwrap();
        let is_promised_durable = level == AckLevel::Durable || policy.promises_durable();
        self.in_flight.push_back(Append { records, is_promised_durable });
    }

    pub fn has_appends_in_flight(&self) -> bool {
        !self.in_flight.is_empty()
    }

    /// Takes the response to the oldest append in flight; `None` if it was refused.
    pub fn answered(&mut self, response: Option<ProduceResponse>) {
        let append = self.in_flight.pop_front().expect("an append is in flight");
        let Some(response) = response else { return };
        assert_eq!(response.base.get(), self.end(), "offsets follow each other");
        self.push(append.records);
        if response.level_met == AckLevel::Durable {
            self.durable_end = self.end();
        } else {
            assert!(!append.is_promised_durable, "acked by an outdated flush policy");
        }
    }

    fn push(&mut self, records: Vec<Record>) {
        let entry = |record| Entry { record, is_removable: false, horizon_ms: i64::MAX };
        self.log.extend(records.into_iter().map(entry));
    }

    /// Adopts the recovered log end. Unacked appends may have survived, and a power cut may have
    /// lost a suffix of records that were not durable.
    pub fn recover(&mut self, found: &Contents, after_power_cut: bool) {
        let end_min = if after_power_cut { self.durable_end } else { self.end() };
        assert!(found.end >= end_min, "acked up to {end_min}, and the log ends at {}", found.end);
        for append in std::mem::take(&mut self.in_flight) {
            let first = found.records.get(&self.end());
            // Retention may have deleted it already, which `check` must find permitted. Its id is
            // gone then, so an append whose refusal was lost in the crash is adopted too.
            let is_deleted = self.end() < found.start;
            if is_deleted || first.is_some_and(|first| first.id == append.records[0].id) {
                self.push(append.records);
            }
        }
        assert!(found.end <= self.end(), "offsets from {} on have a gap: {found:?}", self.end());
        self.log.truncate(found.end as usize);
        // Recovery flushes all that it finds.
        self.durable_end = found.end;
    }

    /// Compares what a consumer has read with what must be there.
    pub fn check(&mut self, found: &Contents, now_ms: i64) {
        self.permit(Permission::Retention { next_id: self.next_id }, now_ms);
        for (permission, settings, now_ms) in std::mem::take(&mut self.permissions) {
            self.apply(permission, &settings, now_ms);
        }
        let (start, allowed) = (found.start, self.start_min..=self.start_max);
        assert!(allowed.contains(&start), "the log starts at {start}, not in {allowed:?}");
        assert!((self.durable_end..=self.end()).contains(&found.end), "ends at {}", found.end);
        let mut newest = BTreeMap::new();
        for (offset, entry) in (0..found.end).zip(&self.log).skip(start as usize) {
            let (sent, read) = (entry.record, found.records.get(&offset));
            match read {
                Some(read) => assert_eq!(
                    (read.id, read.key, read.value_len),
                    (sent.id, sent.key, sent.value_len),
                    "offset {offset}"
                ),
                None => assert!(entry.is_removable, "offset {offset} is lost: {sent:?}"),
            }
            newest.extend(sent.key.map(|key| (key, (offset, sent))));
        }
        // A consumer that keeps the last value of each key ends with the same state.
        for (key, (offset, sent)) in newest {
            let last = found.records.iter().rfind(|(_, read)| read.key == Some(key));
            let value = |record: &Record| record.value_len.map(|_| record.id);
            let read = last.and_then(|(_, read)| value(read));
            assert_eq!(read, value(&sent), "key {key}, last written at {offset}, read: {last:?}");
        }
    }

    fn apply(&mut self, permission: Permission, settings: &Settings, now_ms: i64) {
        let is = |name, value: &str| settings.get(name).is_some_and(|set| set == value);
        if is("remote.storage.enable", "false") && is("remote.log.delete.on.disable", "true") {
            self.start_max = self.start_max.max(self.evicted_end);
        }
        match permission {
            Permission::Exchange { offsets, active_base, round_began_ms }
                if cleans_by(settings, "compact") =>
            {
                let old_ms = now_ms - number(settings, "min.compaction.lag.ms");
                let horizon_ms = round_began_ms + number(settings, "delete.retention.ms");
                // A crash may have lost the end of a rolled segment that was not sealed yet.
                let closed_end = active_base.min(self.end());
                let closed = &mut self.log[..closed_end as usize];
                for offset in offsets.start as usize..offsets.end as usize {
                    let (entry, later) = closed[offset..].split_first_mut().unwrap();
                    let Record { key, value_len, .. } = entry.record;
                    let replaces =
                        |new: &Entry| new.record.key == key && new.record.time_ms <= old_ms;
                    entry.is_removable |= key.is_some()
                        && (later.iter().any(replaces)
                            || (value_len.is_none() && entry.horizon_ms <= now_ms));
                    entry.horizon_ms = entry.horizon_ms.min(horizon_ms);
                }
            }
            Permission::Retention { next_id } if cleans_by(settings, "delete") => {
                let (age_ms, bytes) =
                    (number(settings, "retention.ms"), number(settings, "retention.bytes"));
                let may_go = |entry: &&Entry| {
                    let is_old = entry.is_removable || entry.record.time_ms + age_ms <= now_ms;
                    entry.record.id < next_id && (bytes >= 0 || (age_ms >= 0 && is_old))
                };
                let rest = self.log.iter().skip(self.start_max as usize);
                self.start_max += rest.take_while(may_go).count() as i64;
            }
            Permission::Exchange { .. } | Permission::Retention { .. } => {}
        }
    }
}
