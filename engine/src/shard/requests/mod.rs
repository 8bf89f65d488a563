//! Takes each request to the part that handles it.

pub(super) mod internal;
pub(super) mod kafka;

mod native;
