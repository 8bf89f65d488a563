//! Authentication and authorization: users, SASL and ACLs. Nothing here does I/O.
//!
//! | File          | Purpose                                                             |
//! |---------------|---------------------------------------------------------------------|
//! | `acl.rs`      | Kafka's ACL bindings: principals, operations and resources          |
//! | `host.rs`     | the addresses that a binding covers                                 |
//! | `filter.rs`   | selects bindings, as DescribeAcls and DeleteAcls do                 |
//! | `level.rs`    | `read`, `write` and `admin` as shorthand for bindings               |
//! | `verifier.rs` | what is stored in place of a password                               |
//! | `rules.rs`    | an immutable snapshot of all users and ACLs, and how threads get it |
//! | `identity.rs` | who is at the other end of a connection                             |
//! | `sasl/`       | PLAIN and SCRAM, and the check of plain passwords                   |
//! | `index.rs`    | finds the bindings that apply to a request                          |

pub mod sasl;

mod acl;
mod filter;
mod host;
mod identity;
mod index;
mod level;
mod rules;
mod verifier;

pub use acl::{
    AclBinding, CLUSTER_NAME, Operation, PatternType, Permission, Principal, Resource,
    ResourcePattern, ResourceType, WILDCARD,
};
pub use filter::{ANY_CODE, AclFilter, PatternFilter};
pub(crate) use identity::Identity;
pub use level::AccessLevel;
pub use rules::{AccessData, AccessRules, SharedRules, check_user_name};
pub use verifier::{
    NEW_SALT_BYTES, SCRAM_ITERATIONS, ScramHash, ScramVerifier, WHOLE_USER_CODE, random_bytes,
};
