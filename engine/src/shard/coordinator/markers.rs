//! Applies the coordinator's grants, and appends its markers. The markers of one mail are staged in
//! one iteration, so they share a write of the journal.

use std::collections::HashMap;

use crate::format::batch::TimestampType::{CreateTime, LogAppendTime};
use crate::io::Io;
use crate::log::{LogAck, Marker, Waiter};
use crate::messages::internal::{
    InternalError, InternalReply, PartitionGrant, PartitionMarker, ReplySender,
};
use crate::request_error::RequestError;
use crate::shard::event_loop::ids::marker_waiter;
use crate::shard::refs::ShardRefs;
use crate::shard::response::refusals;
use crate::shard::response::refusals::code_of_failure;
use crate::types::Offset;

/// A partition that is not open needs no grant: it takes no batch.
pub(in crate::shard) fn grant<I: Io>(refs: &mut ShardRefs<'_, I>, grants: &[PartitionGrant]) {
    for &PartitionGrant { handle, producer_id, epoch } in grants {
        refs.partitions.with(handle, |open| open.log_mut().grant(producer_id, epoch));
    }
}

/// The markers that are not durable yet. The coordinator has at most one in flight for each
/// partition of each transaction, which bounds them.
#[derive(Default)]
pub(in crate::shard) struct PendingMarkers {
    /// By the number of their first marker.
    mails: HashMap<u64, MarkerMail>,
    /// The mail of each staged marker, and its position there.
    staged: HashMap<Waiter, (u64, usize)>,
    next_number: u64,
}

struct MarkerMail {
    results: Vec<Result<Offset, InternalError>>,
    unacked: usize,
    reply: ReplySender,
}

impl PendingMarkers {
    /// Stages markers. Returns true if the reply was sent already, because none was staged.
    pub fn append_markers<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        markers: &[PartitionMarker],
        reply: ReplySender,
    ) -> bool {
        let number = self.next_number;
        let mut mail = MarkerMail { results: Vec::with_capacity(markers.len()), unacked: 0, reply };
        for (at, marker) in markers.iter().enumerate() {
            let waiter = marker_waiter(self.next_number);
            self.next_number += 1;
            let result = stage_marker(refs, *marker, waiter);
            if matches!(result, Ok((true, _))) {
                self.staged.insert(waiter, (number, at));
                mail.unacked += 1;
            }
            mail.results.push(result.map(|(_, end)| end).map_err(InternalError::from));
        }
        if mail.unacked == 0 {
            mail.reply.send(Ok(InternalReply::Markers(mail.results)));
            return true;
        }
        self.mails.insert(number, mail);
        false
    }

    /// Takes an ack, which need not be a marker's. Returns true if it has completed a reply.
    pub fn acked(&mut self, ack: &LogAck) -> bool {
        let Some((number, at)) = self.staged.remove(&ack.waiter) else { return false };
        let mail = self.mails.get_mut(&number).expect("a mail waits for its markers");
        if let Err(error) = ack.result {
            let (code, why) = (code_of_failure(error), error.to_string());
            mail.results[at] = Err(InternalError { code, why });
        }
        mail.unacked -= 1;
        if mail.unacked > 0 {
            return false;
        }
        let MarkerMail { results, reply, .. } = self.mails.remove(&number).expect("it was found");
        reply.send(Ok(InternalReply::Markers(results)));
        true
    }
}

/// Returns true if the marker is staged, and false if the transaction has ended without it, with an
/// offset after that end.
fn stage_marker<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    PartitionMarker { handle, producer_id, epoch, commit }: PartitionMarker,
    waiter: Waiter,
) -> Result<(bool, Offset), RequestError> {
    let (marker, events) = (Marker { producer_id, epoch, commit }, &refs.cx.events);
    let (now, wall) = (events.now(), events.wall());
    let has_been_full = refs.partitions.skips_needless_markers();
    let skipped = refs.partitions.with(handle, |open| {
        // An earlier process may have forgotten the producer too. But damage may only hide it.
        let is_forgotten = has_been_full || producer_id < open.first_new_producer();
        let log = open.log_mut();
        (is_forgotten && log.damage().0 == 0 && log.skip_marker(marker)).then(|| log.durable_end())
    });
    if let Some(Some(end)) = skipped {
        return Ok((false, end));
    }
    let staged = refs.partitions.with(handle, |open| {
        let timestamp_type =
            if open.settings().log_append_time { LogAppendTime } else { CreateTime };
        let log = open.log_mut();
        log.append_marker(marker, timestamp_type, waiter, now, wall).map(|_| log.staged_end())
    });
    match staged {
        Some(staged) => staged.map(|end| (true, end)).map_err(|refusal| refusals::error(&refusal)),
        None => Err(refs.partitions.not_open_error(&refs.cx, handle)),
    }
}
