//! Evicts local segments that have a committed copy in the object store.
//!
//! A sealed segment is flushed, so it needs no journal entry. As after a deletion, a replay skips
//! the entries of segments before the first local one.

use crate::log::context::Context;
use crate::log::files::Files;
use crate::log::remote::RemoteTier;
use crate::log::segments::Segments;
use crate::log::segments::segment::Phase;

/// Evicts the segments before the number `until`, oldest first, up to the first that must stay.
pub(super) fn evict_before(
    until: u32,
    segments: &mut Segments,
    files: &mut Files,
    remote: &mut RemoteTier,
    cx: &mut Context<'_>,
) {
    while segments.first_number() < until
        && let Some(end) = segments.next_base(segments.first_number())
    {
        let segment = segments.iter().next().expect("there is a first one");

        if segment.phase() != Phase::Sealed || !remote.has_copy(segment, end) {
            return;
        }
        let segment = files.evict_first(segments, cx.wake);
        remote.note_evicted(&segment, end);
        tracing::debug!(dir = %cx.dir.display(), base = %segment.base(), "segment evicted");
    }
}
