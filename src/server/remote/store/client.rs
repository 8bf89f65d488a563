//! The one place that builds an S3 client.
//!
//! Without keys, `object_store` asks the instance metadata service for some. So a client always
//! gets explicit keys, unless the operator has chosen `--remote-credentials role`.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use object_store::aws::{AmazonS3Builder, AwsCredential, Checksum};
use object_store::{ClientOptions, ObjectStore, RetryConfig, StaticCredentialProvider};

use super::error::{StoreError, StoreErrorKind};
use crate::server::config::remote::{CredentialSource, StoreLocation};
use crate::tools::partition::read_small;

/// The library retries only briefly, so that the callers learn of an outage, report it, and retry
/// at their own pace.
const RETRIES: usize = 3;
const RETRY_WINDOW: Duration = Duration::from_secs(10);

/// The variables by which ECS and EKS describe a role.
const ROLE_VARIABLES: [&str; 6] = [
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "AWS_ROLE_ARN",
    "AWS_ROLE_SESSION_NAME",
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
    "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
];

/// Builds a client with the current credentials. It sends no request.
pub(super) fn build(location: &StoreLocation) -> Result<Arc<dyn ObjectStore>, StoreError> {
    let keys = match &location.credentials {
        CredentialSource::Env => {
            Some(keys_from("the environment", |name| std::env::var(name).ok()))
        }
        CredentialSource::File(path) => Some(keys_from_file(path)),
        CredentialSource::Role => None,
    };
    let keys = keys.transpose().map_err(|why| {
        StoreError::new(StoreErrorKind::Denied, format!("--remote-credentials: {why}"))
    })?;
    let is_http = location.endpoint.as_ref().is_some_and(|url| url.starts_with("http://"));
    let options = ClientOptions::new()
        // `Store` sets the deadlines, which depend on the bytes in flight.
        .with_timeout_disabled()
        .with_allow_http(is_http)
        .with_no_system_certificates(is_http && keys.is_some());
    let retry =
        RetryConfig { max_retries: RETRIES, retry_timeout: RETRY_WINDOW, ..RetryConfig::default() };
    let mut builder = AmazonS3Builder::new()
        .with_bucket_name(location.bucket_and_prefix().0)
        .with_region(&location.region)
        .with_client_options(options)
        .with_retry(retry)
        // The store checks a CRC, which takes far less CPU time than a signed SHA-256.
        .with_unsigned_payload(true)
        .with_checksum_algorithm(Checksum::CRC64NVME);
    if let Some(endpoint) = &location.endpoint {
        builder = builder.with_endpoint(endpoint);
    }
    let builder = match keys {
        Some(keys) => builder.with_credentials(Arc::new(StaticCredentialProvider::new(keys))),
        None => with_role(builder),
    };
    let client = builder.build().map_err(|error| {
        let mut error = StoreError::from(error);
        if error.message.contains("certificate") {
            error.message += "; install ca-certificates, or name a PEM file in SSL_CERT_FILE";
        }
        error
    })?;
    Ok(Arc::new(client))
}

fn with_role(mut builder: AmazonS3Builder) -> AmazonS3Builder {
    for name in ROLE_VARIABLES {
        if let (Ok(key), Ok(value)) = (name.to_ascii_lowercase().parse(), std::env::var(name)) {
            builder = builder.with_config(key, value);
        }
    }
    builder
}

/// Reads lines of `NAME=VALUE`: an environment file, or an AWS credentials file with one profile.
fn keys_from_file(path: &Path) -> Result<AwsCredential, String> {
    let place = format!("the file {}", ringlog_client::internals::files::shown(path));
    let bytes = read_small(path).map_err(|error| format!("cannot read {place}: {error}"))?;
    let bytes = bytes.ok_or_else(|| format!("{place} does not exist"))?;
    let text = ringlog_client::internals::files::text(&bytes)
        .map_err(|error| format!("{place}, {error}"))?;
    let values = |name: &'static str| {
        let pairs = text.lines().filter_map(|line| line.split_once('='));
        pairs.filter(move |(key, _)| key.trim().eq_ignore_ascii_case(name)).map(|pair| pair.1)
    };
    if values("AWS_ACCESS_KEY_ID").count() > 1 {
        return Err(format!("{place} has several access keys; keep only one"));
    }
    keys_from(&place, |name| Some(values(name).next()?.trim().trim_matches('"').to_string()))
}

/// Collects the keys from `lookup`. An error never quotes a value.
fn keys_from(
    place: &str,
    lookup: impl Fn(&'static str) -> Option<String>,
) -> Result<AwsCredential, String> {
    // The library panics on a value that does not fit into an HTTP header.
    let optional = |name| match lookup(name).filter(|value| !value.is_empty()) {
        Some(value) if !value.bytes().all(|byte| byte.is_ascii_graphic()) => {
            Err(format!("{name} in {place} has a blank or a non-ASCII character; remove it"))
        }
        value => Ok(value),
    };
    let required = |name| {
        optional(name)?.ok_or_else(|| {
            format!("{place} has no {name}; set it, or choose another of env, file:PATH and role")
        })
    };
    Ok(AwsCredential {
        key_id: required("AWS_ACCESS_KEY_ID")?,
        secret_key: required("AWS_SECRET_ACCESS_KEY")?,
        token: optional("AWS_SESSION_TOKEN")?,
    })
}
