//! The read-only requests: OffsetFetch, DescribeGroups, ConsumerGroupDescribe and ListGroups. A
//! response can be far larger than its request, so each part is charged to a budget before it is
//! built.

use std::collections::BTreeSet;
use std::rc::Rc;

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;

use super::budget::{ResponseBudget, TooLarge};
use super::consumer::describe;
use super::offsets::Offsets;
use super::placement::Placement;
use super::round::Round;
use super::table::{Group, GroupTable};
use crate::access::{Operation::Describe, Resource};
use crate::messages::groups_mailbox::allocated;
use crate::metadata::catalogue::Catalogue;
use crate::metadata::cluster::operations;
use crate::metadata::named::{NO_ID, Named, once_each};
use crate::metadata::rights::Rights;

/// The first OffsetFetch versions with multiple groups, and with topic ids.
const GROUPS_FROM_VERSION: i16 = 8;
const IDS_FROM_VERSION: i16 = 10;

pub(super) struct Query<'a> {
    pub table: &'a GroupTable,
    pub placement: &'a Placement,
    pub catalogue: &'a Catalogue,
    pub rights: &'a Rights,
    pub version: i16,
    pub budget: ResponseBudget,
}

impl<'a> Query<'a> {
    fn group(&self, name: &str) -> Result<Option<&'a Group>, Code> {
        self.rights.check(Describe, Resource::Group(name))?;
        self.placement.locate(name, self.table).map_err(|_| Code::COORDINATOR_NOT_AVAILABLE)?;
        Ok(self.table.get(name))
    }

    pub fn offsets(
        &mut self,
        request: OffsetFetchRequest,
        round: &mut Round<'_>,
    ) -> Result<OffsetFetchResponse, TooLarge> {
        // A takeover may still abort a transaction that only this server has committed.
        let awaits_copy = request.require_stable && self.names_remote_acks(&request);
        let (mut response, stable) = (OffsetFetchResponse::default(), request.require_stable);
        if self.version < GROUPS_FROM_VERSION {
            let (group_id, topics) = (request.group_id, request.topics);
            let asked = OffsetFetchRequestGroup { group_id, topics, ..Default::default() };
            let only = self.offsets_of(asked, stable)?;
            (response.topics, response.error_code) = (only.topics, only.error_code);
        }
        for asked in once_each(request.groups, |asked| asked.group_id.clone()) {
            response.groups.push(self.offsets_of(asked, stable)?);
        }
        if awaits_copy {
            round.await_copy();
        }
        Ok(response)
    }

    /// Tools name no topics, so they also work during an outage.
    fn names_remote_acks(&self, request: &OffsetFetchRequest) -> bool {
        let lists = request.groups.iter().map(|group| &group.topics).chain([&request.topics]);
        lists.flatten().flatten().any(|asked| {
            let Named(topic) = Named::find(self.catalogue, &asked.name, asked.topic_id);
            topic.is_ok_and(|it| it.has_remote_acks())
        })
    }

    /// A request without a list asks for all topics.
    fn offsets_of(
        &mut self,
        asked: OffsetFetchRequestGroup,
        require_stable: bool,
    ) -> Result<OffsetFetchResponseGroup, TooLarge> {
        let OffsetFetchRequestGroup { group_id, member_id, member_epoch, topics: asked } = asked;
        self.budget.charge(size_of::<OffsetFetchResponseGroup>() + allocated(group_id.len()))?;
        let (mut group, none) = (self.group(&group_id), Offsets::new(&Rc::from("")));
        if let Some(id) = member_id.filter(|id| !id.is_empty() && member_epoch >= 0)
            && let Some(consumers) = group.ok().flatten().and_then(|it| it.members.consumers())
        {
            group = consumers.may_fetch_offsets(&id, member_epoch).and(group);
        }
        let offsets = group.ok().flatten().map_or(&none, |group| &group.offsets);
        let mut topics = match asked {
            Some(asked) => offsets.fetch(
                asked,
                require_stable,
                self.catalogue,
                self.rights,
                &mut self.budget,
            )?,
            None => {
                let mut all =
                    offsets.fetch_all(require_stable, self.catalogue, &mut self.budget)?;
                all.retain(|topic| self.version < IDS_FROM_VERSION || topic.topic_id != NO_ID);
                all.retain(|topic| self.rights.allows(Describe, Resource::Topic(&topic.name)));
                all
            }
        };
        // The oldest version has only per-partition errors.
        if let Err(error_code) = group {
            let partitions = topics.iter_mut().flat_map(|topic| &mut topic.partitions);
            partitions.for_each(|partition| partition.error_code = error_code);
        }
        Ok(OffsetFetchResponseGroup { group_id, topics, error_code: Code::of(group) })
    }

    pub fn describe(
        &mut self,
        request: DescribeGroupsRequest,
    ) -> Result<DescribeGroupsResponse, TooLarge> {
        let mut groups = Vec::new();
        for name in once_each(request.groups, String::clone) {
            let group = self.group(&name);
            self.charge_description(&name, group.ok().flatten())?;
            groups.push(match group {
                Ok(Some(group)) => {
                    let allowed = self.rights.operations(Resource::Group(&name));
                    let allowed = operations(request.include_authorized_operations, allowed);
                    let described = group.members.describe(self.catalogue, self.rights);
                    DescribedGroup { authorized_operations: allowed, ..described }
                }
                // Before version 6, only the state "Dead" signals an unknown group.
                Ok(None) => DescribedGroup {
                    error_code: if self.version >= 6 {
                        Code::GROUP_ID_NOT_FOUND
                    } else {
                        Code::NONE
                    },
                    error_message: Some(format!("Group {name} not found.")),
                    group_id: name,
                    group_state: "Dead".into(),
                    ..Default::default()
                },
                Err(error_code) => {
                    DescribedGroup { error_code, group_id: name, ..Default::default() }
                }
            });
        }
        Ok(DescribeGroupsResponse { throttle_time_ms: 0, groups })
    }

    /// A classic group is not found, which makes clients fall back to DescribeGroups.
    pub fn describe_consumers(
        &mut self,
        request: ConsumerGroupDescribeRequest,
    ) -> Result<ConsumerGroupDescribeResponse, TooLarge> {
        let mut groups = Vec::new();
        for group_id in once_each(request.group_ids, String::clone) {
            let group = self.group(&group_id);
            self.charge_description(&group_id, group.ok().flatten())?;
            let described = group.and_then(|group| {
                let consumers = group.and_then(|group| group.members.consumers());
                let consumers = consumers.ok_or(Code::GROUP_ID_NOT_FOUND)?;
                let mut described = describe::described(consumers, self.catalogue, self.rights)?;
                let allowed = self.rights.operations(Resource::Group(&group_id));
                described.authorized_operations =
                    operations(request.include_authorized_operations, allowed);
                Ok(described)
            });
            groups.push(described.unwrap_or_else(|error_code| {
                let error_message =
                    matches!(group, Ok(None)).then(|| format!("Group {group_id} not found."));
                DescribedConsumerGroup { error_code, error_message, group_id, ..Default::default() }
            }));
        }
        Ok(ConsumerGroupDescribeResponse { groups, ..Default::default() })
    }

    fn charge_description(&mut self, name: &str, group: Option<&Group>) -> Result<(), TooLarge> {
        let members = group.map_or(0, |group| group.members.bytes());
        let consumers = group.and_then(|group| group.members.consumers());
        let topics = consumers.map_or(0, |group| describe::topics_bytes(group, self.catalogue));
        let own = size_of::<DescribedGroup>() + 2 * allocated(name.len() + 32);
        self.budget.charge(own + members + topics)
    }

    /// Lists the available groups. The table has reserved the memory for the response.
    pub fn list(
        &self,
        request: &ListGroupsRequest,
        is_here: impl Fn(&str) -> bool,
    ) -> ListGroupsResponse {
        let [states, types] = [&request.states_filter, &request.types_filter]
            .map(|words| words.iter().map(|word| word.to_lowercase()).collect::<BTreeSet<_>>());
        let passes = |filter: &BTreeSet<String>, word: &str| {
            filter.is_empty() || filter.contains(&word.to_lowercase())
        };
        let is_visible = |name: &str| self.rights.allows(Describe, Resource::Group(name));
        let here = self.table.iter().filter(|(name, _)| is_here(name) && is_visible(name));
        let mut groups = Vec::with_capacity(here.clone().count());
        let listed = here.map(|(_, group)| group.members.listed());
        let is_wanted = |one: &ListedGroup| {
            passes(&states, &one.group_state) && passes(&types, &one.group_type)
        };
        groups.extend(listed.filter(is_wanted));
        ListGroupsResponse { groups, ..Default::default() }
    }
}
