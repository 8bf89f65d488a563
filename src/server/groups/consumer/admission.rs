//! Decides whether a group accepts a heartbeat, by its member's identity and epoch and by the
//! limits. A heartbeat that is refused changes nothing.

use std::collections::BTreeSet;
use std::rc::Rc;

use ringlog_kafka::Code;
use ringlog_kafka::stored_consumers::{ConsumerGroupRecord, StoredConsumer};

use super::heartbeat::{Heartbeat, HeartbeatContext, HeartbeatError};
use super::member::{AWAY_EPOCH, Member, pattern_of, settings_bytes};
use super::roster::{MEMBER_BYTES, Roster};
use crate::server::groups::budget::{ADVICE, MEMBERS_MAX};
use crate::server::pattern;
use crate::throttle::log_seldom;

/// Each new target matches every pattern of its group against all topics, hence this limit.
const PATTERNS_MAX: usize = 64;

/// The changes that an accepted heartbeat asks for.
#[derive(Default)]
pub(in crate::server::groups) struct Admission {
    /// The member that had the newcomer's instance id.
    pub(super) predecessor: Option<Rc<str>>,
    pub(super) settings: Option<StoredConsumer>,
}

pub(super) fn admit(
    roster: &Roster,
    heartbeat: &Heartbeat,
    context: HeartbeatContext<'_>,
) -> Result<Admission, HeartbeatError> {
    let request = &heartbeat.request;
    let (id, instance) = (&request.member_id, request.instance_id.as_deref());
    let holder = instance.and_then(|instance| roster.by_instance(instance));
    let other = holder.filter(|(holder, _)| ***holder != **id);
    other.map_or(Ok(()), |(_, other)| check_succession(other, heartbeat.is_join()))?;
    let current = other.map(|(_, other)| other).or(roster.get(id));
    if !heartbeat.is_join() {
        let has_instance = other.is_none() && holder.is_some() == instance.is_some();
        let Some(member) = current.filter(|_| has_instance) else {
            let why = "the group has no such member: join it again";
            return Err(HeartbeatError(Code::UNKNOWN_MEMBER_ID, why.into()));
        };
        if request.member_epoch < 0 {
            return Ok(Admission::default());
        }
        if !member.accepts(heartbeat.report()) {
            let why = format!("the member's epoch is {}: join the group again", member.epoch());
            return Err(HeartbeatError(Code::FENCED_MEMBER_EPOCH, why));
        }
    }
    let settings = heartbeat.new_settings(current.map(|member| &member.stored));
    // A loaded pattern may be one that only a broker can compile.
    let loaded = current.filter(|member| member.rights.is_none()).map(|member| &member.stored);
    if let Some(pattern) = settings.as_ref().or(loaded).and_then(pattern_of) {
        check_pattern(roster, pattern)?;
    }
    if let Some(settings) = &settings {
        check_size(roster, heartbeat, current, settings, context).inspect_err(|error| {
            log_seldom!(warn, "group {:?}: a member is refused: {}", request.group_id, error.1);
        })?;
    }
    Ok(Admission { predecessor: other.map(|(id, _)| Rc::clone(id)), settings })
}

/// Checks a claim to the instance id of another member. Both definite errors are fatal for clients.
fn check_succession(holder: &Member, is_join: bool) -> Result<(), HeartbeatError> {
    let code = match (holder.rights.is_some(), is_join) {
        _ if holder.epoch() == AWAY_EPOCH => return Ok(()),
        (true, true) => Code::UNRELEASED_INSTANCE_ID,
        (true, false) => Code::FENCED_INSTANCE_ID,
        // A holder that was not heard since the load may have left while the server was down.
        (false, true) => Code::COORDINATOR_LOAD_IN_PROGRESS,
        (false, false) => Code::UNKNOWN_MEMBER_ID,
    };
    let why = "another member has this group.instance.id until it leaves or its session expires";
    Err(HeartbeatError(code, why.into()))
}

fn check_pattern(roster: &Roster, pattern: &str) -> Result<(), HeartbeatError> {
    let others = || roster.iter().filter_map(|(_, member)| member.pattern());
    let why = match pattern::for_topics(pattern) {
        Err(why) => format!("the subscription's pattern is refused: {why}"),
        Ok(_) if others().any(|other| other == pattern) => return Ok(()),
        Ok(_) if others().collect::<BTreeSet<_>>().len() < PATTERNS_MAX => return Ok(()),
        Ok(_) => format!("a group may have {PATTERNS_MAX} different patterns: subscribe by name"),
    };
    Err(HeartbeatError(Code::INVALID_REGULAR_EXPRESSION, why))
}

fn check_size(
    roster: &Roster,
    heartbeat: &Heartbeat,
    current: Option<&Member>,
    settings: &StoredConsumer,
    HeartbeatContext { room, record_bytes_max, .. }: HeartbeatContext<'_>,
) -> Result<(), HeartbeatError> {
    let (request, bytes) = (&heartbeat.request, settings_bytes(settings));
    let no_memory = |code| Err(HeartbeatError(code, format!("memory is short: {ADVICE}")));
    match current {
        // GROUP_MAX_SIZE_REACHED is fatal for clients, so a working member is told to retry.
        Some(member) if bytes > settings_bytes(&member.stored) + room.for_known_bytes => {
            return no_memory(Code::COORDINATOR_LOAD_IN_PROGRESS);
        }
        None if MEMBER_BYTES + bytes > room.for_new_bytes => {
            return no_memory(Code::GROUP_MAX_SIZE_REACHED);
        }
        None if roster.len() >= MEMBERS_MAX => {
            let why = format!("a group may have {MEMBERS_MAX} members");
            return Err(HeartbeatError(Code::GROUP_MAX_SIZE_REACHED, why));
        }
        _ => {}
    }
    let record = ConsumerGroupRecord::Member(request.member_id.clone(), Some(settings.clone()));
    let (key, value) = record.encode(&request.group_id);
    if key.len() + value.map_or(0, |value| value.len()) > record_bytes_max {
        let why = format!("the subscription exceeds {record_bytes_max} bytes: use a pattern");
        return Err(HeartbeatError(Code::INVALID_REQUEST, why));
    }
    Ok(())
}
