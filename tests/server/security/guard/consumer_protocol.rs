//! The rights that members and observers of a group with the consumer protocol need.

use ringlog_kafka::consumer::{Assignment, Subscription};

use super::*;
use crate::support::member::Member;
use crate::support::wait::wait_until;

#[test]
fn no_heartbeat_or_description_reveals_a_forbidden_topic() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    guarded.create("secret");
    let (mut alice, join) = (guarded.kafka("alice"), Member::new("g", "a", &["secret"]).full());
    assert_eq!(guarded.admin.ask(1, join.clone()).error_code, Code::NONE);
    let on_group = || right(READ, GROUP, "g");
    for (rights, code) in [
        (&[][..], Code::GROUP_AUTHORIZATION_FAILED),
        (&[on_group()], Code::TOPIC_AUTHORIZATION_FAILED),
        (&[on_group(), right(DESCRIBE, TOPIC, "secret")], Code::NONE),
    ] {
        guarded.set_rights(rights);
        let (response, is_allowed) = (alice.ask(1, join.clone()), code == Code::NONE);
        assert_eq!((response.error_code, response.assignment.is_some()), (code, is_allowed));
        let request =
            ConsumerGroupDescribeRequest { group_ids: vec!["g".into()], ..Default::default() };
        let group = alice.ask(1, request).groups.remove(0);
        assert_eq!((group.error_code, format!("{group:?}").contains("secret")), (code, is_allowed));
        let request = DescribeGroupsRequest { groups: vec!["g".into()], ..Default::default() };
        let members = alice.ask(5, request).groups.remove(0).members;
        let topics = members.iter().map(|it| {
            Subscription::parse(&it.member_metadata).unwrap().topics.len()
                + Assignment::parse(&it.member_assignment).unwrap().assigned_partitions.len()
        });
        assert_eq!(topics.sum::<usize>(), 2 * usize::from(is_allowed));
    }
    assert!(described(&mut alice, 32, "g").0.is_empty());
    guarded.set_rights(&[right(DESCRIBE_CONFIGS, GROUP, "g")]);
    assert_eq!(described(&mut alice, 32, "g").0.len(), 2);
    guarded.set_rights(&[right(DESCRIBE, GROUP, "g"), right(READ, TOPIC, "secret")]);
    assert_eq!(alice.ask(1, join).error_code, Code::GROUP_AUTHORIZATION_FAILED);
}

#[test]
fn a_patterns_assignment_follows_the_rights_of_its_member() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    let (a, b) = (guarded.create("a"), guarded.create("b"));
    let (mut alice, mut member) = (guarded.kafka("alice"), Member::new("g", "m", &[]));
    member.settings.subscribed_topic_regex = Some(".*".into());
    for allowed in [&[a][..], &[a, b], &[b], &[]] {
        let rights = allowed.iter().map(|topic| right(READ, TOPIC, topic.name));
        guarded.set_rights(&rights.chain([right(READ, GROUP, "g")]).collect::<Vec<_>>());
        wait_until("the allowed topics are assigned", || {
            member.take(&alice.ask(1, member.full()));
            member.revoke();
            member.owned == allowed.iter().map(|topic| (topic.id, 0)).collect()
        });
    }
}
