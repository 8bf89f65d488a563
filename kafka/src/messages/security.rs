//! The messages for logins, users and ACLs.

use crate::{Code, SecretBytes};

table! {
    DescribeAclsRequest {
        resource_type_filter: i8,
        resource_name_filter: Option<String>,
        pattern_type_filter: i8 = 3,
        principal_filter: Option<String>,
        host_filter: Option<String>,
        operation: i8,
        permission_type: i8,
    }
    DescribeAclsResponse {
        throttle_time_ms: i32,
        error_code: Code,
        error_message: Option<String>,
        resources: Vec<DescribeAclsResource>,
    }
    DescribeAclsResource {
        resource_type: i8,
        resource_name: String,
        pattern_type: i8 = 3,
        acls: Vec<AclDescription>,
    }
    AclDescription {
        principal: String,
        host: String,
        operation: i8,
        permission_type: i8,
    }
}

table! {
    SaslHandshakeRequest {
        mechanism: String,
    }
    SaslHandshakeResponse {
        error_code: Code,
        mechanisms: Vec<String>,
    }
}

table! {
    SaslAuthenticateRequest {
        auth_bytes: SecretBytes,
    }
    SaslAuthenticateResponse {
        error_code: Code,
        error_message: Option<String>,
        auth_bytes: SecretBytes,
        session_lifetime_ms: i64 [1..],
    }
}

table! {
    CreateAclsRequest {
        creations: Vec<AclCreation>,
    }
    AclCreation {
        resource_type: i8,
        resource_name: String,
        resource_pattern_type: i8 = 3,
        principal: String,
        host: String,
        operation: i8,
        permission_type: i8,
    }
    CreateAclsResponse {
        throttle_time_ms: i32,
        results: Vec<AclCreationResult>,
    }
    AclCreationResult {
        error_code: Code,
        error_message: Option<String>,
    }
}

table! {
    DeleteAclsRequest {
        filters: Vec<DeleteAclsFilter>,
    }
    DeleteAclsResponse {
        throttle_time_ms: i32,
        filter_results: Vec<DeleteAclsFilterResult>,
    }
    DeleteAclsFilterResult {
        error_code: Code,
        error_message: Option<String>,
        matching_acls: Vec<DeleteAclsMatchingAcl>,
    }
    DeleteAclsMatchingAcl {
        error_code: Code,
        error_message: Option<String>,
        resource_type: i8,
        resource_name: String,
        pattern_type: i8 = 3,
        principal: String,
        host: String,
        operation: i8,
        permission_type: i8,
    }
}

/// A filter of DeleteAcls has the fields of a DescribeAcls request.
pub type DeleteAclsFilter = DescribeAclsRequest;

table! {
    DescribeUserScramCredentialsRequest {
        users: Option<Vec<UserName>>,
    }
    UserName {
        name: String,
    }
    DescribeUserScramCredentialsResponse {
        throttle_time_ms: i32,
        error_code: Code,
        error_message: Option<String>,
        results: Vec<DescribeUserScramCredentialsResult>,
    }
    DescribeUserScramCredentialsResult {
        user: String,
        error_code: Code,
        error_message: Option<String>,
        credential_infos: Vec<CredentialInfo>,
    }
    CredentialInfo {
        mechanism: i8,
        iterations: i32,
    }
}

table! {
    AlterUserScramCredentialsRequest {
        deletions: Vec<ScramCredentialDeletion>,
        upsertions: Vec<ScramCredentialUpsertion>,
    }
    ScramCredentialDeletion {
        name: String,
        mechanism: i8,
    }
    ScramCredentialUpsertion {
        name: String,
        mechanism: i8,
        iterations: i32,
        salt: Vec<u8>,
        salted_password: SecretBytes,
    }
    AlterUserScramCredentialsResponse {
        throttle_time_ms: i32,
        results: Vec<AlterUserScramCredentialsResult>,
    }
    AlterUserScramCredentialsResult {
        user: String,
        error_code: Code,
        error_message: Option<String>,
    }
}

table! {
    DescribeClientQuotasRequest {
        components: Vec<QuotaFilter>,
        strict: bool,
    }
    QuotaFilter {
        entity_type: String,
        match_type: i8,
        r#match: Option<String>,
    }
    DescribeClientQuotasResponse {
        throttle_time_ms: i32,
        error_code: Code,
        error_message: Option<String>,
        entries: Option<Vec<QuotaEntry>>,
    }
    QuotaEntry {
        entity: Vec<QuotaEntity>,
        values: Vec<QuotaValue>,
    }
    QuotaEntity {
        entity_type: String,
        entity_name: Option<String>,
    }
    QuotaValue {
        key: String,
        float64_bits: i64,
    }
}
