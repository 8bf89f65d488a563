//! `ringlog remote`: tiered storage. `status` and `promote` ask a server; `verify` and `restore`
//! use the bucket, and `salvage` reads local files.

mod promote;
mod restore;
mod salvage;
mod status;
mod verify;

use std::sync::Arc;

use clap::{Args, Subcommand};

use super::Failure;
use crate::server::config::remote::StoreArgs;
use crate::server::remote::store::Store;

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog remote status
  ringlog remote verify --remote s3://logs/prod
  ringlog remote restore --remote s3://logs/prod --data-dir d

A server copies topics to an object store if it runs with --remote.")]
pub struct RemoteArgs {
    #[command(subcommand)]
    command: RemoteCommand,
}

#[derive(Subcommand, Debug)]
enum RemoteCommand {
    /// Show how far a server has copied each partition.
    Status(status::RemoteStatusArgs),
    /// Check that the bucket holds all that its manifests name.
    Verify(verify::RemoteVerifyArgs),
    /// Build a data directory from the bucket, and fence the old server.
    Restore(restore::RemoteRestoreArgs),
    /// Make the standby on this machine take over.
    Promote(promote::RemotePromoteArgs),
    /// List or print the records that a failover has lost.
    Salvage(salvage::RemoteSalvageArgs),
}

pub fn run(args: &RemoteArgs) -> Result<(), Failure> {
    match &args.command {
        RemoteCommand::Status(args) => status::run(args),
        RemoteCommand::Verify(args) => verify::run(args),
        RemoteCommand::Restore(args) => restore::run(args),
        RemoteCommand::Promote(args) => promote::run(args),
        RemoteCommand::Salvage(args) => salvage::run(args),
    }
}

/// Runs `work` on the store that the flags name.
pub(super) fn with_store<T>(
    args: &StoreArgs,
    work: impl AsyncFnOnce(&Store) -> T,
) -> Result<T, Failure> {
    let location = args.location()?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async { Ok(work(&Store::open(&location, Arc::default())?).await) })
}
