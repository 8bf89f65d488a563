//! Kafka's ACL bindings. The enums have the numbers of Kafka's protocol and the names of its tools.

use std::fmt;
use std::sync::Arc;

use super::host::HostPattern;

/// The name that matches every resource, and the host that matches every address.
pub const WILDCARD: &str = "*";
/// The only name of the resource type `Cluster`.
pub const CLUSTER_NAME: &str = "kafka-cluster";
/// The longest resource name, principal or host of a binding.
const TEXT_BYTES_MAX: usize = 1024;

macro_rules! kafka_enum {
    ($(#[$doc:meta])* $name:ident { $($variant:ident = $code:literal,)+ }) => {
        $(#[$doc])*
        #[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[derive(serde::Serialize, serde::Deserialize)]
        pub enum $name { $($variant = $code,)+ }

        impl $name {
            pub fn from_wire(code: i8) -> Option<$name> {
                match code { $($code => Some($name::$variant),)+ _ => None }
            }
        }
    };
}

kafka_enum! {
    /// An ACL operation on a resource. `All` occurs only in bindings.
    Operation {
        All = 2,
        Read = 3,
        Write = 4,
        Create = 5,
        Delete = 6,
        Alter = 7,
        Describe = 8,
        ClusterAction = 9,
        DescribeConfigs = 10,
        AlterConfigs = 11,
        IdempotentWrite = 12,
        CreateTokens = 13,
        DescribeTokens = 14,
        TwoPhaseCommit = 15,
    }
}

kafka_enum! {
    /// No request uses the last two, but Kafka's tools may store bindings for them.
    ResourceType {
        Topic = 2,
        Group = 3,
        Cluster = 4,
        TransactionalId = 5,
        DelegationToken = 6,
        User = 7,
    }
}

kafka_enum! {
    PatternType {
        Literal = 3,
        Prefixed = 4,
    }
}

kafka_enum! {
    Permission {
        Deny = 2,
        Allow = 3,
    }
}

impl Operation {
    /// The operation's bit in Kafka's `authorized_operations` fields.
    pub(crate) const fn bit(self) -> i32 {
        1 << self as i32
    }
}

impl ResourceType {
    /// The bits of the operations that Kafka reports for a resource of this type.
    pub(crate) fn operations(self) -> i32 {
        use Operation::*;
        let operations: &[Operation] = match self {
            Self::Topic => {
                &[Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs]
            }
            Self::Group => &[Read, Delete, Describe, DescribeConfigs, AlterConfigs],
            Self::Cluster => &[
                Create,
                Alter,
                Describe,
                ClusterAction,
                DescribeConfigs,
                AlterConfigs,
                IdempotentWrite,
            ],
            Self::TransactionalId => &[Write, Describe, TwoPhaseCommit],
            Self::DelegationToken => &[Describe],
            Self::User => &[CreateTokens, DescribeTokens],
        };
        operations.iter().fold(0, |bits, operation| bits | operation.bit())
    }
}

/// The principal of a request, in Kafka's notation: `User:alice`. It is cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Principal(Arc<str>);

impl Principal {
    const PREFIX: &str = "User:";

    pub fn user(name: &str) -> Principal {
        Principal([Self::PREFIX, name].concat().into())
    }

    /// A client that has not logged in, under `--login optional`.
    pub fn anonymous() -> Principal {
        Principal::user("ANONYMOUS")
    }

    /// The name without `User:`.
    pub(crate) fn name(&self) -> &str {
        &self.0[Self::PREFIX.len()..]
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// Escapes control characters, because a certificate's name may have any.
impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.escape_debug().fmt(f)
    }
}

/// The resource against which a request is authorized.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Resource<'a> {
    Topic(&'a str),
    Group(&'a str),
    Cluster,
    TransactionalId(&'a str),
}

impl<'a> Resource<'a> {
    pub(crate) fn kind(self) -> ResourceType {
        match self {
            Resource::Topic(_) => ResourceType::Topic,
            Resource::Group(_) => ResourceType::Group,
            Resource::Cluster => ResourceType::Cluster,
            Resource::TransactionalId(_) => ResourceType::TransactionalId,
        }
    }

    pub(crate) fn name(self) -> &'a str {
        match self {
            Resource::Topic(name) | Resource::Group(name) | Resource::TransactionalId(name) => name,
            Resource::Cluster => CLUSTER_NAME,
        }
    }
}

/// The resources that a binding covers. The literal name `*` covers all of its type.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ResourcePattern {
    pub kind: ResourceType,
    pub name: String,
    pub pattern: PatternType,
}

impl ResourcePattern {
    pub(crate) fn covers(&self, name: &str) -> bool {
        match self.pattern {
            PatternType::Literal => self.name == name || self.name == WILDCARD,
            PatternType::Prefixed => name.starts_with(&self.name),
        }
    }
}

/// One rule. Its texts are kept as they were given, so that Kafka's tools find them again.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AclBinding {
    pub resource: ResourcePattern,
    /// `User:alice`, or `User:*` for everybody.
    pub principal: String,
    /// An IP address, a CIDR range, or `*`.
    pub host: String,
    pub operation: Operation,
    pub permission: Permission,
}

impl AclBinding {
    /// The reason why no client can match this binding, if there is one.
    pub fn never_matches(&self) -> Option<String> {
        let AclBinding { principal, host, .. } = self;
        if HostPattern::parse(host).is_none() {
            Some(format!("the host {host:?} is not an IP address, a CIDR range or {WILDCARD}"))
        } else if !principal.starts_with(Principal::PREFIX) {
            Some(format!("the principal {principal:?} is not of the form User:NAME"))
        } else {
            None
        }
    }

    /// Refuses what a Kafka broker refuses, and overlong texts.
    pub fn check(&self) -> Result<(), String> {
        let ResourcePattern { kind, name, .. } = &self.resource;
        if [name, &self.principal, &self.host].iter().any(|text| text.len() > TEXT_BYTES_MAX) {
            return Err(format!("a name, principal or host has at most {TEXT_BYTES_MAX} bytes"));
        }
        if name.is_empty() {
            return Err(format!("the resource name is empty: use {WILDCARD} for all"));
        }
        if *kind == ResourceType::Cluster && name != CLUSTER_NAME {
            return Err(format!("the cluster's name is {CLUSTER_NAME}, not {name:?}"));
        }
        if !self.principal.contains(':') {
            return Err(format!("the principal {:?} has no type: write User:NAME", self.principal));
        }
        Ok(())
    }
}
