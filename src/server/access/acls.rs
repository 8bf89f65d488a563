//! CreateAcls, DeleteAcls and DescribeAcls.

use std::collections::BTreeSet;

use ringlog_kafka::ITEMS_MAX;
use ringlog_kafka::messages::*;

use crate::access::{ANY_CODE, ResourcePattern, ResourceType};
use crate::access::{AclBinding, AclFilter, Operation, PatternFilter, PatternType, Permission};
use crate::server::kafka::{ItemResult, error_fields, invalid};

/// The pattern type that stands for [`PatternFilter::Match`].
const MATCH_CODE: i8 = 2;

pub(super) fn create(
    acls: &mut BTreeSet<AclBinding>,
    request: &CreateAclsRequest,
) -> CreateAclsResponse {
    let results = request.creations.iter().map(|creation| {
        let (error_code, error_message) =
            error_fields(&binding(creation).map(|it| acls.insert(it)));
        AclCreationResult { error_code, error_message }
    });
    CreateAclsResponse { results: results.collect(), ..Default::default() }
}

/// As in Kafka, a binding is reported for each filter that matches it.
pub(super) fn delete(
    acls: &mut BTreeSet<AclBinding>,
    request: &DeleteAclsRequest,
) -> DeleteAclsResponse {
    let (before, mut items_left) = (acls.clone(), ITEMS_MAX);
    let results = request.filters.iter().map(|asked| {
        let matched = filter(asked).and_then(|filter| {
            let matched: Vec<_> = before.iter().filter(|one| filter.matches(one)).collect();
            let too_many = || invalid("the filters match too many ACLs: send fewer at once");
            items_left = items_left.checked_sub(matched.len()).ok_or_else(too_many)?;
            Ok(matched)
        });
        let (error_code, error_message) = error_fields(&matched);
        let deleted = matched.unwrap_or_default().into_iter().map(|binding| {
            acls.remove(binding);
            DeleteAclsMatchingAcl {
                resource_type: binding.resource.kind as i8,
                resource_name: binding.resource.name.clone(),
                pattern_type: binding.resource.pattern as i8,
                principal: binding.principal.clone(),
                host: binding.host.clone(),
                operation: binding.operation as i8,
                permission_type: binding.permission as i8,
                ..Default::default()
            }
        });
        DeleteAclsFilterResult { error_code, error_message, matching_acls: deleted.collect() }
    });
    DeleteAclsResponse { filter_results: results.collect(), ..Default::default() }
}

pub(super) fn describe(
    acls: &BTreeSet<AclBinding>,
    request: &DescribeAclsRequest,
) -> DescribeAclsResponse {
    let matched = filter(request)
        .map(|filter| acls.iter().filter(|one| filter.matches(one)).collect::<Vec<_>>());
    let (error_code, error_message) = error_fields(&matched);
    let matched = matched.unwrap_or_default();
    // The set is ordered by resource first.
    let resources = matched.chunk_by(|a, b| a.resource == b.resource).map(|bindings| {
        let acls = bindings.iter().map(|binding| AclDescription {
            principal: binding.principal.clone(),
            host: binding.host.clone(),
            operation: binding.operation as i8,
            permission_type: binding.permission as i8,
        });
        let resource = &bindings[0].resource;
        DescribeAclsResource {
            resource_type: resource.kind as i8,
            resource_name: resource.name.clone(),
            pattern_type: resource.pattern as i8,
            acls: acls.collect(),
        }
    });
    let resources = resources.collect();
    DescribeAclsResponse { error_code, error_message, resources, ..Default::default() }
}

fn binding(from: &AclCreation) -> ItemResult<AclBinding> {
    let binding = AclBinding {
        resource: ResourcePattern {
            kind: known("resource type", from.resource_type, ResourceType::from_wire)?,
            name: from.resource_name.clone(),
            pattern: known("pattern type", from.resource_pattern_type, PatternType::from_wire)?,
        },
        principal: from.principal.clone(),
        host: from.host.clone(),
        operation: known("operation", from.operation, Operation::from_wire)?,
        permission: known("permission type", from.permission_type, Permission::from_wire)?,
    };
    binding.check().map_err(|why| invalid(&why))?;
    // A broker stores such a denial, which then protects nothing.
    match binding.never_matches().filter(|_| binding.permission == Permission::Deny) {
        Some(why) => Err(invalid(&format!("this Deny would never match: {why}"))),
        None => Ok(binding),
    }
}

fn filter(from: &DescribeAclsRequest) -> ItemResult<AclFilter> {
    Ok(AclFilter {
        kind: known_or_any("resource type", from.resource_type_filter, ResourceType::from_wire)?,
        name: from.resource_name_filter.clone(),
        pattern: match from.pattern_type_filter {
            ANY_CODE => PatternFilter::Any,
            MATCH_CODE => PatternFilter::Match,
            code => PatternFilter::Only(known("pattern type", code, PatternType::from_wire)?),
        },
        principal: from.principal_filter.clone(),
        host: from.host_filter.clone(),
        operation: known_or_any("operation", from.operation, Operation::from_wire)?,
        permission: known_or_any("permission type", from.permission_type, Permission::from_wire)?,
    })
}

fn known<T>(field: &str, code: i8, decode: fn(i8) -> Option<T>) -> ItemResult<T> {
    decode(code).ok_or_else(|| invalid(&format!("{code} is not a valid {field} here")))
}

fn known_or_any<T>(field: &str, code: i8, decode: fn(i8) -> Option<T>) -> ItemResult<Option<T>> {
    (code != ANY_CODE).then(|| known(field, code, decode)).transpose()
}
