//! The levels of `ringlog acl`, which are shorthand for Kafka's operations.

use super::acl::{Operation, ResourceType};

#[derive(Copy, Clone, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum AccessLevel {
    /// Consume from topics, be a member of groups, see the cluster's metrics
    Read,
    /// Produce to topics
    Write,
    /// Every operation; on the cluster, that includes managing users and ACLs
    Admin,
}

impl AccessLevel {
    /// The name of the lowest level that allows an operation.
    pub(crate) fn least_for(operation: Operation, kind: ResourceType) -> &'static str {
        [(Self::Read, "read"), (Self::Write, "write")]
            .into_iter()
            .find(|(level, _)| match level.operations(kind) {
                [] => false,
                // Read and Write imply Describe.
                all => operation == Operation::Describe || all.contains(&operation),
            })
            .map_or("admin", |(_, name)| name)
    }

    /// The operations that the level stands for. It may have none on a type of resource.
    pub fn operations(self, kind: ResourceType) -> &'static [Operation] {
        use Operation::*;
        match (self, kind) {
            (Self::Admin, _) => &[All],
            (Self::Read, ResourceType::Topic) => &[Read, DescribeConfigs],
            (Self::Read, ResourceType::Group) => &[Read],
            (Self::Read, ResourceType::TransactionalId) => &[Describe],
            (Self::Read, ResourceType::Cluster) => &[Describe, DescribeConfigs],
            (Self::Write, ResourceType::Topic | ResourceType::TransactionalId) => &[Write],
            (Self::Read | Self::Write, _) => &[],
        }
    }
}
