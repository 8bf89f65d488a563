//! The lookup of a `read_committed` fetch: the records, and the aborted transactions among them.
//!
//! The list of transactions is bounded. If there are more, the range ends where the list stops
//! being complete, and the reader gets the rest with its next fetch.

use super::aborted::{AbortedLookup, LostIndex};
use super::by_offset::{FileRange, Located, OffsetLookup};
use super::isolation::View;
use super::reader::LookupStep;
use crate::format::txn_index::AbortedTxn;
use crate::io::{Errno, FileId};
use crate::log::partition::Partition;
use crate::types::Offset;

#[derive(Debug)]
enum Stage {
    Records(OffsetLookup),
    Transactions(AbortedLookup),
    /// Finds the position up to which the list is complete. The next list starts at the offset.
    End(OffsetLookup, Offset),
}

#[derive(Debug)]
pub struct CommittedLookup {
    /// The arguments of [`OffsetLookup::new`].
    asked: (Offset, u32, bool),
    stage: Stage,
    /// The records, with the generation and first number of the segments when they were found.
    found: Option<(FileRange, (u32, u32))>,
    aborted: Vec<AbortedTxn>,
}

impl CommittedLookup {
    /// The arguments are those of [`OffsetLookup::new`].
    pub fn new(offset: Offset, bytes_max: u32, min_one: bool) -> CommittedLookup {
        let records = OffsetLookup::new(offset, bytes_max, min_one).with_view(View::Committed);
        let asked = (offset, bytes_max, min_one);
        CommittedLookup { asked, stage: Stage::Records(records), found: None, aborted: Vec::new() }
    }

    /// All aborted transactions with records in the range that was found, and perhaps later ones.
    pub fn aborted(&self) -> &[AbortedTxn] {
        &self.aborted
    }

    /// Passes in the result of the open that the last step requested.
    pub fn opened(&mut self, partition: &mut Partition, result: Result<FileId, Errno>) {
        match &mut self.stage {
            Stage::Records(lookup) | Stage::End(lookup, _) => lookup.opened(partition, result),
            Stage::Transactions(lookup) => lookup.opened(partition, result),
        }
    }

    /// Advances the lookup. `bytes` is the result of the read that the last step requested.
    pub fn step(
        &mut self,
        partition: &mut Partition,
        mut bytes: Option<&[u8]>,
    ) -> LookupStep<Result<Located, LostIndex>> {
        let segments = partition.log_ref().segments;
        let state = (segments.generation(), segments.first_number());
        // Compaction or retention may have removed the index that belongs to these records.
        if self.found.as_ref().is_some_and(|(_, then)| *then != state) {
            let (offset, bytes_max, min_one) = self.asked;
            (*self, bytes) = (CommittedLookup::new(offset, bytes_max, min_one), None);
        }
        loop {
            match self.next_stage(partition, bytes.take(), state) {
                Ok(Some(stage)) => self.stage = stage,
                Ok(None) => {
                    let (range, _) = self.found.take().expect("the records were found first");
                    return LookupStep::Ready(Ok(Located::Range(range)));
                }
                Err(step) => return step,
            }
        }
    }

    /// Returns `None` once the list covers the records. The error is the step for the caller.
    fn next_stage(
        &mut self,
        partition: &mut Partition,
        bytes: Option<&[u8]>,
        state: (u32, u32),
    ) -> Result<Option<Stage>, LookupStep<Result<Located, LostIndex>>> {
        let list_from = |offset| Some(Stage::Transactions(AbortedLookup::new(offset)));
        match &mut self.stage {
            Stage::Records(lookup) => match lookup.step(partition, bytes).ready()? {
                Located::Range(range) => {
                    self.found = Some((range, state));
                    Ok(list_from(self.asked.0))
                }
                other => Err(LookupStep::Ready(Ok(other))),
            },
            Stage::Transactions(lookup) => {
                let list = lookup.step(partition, bytes).ready()?;
                let mut list = list.map_err(|lost| LookupStep::Ready(Err(lost)))?;
                self.aborted.append(&mut list.transactions);
                let has_more = list.known_to < partition.last_stable();
                Ok(has_more
                    .then(|| Stage::End(OffsetLookup::new(list.known_to, 1, true), list.next)))
            }
            Stage::End(lookup, next) => {
                let (range, _) = self.found.as_mut().expect("the records were found first");
                match lookup.step(partition, bytes).ready()? {
                    Located::Range(end) if (end.segment, end.pos) > (range.segment, range.pos) => {
                        if end.segment == range.segment && end.pos < range.pos + range.len {
                            (range.len, range.at_end) = (end.pos - range.pos, false);
                        }
                        Ok(None)
                    }
                    _ => Ok(list_from(*next)),
                }
            }
        }
    }
}
