//! A long run's plan: its load, the retention that bounds its space, and both in words.

use ringlog_engine::format::batch::HEADER_LEN;

use super::LongArgs;
use crate::commands::flags::CommonArgs;
use crate::commands::sizing::FULL_SPEED_MAX_S;
use crate::harness::scratch_dir::usable_space;
use crate::harness::workload::{ConnectionArgs, MixedLoad, ProduceWorkload};
use crate::load::batches::RECORD_OVERHEAD;
use crate::machine::placement::default_shards;
use crate::machine::topology::Topology;
use crate::server::target::flag_value;
use crate::text::{counted, duration, rounded, size};

/// The share of the space that retention keeps. The rest is for the journal, for each partition's
/// active and preallocated segments, and for what arrives between two retention checks.
const RETAINED_SHARE: f64 = 0.6;
/// Kafka's least `segment.bytes`, and its default.
const SEGMENT_BYTES: (u64, u64) = (1 << 20, 1 << 30);
/// The journal of one shard in one directory, which small spaces must hold too.
const JOURNAL_BYTES: u64 = 256 << 20;

pub struct LongRun {
    pub name: String,
    /// Its `mixed` is set.
    pub workload: ProduceWorkload,
    pub seconds: f64,
    pub rounds: u32,
    /// The bytes that topics and journals may take; 0 if the benchmark does not bound them.
    pub space: u64,
    /// How the run differs from its workload file.
    pub changes: Vec<String>,
}

pub fn shards(common: &CommonArgs) -> u32 {
    let topology = || Topology::read(&crate::sys::allowed_cpus().unwrap_or_default(), &[]);
    common.threads.shards.unwrap_or_else(|| default_shards(&topology()) as u32)
}

impl LongRun {
    pub fn load(&self) -> &MixedLoad {
        self.workload.mixed.as_ref().expect("a long run has a mixed load")
    }

    /// Applies `--backlog` and `--pace`.
    pub fn set_backlog(&mut self, flags: &LongArgs) -> Result<(), String> {
        let load = self.workload.mixed.as_mut().expect("a long run has a mixed load");
        (load.backlog, load.pace) = (flags.backlog.unwrap_or(load.backlog), flags.pace);
        match (load.backlog, load.subscriptions, self.workload.load.rate) {
            (0, ..) if load.pace.is_some() => Err("--pace limits a replay: add --backlog".into()),
            (1.., 0, _) => Err("a backlog needs a subscription: add one, or --backlog 0".into()),
            (1.., _, None) => Err("a backlog needs a fixed rate: add --rate".into()),
            _ => Ok(()),
        }
    }

    /// The most bytes that a record takes in the log, with its share of a batch's header.
    fn record_bytes(&self) -> f64 {
        let load = &self.workload.load;
        let batch = load.at(load.rate.map(|rate| rate / self.load().topics as f64)).batch_records();
        load.records.mean_bytes() + RECORD_OVERHEAD as f64 + HEADER_LEN as f64 / batch
    }

    /// The bytes that a run at a fixed rate writes, apart from the time of a drain.
    pub fn planned_bytes(&self) -> Option<u64> {
        let bytes =
            self.workload.load.rate? * self.record_bytes() * (self.load().warm_up_s + self.seconds);
        Some(((bytes + self.backlog_per_log() as f64) * f64::from(self.rounds)) as u64)
    }

    fn backlog_per_log(&self) -> u64 {
        let records = self.load().backlog as f64 / self.workload.load.records.value_bytes();
        (records * self.record_bytes()) as u64 / self.load().subscriptions.max(1) as u64
    }

    /// Sets the topics' retention so that they and the journals fit into `asked` bytes. Otherwise
    /// the topics alone get `usual` bytes, within their part of the free space for so many `runs`.
    /// A run that fits anyway keeps the server's settings.
    pub fn bound_space(
        &mut self,
        asked: Option<u64>,
        usual: u64,
        common: &CommonArgs,
        runs: usize,
    ) -> Result<(), String> {
        let partitions = self.load().topics as u64 * u64::from(self.workload.load.partitions);
        let records = &self.workload.load.records;
        let batch =
            u64::from(records.batch) * (records.mean_bytes() as u64 + RECORD_OVERHEAD as u64);
        // Records of varying size can make a batch larger than their mean.
        let batch = batch
            + u64::from(records.sizes().high - records.sizes().low)
                * u64::from(records.batch.isqrt());
        let (segment_min, is_large) =
            (SEGMENT_BYTES.0.max(batch + 1024), batch + 1024 > SEGMENT_BYTES.0);
        let is_managed = self.workload.target.is_managed();
        let journals = u64::from(shards(common)) * common.dir.len().max(1) as u64;
        let journals =
            if is_managed && partitions > 1 { JOURNAL_BYTES * journals.min(partitions) } else { 0 };
        let ConnectionArgs { connections, window } = self.workload.load.shape;
        let in_flight = batch * u64::from(connections * window) * self.load().topics as u64;
        // Retention must keep what is unread, and a quarter more because partitions fill unevenly.
        let unread =
            if self.workload.load.rate.is_some() { self.backlog_per_log() } else { 2 * in_flight };
        let least = (partitions * segment_min * 3)
            .max((unread as f64 * 1.25 / RETAINED_SHARE) as u64)
            .saturating_add(journals);
        let free = if is_managed { usable_space(&common.dir) / runs as u64 } else { u64::MAX };
        let ample = least.saturating_add(4 * partitions * segment_min);
        let space = asked.unwrap_or(usual.saturating_add(journals).max(ample).min(free));
        if space > free {
            return Err(format!(
                "--space {}: only {} may be used on this disk",
                size(space),
                size(free)
            ));
        }
        // With too many partitions for any retention, the run lasts until the disk is nearly full.
        let is_unbounded =
            space == u64::MAX || asked.is_none() && space < least && self.load().backlog == 0;
        let fits = is_unbounded
            || self.planned_bytes().is_some_and(|it| it.saturating_add(journals) < space / 2);
        if space < least && !fits {
            return Err(format!(
                "this load needs {} of disk space, with headroom for retention, and the limit is \
                 {}: {}, or lower --backlog or the partitions",
                size(least),
                size(space),
                if least > free { "choose another --dir" } else { "raise --space" }
            ));
        }
        let each = space.saturating_sub(journals) / partitions;
        let retention = [
            ("retention.bytes", (each as f64 * RETAINED_SHARE) as u64),
            ("segment.bytes", (each / 10).min(SEGMENT_BYTES.1).max(segment_min)),
            ("file.delete.delay.ms", 0),
        ];
        let target = &mut self.workload.target;
        self.space = if fits || target.setting("retention.bytes").is_some() { 0 } else { space };
        let retention = retention.into_iter().filter(|_| !fits);
        for (name, value) in retention.chain(is_large.then_some(("max.message.bytes", segment_min)))
        {
            if target.setting(name).is_none() {
                target.topic_config.push(format!("{name}={value}"));
            }
        }
        if !fits && is_managed && flag_value(&target.flags, "--retention-check-interval").is_none()
        {
            target.flags +=
                &format!(" --retention-check-interval {}ms", (partitions / 10).max(100));
        }
        let kept = target.setting("retention.bytes").and_then(|bytes| bytes.parse::<u64>().ok());
        let retained = kept.map_or(u64::MAX, |bytes| bytes.saturating_mul(partitions));
        self.workload.mixed.iter_mut().for_each(|load| load.retained = retained);
        Ok(())
    }

    /// The topics, the consumers and the times in words, and how the run differs from its file.
    pub fn describe(&self) -> String {
        let load = self.load();
        let backlog = Some(load.backlog).filter(|bytes| *bytes > 0);
        let changes = Some(self.changes.join("; ")).filter(|text| !text.is_empty());
        let segment = self.workload.target.setting("segment.bytes").and_then(|it| it.parse().ok());
        let segment = segment.filter(|bytes| *bytes < SEGMENT_BYTES.1).map(|bytes| {
            format!(" Segments have {} in place of 1 GiB, so they roll more often.", size(bytes))
        });
        format!(
            "'{}': {} with {} of {}, for {}{}{}.{}{}",
            self.name,
            counted(load.topics, "topic"),
            counted(load.subscriptions, "subscription"),
            counted(load.consumers, "consumer"),
            duration(self.seconds),
            backlog.map_or(String::new(), |bytes| format!(" after a backlog of {}", size(bytes))),
            load.pace.map_or(String::new(), |it| format!(" at {} MB/s", rounded(it as f64 / 1e6))),
            segment.unwrap_or_default(),
            changes.map_or(String::new(), |text| format!(" Changed: {text}.")),
        )
    }

    /// The share of the run for which the default write limit lasts at any speed.
    pub fn full_speed_share(&self) -> f64 {
        (FULL_SPEED_MAX_S / (self.seconds * f64::from(self.rounds))).min(1.0)
    }

    /// Says what the run will write, and which limit may end it: `asked`, or else `usual` or more.
    pub fn forecast(&self, asked: Option<u64>, usual: u64) -> String {
        let (target, limit) = (&self.workload.target, asked.unwrap_or(usual));
        let stops = format!(
            "It stops if its writes, with write amplification, reach {} (--max-write)",
            size(limit)
        );
        let mut text = match self.planned_bytes() {
            Some(bytes) => {
                let advice = match bytes {
                    _ if bytes > limit => " That is not enough: raise it.",
                    _ if bytes > limit / 3 => " That may not be enough: raise it.",
                    _ => "",
                };
                format!("It will send {} of records. {stops}.{advice}", size(bytes))
            }
            None if asked.is_some() || !target.is_managed() => {
                let rate = rounded(limit as f64 / self.seconds / f64::from(self.rounds) / 1e6);
                format!("It will write as much as it can. {stops}, so early above {rate} MB/s.")
            }
            None => {
                let advice = " That may end a run of more than an hour early: raise it.";
                format!(
                    "It will write as much as it can, which wears the drive. It first measures the \
                     drive, and sets --max-write to match.{}",
                    if self.full_speed_share() < 1.0 { advice } else { "" }
                )
            }
        };
        if self.space > 0 {
            text += &format!(" Retention keeps the data within {} (--space)", size(self.space));
            text += if target.is_managed() {
                "."
            } else {
                ", if the server checks often: the default of 5 minutes may be too long."
            };
        }
        text
    }
}
