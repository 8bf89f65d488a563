//! The settings of tiered storage.

use std::net::{Ipv4Addr, SocketAddrV6};
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Serialize, Serializer};

use super::paths::check_input_file;
use super::units::{ByteSize, TimeSpan};
use super::{ConfigError, DAY, Flags, GIB, MIB, as_duration, as_size, size_within, within};

/// An owner writes once per interval, so a shorter silence than this many says nothing.
pub(crate) const SILENT_INTERVALS_MIN: u32 = 3;

#[derive(Clone, Debug, Serialize)]
pub(crate) struct RemoteConfig {
    #[serde(flatten)]
    pub location: StoreLocation,
    #[serde(rename = "remote-interval", serialize_with = "as_duration")]
    pub interval: Duration,
    #[serde(rename = "remote-lag-max", serialize_with = "as_duration_or_zero")]
    pub lag_max: Option<Duration>,
    /// The limit on uploads, in bytes per second.
    #[serde(rename = "remote-rate", serialize_with = "as_size_or_zero")]
    pub rate: Option<u64>,
    #[serde(rename = "remote-cache", serialize_with = "as_size")]
    pub cache_bytes: u64,
    #[serde(rename = "standby")]
    pub is_standby: bool,
    #[serde(rename = "standby-after", serialize_with = "as_duration_or_zero")]
    pub standby_after: Option<Duration>,
}

/// The address of a bucket's prefix, and the way to log in.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct StoreLocation {
    /// `s3://BUCKET/PREFIX` without a trailing slash. Empty if tiered storage is off.
    #[serde(rename = "remote", skip_serializing_if = "String::is_empty")]
    pub url: String,
    #[serde(rename = "remote-endpoint")]
    pub endpoint: Option<String>,
    #[serde(rename = "remote-region")]
    pub region: String,
    #[serde(rename = "remote-credentials")]
    pub credentials: CredentialSource,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum CredentialSource {
    Env,
    File(PathBuf),
    /// The role of the instance, container or pod. Only this source contacts a metadata service.
    Role,
}

/// The flags by which `ringlog remote` finds the store. They mean the same as the server's.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct StoreArgs {
    /// The server's bucket and prefix
    #[arg(long, env = "RINGLOG_REMOTE", hide_env = true, value_name = "s3://BUCKET/PREFIX")]
    remote: String,
    /// Address of an S3-compatible store [default: Amazon S3]
    #[arg(long, env = "RINGLOG_REMOTE_ENDPOINT", hide_env = true, value_name = "URL")]
    remote_endpoint: Option<String>,
    /// Region of the bucket [default: us-east-1]
    #[arg(long, env = "RINGLOG_REMOTE_REGION", hide_env = true, value_name = "NAME")]
    remote_region: Option<String>,
    /// Source of the access keys: env, file:PATH or role [default: env]
    #[arg(long, env = "RINGLOG_REMOTE_CREDENTIALS", hide_env = true, value_name = "SOURCE")]
    remote_credentials: Option<String>,
}

impl StoreArgs {
    pub(crate) fn location(&self) -> Result<StoreLocation, String> {
        if self.remote.is_empty() {
            return Err(format!("--remote is empty: {URL_HINT}"));
        }
        let location = self.resolve().map_err(|error| error.to_string())?;
        if let Some(path) = location.credentials.file() {
            check_input_file("remote-credentials", path).map_err(|error| error.to_string())?;
        }
        Ok(location)
    }

    fn resolve(&self) -> Result<StoreLocation, ConfigError> {
        let url = parsed("remote", Some(&self.remote), parse_url)?;
        let region = parsed("remote-region", self.remote_region.as_deref(), parse_region)?;
        let credentials = self.remote_credentials.as_deref();
        let credentials = parsed("remote-credentials", credentials, parse_credentials)?;
        Ok(StoreLocation {
            url: url.unwrap_or_default(),
            endpoint: parsed("remote-endpoint", self.remote_endpoint.as_deref(), parse_endpoint)?,
            region: region.unwrap_or_else(|| "us-east-1".into()),
            credentials: credentials.unwrap_or(CredentialSource::Env),
        })
    }
}

impl RemoteConfig {
    pub(super) fn resolve(flags: &Flags) -> Result<RemoteConfig, ConfigError> {
        let store = StoreArgs {
            remote: flags.remote.clone().unwrap_or_default(),
            remote_endpoint: flags.remote_endpoint.clone(),
            remote_region: flags.remote_region.clone(),
            remote_credentials: flags.remote_credentials.clone(),
        };
        let interval = flags.remote_interval.unwrap_or(TimeSpan(Duration::from_secs(60)));
        let shortest = TimeSpan(Duration::from_millis(10));
        let interval = within("remote-interval", interval, shortest..=TimeSpan(DAY))?;
        // Records normally wait for up to an interval, so a lower bound would refuse appends
        // although the store works.
        let lag_bounds = TimeSpan(2 * interval.0)..=TimeSpan(366 * DAY);
        let lag_max = flags.remote_lag_max.filter(|span| !span.0.is_zero());
        let lag_max = lag_max.map(|span| within("remote-lag-max", span, lag_bounds)).transpose()?;
        let rate = flags.remote_rate.filter(|size| size.0 > 0);
        let rate =
            rate.map(|size| within("remote-rate", size, ByteSize(MIB)..=ByteSize(GIB << 10)));
        let cache_bounds = (MIB, GIB << 20);
        let config = RemoteConfig {
            location: store.resolve()?,
            interval: interval.0,
            lag_max: lag_max.map(|span| span.0),
            rate: rate.transpose()?.map(|size| size.0),
            cache_bytes: size_within("remote-cache", flags.remote_cache, 4 * GIB, cache_bounds)?,
            is_standby: flags.standby.unwrap_or(false),
            standby_after: flags.standby_after.map(|span| span.0).filter(|after| !after.is_zero()),
        };
        config.check_standby().map(|()| config)
    }

    fn check_standby(&self) -> Result<(), ConfigError> {
        let wrong = |name, given: &dyn ToString, why: &str| {
            Err(ConfigError::Address { name, given: given.to_string(), why: why.into() })
        };
        if self.is_standby && self.location.url.is_empty() {
            return wrong("standby", &true, "it needs --remote, the bucket to follow");
        }
        let least = TimeSpan(SILENT_INTERVALS_MIN * self.interval);
        match self.standby_after.map(TimeSpan) {
            Some(after) if !self.is_standby => wrong("standby-after", &after, "it needs --standby"),
            Some(after) if after < least => {
                let why = format!(
                    "it must be at least three times --remote-interval, the owner's heartbeat, \
                     which is {}; shorten that",
                    TimeSpan(self.interval)
                );
                wrong("standby-after", &after, &why)
            }
            Some(after) => within("standby-after", after, least..=TimeSpan(366 * DAY)).map(drop),
            None => Ok(()),
        }
    }
}

impl StoreLocation {
    /// The bucket's name, and the prefix, which may be empty.
    pub(crate) fn bucket_and_prefix(&self) -> (&str, &str) {
        let path = self.url.trim_start_matches("s3://");
        path.split_once('/').unwrap_or((path, ""))
    }
}

impl CredentialSource {
    pub(crate) fn file(&self) -> Option<&Path> {
        if let CredentialSource::File(path) = self { Some(path) } else { None }
    }
}

impl Serialize for CredentialSource {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        match self {
            CredentialSource::Env => s.serialize_str("env"),
            CredentialSource::File(path) => s.collect_str(&format_args!("file:{}", path.display())),
            CredentialSource::Role => s.serialize_str("role"),
        }
    }
}

fn as_duration_or_zero<S: Serializer>(span: &Option<Duration>, s: S) -> Result<S::Ok, S::Error> {
    as_duration(&span.unwrap_or_default(), s)
}

fn as_size_or_zero<S: Serializer>(bytes: &Option<u64>, s: S) -> Result<S::Ok, S::Error> {
    as_size(&bytes.unwrap_or_default(), s)
}

/// Parses the value of the flag `name`. An empty value counts as none.
fn parsed<T>(
    name: &'static str,
    given: Option<&str>,
    parse: fn(&str) -> Result<T, &'static str>,
) -> Result<Option<T>, ConfigError> {
    let Some(given) = given.filter(|text| !text.is_empty()) else { return Ok(None) };
    let wrong = |why: &str| {
        let is_for_keys = given.contains('@') || name == "remote-credentials";
        ConfigError::Secret {
            name,
            why: format!("{why}{}", if is_for_keys { KEYS_HINT } else { "" }),
        }
    };
    parse(given).map(Some).map_err(wrong)
}

const KEYS_HINT: &str = ". The keys belong in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or in \
                         the file of --remote-credentials file:PATH";
const URL_HINT: &str = "write s3://BUCKET/PREFIX, with letters, digits, '.', '_', '-' and '/'";
/// S3 allows keys of 1024 bytes, and ours add up to 350 to the prefix.
const URL_LEN_MAX: usize = 512;

/// Returns true for text that needs no escaping as a part of a URL.
fn is_plain(text: &str) -> bool {
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    !["", ".", ".."].contains(&text) && text.len() <= 255 && text.bytes().all(is_legal)
}

fn parse_url(text: &str) -> Result<String, &'static str> {
    let path = text.strip_prefix("s3://").ok_or(URL_HINT)?.trim_end_matches('/');
    if text.len() > URL_LEN_MAX {
        return Err("it is longer than 512 bytes; choose a shorter prefix");
    }
    path.split('/').all(is_plain).then(|| format!("s3://{path}")).ok_or(URL_HINT)
}

/// The checks are strict because `object_store` panics on an address that is not a valid URL.
fn parse_endpoint(text: &str) -> Result<String, &'static str> {
    let hint = "write https://HOST[:PORT], or http://HOST[:PORT] for a store without TLS";
    let text = text.trim_end_matches('/');
    let address = text.strip_prefix("https://").or(text.strip_prefix("http://")).ok_or(hint)?;
    let with_port = address.rsplit_once(':').filter(|_| !address.ends_with(']'));
    let (host, port) = with_port.unwrap_or((address, "80"));
    let is_ip = host.parse::<Ipv4Addr>().is_ok()
        || !host.contains('%') && format!("{host}:80").parse::<SocketAddrV6>().is_ok();
    let is_port = port.parse::<u16>().is_ok() && !port.starts_with('+');
    (is_port && (is_ip || is_host_name(host))).then(|| text.to_string()).ok_or(hint)
}

fn is_host_name(host: &str) -> bool {
    let host = host.to_ascii_lowercase();
    let last = host.rsplit('.').next().unwrap_or_default();
    let is_number = last.bytes().all(|byte| byte.is_ascii_digit()) || last.starts_with("0x");
    !is_number && host.split('.').all(|label| is_plain(label) && !label.starts_with("xn--"))
}

fn parse_region(text: &str) -> Result<String, &'static str> {
    let is_valid = is_host_name(text) && !text.contains('.');
    is_valid.then(|| text.to_string()).ok_or("write a region's name, for example eu-west-1")
}

fn parse_credentials(text: &str) -> Result<CredentialSource, &'static str> {
    match (text, text.strip_prefix("file:")) {
        ("env", _) => Ok(CredentialSource::Env),
        ("role", _) => Ok(CredentialSource::Role),
        (_, Some(path)) if !path.is_empty() => Ok(CredentialSource::File(path.into())),
        _ => Err("write env, file:PATH or role"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prefix_has_one_spelling_and_cannot_leave_its_bucket() {
        assert_eq!(parse_url("s3://b/p/q/").as_deref(), Ok("s3://b/p/q"));
        assert_eq!(parse_url("s3://b").as_deref(), Ok("s3://b"));
        for url in ["s3://", "s3:///p", "s3://b//p", "s3://b/../c", "s3://b/p?x", "file:///b"] {
            assert!(parse_url(url).is_err(), "{url}");
        }
    }

    #[test]
    fn an_endpoint_is_a_valid_url_without_a_path() {
        for url in
            ["http://127.0.0.1:9000/", "https://s3.example", "http://[::1]", "http://[::1]:1"]
        {
            assert!(parse_endpoint(url).is_ok(), "{url}");
        }
        let hosts = ["", "a b", "1.2.3.999", "a:99999", "a:+1", "u:p@a", "a/b", "[::1", "xn--a"];
        for host in hosts {
            assert!(parse_endpoint(&format!("http://{host}")).is_err(), "{host}");
        }
    }
}
