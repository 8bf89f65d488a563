//! `ringlog repair`: locks a data directory, says what its damage costs, and repairs it.

use std::path::{Path, PathBuf};

use clap::Args;

use super::args::directory;
use super::dirs::claim_on_bucket;
use super::output::render::paragraph;
use super::output::{print, print_line};
use super::remote::with_store;
use super::{Failure, interrupt};
use crate::format::remote::SAVED_MANIFEST_FILE;
use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::io::process::lock::{DirLock, WithoutLocks};
use crate::io::process::owner::switch_to_owner;
use crate::io::syscall::{SyscallIo, SyscallOptions};
use crate::server::config::remote::StoreArgs;
use crate::server::dirs::repair::{PartitionRepair, Repair, RepairOutcome};
use crate::server::remote::repair::take_copies;
use crate::tools::partition::is_data_dir;

#[derive(Args, Debug)]
#[command(mut_arg("remote", |arg| arg.required(false)))]
#[command(after_help = "\
Examples:
  ringlog repair d
  ringlog repair d --accept-loss
  ringlog repair d/events-0 --remote s3://logs/prod

It repairs the damage that the server or `ringlog verify` has found. With
--remote it restores what the bucket has. For the rest it says what would be
lost. With --accept-loss it then moves the damaged batches to side files, which
`ringlog cuts` lists, and leaves a gap in the offsets that consumers pass.
It deletes nothing. Stop the server first. If it is interrupted, run it again.

Exit codes: 0 if nothing is left to repair now, 1 otherwise, 2 for bad usage.")]
pub struct RepairArgs {
    /// A data directory, or the directory of one partition in it.
    #[arg(value_name = "DIR", value_parser = directory)]
    dir: PathBuf,
    /// Also give up the records that have no copy.
    #[arg(long)]
    accept_loss: bool,
    #[command(flatten)]
    store: Option<StoreArgs>,
}

pub fn run(args: &RepairArgs) -> Result<(), Failure> {
    let (data_dir, only) = split(&args.dir)?;
    let location = args.store.as_ref().map(StoreArgs::location).transpose()?;
    switch_to_owner(&data_dir, location.as_ref().and_then(|it| it.credentials.file()).as_slice())?;
    let _lock = DirLock::acquire(&data_dir, WithoutLocks::Refuse)
        .map_err(|error| Failure(format!("{error}; stop the server first")))?;
    interrupt::abort_with(|| {
        "the repair is unfinished, and has lost nothing more: run it again".into()
    });
    let mut io = SyscallIo::new(SyscallOptions::inline())?;
    let fs = &mut BlockingFs::with_retries(&mut io, Pool::new(4 << 20));
    let Some(mut outcome) = repair_once(fs, args, &data_dir, only.as_deref())? else {
        let dir = args.dir.display();
        return print_line(&format!(
            "{dir}: no damaged records are known; `ringlog verify {dir}` looks for more"
        ));
    };
    // A segment that has become readable takes its journal's entries, and can be repaired then.
    if outcome.awaits_replay && outcome.refused == 0 {
        outcome = repair_once(fs, args, &data_dir, only.as_deref())?.unwrap_or_default();
    }
    if outcome.refused > 0 {
        let refused = outcome.refused;
        return Err(Failure(format!(
            "files not repaired: {refused}. To give up what is shown as lost, add --accept-loss"
        )));
    }
    if outcome.awaits_replay {
        print_line(
            "A journal has records for these segments. Start the server, which replays them. If \
             it then reports damage, stop it and repair again.",
        )?;
    }
    Ok(())
}

/// Returns `None` if there is nothing to repair.
fn repair_once(
    fs: &mut BlockingFs<'_, SyscallIo>,
    args: &RepairArgs,
    data_dir: &Path,
    only: Option<&str>,
) -> Result<Option<RepairOutcome>, Failure> {
    let (mut repair, mut restored) = (Repair::survey(fs, data_dir, only)?, Vec::new());
    if let Some(store) = &args.store {
        restored = with_store(store, async |store| take_copies(store, &mut repair).await)??;
    }
    restored.iter().try_for_each(|path| print_line(&format!("restored {}", path.display())))?;
    if !repair.has_damage() && restored.is_empty() {
        return Ok(None);
    }
    for (path, lines) in repair.losses(fs)? {
        print_line(&path.display().to_string())?;
        print(
            String::from_iter(lines.iter().map(|(name, text)| paragraph(name, text))).as_bytes(),
        )?;
    }
    if args.store.is_none() {
        require_no_bucket(&repair, data_dir)?;
    }
    let outcome = repair.apply(fs, args.accept_loss)?;
    for (path, kept) in &outcome.repaired {
        print_line(&format!("repaired {}", path.display()))?;
        kept.iter().try_for_each(|path| print_line(&format!("  kept    {}", path.display())))?;
    }
    Ok(Some(outcome))
}

/// Returns the data directory, and the name of the partition if `dir` is one.
fn split(dir: &Path) -> Result<(PathBuf, Option<String>), Failure> {
    if is_data_dir(dir) {
        return Ok((dir.to_path_buf(), None));
    }
    let parent =
        dir.parent().filter(|parent| is_data_dir(parent) && !parent.as_os_str().is_empty());
    let whole = std::path::absolute(dir)?;
    match parent.or(whole.parent().filter(|parent| is_data_dir(parent))).zip(whole.file_name()) {
        Some((parent, name)) => {
            Ok((parent.to_path_buf(), Some(name.to_string_lossy().into_owned())))
        }
        None => Err(Failure(format!("{} is no data directory, and in none", dir.display()))),
    }
}

/// A partition must not give up records that its bucket has: they are not lost, and the log would
/// no longer match its copy.
fn require_no_bucket(repair: &Repair, data_dir: &Path) -> Result<(), Failure> {
    // A partition whose records are all in ticks has no manifest.
    let has_bucket = claim_on_bucket(data_dir).is_some();
    let is_copied = |one: &&PartitionRepair| {
        one.segments.iter().any(|segment| segment.has_loss())
            && (has_bucket || one.log.dir.join(SAVED_MANIFEST_FILE).exists())
    };
    match repair.partitions.iter().find(is_copied) {
        None => Ok(()),
        Some(PartitionRepair { topic, index, .. }) => Err(Failure(format!(
            "nothing was changed: the bucket may have these records of {topic}-{index}. Add \
             the server's --remote"
        ))),
    }
}
