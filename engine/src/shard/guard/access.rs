//! The error responses of the requests that manage users and ACLs.

use std::collections::BTreeSet;

use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, Request, Response};

/// Fails every item of a request for which `is_about_access` holds. Only the first item has the
/// message, which would otherwise make the response many times as large as the request.
pub fn access_failure(request: &Request, error_code: Code, why: String) -> Response {
    let mut error_message = Some(why);
    match request {
        Request::DescribeAcls(_) => {
            DescribeAclsResponse { error_code, error_message, ..Default::default() }.into()
        }
        Request::DescribeUserScramCredentials(_) => {
            DescribeUserScramCredentialsResponse { error_code, error_message, ..Default::default() }
                .into()
        }
        Request::CreateAcls(request) => {
            let result = |_| AclCreationResult { error_code, error_message: error_message.take() };
            let results = request.creations.iter().map(result).collect();
            CreateAclsResponse { throttle_time_ms: 0, results }.into()
        }
        Request::DeleteAcls(request) => {
            let results = request.filters.iter().map(|_| DeleteAclsFilterResult {
                error_code,
                error_message: error_message.take(),
                matching_acls: Vec::new(),
            });
            DeleteAclsResponse { throttle_time_ms: 0, filter_results: results.collect() }.into()
        }
        Request::AlterUserScramCredentials(request) => {
            let deleted = request.deletions.iter().map(|one| &one.name);
            let users: BTreeSet<_> =
                deleted.chain(request.upsertions.iter().map(|one| &one.name)).collect();
            let results = users.into_iter().map(|user| AlterUserScramCredentialsResult {
                user: user.clone(),
                error_code,
                error_message: error_message.take(),
            });
            AlterUserScramCredentialsResponse { throttle_time_ms: 0, results: results.collect() }
                .into()
        }
        _ => unreachable!("the request is not about access"),
    }
}
