//! An immutable snapshot of all users and ACLs. A change makes a new one.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};

use super::acl::{AclBinding, Operation, PatternType, Principal, Resource, ResourceType, WILDCARD};
use super::index::AclIndex;
use super::verifier::{ScramHash, ScramVerifier, random_bytes};

const USER_NAME_BYTES_MAX: usize = 255;

/// Checks the name of a new user.
pub fn check_user_name(name: &str) -> Result<(), String> {
    if name.is_empty() || name.len() > USER_NAME_BYTES_MAX {
        Err(format!("a user's name has 1 to {USER_NAME_BYTES_MAX} bytes"))
    } else if name.contains(|letter: char| letter == ':' || letter.is_control()) {
        // The message leaves the name out, because people type `NAME:PASSWORD` here.
        Err("a user's name has no colon and no control character".into())
    } else if name == WILDCARD || name == Principal::anonymous().name() {
        Err(format!("the name {name:?} has a meaning in ACLs: choose another"))
    } else {
        Ok(())
    }
}

/// The users and ACLs in the form in which they are changed and stored.
#[derive(Clone, PartialEq, Eq)]
pub struct AccessData {
    /// Each user has at least one verifier.
    pub users: BTreeMap<String, BTreeMap<ScramHash, ScramVerifier>>,
    pub acls: BTreeSet<AclBinding>,
    /// The key from which unknown users get their false salts. It is stored, because a salt that
    /// changed at a restart would reveal that its user does not exist.
    pub decoy_key: [u8; 32],
}

impl Default for AccessData {
    /// No users, no ACLs, and a new decoy key.
    fn default() -> AccessData {
        AccessData { users: BTreeMap::new(), acls: BTreeSet::new(), decoy_key: random_bytes() }
    }
}

/// Answers who may log in and what each may do. The default admits nobody and allows nothing.
pub struct AccessRules {
    generation: u64,
    data: AccessData,
    index: AclIndex,
}

impl Default for AccessRules {
    fn default() -> AccessRules {
        // The key is not random, so that a server without logins never seeds the generator.
        let data = AccessData { users: BTreeMap::new(), acls: BTreeSet::new(), decoy_key: [0; 32] };
        AccessRules::new(data, 0)
    }
}

impl AccessRules {
    pub fn new(data: AccessData, generation: u64) -> AccessRules {
        let mut index = AclIndex::default();
        data.acls.iter().for_each(|binding| index.insert(binding));
        AccessRules { generation, data, index }
    }

    /// A number that grows with each change. A cached verdict is valid while it stays the same.
    pub fn generation(&self) -> u64 {
        self.generation
    }

    pub fn data(&self) -> &AccessData {
        &self.data
    }

    pub(crate) fn has_user(&self, name: &str) -> bool {
        self.data.users.contains_key(name)
    }

    pub(crate) fn verifier(&self, user: &str, hash: ScramHash) -> Option<&ScramVerifier> {
        self.data.users.get(user)?.get(&hash)
    }

    /// True if a binding allows the operation, or one that implies it, and none denies it.
    pub fn allows(
        &self,
        who: &Principal,
        host: IpAddr,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool {
        self.granted(who, host, resource) & operation.bit() != 0
    }

    /// True if the operation is allowed on some topic, which need not exist (KIP-679).
    pub(crate) fn allows_any_topic(
        &self,
        who: &Principal,
        host: IpAddr,
        operation: Operation,
    ) -> bool {
        self.index.of_client(who, host, ResourceType::Topic).on_any(operation)
    }

    /// A value that is equal for two hosts from which a principal has the same rights on topics.
    pub(crate) fn host_class(&self, who: &Principal, host: IpAddr) -> Vec<bool> {
        self.index.of_client(who, host, ResourceType::Topic).covering_hosts()
    }

    /// The value of Kafka's `authorized_operations` fields.
    pub(crate) fn authorized_operations(
        &self,
        who: &Principal,
        host: IpAddr,
        resource: Resource<'_>,
    ) -> i32 {
        self.granted(who, host, resource) & resource.kind().operations()
    }

    fn granted(&self, who: &Principal, host: IpAddr, resource: Resource<'_>) -> i32 {
        self.index.of_client(who, host, resource.kind()).on(resource.name(), PatternType::Literal)
    }
}

impl fmt::Debug for AccessRules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AccessRules").field("generation", &self.generation).finish_non_exhaustive()
    }
}

/// The current rules, for threads that may take a lock. Shards get theirs by mail.
#[derive(Clone, Debug, Default)]
pub struct SharedRules(Arc<Mutex<Arc<AccessRules>>>);

impl SharedRules {
    pub fn current(&self) -> Arc<AccessRules> {
        Arc::clone(&self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }

    pub fn publish(&self, rules: Arc<AccessRules>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = rules;
    }
}
