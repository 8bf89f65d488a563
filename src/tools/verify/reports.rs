//! Passes the damage that `verify` finds to the server's list, by the empty files of [`Suspect`]. A
//! running server takes them within a second, and a stopped one at its start.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use crate::format::damage::{self, Suspect};
use crate::tools::findings::{Finding, FindingKind};
use crate::tools::partition::{read_small, real_path};

/// A running server gets this long to list all reported damage.
const LISTING_TIMEOUT: Duration = Duration::from_secs(15);
/// The server does not answer if a tail is no damage, so this wait is short.
const TAIL_TIMEOUT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The reported ranges, each with its partition's directory.
#[derive(Default)]
pub(crate) struct DamageReports(Vec<(PathBuf, Suspect)>);

impl DamageReports {
    /// Reports a finding if it is damage that the list lacks. A directory that ringlog has never
    /// served, such as a broker's, stays untouched.
    pub fn add(&mut self, finding: &Finding) -> io::Result<()> {
        let is_damage = matches!(finding.kind, FindingKind::Damage | FindingKind::Order);
        let place = finding.pos.filter(|_| is_damage).zip(finding.path.parent());
        let Some((pos, dir)) = place else { return Ok(()) };
        let Some(suspect) = Suspect::in_file(&finding.path, pos..pos + 1) else { return Ok(()) };
        let dir = real_path(dir)?;
        if dir.parent().is_some_and(is_ringlogs) && !is_listed(&dir, &suspect) {
            report(&dir, &suspect)?;
            // With a wrong order, the server may blame the batch before this one.
            self.0.extend((finding.kind == FindingKind::Damage).then_some((dir, suspect)));
        }
        Ok(())
    }

    /// Asks a running server about a torn tail, which only it can tell from damage in the last
    /// batch. Returns the finding that is left after its answer.
    pub fn ask_server(finding: Finding) -> Finding {
        if finding.kind != FindingKind::TornTail {
            return finding;
        }
        let damage = Finding { kind: FindingKind::Damage, ..finding.clone() };
        let mut reports = DamageReports::default();
        let is_reported = reports.add(&damage).is_ok();
        let is_known = || {
            let (dir, pos) = (finding.path.parent()?, finding.pos?);
            Some(is_listed(dir, &Suspect::in_file(&finding.path, pos..pos + 1)?))
        };
        reports.await_for(TAIL_TIMEOUT);
        if is_reported && is_known() == Some(true) { damage } else { finding }
    }

    /// Waits until a running server has listed all reports. Those that it has not are left for its
    /// next start, and their number is returned.
    pub fn await_listing(mut self) -> io::Result<usize> {
        self.await_for(LISTING_TIMEOUT);
        self.0.iter().try_for_each(|(dir, suspect)| report(dir, suspect)).map(|()| self.0.len())
    }

    fn await_for(&mut self, timeout: Duration) {
        let deadline = Instant::now() + timeout;
        while !self.0.is_empty() && Instant::now() < deadline {
            std::thread::sleep(POLL_INTERVAL);
            self.0.retain(|(dir, suspect)| !is_listed(dir, suspect));
        }
    }
}

fn is_ringlogs(data_dir: &Path) -> bool {
    let mut entries = std::fs::read_dir(data_dir).into_iter().flatten().flatten();
    entries.any(|entry| entry.file_name().to_string_lossy().starts_with(super::OWN_PREFIX))
}

fn is_listed(dir: &Path, Suspect { base, bytes }: &Suspect) -> bool {
    let bytes_of_list = read_small(&dir.join(damage::FILE_NAME)).ok().flatten().unwrap_or_default();
    let rows = damage::parse(&bytes_of_list).unwrap_or_default();
    rows.iter().any(|row| {
        row.base == *base && (row.pos..row.end_pos.max(row.pos + 1)).contains(&bytes.start)
    })
}

fn report(dir: &Path, suspect: &Suspect) -> io::Result<()> {
    for path in suspect.report_files(dir) {
        // An exclusive creation follows no symbolic link, which matters to root.
        match File::create_new(path) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
            _ => File::open(dir)?.sync_all()?,
        }
    }
    Ok(())
}
