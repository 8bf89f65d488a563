//! `ringlog remote promote`: makes the standby on this machine take over.

use std::path::PathBuf;

use clap::Args;

use crate::cli::Failure;
use crate::cli::output::print_line;
use crate::server::remote::socket::promote;

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog remote promote --data-dir /var/lib/ringlog

Run it on the machine of `ringlog serve --standby`, as its user or as root. The
standby fences the owner of the bucket, and starts to serve. To lose nothing,
stop the owner first. It refuses while the owner seems alive, or while a topic
may lose records: it has no current copy, or the owner has not stopped cleanly
and the topic lacks remote.acks.")]
pub(super) struct RemotePromoteArgs {
    /// The standby's first data directory.
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    /// Take over although that may lose records, or begin a new cluster on an unused prefix.
    #[arg(long)]
    force: bool,
}

pub(super) fn run(args: &RemotePromoteArgs) -> Result<(), Failure> {
    promote(&args.data_dir, args.force)?;
    print_line("the standby has taken over, and is opening its partitions")
}
