//! Reads the records of a large copied response just before they are sent. So a consumer holds the
//! memory of one send, however slowly it reads, and the bytes are in the CPU's cache for that send.

use std::collections::VecDeque;

use crate::io::buffers::{CLASS_BYTES, DIRECT_BLOCK, Pool, Slice, Window, blocks_around};
use crate::io::{Io, Op};
use crate::shard::config::ColdReads;
use crate::shard::context::Context;
use crate::shard::event_loop::ids::ConnId;
use crate::shard::response::{FilePart, Piece};

/// The most bytes that are read for one send. They may exceed the pool's limit, because a response
/// that has begun must end, so they are fewer in a shortage.
pub(in crate::shard) const REFILL_BYTES: usize = CLASS_BYTES[3];
const SCARCE_REFILL_BYTES: usize = CLASS_BYTES[1];

/// The size of the next send whose bytes have to be read or encrypted first.
pub(super) fn step_bytes(pool: &Pool) -> usize {
    if pool.in_use() > pool.bytes_max() / 2 { SCARCE_REFILL_BYTES } else { REFILL_BYTES }
}

/// Copies the leading unread ranges of `output` from the caches. If the first piece is not cached,
/// it queues a read instead, and returns false.
pub(super) fn refill<I: Io>(
    cx: &mut Context<'_, I>,
    conn: ConnId,
    output: &mut VecDeque<Piece>,
) -> bool {
    let bytes_max = step_bytes(cx.pool);
    let (mut ready_bytes, mut at, mut window) = (0, 0, None);
    while ready_bytes < bytes_max && at < output.len() {
        if let Piece::Unread(part, drive) = &output[at] {
            let wanted = bytes_max - ready_bytes;
            let window = window.get_or_insert_with(|| cx.pool.window_past_bound(wanted));
            let max = part.len().min(wanted as u32);
            // A copy that misses starts the kernel's read-ahead, whose pages nobody would check.
            let is_gone = !part.was_just_cached(cx.events.now()) && is_evicted(cx, part, max);
            if is_gone || !copy_cached(cx, part, max, window) {
                if at == 0 && (is_gone || is_evicted(cx, part, max)) {
                    cx.disk.queue_reload(conn);
                } else if at == 0 {
                    cx.disk.queue_streamed_read((*drive).into(), conn, read(cx, part));
                }
                return at > 0;
            }
            replace_front(output, at, window.take(window.len()));
        }
        (ready_bytes, at) = (ready_bytes + output[at].len(), at + 1);
    }
    true
}

/// Copies up to `max` bytes, and returns false if it has got none.
fn copy_cached<I: Io>(
    cx: &mut Context<'_, I>,
    part: &FilePart,
    max: u32,
    into: &mut Window,
) -> bool {
    let (file, pos) = (&part.range.file, part.pos());
    if file.is_direct() {
        let cached = cx.pool.cache().get(file.cache_key(), pos);
        return cached.map(|it| into.extend_from_slice(&it[..it.len().min(max as usize)])).is_ok();
    }
    // A miss would make the kernel load the pages, and they would stay in the page cache.
    let may_try = cx.config.fetch.cold_reads == ColdReads::Cached
        || cx.events.is_resident(file.id(), pos, max);
    may_try && cx.events.read_cached(file.id(), pos, max, into)
}

/// Returns true if the records were checked in the page cache, and need that again. A part gets one
/// reload only, or one that does not fit the cache would be read again for each send.
fn is_evicted<I: Io>(cx: &mut Context<'_, I>, part: &FilePart, len: u32) -> bool {
    cx.config.fetch.cold_reads == ColdReads::Cached
        && !(part.is_reloaded || part.range.file.is_direct())
        && !cx.events.is_resident(part.range.file.id(), part.pos(), len)
}

fn read<I: Io>(cx: &Context<'_, I>, part: &FilePart) -> Op {
    // Small reads are slow, so only the last sixteenth of the pool is spared.
    let has_memory = cx.pool.in_use() + REFILL_BYTES <= cx.pool.bytes_max() / 16 * 15;
    let bytes_max = if has_memory { REFILL_BYTES } else { SCARCE_REFILL_BYTES };
    let (is_direct, len) = (part.range.file.is_direct(), u64::from(part.len()));
    let (pos, len) = if is_direct { blocks_around(part.pos(), len) } else { (part.pos(), len) };
    let (file, max) = (part.range.file.id(), len.min(bytes_max as u64) as u32);
    let into = cx.pool.window_past_bound(max as usize);
    if cx.config.fetch.cold_reads == ColdReads::Dontcache && !is_direct {
        Op::ReadOnce { file, pos, max, into }
    } else {
        Op::Read { file, pos, max, into }
    }
}

/// Takes the bytes of the read that [`refill`] has queued. An error is the position at which the
/// file has ended.
pub(super) fn finish_read(output: &mut VecDeque<Piece>, mut bytes: Window) -> Result<(), u64> {
    let Some(Piece::Unread(part, _)) = output.front() else { unreachable!("it is being read") };
    let padding = if part.range.file.is_direct() { part.pos() as usize % DIRECT_BLOCK } else { 0 };
    if bytes.len() <= padding {
        return Err(part.pos());
    }
    bytes.skip(padding);
    let len = bytes.len().min(part.len() as usize);
    replace_front(output, 0, bytes.take(len));
    Ok(())
}

/// Replaces the first bytes of the unread range at the index `at`.
fn replace_front(output: &mut VecDeque<Piece>, at: usize, bytes: Slice) {
    let Piece::Unread(part, _) = &mut output[at] else { unreachable!("it was just read") };
    part.taken_bytes += bytes.len() as u32;
    if part.len() == 0 {
        output[at] = Piece::Bytes(bytes.into());
    } else {
        output.insert(at, Piece::Bytes(bytes.into()));
    }
}
