//! Counts of requests and bytes, and what was learnt of the store, shared by the threads that use
//! it.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use super::error::StoreErrorKind;

const OPERATIONS: [&str; 4] = ["get", "put", "list", "delete"];
const RESULTS: [&str; 6] = ["ok", "unreachable", "denied", "not_found", "precondition", "invalid"];

/// The kinds of request, in the order of `OPERATIONS`.
#[derive(Clone, Copy, Debug)]
pub(super) enum StoreOperation {
    Get,
    Put,
    List,
    Delete,
}

/// A request counts once, whatever `object_store` retries or pages through for it.
#[derive(Debug, Default)]
pub(crate) struct StoreCounters {
    requests: [[AtomicU64; RESULTS.len()]; OPERATIONS.len()],
    bytes: [AtomicU64; OPERATIONS.len()],
    in_flight_bytes: AtomicU64,
    has_versions: AtomicBool,
    /// The store matches `If-Match` only without the quotes of its own ETags, as Ceph 16 does.
    wants_bare_tags: AtomicBool,
    has_passed_probe: AtomicBool,
}

/// Counts bytes as being in flight until it is dropped.
pub(super) struct BytesInFlight<'a>(&'a AtomicU64, u64);

impl Drop for BytesInFlight<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(self.1, Relaxed);
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct StoreCount {
    pub operation: &'static str,
    pub result: &'static str,
    pub requests: u64,
    /// The bytes of objects that were transferred. Only successful requests count.
    pub bytes: u64,
}

impl StoreCounters {
    pub(super) fn count_request(&self, operation: StoreOperation, failure: Option<StoreErrorKind>) {
        let result = match failure {
            None => 0,
            Some(StoreErrorKind::Unreachable | StoreErrorKind::Throttled) => 1,
            Some(StoreErrorKind::Denied | StoreErrorKind::Full) => 2,
            Some(StoreErrorKind::NotFound | StoreErrorKind::Unusable) => 3,
            Some(StoreErrorKind::Precondition) => 4,
            Some(StoreErrorKind::Invalid | StoreErrorKind::Local) => 5,
        };
        self.requests[operation as usize][result].fetch_add(1, Relaxed);
    }

    pub(super) fn count_bytes(&self, operation: StoreOperation, bytes: usize) {
        self.bytes[operation as usize].fetch_add(bytes as u64, Relaxed);
    }

    pub(super) fn begin_transfer(&self, bytes: usize) -> BytesInFlight<'_> {
        self.in_flight_bytes.fetch_add(bytes as u64, Relaxed);
        BytesInFlight(&self.in_flight_bytes, bytes as u64)
    }

    pub(super) fn in_flight_bytes(&self) -> u64 {
        self.in_flight_bytes.load(Relaxed)
    }

    /// Notes that the bucket has versioning. Returns true the first time.
    pub(super) fn note_versioning(&self) -> bool {
        !self.has_versions.swap(true, Relaxed)
    }

    pub(super) fn wants_bare_tags(&self) -> bool {
        self.wants_bare_tags.load(Relaxed)
    }

    pub(crate) fn set_bare_tags(&self, are_bare: bool) {
        self.wants_bare_tags.store(are_bare, Relaxed);
    }

    pub(crate) fn has_passed_probe(&self) -> bool {
        self.has_passed_probe.load(Relaxed)
    }

    pub(crate) fn note_passed_probe(&self) {
        self.has_passed_probe.store(true, Relaxed);
    }

    pub(super) fn has_answered(&self) -> bool {
        self.requests.iter().any(|results| results[0].load(Relaxed) > 0)
    }

    /// Returns a row for each operation and result.
    pub(crate) fn rows(&self) -> impl Iterator<Item = StoreCount> {
        OPERATIONS.into_iter().enumerate().flat_map(move |(row, operation)| {
            RESULTS.into_iter().enumerate().map(move |(column, result)| StoreCount {
                operation,
                result,
                requests: self.requests[row][column].load(Relaxed),
                bytes: if column == 0 { self.bytes[row].load(Relaxed) } else { 0 },
            })
        })
    }
}
