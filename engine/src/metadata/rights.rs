//! The rights of one client. `allows` is for filtering lists; the `check` methods also log a
//! denial.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering::Relaxed};

use ringlog_kafka::Code;
use ringlog_kafka::stored::is_internal_topic;

use super::catalogue::{Catalogue, TopicEntry};
use crate::access::Operation::{
    self, Alter, AlterConfigs, Create, Delete, Describe, IdempotentWrite, Write,
};
use crate::access::{AccessLevel, AccessRules, Identity, Principal, Resource, ResourceType};
use crate::errors::ErrorCode;
use crate::request_error::RequestError;
use crate::throttle::log_seldom;
use crate::types::Handle;

/// A connection caches its verdicts on up to two to the power of this many topics.
const CACHE_BITS: u32 = 6;
const PRODUCERS_CACHED: usize = 8;
/// Marks a cache entry as filled. No operation has this bit.
const FILLED: u64 = 1 << 31;
/// On an internal topic, these operations also need Alter on the cluster.
const GUARDED_ON_INTERNAL: i32 = Write.bit() | Create.bit() | Delete.bit() | AlterConfigs.bit();
/// Names in the log are cut to this length.
const LOGGED_BYTES_MAX: usize = 256;

#[derive(Clone, Debug)]
pub enum Rights {
    /// The client's listener has no login.
    All,
    Nothing,
    Limited(Arc<Grantee>),
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct RightsClass<'a> {
    is_unrestricted: bool,
    /// The generation of the rules, the principal, and the class of its host.
    grantee: Option<(u64, &'a str, Vec<bool>)>,
}

/// A client under one generation of the rules.
#[derive(Debug)]
pub struct Grantee {
    identity: Identity,
    principal: Principal,
    host: IpAddr,
    rules: Arc<AccessRules>,
    /// A direct-mapped cache. An entry has the handle of a topic's first partition in its upper
    /// half, and the allowed operations in its lower half.
    verdicts: [AtomicU64; 1 << CACHE_BITS],
    /// Producer ids whose transactional id the coordinator has found the client to have Write on.
    /// The cache is direct-mapped, and an empty entry is -1.
    producers: [AtomicI64; PRODUCERS_CACHED],
}

impl Grantee {
    fn operations(&self, resource: Resource<'_>) -> i32 {
        let granted = self.rules.authorized_operations(&self.principal, self.host, resource);
        // A right on all topics must not let a client forge or erase offsets and transactions.
        // A short retention erases them too, and a small batch limit stops all commits.
        if matches!(resource, Resource::Topic(name) if is_internal_topic(name))
            && self.operations(Resource::Cluster) & Alter.bit() == 0
        {
            return granted & !GUARDED_ON_INTERNAL;
        }
        granted
    }

    fn producer_entry(&self, id: i64) -> &AtomicI64 {
        &self.producers[id as usize % PRODUCERS_CACHED]
    }

    #[inline]
    fn cached_operations(&self, topic: &TopicEntry) -> i32 {
        let Some(first) = topic.partitions.first() else { return 0 };
        let key = u64::from(first.handle.0) << 32 | FILLED;
        // Fibonacci hashing, because first handles are often multiples of a partition count.
        let at = first.handle.0.wrapping_mul(0x9E37_79B9) >> (32 - CACHE_BITS);
        let entry = &self.verdicts[at as usize];
        let cached = entry.load(Relaxed) ^ key;
        if cached < FILLED {
            return cached as i32;
        }
        let operations = self.operations(Resource::Topic(&topic.name));
        entry.store(key | operations as u64, Relaxed);
        operations
    }
}

impl Rights {
    pub(crate) fn new(identity: &Identity, rules: &Arc<AccessRules>) -> Rights {
        let Some(peer) = identity.peer() else { return Rights::All };
        Rights::Limited(Arc::new(Grantee {
            identity: identity.clone(),
            principal: peer.principal.clone(),
            host: peer.host,
            rules: Arc::clone(rules),
            verdicts: std::array::from_fn(|_| AtomicU64::new(0)),
            producers: std::array::from_fn(|_| AtomicI64::new(-1)),
        }))
    }

    pub(crate) fn belong_to(&self, identity: &Identity) -> bool {
        matches!(self, Rights::Limited(grantee) if grantee.identity == *identity)
    }

    /// Returns true if both are those of one user and host under the same rules.
    pub fn is_same_as(&self, other: &Rights) -> bool {
        match (self, other) {
            (Rights::Limited(a), Rights::Limited(b)) => {
                Arc::ptr_eq(&a.rules, &b.rules) && a.principal == b.principal && a.host == b.host
            }
            _ => std::mem::discriminant(self) == std::mem::discriminant(other),
        }
    }

    /// Clients of one class have the same rights on all topics.
    pub fn topic_class(&self) -> RightsClass<'_> {
        let Rights::Limited(one) = self else {
            return RightsClass { is_unrestricted: self.is_unrestricted(), grantee: None };
        };
        let hosts = one.rules.host_class(&one.principal, one.host);
        let grantee = Some((one.rules.generation(), one.principal.as_str(), hosts));
        RightsClass { is_unrestricted: false, grantee }
    }

    pub fn heap_bytes(&self) -> usize {
        if let Rights::Limited(_) = self { size_of::<Grantee>() } else { 0 }
    }

    #[inline]
    pub fn is_unrestricted(&self) -> bool {
        matches!(self, Rights::All)
    }

    pub fn principal(&self) -> Option<&Principal> {
        if let Rights::Limited(grantee) = self { Some(&grantee.principal) } else { None }
    }

    /// The value of Kafka's `authorized_operations` fields.
    pub fn operations(&self, resource: Resource<'_>) -> i32 {
        match self {
            Rights::All => resource.kind().operations(),
            Rights::Nothing => 0,
            Rights::Limited(grantee) => grantee.operations(resource),
        }
    }

    #[inline]
    pub fn allows(&self, operation: Operation, resource: Resource<'_>) -> bool {
        self.is_unrestricted() || self.operations(resource) & operation.bit() != 0
    }

    #[inline]
    pub fn check(&self, operation: Operation, resource: Resource<'_>) -> Result<(), Denied> {
        if self.allows(operation, resource) { Ok(()) } else { Err(self.deny(operation, resource)) }
    }

    #[inline]
    pub fn check_topic(&self, operation: Operation, name: &str) -> Result<(), Denied> {
        self.check(operation, Resource::Topic(name))
    }

    /// Like [`Rights::check_topic`], but cached.
    #[inline]
    pub fn check_entry(&self, operation: Operation, topic: &TopicEntry) -> Result<(), Denied> {
        match self {
            Rights::All => Ok(()),
            Rights::Limited(one) if one.cached_operations(topic) & operation.bit() != 0 => Ok(()),
            _ => Err(self.deny(operation, Resource::Topic(&topic.name))),
        }
    }

    /// Checks the topic behind a handle, which a client may have guessed. A partition that is open
    /// but not in the catalogue yet cannot be judged, and counts as stale.
    #[inline]
    pub(crate) fn check_handle(
        &self,
        operation: Operation,
        catalogue: &Catalogue,
        handle: Handle,
    ) -> Result<(), RequestError> {
        if self.is_unrestricted() {
            return Ok(());
        }
        let topic = catalogue.topic_of(handle).ok_or_else(|| RequestError::stale(handle))?;
        Ok(self.check_entry(operation, topic)?)
    }

    /// Create on the cluster stands for Create on all topics but the internal ones.
    fn may_create(&self, name: &str) -> bool {
        self.allows(Create, Resource::Topic(name))
            || !is_internal_topic(name) && self.allows(Create, Resource::Cluster)
    }

    pub fn check_create(&self, name: &str) -> Result<(), Denied> {
        if self.may_create(name) { Ok(()) } else { Err(self.deny(Create, Resource::Topic(name))) }
    }

    pub fn may_auto_create(&self, name: &str) -> bool {
        self.allows(Describe, Resource::Topic(name)) && self.may_create(name)
    }

    /// Without a transactional id, Write on any topic suffices for a producer id (KIP-679).
    pub fn check_init_producer(&self, transactional_id: Option<&str>) -> Result<(), Denied> {
        match (transactional_id, self) {
            (Some(id), _) => self.check(Write, Resource::TransactionalId(id)),
            (_, Rights::Limited(one))
                if one.rules.allows_any_topic(&one.principal, one.host, Write) =>
            {
                Ok(())
            }
            _ if self.allows(IdempotentWrite, Resource::Cluster) => Ok(()),
            // The code is a broker's, but the message names the lesser of the two rights.
            _ => {
                self.log_denial(format_args!("a producer id: it has Write on no topic"));
                let (code, kind) = (ErrorCode::ClusterAuthorizationFailed, ResourceType::Topic);
                Err(Denied { code, operation: Write, kind, needs_cluster_too: false })
            }
        }
    }

    /// Returns true if the client is known to have Write on the transactional id of a producer id.
    pub(crate) fn owns_producer(&self, id: i64) -> bool {
        match self {
            Rights::Limited(one) => id >= 0 && one.producer_entry(id).load(Relaxed) == id,
            _ => self.is_unrestricted(),
        }
    }

    /// Remembers that the coordinator has let the client write with this producer id.
    pub(crate) fn note_producer(&self, id: i64) {
        if let Rights::Limited(one) = self {
            one.producer_entry(id).store(id, Relaxed);
        }
    }

    /// The topics that the client may describe.
    pub fn topics<'c>(&self, all: &'c Catalogue) -> impl Iterator<Item = &'c Arc<TopicEntry>> {
        all.topics().iter().filter(|topic| self.allows(Describe, Resource::Topic(&topic.name)))
    }

    /// A catalogue of [`Rights::topics`].
    pub fn visible(&self, all: &Arc<Catalogue>) -> Arc<Catalogue> {
        match self {
            Rights::All => Arc::clone(all),
            _ => Arc::new(Catalogue::new(self.topics(all).cloned().collect())),
        }
    }

    #[cold]
    fn deny(&self, operation: Operation, resource: Resource<'_>) -> Denied {
        let code = match resource {
            Resource::Topic(_) => ErrorCode::TopicAuthorizationFailed,
            Resource::Group(_) => ErrorCode::GroupAuthorizationFailed,
            Resource::Cluster => ErrorCode::ClusterAuthorizationFailed,
            Resource::TransactionalId(_) => ErrorCode::TransactionalIdAuthorizationFailed,
        };
        let (kind, name) = (resource.kind(), resource.name());
        let needs_cluster_too = kind == ResourceType::Topic
            && is_internal_topic(name)
            && operation.bit() & GUARDED_ON_INTERNAL != 0;
        let (noun, name) = (words(kind).0, &name[..name.floor_char_boundary(LOGGED_BYTES_MAX)]);
        self.log_denial(format_args!("{operation:?} on {noun} {name:?}"));
        Denied { code, operation, kind, needs_cluster_too }
    }

    #[cold]
    fn log_denial(&self, what: fmt::Arguments<'_>) {
        if let Rights::Limited(grantee) = self {
            log_seldom!(info, "{} from {} is denied {what}", grantee.principal, grantee.host);
        }
    }
}

/// The noun for a type of resource, and its flag of `ringlog acl grant`.
fn words(kind: ResourceType) -> (&'static str, &'static str) {
    match kind {
        ResourceType::Topic => ("topic", "--topic NAME"),
        ResourceType::Group => ("group", "--group NAME"),
        ResourceType::TransactionalId => ("transactional id", "--transactional-id NAME"),
        _ => ("cluster", "--cluster"),
    }
}

/// A refusal. It lacks the resource's name, which the client may not know.
#[derive(Copy, Clone, Debug)]
pub struct Denied {
    code: ErrorCode,
    operation: Operation,
    kind: ResourceType,
    /// The resource is an internal topic, and a right on that alone would not suffice.
    needs_cluster_too: bool,
}

impl Denied {
    pub fn code(self) -> ErrorCode {
        self.code
    }
}

impl fmt::Display for Denied {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Denied { operation, kind, needs_cluster_too, .. } = *self;
        let (noun, flag) = words(kind);
        write!(f, "not authorized for {operation:?} on the {noun}: ")?;
        if needs_cluster_too {
            return f.write_str("it is internal, so that also needs Alter on the cluster");
        }
        let level = AccessLevel::least_for(operation, kind);
        write!(f, "an administrator can allow it with `ringlog acl grant USER {level} {flag}`")
    }
}

impl From<Denied> for Code {
    fn from(denied: Denied) -> Code {
        Code(denied.code.code())
    }
}

impl From<Denied> for RequestError {
    fn from(denied: Denied) -> RequestError {
        RequestError::new(denied.code, denied.to_string())
    }
}
