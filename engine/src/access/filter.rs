//! Selects ACL bindings, as Kafka's DescribeAcls and DeleteAcls do.

use super::acl::{AclBinding, Operation, PatternType, Permission, ResourceType};

/// In Kafka's protocol, the value of a filter's field that matches every binding.
pub const ANY_CODE: i8 = 1;

/// How a filter's name is compared with a binding's.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub enum PatternFilter {
    /// The names are equal.
    #[default]
    Any,
    /// The binding applies to a resource of this name: literally, by prefix, or by `*`.
    Match,
    /// The names are equal, and the binding has this pattern type.
    Only(PatternType),
}

/// A field that is `None` matches every binding.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AclFilter {
    pub kind: Option<ResourceType>,
    pub name: Option<String>,
    pub pattern: PatternFilter,
    pub principal: Option<String>,
    pub host: Option<String>,
    pub operation: Option<Operation>,
    pub permission: Option<Permission>,
}

impl AclFilter {
    pub fn matches(&self, binding: &AclBinding) -> bool {
        let resource = &binding.resource;
        let has_name = self.name.as_ref().is_none_or(|name| match self.pattern {
            PatternFilter::Match => resource.covers(name),
            PatternFilter::Any | PatternFilter::Only(_) => *name == resource.name,
        });
        has_name
            && !matches!(self.pattern, PatternFilter::Only(only) if only != resource.pattern)
            && self.kind.is_none_or(|kind| kind == resource.kind)
            && self.principal.as_ref().is_none_or(|principal| *principal == binding.principal)
            && self.host.as_ref().is_none_or(|host| *host == binding.host)
            && self.operation.is_none_or(|operation| operation == binding.operation)
            && self.permission.is_none_or(|permission| permission == binding.permission)
    }
}
