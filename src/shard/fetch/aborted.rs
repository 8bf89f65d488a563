//! The search for aborted transactions, which readers of committed records ask for.

use super::Came;
use super::locate::{advance, carry_out};
use crate::errors::ErrorCode;
use crate::format::txn_index::AbortedTxn;
use crate::io::{Errno, FileId, Io};
use crate::log::{AbortedList, AbortedLookup, LostIndex, Partition};
use crate::protocol::aborted::{AbortedRequest, AbortedResponse, AbortedTransaction};
use crate::protocol::api::Api;
use crate::protocol::error::Detail;
use crate::shard::connections::connection::ConnId;
use crate::shard::context::ShardRefs;
use crate::shard::response::{Answer, Refused};
use crate::types::{Handle, Offset};

#[derive(Debug)]
pub struct AbortedSearch {
    pub conn: ConnId,
    pub sequence: u32,
    pub correlation: u32,
    pub handle: Handle,
    lookup: AbortedLookup,
}

impl AbortedSearch {
    pub fn new(
        conn: ConnId,
        sequence: u32,
        correlation: u32,
        request: &AbortedRequest,
    ) -> AbortedSearch {
        let lookup = AbortedLookup::new(request.from);
        AbortedSearch { conn, sequence, correlation, handle: request.handle, lookup }
    }

    /// A file that the lookup asked for was opened, or not.
    pub fn opened(&mut self, partition: &mut Partition, result: Result<FileId, Errno>) {
        self.lookup.opened(partition, result);
    }

    pub fn step<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        id: u32,
        came: Option<Came>,
    ) -> Option<Answer> {
        let (cx, lookup) = (&mut refs.cx, &mut self.lookup);
        let step = refs.partitions.with(self.handle, |open| advance(cx, lookup, open.log(), came));
        let failed = |why| (ErrorCode::KafkaStorageError, why, Detail::None);
        let refused = match step {
            None => refs.partitions.not_open_error(self.handle, cx.catalogue, cx.config.id),
            Some(Err(why)) => failed(why),
            Some(Ok(step)) => match carry_out(cx, id, step)? {
                Ok(Ok(list)) => return Some(self.found(&list)),
                Ok(Err(lost)) => failed(why_lost(&lost)),
                Err(why) => failed(why),
            },
        };
        Some(self.refused(&refused))
    }

    fn found(&self, list: &AbortedList) -> Answer {
        let transaction = |found: &AbortedTxn| {
            let (first, last) = (Offset::new(found.first_offset)?, Offset::new(found.last_offset)?);
            Some(AbortedTransaction { producer_id: found.producer_id, first, last })
        };
        let response = AbortedResponse {
            next: list.next,
            known_to: list.known_to,
            transactions: list.transactions.iter().filter_map(transaction).collect(),
        };
        Answer::of(Api::Aborted, self.correlation, &response)
    }

    fn refused(&self, refused: &Refused) -> Answer {
        Answer::refusal(Api::Aborted.to_wire(), self.correlation, refused)
    }
}

pub(super) fn why_lost(lost: &LostIndex) -> String {
    let dir = lost.path.parent().unwrap_or(&lost.path).display();
    let why = format!(
        "{}: this list of aborted transactions is missing or damaged; to make it anew, stop the \
         server and run `ringlog index-rebuild --all {dir}`",
        lost.path.display()
    );
    tracing::error!("{why}");
    why
}
