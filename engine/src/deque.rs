//! Keeps a short queue at the start of its allocation, where it stays in the CPU's caches.

use std::collections::VecDeque;

/// Like [`VecDeque::pop_front_if`], but a queue that runs empty starts again at the beginning of
/// its allocation. Otherwise even a queue of one element wanders through all of it, and with one
/// for each connection or partition, every push is a cache miss.
#[inline]
pub(crate) fn pop_front_if<T>(
    queue: &mut VecDeque<T>,
    is_due: impl FnOnce(&mut T) -> bool,
) -> Option<T> {
    let first = queue.pop_front_if(is_due)?;
    if queue.is_empty() {
        queue.clear();
    }
    Some(first)
}
