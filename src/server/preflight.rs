//! Reads the files that can stop a start, without starting: for `ringlog serve --check` and
//! `ringlog verify`. It uses the readers of the start, takes no lock, and changes nothing.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rustix::fs::Access;
use rustix::io::Errno;

use super::access::{self, ACCESS_FILE_NAME};
use super::config::ServerConfig;
use super::copies::{self, FileCopy};
use super::login::Certificates;
use super::metrics;
use super::remote::commit::{self, Committer, STATE_FILE};
use super::remote::{download, upload};
use super::tuning::descriptors::{DescriptorBudget, DescriptorDemand};
use crate::format::name::PartitionDir;
use crate::io::host::kernel;
use crate::io::process::{owner, signal};
use crate::log::datadir::UNFINISHED_MARKER;
use crate::tools::drive_reader::is_read_error;
use crate::tools::findings::{Finding, FindingKind, Reporter};
use crate::tools::partition::read_small;
use crate::tools::verify;

/// Reads the TLS files, the users and the ACLs. Returns the warnings that a start would log, or the
/// error that would stop it.
pub(crate) fn check_security(config: &ServerConfig) -> Result<Vec<String>, String> {
    let login = access::choose_login(config).map_err(|error| error.to_string())?;
    let mut warnings = config.exposures(login);
    warnings.extend(Certificates::check(config)?);
    let dirs: Vec<&Path> = config.data_dirs.iter().map(AsRef::as_ref).collect();
    let opened = access::open_for_start(login, &dirs);
    warnings.extend(opened.map_err(|error| error.to_string())?.warnings);
    Ok(warnings)
}

/// Fails if the data directory has a bucket, and the settings have none.
pub(crate) fn check_bucket(config: &ServerConfig) -> Result<(), String> {
    match config.remote() {
        Some(_) => Ok(()),
        None => Committer::require_no_prefix(&config.data_dirs[0]).map_err(|it| it.to_string()),
    }
}

/// Divides the limit on open files among the shards.
pub(super) fn descriptors(config: &ServerConfig) -> Result<DescriptorBudget, String> {
    let metrics = config.metrics.as_ref().map_or(0, |_| metrics::DESCRIPTORS_MAX);
    let uploads = config.remote().map_or(0, |_| upload::DESCRIPTORS_MAX);
    let listeners = config.kafka.listeners.addresses().len().saturating_sub(1) as u64;
    let demand = DescriptorDemand {
        shards: config.shards.into(),
        connections_max: config.connections_max as u64,
        services: metrics
            + uploads
            + listeners * u64::from(config.shards)
            + download::descriptors_max(config),
    };
    DescriptorBudget::new(kernel::nofile().soft, demand).map_err(|few| few.to_string())
}

/// Returns the warning about the limit on open files that a start would log, or its error.
pub(crate) fn check_descriptors(config: &ServerConfig) -> Result<Option<String>, String> {
    // A start raises the soft limit too, and goes on if it cannot.
    let _ = signal::raise_nofile();
    let entries = config.data_dirs.iter().flat_map(std::fs::read_dir).flatten().flatten();
    let is_partition = |name: &str| PartitionDir::parse(name).is_ok() && !name.ends_with("-delete");
    let partitions = entries.filter(|entry| entry.file_name().to_str().is_some_and(is_partition));
    descriptors(config).map(|budget| budget.shortage(partitions.count()))
}

/// Returns a warning for each file that root, who runs this, can use and the user of the data
/// directory cannot. It is no error, because a server that root starts reads the TLS files as root.
pub(crate) fn check_permissions(config: &ServerConfig, settings: Option<&Path>) -> Vec<String> {
    let first = config.data_dirs.first().expect("the settings have a directory");
    let access_file = first.join(ACCESS_FILE_NAME);
    let dirs = config.data_dirs.iter().map(|dir| ("data-dir", &**dir));
    let named = config.input_files().into_iter().chain(settings.map(|path| ("config", path)));
    let paths: Vec<_> = named.chain(dirs).chain([("data-dir", &*access_file)]).collect();
    let warnings = |uid| {
        let denied = paths.iter().filter_map(|&(flag, path)| {
            let is_dir = flag == "data-dir" && path != access_file;
            let (verb, mode) =
                if is_dir { ("write to", Access::WRITE_OK) } else { ("read", Access::READ_OK) };
            (rustix::fs::access(path, mode) == Err(Errno::ACCESS)).then(|| {
                format!(
                    "--{flag}: user {uid}, who owns {first:?}, may not {verb} {path:?}. A server \
                     that starts as that user, as under systemd, needs to: use chown or chgrp"
                )
            })
        });
        denied.collect()
    };
    owner::run_as_owner(first, warnings).unwrap_or_default()
}

/// Reports the files of access control and tiered storage with which a server does not start.
pub(crate) fn verify_files(dir: &Path, reporter: &mut dyn Reporter) {
    let kind = FindingKind::OwnFile;
    verify::text(&dir.join(ACCESS_FILE_NAME), kind, reporter, access::check_file);
    verify::text(&dir.join(STATE_FILE), kind, reporter, commit::check_state_file);
    verify_copies(dir, reporter);
    let marker = dir.join(UNFINISHED_MARKER);
    if marker.exists() {
        let fault =
            "a restore into this directory is unfinished: run `ringlog remote restore` again";
        reporter.finding(Finding::new(kind, marker, fault));
    }
}

/// Reports the copies that are damaged, and the originals that differ from theirs without an edit.
fn verify_copies(dir: &Path, reporter: &mut dyn Reporter) {
    for entry in std::fs::read_dir(dir).into_iter().flatten().flatten() {
        let (name, path) = (entry.file_name(), entry.path());
        let name = name.to_str().and_then(|name| name.strip_prefix(copies::PREFIX));
        // Each line of a change log has its own checksum.
        let Some(name) = name.filter(|name| !name.ends_with(".changes") && !name.ends_with(".tmp"))
        else {
            continue;
        };
        let copy = match read_small(&path) {
            Ok(Some(bytes)) => FileCopy::parse(&bytes),
            Err(error) if is_read_error(&error) => None,
            _ => continue,
        };
        let Some(copy) = copy else {
            let fault = "this copy is damaged; the server replaces it at its next start";
            reporter.finding(Finding::new(FindingKind::Unreadable, path, fault));
            continue;
        };
        for path in [dir.join(name), dir.join(format!("ringlog-{name}"))] {
            let Ok(found) = std::fs::metadata(&path) else { continue };
            let modified_ms = found.mtime() * 1000 + found.mtime_nsec() / 1_000_000;
            let differs = || matches!(read_small(&path), Ok(Some(bytes)) if bytes != copy.content);
            if (modified_ms, found.len()) == (copy.modified_ms, copy.content.len() as u64)
                && differs()
            {
                reporter.finding(Finding::new(
                    FindingKind::OwnFile,
                    &path,
                    "it has changed by itself",
                ));
            }
        }
    }
}
