//! The flags that name an object store.

use clap::Args;
use ringlog::server::config::{Flags, ServerConfig};

use crate::load::bucket::{BenchPrefix, BucketSpec};

// No doc comment: clap would show it as the command's help text.
#[derive(Args, Clone, Debug, Default)]
pub struct BucketArgs {
    /// Also measure with this object store, in new prefixes that are removed at the end. The
    /// keys come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; hotcold then takes 300s
    #[arg(long, value_name = "s3://BUCKET/PREFIX")]
    remote: Option<String>,
    /// Address of the object store, as for `ringlog serve`
    #[arg(long, value_name = "URL", requires = "remote")]
    remote_endpoint: Option<String>,
    /// Region of the bucket, as for `ringlog serve`
    #[arg(long, value_name = "REGION", requires = "remote")]
    remote_region: Option<String>,
}

impl BucketArgs {
    /// The store that the flags name, if any. It is contacted once, so that a mistake shows before
    /// the first trial.
    pub(super) fn checked(&self) -> Result<Option<BucketSpec>, String> {
        let Self { remote, remote_endpoint: endpoint, remote_region: region } = self.clone();
        let Some(url) = remote else { return Ok(None) };
        // The server's checks come first, because `object_store` panics on an invalid address.
        let flags = Flags {
            data_dir: Some(vec![".".into()]),
            remote: Some(url.clone()),
            remote_endpoint: endpoint.clone(),
            remote_region: region.clone(),
            ..Flags::default()
        };
        ServerConfig::resolve(flags, &[0]).map_err(|error| error.to_string())?;
        // As for the server, an empty value counts as none.
        let [endpoint, region] = [endpoint, region].map(|it| it.filter(|text| !text.is_empty()));
        let bucket = BucketSpec { url, endpoint, region };
        BenchPrefix::open(&bucket).map_err(|error| format!("--remote {}: {error}", bucket.url))?;
        Ok(Some(bucket))
    }
}
