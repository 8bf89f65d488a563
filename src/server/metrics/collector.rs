//! Collects the figures of the shards, for clients that ask for statistics and for the metrics
//! page. A shard hands over its histograms and gets empty ones back, so that it never has to copy
//! them or wait.

use tokio::sync::oneshot;

use super::busiest::busiest;
use crate::errors::ErrorCode;
use crate::io::Io;
use crate::protocol::api::Message;
use crate::protocol::stats::{
    Counter, Histogram, PARTITIONS_MAX, StatsRequest, StatsResponse, flags,
};
use crate::server::control::requests::{Refused, body, invalid};
use crate::server::control::{Control, Phase, Requester, Waiting};
use crate::shard::catalogue::STATE_NAMES;
use crate::shard::histograms::{Counters, Stages};
use crate::shard::mailbox::{Figures, ToShard};

/// The figures of all shards, up to the last answer of each.
#[derive(Default)]
pub(crate) struct Counted {
    shards: Vec<(Stages, Counters)>,
    /// Empty histograms, which shards get in exchange for theirs.
    empty: Vec<Stages>,
}

impl Counted {
    fn add(&mut self, shard: usize, mut since: Stages, counters: Counters) {
        if self.shards.len() <= shard {
            self.shards.resize_with(shard + 1, Default::default);
        }
        let (stages, last) = &mut self.shards[shard];
        stages.merge(&since);
        *last = counters;
        if self.empty.len() < self.shards.len() {
            since.clear();
            self.empty.push(since);
        }
    }

    fn of<'a>(&'a self, shards: &'a [usize]) -> impl Iterator<Item = &'a (Stages, Counters)> {
        shards.iter().filter_map(|&shard| self.shards.get(shard))
    }

    fn counters(&self, shards: &[usize]) -> Vec<(&'static str, u64)> {
        let mut sum = Counters::default();
        self.of(shards).for_each(|(_, counters)| sum.add(counters));
        sum.named()
    }

    fn histograms(&self, shards: &[usize]) -> Vec<(&'static str, Vec<u8>)> {
        let mut sum = Stages::default();
        self.of(shards).for_each(|(stages, _)| sum.merge(stages));
        sum.export()
    }
}

enum By {
    Client(Requester, StatsRequest),
    Page(oneshot::Sender<Figures>),
}

/// A request for figures. It is answered when all its shards have sent theirs.
pub(crate) struct StatsAsked {
    by: By,
    shards: Vec<usize>,
    left: Vec<usize>,
}

impl<I: Io> Control<I> {
    pub(crate) fn stats_asked(
        &mut self,
        requester: Requester,
        bytes: &[u8],
    ) -> Result<Option<Vec<u8>>, Refused> {
        let request = StatsRequest::parse(bytes).map_err(invalid)?;
        let shards = match request.flags & flags::THIS_SHARD {
            0 => (0..self.shards.len()).collect(),
            _ => vec![usize::from(requester.shard.0)],
        };
        match request.flags & (flags::COUNTERS | flags::HISTOGRAMS) {
            // The shards publish the figures of partitions all the time, so none has to be asked.
            0 => self.stats(&request, &shards).map(Some),
            _ => {
                self.ask_shards(By::Client(requester, request), shards);
                Ok(None)
            }
        }
    }

    /// Asks for the figures for the metrics page. While the server starts or stops, the sender is
    /// dropped instead, and the page learns that there are none.
    pub(crate) fn figures_asked(&mut self, to: oneshot::Sender<Figures>) {
        if self.phase() == Phase::Serving {
            self.ask_shards(By::Page(to), (0..self.shards.len()).collect());
        }
    }

    fn ask_shards(&mut self, by: By, shards: Vec<usize>) {
        // Answers do not say which request they belong to. If two requests wait, each gets one
        // answer from every shard.
        for &shard in &shards {
            let empty = self.counted.empty.pop().unwrap_or_default();
            self.shards[shard].send(ToShard::Snapshot(empty));
        }
        self.waiting.push(Waiting::Stats(StatsAsked { by, left: shards.clone(), shards }));
    }

    /// A shard has sent its figures. If a request waited only for these, it is answered.
    pub(crate) fn counted(&mut self, shard: usize, since: Stages, counters: Counters) {
        self.counted.add(shard, since, counters);
        let at = self
            .waiting
            .iter()
            .position(|w| matches!(w, Waiting::Stats(asked) if asked.left.contains(&shard)));
        let Some(at) = at else { return };
        if let Waiting::Stats(asked) = &mut self.waiting[at] {
            asked.left.retain(|one| *one != shard);
            if !asked.left.is_empty() {
                return;
            }
        }
        let Waiting::Stats(StatsAsked { by, shards, .. }) = self.waiting.remove(at) else { return };
        match by {
            By::Client(requester, request) => match self.stats(&request, &shards) {
                Ok(body) => self.answer(requester, ErrorCode::None, body),
                Err((code, why)) => self.refuse(requester, code, why),
            },
            // The page may have given up, and then nobody needs the figures.
            By::Page(to) => drop(to.send(self.figures())),
        }
    }

    fn stats(&self, request: &StatsRequest, shards: &[usize]) -> Result<Vec<u8>, Refused> {
        let (mut named, mut exported) = (Vec::new(), Vec::new());
        if request.flags & flags::COUNTERS != 0 {
            named = self.counted.counters(shards);
        }
        if request.flags & flags::HISTOGRAMS != 0 {
            exported = self.counted.histograms(shards);
        }
        let partitions_max = request.partitions_max.map(|max| max.min(PARTITIONS_MAX));
        body(&StatsResponse {
            uptime_ms: self.started.elapsed().as_millis() as u64,
            shards: shards.len() as u16,
            counters: named.iter().map(|&(name, value)| Counter { name, value }).collect(),
            histograms: exported
                .iter()
                .map(|(name, data)| Histogram { name, unit: "us", data })
                .collect(),
            busiest: partitions_max
                .map(|max| busiest(&self.catalogue, usize::from(max), self.io.now())),
        })
    }

    fn figures(&self) -> Figures {
        let shards = self.counted.shards.iter();
        let mut states = [0; STATE_NAMES.len()];
        for partition in self.catalogue.topics().iter().flat_map(|topic| &topic.partitions) {
            states[partition.marks.now().state as usize] += 1;
        }
        let dirs = self.data_dirs.dirs().iter();
        Figures {
            states,
            dirs: dirs.map(|dir| (dir.path.clone(), dir.failure().is_none())).collect(),
            uptime: self.started.elapsed(),
            partitions: self.catalogue.topics().iter().map(|topic| topic.partitions.len()).sum(),
            shards: shards.map(|(stages, counters)| (*counters, stages.buckets())).collect(),
        }
    }
}
