//! Finds the bindings that apply to a request. A lookup allocates nothing, and costs one hash for
//! each distinct length of the principal's prefixes, however many bindings there are.

use std::collections::{BTreeSet, HashMap};
use std::net::IpAddr;

use super::acl::{AclBinding, Operation, PatternType, Permission, Principal};
use super::acl::{ResourceType, WILDCARD};
use super::host::HostPattern;

const EVERYBODY: &str = "User:*";

/// A binding without its principal and resource.
struct Entry {
    host: HostPattern,
    permission: Permission,
    /// The operations as bits, implied ones included.
    operations: i32,
}

/// One principal's bindings for one type of resource.
#[derive(Default)]
struct Patterns {
    wildcard: Vec<Entry>,
    literal: HashMap<String, Vec<Entry>>,
    prefixed: HashMap<String, Vec<Entry>>,
    prefix_lengths: BTreeSet<usize>,
    /// The distinct hosts of all entries.
    hosts: Vec<HostPattern>,
}

impl Patterns {
    /// The entries that cover a resource, or else all resources with a prefix.
    fn covering(&self, name: &str, pattern: PatternType) -> impl Iterator<Item = &Entry> {
        let literal = self.literal.get(name).filter(|_| pattern == PatternType::Literal);
        let lengths = self.prefix_lengths.range(..=name.len());
        let prefixed = lengths.filter_map(move |length| self.prefixed.get(name.get(..*length)?));
        self.wildcard.iter().chain(literal.into_iter().chain(prefixed).flatten())
    }
}

#[derive(Default)]
pub(super) struct AclIndex(HashMap<ResourceType, HashMap<String, Patterns>>);

impl AclIndex {
    pub(super) fn insert(&mut self, binding: &AclBinding) {
        // Kafka stores a host name too, and never matches it.
        let Some(host) = HostPattern::parse(&binding.host) else { return };
        let AclBinding { resource, principal, permission, .. } = binding;
        let patterns = self.0.entry(resource.kind).or_default();
        let patterns = patterns.entry(principal.clone()).or_default();
        if !patterns.hosts.contains(&host) {
            patterns.hosts.push(host);
        }
        let entries = match resource.pattern {
            PatternType::Literal if resource.name == WILDCARD => &mut patterns.wildcard,
            PatternType::Literal => patterns.literal.entry(resource.name.clone()).or_default(),
            PatternType::Prefixed => {
                patterns.prefix_lengths.insert(resource.name.len());
                patterns.prefixed.entry(resource.name.clone()).or_default()
            }
        };
        entries.push(Entry { host, permission: *permission, operations: operations_of(binding) });
    }

    pub(super) fn of_client(
        &self,
        who: &Principal,
        host: IpAddr,
        kind: ResourceType,
    ) -> ClientBindings<'_> {
        let of = |principal| self.0.get(&kind)?.get(principal);
        ClientBindings { patterns: [of(who.as_str()), of(EVERYBODY)], host: host.to_canonical() }
    }
}

/// The bindings of one client for one type of resource: its principal's, and everybody's.
pub(super) struct ClientBindings<'a> {
    patterns: [Option<&'a Patterns>; 2],
    host: IpAddr,
}

impl ClientBindings<'_> {
    /// Says of each host in the bindings whether it covers the client. Clients of one principal
    /// that agree in this have the same rights.
    pub(super) fn covering_hosts(&self) -> Vec<bool> {
        let hosts = self.patterns.iter().flatten().flat_map(|patterns| &patterns.hosts);
        hosts.map(|host| host.covers(self.host)).collect()
    }

    /// The bits of the operations that some binding allows and none denies.
    pub(super) fn on(&self, name: &str, pattern: PatternType) -> i32 {
        let (mut allowed, mut denied) = (0, 0);
        let entries = self.patterns.iter().flatten().flat_map(|all| all.covering(name, pattern));
        for entry in entries.filter(|entry| entry.host.covers(self.host)) {
            match entry.permission {
                Permission::Allow => allowed |= entry.operations,
                Permission::Deny => denied |= entry.operations,
            }
        }
        allowed & !denied
    }

    /// True if there is a name for which the operation is allowed.
    pub(super) fn on_any(&self, operation: Operation) -> bool {
        let allows = |name: &str, pattern| self.on(name, pattern) & operation.bit() != 0;
        allows("", PatternType::Prefixed)
            || self.patterns.iter().flatten().any(|all| {
                all.literal.keys().any(|name| allows(name, PatternType::Literal))
                    || all.prefixed.keys().any(|name| allows(name, PatternType::Prefixed))
            })
    }
}

/// As in Kafka, only a binding that allows implies other operations.
fn operations_of(binding: &AclBinding) -> i32 {
    use Operation::*;
    let implied = match (binding.permission, binding.operation) {
        (_, All) => !0,
        (Permission::Allow, Read | Write | Delete | Alter) => Describe.bit(),
        (Permission::Allow, AlterConfigs) => DescribeConfigs.bit(),
        _ => 0,
    };
    binding.operation.bit() | implied
}
