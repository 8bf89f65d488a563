//! Confirms findings in the files of a running server.
//!
//! A scan sees each byte at another moment, so it meets writes in flight, segments that are being
//! deleted or swapped, and records that write-behind has yet to write. Those look like damage, but
//! are gone a moment later. So a finding counts only if a second scan, after a pause, repeats it.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::reports::DamageReports;
use crate::tools::findings::{Finding, FindingKind, Reporter};

/// Twice the longest time for which write-behind holds records back.
const PAUSE: Duration = Duration::from_secs(2);
/// Later scans are repeated at once, or a fault in each of many partitions would take hours.
const PAUSES_MAX: u32 = 30;

pub(crate) struct SecondScan {
    is_live: bool,
    pauses: u32,
}

impl SecondScan {
    /// Without a running server, each check runs once.
    pub fn new(is_live: bool) -> SecondScan {
        SecondScan { is_live, pauses: 0 }
    }

    /// Runs `check`, and returns its last result.
    pub fn run<R>(
        &mut self,
        reporter: &mut dyn Reporter,
        mut check: impl FnMut(&mut dyn Reporter) -> R,
    ) -> R {
        if !self.is_live {
            return check(reporter);
        }
        let (suspects, noted) = Default::default();
        let mut scan = Scan { reporter, suspects, noted, is_second: false };
        let result = check(&mut scan);
        if scan.suspects.is_empty() {
            return result;
        }
        if self.pauses < PAUSES_MAX {
            self.pauses += 1;
            std::thread::sleep(PAUSE);
        }
        scan.is_second = true;
        check(&mut scan)
    }
}

struct Scan<'a> {
    reporter: &'a mut dyn Reporter,
    /// The kind and place of each finding of the first scan.
    suspects: HashSet<(&'static str, PathBuf, Option<u64>)>,
    noted: HashSet<PathBuf>,
    is_second: bool,
}

impl Reporter for Scan<'_> {
    fn finding(&mut self, finding: Finding) {
        // The same bad bytes are a torn tail at first, and damage once a batch follows them.
        let kind =
            if finding.kind == FindingKind::TornTail { FindingKind::Damage } else { finding.kind };
        let place = (kind.name(), finding.path.clone(), finding.pos);
        if !self.is_second {
            self.suspects.insert(place);
        } else if self.suspects.contains(&place) {
            self.reporter.finding(DamageReports::ask_server(finding));
        }
    }

    fn note(&mut self, path: &Path, text: String) {
        if self.noted.insert(path.to_owned()) || !self.is_second {
            self.reporter.note(path, text);
        }
    }

    fn progress(&mut self, bytes: u64) {
        if !self.is_second {
            self.reporter.progress(bytes);
        }
    }
}
