//! `ringlog remote verify`: prints the findings of a bucket's check. It repairs nothing.

use clap::Args;
use serde_json::json;

use super::with_store;
use crate::cli::Failure;
use crate::cli::output::print_line;
use crate::cli::output::render::{bytes, escaped};
use crate::server::config::remote::StoreArgs;
use crate::server::remote::verify::{BucketReport, verify_bucket};

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog remote verify --remote s3://logs/prod
  ringlog remote verify --remote s3://logs/prod --deep

It checks the root, the manifests, the chunk tables and the journal, and that
each object exists with the right size. It is read-only, so the server may be
running.

Exit codes: 0 if everything is valid, 1 for findings, 2 for bad usage.")]
pub struct RemoteVerifyArgs {
    /// Also download every object, and check its CRC-32C.
    #[arg(long)]
    deep: bool,
    /// Print one line of JSON for each finding, and one for the totals at the end.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    store: StoreArgs,
}

pub fn run(args: &RemoteVerifyArgs) -> Result<(), Failure> {
    let report = with_store(&args.store, async |store| verify_bucket(store, args.deep).await)??;
    let BucketReport { partitions, segments, tail_pieces, tail_segments, unreferenced, .. } =
        report;
    for (key, fault) in &report.findings {
        print_line(&match (args.json, fault.contains(key)) {
            (true, _) => json!({"type": "finding", "key": key, "fault": fault}).to_string(),
            (false, true) => escaped(fault),
            (false, false) => escaped(&format!("{key}: {fault}")),
        })?;
    }
    let findings = report.findings.len();
    print_line(&if args.json {
        let totals = json!({"type": "totals", "partitions": partitions, "segments": segments,
            "tail_pieces": tail_pieces, "bytes": report.bytes, "unreferenced": unreferenced,
            "tail_segments": tail_segments, "findings": findings});
        totals.to_string()
    } else {
        format!(
            "partitions: {partitions}, segments: {segments}, tail pieces: {tail_pieces}, {}; \
             segments in the journal: {tail_segments}; unreferenced objects: {unreferenced}; \
             findings: {findings}",
            bytes(report.bytes)
        )
    })?;
    match findings {
        0 => Ok(()),
        _ => Err(Failure(
            "the bucket is damaged: see above. Put those objects back from its earlier versions \
             or a copy; a start of the server uploads only those segments again that its disk has"
                .into(),
        )),
    }
}
