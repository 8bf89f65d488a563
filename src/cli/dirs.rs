//! `ringlog dirs`: moves partitions between the data directories of a stopped server, and removes
//! directories.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

use super::output::print_line;
use super::output::render::{bytes, left_table, lines};
use super::remote::with_store;
use super::{Failure, interrupt};
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::io::process::lock::{DirLock, WithoutLocks};
use crate::io::process::owner::switch_to_owner;
use crate::io::syscall::{SyscallIo, SyscallOptions};
use crate::server::config::remote::StoreArgs;
use crate::server::copies::{self, OWNER_FILE};
use crate::server::dirs::relocation::{DirMove, PartitionSource, Relocation};
use crate::server::remote::restore::find_copies;
use crate::server::topic_file::absolute;
use crate::tools::partition::is_data_dir;

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog dirs move events-0 --to b --data-dir a --data-dir b
  ringlog dirs remove b --data-dir a

Stop the server first. If a command is interrupted, run it again.")]
pub struct DirsArgs {
    #[command(subcommand)]
    command: DirsCommand,
}

#[derive(Subcommand, Debug)]
enum DirsCommand {
    /// Move partitions to another data directory.
    Move(DirsMoveArgs),
    /// Retire a data directory, or give up a lost one.
    Remove(DirsRemoveArgs),
}

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog dirs move events-0 events-1 --to b --data-dir a --data-dir b

It copies each partition, and removes the source only when all copies are
durable. `ringlog topic describe --dirs` shows where the partitions are.")]
struct DirsMoveArgs {
    /// The partitions to move.
    #[arg(value_name = "TOPIC-N", required = true)]
    partitions: Vec<String>,
    /// The data directory that gets them. It may be a new, empty one.
    #[arg(long, value_name = "DIR")]
    to: PathBuf,
    /// The server's data directories, in its order. Repeat the flag for each.
    #[arg(long, value_name = "DIR", required = true)]
    data_dir: Vec<PathBuf>,
    /// Move a partition although some of its records are unreadable.
    #[arg(long)]
    accept_loss: bool,
}

#[derive(Args, Debug)]
#[command(mut_arg("remote", |arg| arg.required(false)))]
#[command(after_help = "\
Examples:
  ringlog dirs remove b --data-dir a
  ringlog dirs remove a --data-dir a --data-dir b --accept-loss

The partitions that DIR still has move to the other directories. Those that are
lost come from the bucket, or else begin again empty, in a new leader epoch. The
command then only shows the loss, unless you add --accept-loss.

If an empty drive is mounted in place of a dead one, as in the second example,
its path is both DIR and a --data-dir.")]
struct DirsRemoveArgs {
    /// The data directories to remove, by the paths that the server has used.
    #[arg(value_name = "DIR", required = true)]
    dirs: Vec<PathBuf>,
    /// The data directories that the server will have, in its order. Repeat the flag for each.
    #[arg(long, value_name = "DIR", required = true)]
    data_dir: Vec<PathBuf>,
    /// Give up the partitions and records that cannot be read.
    #[arg(long)]
    accept_loss: bool,
    #[command(flatten)]
    store: Option<StoreArgs>,
}

pub fn run(args: &DirsArgs) -> Result<(), Failure> {
    interrupt::abort_with(|| {
        "the command is unfinished, and has lost nothing: run it again".into()
    });
    let mut lock = |dir: &Path| DirLock::acquire(dir, WithoutLocks::Refuse).map(Some);
    let mut io = SyscallIo::new(SyscallOptions::inline())?;
    let fs = &mut BlockingFs::with_retries(&mut io, Pool::new(4 << 20));
    match &args.command {
        DirsCommand::Move(DirsMoveArgs { partitions, to, data_dir, accept_loss }) => {
            become_owner(data_dir, None)?;
            let relocation = Relocation::of_partitions(fs, data_dir, partitions, to, &mut lock)?;
            apply(fs, relocation, *accept_loss, data_dir)
        }
        DirsCommand::Remove(DirsRemoveArgs { dirs, data_dir, accept_loss, store }) => {
            become_owner(&[&data_dir[..], dirs].concat(), store.as_ref())?;
            let mut relocation = Relocation::of_removal(fs, data_dir, dirs, &mut lock)?;
            relocation.notes.iter().try_for_each(|note| print_line(note))?;
            match store.as_ref().filter(|_| relocation.has_loss()) {
                Some(store) => with_store(store, async |store| {
                    find_copies(store, &mut relocation, *accept_loss).await
                })??,
                None if relocation.has_loss() => require_no_bucket(data_dir)?,
                None => {}
            }
            show_losses(&relocation)?;
            if relocation.has_loss() && !accept_loss {
                return Err(Failure(
                    "nothing was changed. To give these records up, add --accept-loss".into(),
                ));
            }
            apply(fs, relocation, *accept_loss, data_dir)
        }
    }
}

/// Continues as the user of the first directory that is in use.
fn become_owner(dirs: &[PathBuf], store: Option<&StoreArgs>) -> Result<(), Failure> {
    let location = store.map(StoreArgs::location).transpose()?;
    let credentials = location.as_ref().and_then(|it| it.credentials.file());
    let inputs = Vec::from_iter(dirs.iter().map(PathBuf::as_path).chain(credentials));
    Ok(switch_to_owner(dirs.iter().find(|dir| is_data_dir(dir)).unwrap_or(&dirs[0]), &inputs)?)
}

/// Returns the file which shows that a data directory's server has a bucket.
pub(super) fn claim_on_bucket(dir: &Path) -> Option<PathBuf> {
    [dir.join(OWNER_FILE), copies::path_of(dir, OWNER_FILE)].into_iter().find(|path| path.exists())
}

/// An empty partition would contradict its copy in the bucket, which has its records.
fn require_no_bucket(dirs: &[PathBuf]) -> Result<(), Failure> {
    match dirs.iter().find_map(|dir| claim_on_bucket(dir)) {
        None => Ok(()),
        Some(path) => Err(Failure(format!(
            "nothing was changed: the bucket may have the lost partitions. Add the server's \
             --remote, or remove {} if the bucket is lost too",
            path.display()
        ))),
    }
}

fn show_losses(relocation: &Relocation) -> Result<(), Failure> {
    if !relocation.has_loss() {
        return Ok(());
    }
    let mut rows = left_table(&["partition", "lost"]);
    for DirMove { topic, index, source, .. } in &relocation.moves {
        let lost = match source {
            PartitionSource::Dir(_) => continue,
            PartitionSource::Lost => "all records; it begins again at offset 0".to_owned(),
            PartitionSource::Restored(_, offsets) => {
                format!("any records from offset {} on; the bucket has the others", offsets.end)
            }
        };
        rows.add_row([format!("{topic}-{index}"), lost]);
    }
    for (topic, index) in relocation.stranded() {
        let lost = "its log start, so deleted records may return; after a crash, its last records";
        rows.add_row([format!("{topic}-{index}"), lost.to_owned()]);
    }
    print_line(&lines(&rows))?;
    let topics = relocation.topics_with_loss();
    let effects = [
        (
            OFFSETS_TOPIC,
            "Consumer groups lose committed offsets, and then begin where auto.offset.reset says.",
        ),
        (
            TRANSACTIONS_TOPIC,
            "Open transactions may never end: see `ringlog groups --transactions`.",
        ),
    ];
    effects
        .iter()
        .filter(|(topic, _)| topics.contains(topic))
        .try_for_each(|(_, text)| print_line(text))
}

fn apply<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    relocation: Relocation,
    accepts_loss: bool,
    dirs: &[PathBuf],
) -> Result<(), Failure> {
    let mut show = |DirMove { topic, index, source, to, bytes: size, .. }: &DirMove| {
        let action = match source {
            PartitionSource::Dir(_) => format!("moving {} to", bytes(*size)),
            PartitionSource::Restored(..) => "restoring it in".to_owned(),
            PartitionSource::Lost => "creating it in".to_owned(),
        };
        let to = dirs.iter().find(|dir| absolute(dir) == *to).unwrap_or(to);
        // A closed output must not interrupt the move.
        let _ = print_line(&format!("{topic}-{index}: {action} {}", to.display()));
    };
    relocation.apply(fs, accepts_loss, &mut show)?.iter().try_for_each(|note| print_line(note))?;
    let flags = Vec::from_iter(dirs.iter().map(|dir| format!("--data-dir {}", dir.display())));
    print_line(&format!("Start the server with {}", flags.join(" ")))
}
