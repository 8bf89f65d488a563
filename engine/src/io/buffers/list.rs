//! The list of buffers that a vectored op transfers.

use super::SharedSlice;
use crate::io::prefetch::prefetch;

/// The buffers of one vectored write or send, in order.
#[derive(Debug, Default)]
pub struct BufList {
    slices: Vec<SharedSlice>,
    /// Leading bytes that short transfers have already consumed.
    skip: usize,
    len: usize,
}

impl BufList {
    pub fn new() -> BufList {
        BufList::default()
    }

    pub fn of(slice: impl Into<SharedSlice>) -> BufList {
        let mut group = BufList::new();
        group.push(slice);
        group
    }

    pub fn push(&mut self, slice: impl Into<SharedSlice>) {
        let slice = slice.into();
        self.len += slice.len();
        self.slices.push(slice);
    }

    #[inline]
    pub(crate) fn prefetch(&self) {
        prefetch(self.slices.as_ptr());
    }

    /// Adds references to all slices of `other`, which keeps their memory alive.
    pub fn hold_all(&mut self, other: &BufList) {
        other.slices.iter().for_each(|slice| self.push(slice.clone()));
    }

    /// Bytes that were not transferred yet.
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Number of slices, including those that were transferred already.
    pub fn slices(&self) -> usize {
        self.slices.len()
    }

    /// The bytes that were not transferred yet, slice by slice.
    pub fn remaining(&self) -> impl Iterator<Item = &[u8]> {
        let mut skip = self.skip;
        self.slices.iter().filter_map(move |slice| {
            let from = skip.min(slice.len());
            skip -= from;
            (from < slice.len()).then(|| &slice[from..])
        })
    }

    /// Marks the next `n` bytes as transferred.
    pub fn advance(&mut self, n: usize) {
        assert!(n <= self.len, "advance {n} of {}", self.len);
        self.skip += n;
        self.len -= n;
    }

    /// Drops all slices and keeps the vector's capacity.
    pub fn clear(&mut self) {
        self.slices.clear();
        self.skip = 0;
        self.len = 0;
    }
}
