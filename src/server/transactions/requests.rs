//! The producers' requests: translates each into a change of the [`Ledger`], and the result into
//! the response of its version.

use ringlog_kafka::messages::*;
use ringlog_kafka::stored::{OFFSETS_TOPIC, is_internal_topic};
use ringlog_kafka::{Code, Response};

use super::ledger::{Addition, ENDING, Ledger, OUTDATED};
use super::markers::find_partition;
use super::transaction::ProducerEpoch;
use crate::access::{Operation, Resource};
use crate::messages::internal::PartitionGrant;
use crate::metadata::catalogue::Catalogue;
use crate::metadata::rights::Rights;
use crate::shard::guard::kafka::txn_commit_refused;
use crate::types::ShardId;

/// A grant that may be sent once its partition of `__transaction_state` is durable.
pub(super) struct DueGrant {
    pub state_partition: usize,
    pub shard: ShardId,
    pub grant: PartitionGrant,
}

/// The partitions of `__transaction_state` that a response depends on.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum Dependency {
    None,
    One(usize),
    All,
}

pub(super) enum Served {
    Response(Response),
    /// The request is to be served again when a transaction has ended.
    Ending,
    /// The request is to be served again after the round's sync.
    NotDurable,
    /// The group coordinator may serve this TxnOffsetCommit.
    Verified,
}

/// One request in progress.
pub(super) struct ProducerRequest<'a> {
    pub ledger: &'a mut Ledger,
    pub catalogue: &'a Catalogue,
    pub rights: &'a Rights,
    pub version: i16,
    /// False once the request has waited for too long, and is to get an error instead.
    pub may_wait: bool,
    pub grants: &'a mut Vec<DueGrant>,
    pub dependency: Dependency,
    /// The response must wait until the bucket has the id's state.
    pub awaits_copy: bool,
}

impl ProducerRequest<'_> {
    fn depend_on(&mut self, id: &str) {
        let Ok(partition) = self.ledger.locate(id) else { return };
        let own = Dependency::One(partition);
        let is_first = self.dependency == Dependency::None || self.dependency == own;
        self.dependency = if is_first { own } else { Dependency::All };
    }

    /// Call this after the change. A finished id no longer tells which topics it has concerned.
    fn note_topics(&mut self, id: &str) {
        self.awaits_copy |= match self.ledger.table().get(id).filter(|it| !it.is_finished()) {
            Some(open) => {
                open.has_remote_offsets
                    || open.remote_acks(self.catalogue).any(|is_remote| is_remote)
            }
            None => self.catalogue.topics().iter().any(|topic| topic.has_remote_acks()),
        };
    }

    /// Versions before `fenced_from` have another code for a fenced producer.
    fn code<T>(&self, result: Result<T, Code>, fenced_from: i16) -> Code {
        match Code::of(result) {
            Code::PRODUCER_FENCED if self.version < fenced_from => Code::INVALID_PRODUCER_EPOCH,
            code => code,
        }
    }

    fn respond(&self, code: Code, response: impl Into<Response>) -> Served {
        if code == ENDING && self.may_wait {
            Served::Ending
        } else {
            Served::Response(response.into())
        }
    }

    pub fn init(&mut self, request: &InitProducerIdRequest) -> Served {
        let id = request.transactional_id.as_deref().unwrap_or_default();
        let timeout_ms = request.transaction_timeout_ms;
        let result = match (request.producer_id, request.producer_epoch) {
            (-1, -1) => self.ledger.init(id, timeout_ms, None),
            (producer_id @ 0.., epoch @ 0..) => {
                self.ledger.init(id, timeout_ms, Some(ProducerEpoch { id: producer_id, epoch }))
            }
            _ => Err(Code::INVALID_REQUEST),
        };
        self.depend_on(id);
        self.note_topics(id);
        let (producer_id, producer_epoch) = result.map_or((-1, -1), |new| (new.id, new.epoch));
        let error_code = self.code(result, 4);
        let response =
            InitProducerIdResponse { throttle_time_ms: 0, error_code, producer_id, producer_epoch };
        self.respond(error_code, response)
    }

    pub fn end(&mut self, request: &EndTxnRequest) -> Served {
        let id = &request.transactional_id;
        let producer = ProducerEpoch { id: request.producer_id, epoch: request.producer_epoch };
        self.ledger.abort_if_released(id, self.catalogue);
        let result = self.ledger.end(id, producer, request.committed, self.version >= 5);
        self.depend_on(id);
        self.note_topics(id);
        let (producer_id, producer_epoch) = result.map_or((-1, -1), |next| (next.id, next.epoch));
        let error_code = self.code(result, 2);
        let response =
            EndTxnResponse { throttle_time_ms: 0, error_code, producer_id, producer_epoch };
        self.respond(error_code, response)
    }

    /// `partition` is the group's partition of `__consumer_offsets`.
    pub fn add_offsets(
        &mut self,
        request: &AddOffsetsToTxnRequest,
        partition: Result<usize, Code>,
    ) -> Served {
        let id = &request.transactional_id;
        let producer = ProducerEpoch { id: request.producer_id, epoch: request.producer_epoch };
        let added = partition.and_then(|index| {
            let partitions = [(OFFSETS_TOPIC, index as i32)];
            self.ledger.add(id, producer, &partitions, Addition::Explicit, self.catalogue).map(drop)
        });
        self.depend_on(id);
        self.note_topics(id);
        // After an error here, librdkafka aborts without EndTxn, and begins again with its old id.
        // So the error is left to its TxnOffsetCommit and its abort. It sends version 0.
        let is_deferred = added == Err(OUTDATED) && self.version == 0;
        if is_deferred {
            self.ledger.refuse_abort(id);
        }
        let error_code = if is_deferred { Code::NONE } else { self.code(added, 2) };
        self.respond(error_code, AddOffsetsToTxnResponse { throttle_time_ms: 0, error_code })
    }

    /// Verifies a TxnOffsetCommit like a batch: its records follow the durable Ongoing record.
    pub fn commit_offsets(
        &mut self,
        request: &TxnOffsetCommitRequest,
        partition: Result<usize, Code>,
    ) -> Served {
        let id = &request.transactional_id;
        let producer = ProducerEpoch { id: request.producer_id, epoch: request.producer_epoch };
        let addition = if self.version >= 5 { Addition::Implicit } else { Addition::VerifyOnly };
        let is_added = partition.and_then(|index| {
            let partitions = [(OFFSETS_TOPIC, index as i32)];
            let transaction =
                self.ledger.add(id, producer, &partitions, addition, self.catalogue)?;
            Ok(transaction.contains(OFFSETS_TOPIC, index as i32))
        });
        self.depend_on(id);
        self.note_topics(id);
        let mut topics = request.topics.iter().filter_map(|it| self.catalogue.topic(&it.name));
        if is_added.is_ok() && topics.any(|topic| topic.has_remote_acks()) {
            self.ledger.note_remote_offsets(id);
        }
        let code = match is_added {
            Ok(true) if self.ledger.is_growing(id) => return Served::NotDurable,
            Ok(true) => return Served::Verified,
            Ok(false) | Err(OUTDATED) if self.version >= 4 => Code::TRANSACTION_ABORTABLE,
            Ok(false) => Code::INVALID_TXN_STATE,
            Err(ENDING) if self.may_wait => return Served::Ending,
            // These are the codes that clients expect of this request.
            Err(OUTDATED) => Code::ILLEGAL_GENERATION,
            Err(ENDING) => Code::COORDINATOR_LOAD_IN_PROGRESS,
            Err(Code::PRODUCER_FENCED) => Code::INVALID_PRODUCER_EPOCH,
            Err(code) => code,
        };
        Served::Response(txn_commit_refused(request, code).into())
    }

    /// From version 4 on, this is a shard's or a broker's verification of batches.
    pub fn add_partitions(&mut self, request: &AddPartitionsToTxnRequest) -> Served {
        let mut response = AddPartitionsToTxnResponse::default();
        if self.version < 4 {
            let (id, epoch) =
                (request.v3_and_below_producer_id, request.v3_and_below_producer_epoch);
            response.results_by_topic_v3_and_below = self.add(
                Ok(&request.v3_and_below_transactional_id),
                ProducerEpoch { id, epoch },
                &request.v3_and_below_topics,
                Addition::Explicit,
            );
        }
        for one in &request.transactions {
            let producer = ProducerEpoch { id: one.producer_id, epoch: one.producer_epoch };
            let addition = if one.verify_only { Addition::VerifyOnly } else { Addition::Implicit };
            let transactional_id = one.transactional_id.clone();
            let id = match transactional_id.as_str() {
                "" => self.id_of(producer.id),
                id => Ok(id.to_owned()),
            };
            let topic_results =
                self.add(id.as_deref().map_err(|code| *code), producer, &one.topics, addition);
            let result = AddPartitionsToTxnResult { transactional_id, topic_results };
            response.results_by_transaction.push(result);
        }
        let topics = response.results_by_transaction.iter().flat_map(|one| &one.topic_results);
        let topics = topics.chain(&response.results_by_topic_v3_and_below);
        let mut results = topics.flat_map(|topic| &topic.results_by_partition);
        let is_ending = results.any(|one| one.partition_error_code == ENDING);
        self.respond(if is_ending { ENDING } else { Code::NONE }, response)
    }

    /// Finds the transactional id of a native batch, which has only a producer id.
    fn id_of(&self, producer_id: i64) -> Result<String, Code> {
        let Some(id) = self.ledger.table().id_of(producer_id) else {
            if self.ledger.placement().is_reloading() {
                return Err(Code::COORDINATOR_NOT_AVAILABLE);
            }
            return Err(Code::INVALID_PRODUCER_ID_MAPPING);
        };
        self.rights.check(Operation::Write, Resource::TransactionalId(id))?;
        Ok(id.to_string())
    }

    /// Adds or verifies one transaction's partitions, and queues their grants.
    fn add(
        &mut self,
        id: Result<&str, Code>,
        producer: ProducerEpoch,
        topics: &[AddPartitionsToTxnTopic],
        addition: Addition,
    ) -> Vec<AddPartitionsToTxnTopicResult> {
        let catalogue = self.catalogue;
        let find = |topic: &str, index| {
            if is_internal_topic(topic) {
                return Err(Code::INVALID_TOPIC_EXCEPTION);
            }
            find_partition(catalogue, topic, index).ok_or(Code::UNKNOWN_TOPIC_OR_PARTITION)
        };
        let named = topics.iter().flat_map(|topic| {
            topic.partitions.iter().map(move |index| (topic.name.as_str(), *index))
        });
        let found: Vec<_> = named.clone().filter(|(topic, at)| find(topic, *at).is_ok()).collect();
        id.into_iter().for_each(|id| self.depend_on(id));
        // A producer's own request adds all of its partitions or none.
        let added = if addition == Addition::Explicit && found.len() < named.count() {
            Err(Code::OPERATION_NOT_ATTEMPTED)
        } else {
            id.and_then(|id| self.ledger.add(id, producer, &found, addition, catalogue))
        };
        // The ack of the batch covers its verification, if that ack waits too.
        self.awaits_copy |= added.is_ok_and(|open| match addition {
            Addition::VerifyOnly => false,
            Addition::Implicit if open.is_all_remote(catalogue) => false,
            _ => open.remote_acks(catalogue).any(|is_remote| is_remote),
        });
        let added = added.map_err(|code| match code {
            Code::PRODUCER_FENCED if self.version < 2 => Code::INVALID_PRODUCER_EPOCH,
            code => code,
        });
        let mut grant = |topic: &str, index| {
            let (partition, transaction) = (find(topic, index)?, added?);
            if !transaction.contains(topic, index) {
                return Err(Code::TRANSACTION_ABORTABLE);
            }
            let (handle, shard) = (partition.handle, partition.shard);
            let grant = PartitionGrant { handle, producer_id: producer.id, epoch: producer.epoch };
            self.grants.push(DueGrant {
                state_partition: transaction.state_partition,
                shard,
                grant,
            });
            Ok(())
        };
        let results = |topic: &AddPartitionsToTxnTopic| {
            topic.results(|index| Code::of(grant(&topic.name, index)))
        };
        topics.iter().map(results).collect()
    }
}
