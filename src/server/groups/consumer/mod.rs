//! Membership under the consumer protocol (KIP-848), in which the server assigns the partitions.
//!
//! A change of members or subscriptions raises the *group epoch*. An assignor then computes a
//! *target* for each member, and each heartbeat takes its member one step towards it: the member
//! revokes what it has to give up, and gets each new partition once nobody holds it. There is no
//! barrier, so partitions that do not move never pause.
//!
//! | File               | Job                                                        |
//! |--------------------|------------------------------------------------------------|
//! | `heartbeat.rs`     | validates and authorizes a heartbeat                       |
//! | `admission.rs`     | decides whether the group accepts it                       |
//! | `group.rs`         | epochs, joins, leaves and timeouts, and their records      |
//! | `roster.rs`        | the members, indexed by deadline, instance id, partition   |
//! | `member.rs`        | one member's reconciliation                                |
//! | `subscriptions.rs` | resolves names and patterns to the assignors' input        |
//! | `patterns.rs`      | the matches of all groups' patterns                        |
//! | `assignor.rs`      | `uniform` and `range`                                      |
//! | `partitions.rs`    | sorted lists of partitions, and their encoded forms        |
//! | `describe.rs`      | a group in the responses of both protocols                 |

mod admission;
mod assignor;
pub(super) mod describe;
mod group;
mod heartbeat;
mod member;
mod partitions;
mod patterns;
mod roster;
mod subscriptions;

pub(super) use group::ConsumerGroup;
pub(super) use heartbeat::{Heartbeat, HeartbeatContext, HeartbeatError, HeartbeatTimes};
pub(super) use member::CommitFence;
pub(super) use patterns::PatternCache;
