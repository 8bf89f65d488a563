//! Reads the files that can stop a start, without starting: for `ringlog serve --check` and
//! `ringlog verify`. It uses the readers of the start, takes no lock, and changes nothing.

use std::path::Path;

use super::access::{self, ACCESS_FILE_NAME};
use super::config::ServerConfig;
use super::login::Certificates;
use super::remote::commit::{self, STATE_FILE};
use crate::log::datadir::UNFINISHED_MARKER;
use crate::tools::findings::{Finding, FindingKind, Reporter};
use crate::tools::verify;

/// Reads the TLS files, the users and the ACLs. Returns the warnings that a start would log, or the
/// error that would stop it.
pub(crate) fn check_security(config: &ServerConfig) -> Result<Vec<String>, String> {
    let mut warnings = config.exposures();
    warnings.extend(Certificates::check(config)?);
    let dirs: Vec<&Path> = config.data_dirs.iter().map(AsRef::as_ref).collect();
    let opened = access::open_for_start(config.security.login(), &dirs);
    warnings.extend(opened.map_err(|error| error.to_string())?.warnings);
    Ok(warnings)
}

/// Reports the files of access control and tiered storage with which a server does not start.
pub(crate) fn verify_files(dir: &Path, reporter: &mut dyn Reporter) {
    let kind = FindingKind::OwnFile;
    verify::text(&dir.join(ACCESS_FILE_NAME), kind, reporter, access::check_file);
    verify::text(&dir.join(STATE_FILE), kind, reporter, commit::check_state_file);
    let marker = dir.join(UNFINISHED_MARKER);
    if marker.exists() {
        let fault =
            "a restore into this directory is unfinished: run `ringlog remote restore` again";
        reporter.finding(Finding::new(kind, marker, fault));
    }
}
