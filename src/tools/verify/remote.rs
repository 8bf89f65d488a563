//! Compares the saved manifest of a tiered partition with its local files. The bucket itself is
//! checked by `ringlog remote verify`.

use crate::format::name::FileKind;
use crate::format::remote::SAVED_MANIFEST_FILE;
use crate::format::txn_index;
use crate::tools::findings::{Finding, FindingKind, Reporter};
use crate::tools::partition::{CheckpointedState, Listing, read_small};

/// `end` is the end offset of the local segments.
pub(super) fn check(
    listing: &Listing,
    state: &CheckpointedState,
    end: i64,
    reporter: &mut dyn Reporter,
) {
    let path = listing.dir.join(SAVED_MANIFEST_FILE);
    let saved = match &listing.remote {
        None => return,
        Some(Err(why)) => return reporter.finding(Finding::new(FindingKind::Manifest, path, why)),
        Some(Ok(saved)) => saved,
    };
    let copied_end = saved.manifest.segments_end().unwrap_or(0);
    if listing.last_base().is_some() && end < copied_end {
        let fault = format!("it has segments up to offset {copied_end}, but the log ends at {end}");
        reporter.finding(Finding::new(FindingKind::Manifest, &path, fault));
    }
    let evicted = listing.evicted(state.log_start);
    for row in evicted.iter().filter(|row| row.aborted > 0) {
        let index = listing.path(row.base, FileKind::TxnIndex);
        let bytes = read_small(&index).ok().flatten().unwrap_or_default();
        let valid = txn_index::entries(&bytes).take_while(Result::is_ok).count();
        if valid != row.aborted as usize {
            let fault = format!("{valid} valid entries, but the manifest says {}", row.aborted);
            reporter.finding(Finding::new(FindingKind::Manifest, index, fault));
        }
    }
    if let (Some(first), Some(last)) = (evicted.first(), evicted.last()) {
        let (from, to, url) = (first.base, last.end, saved.url.escape_debug());
        let note =
            format!("offsets {from} up to {to} are only in {url}: see `ringlog remote verify`");
        reporter.note(&path, note);
    }
}
