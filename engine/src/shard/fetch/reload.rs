//! Loads and checks the records of a response again, if they have left the page cache since the
//! response began. Its connection waits meanwhile, and a fault can only close it.

use std::sync::{Arc, Mutex, MutexGuard};

use super::Fetches;
use crate::format::batch_check::BatchCheck;
use crate::io::op::LoadVisitor;
use crate::io::{Completion, Errno, Io, Op};
use crate::log::FileRange;
use crate::shard::cold_reads::loads::load_bytes_max;
use crate::shard::event_loop::ids::ConnId;
use crate::shard::refs::ShardRefs;
use crate::types::Handle;

#[derive(Debug)]
struct SharedCheck(Mutex<Box<BatchCheck>>);

impl SharedCheck {
    fn lock(&self) -> MutexGuard<'_, Box<BatchCheck>> {
        self.0.lock().expect("a check does not panic")
    }
}

impl LoadVisitor for SharedCheck {
    fn visit(&self, bytes: &[u8]) {
        self.lock().feed(bytes);
    }
}

pub(super) struct Reload {
    conn: ConnId,
    handle: Handle,
    /// The check has to begin at a batch, so this includes the bytes that are sent already.
    range: FileRange,
    check: Arc<SharedCheck>,
}

impl Fetches {
    /// Begins the reload of the part at which a connection's output has stopped.
    pub fn begin_reload<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, conn: ConnId) {
        let Some(part) = refs.connections.transport(conn).and_then(|it| it.first_part()) else {
            return refs.connections.end_reload(&mut refs.cx, conn, Err("it has ended"));
        };
        let (handle, range) = (part.handle, part.range.clone());
        let bytes = range.pos..range.pos + range.len;
        refs.cx.metrics.count(|sum| sum.fetch_bytes_cold += range.len);
        let check = match self.chunks.as_mut().filter(|_| range.is_remote()) {
            Some(cache) => {
                cache.note_cold(range.file.id());
                cache.check_of(range.file.id(), bytes)
            }
            None => refs.partitions.with(handle, |open| open.log_mut().begin_recheck(&range)),
        };
        let check = check.unwrap_or_else(|| Box::new(range.check(Vec::new())));
        let check = Arc::new(SharedCheck(Mutex::new(check)));
        self.continue_reload(refs, Reload { conn, handle, range, check });
    }

    /// Handles the completion of one step.
    pub fn reload_done<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        id: ConnId,
        done: Completion,
    ) {
        refs.cx.disk.end_streamed_read(id, refs.cx.events.now());
        let at = self.reloads.iter().position(|reload| reload.conn == id);
        let reload = self.reloads.swap_remove(at.expect("a completion has its reload"));
        let Op::ReadAhead { file, pos, len, .. } = done.op else { unreachable!("it only loads") };
        let has_advanced = reload.check.lock().wanted().is_none_or(|next| next.start > pos);
        if done.result.as_ref().is_err_and(|errno| *errno == Errno::EIO) {
            self.send_failed(refs, file, pos..pos + u64::from(len));
        }
        if has_advanced {
            self.continue_reload(refs, reload);
        } else {
            let why = "the records of its fetch cannot be read again";
            refs.connections.end_reload(&mut refs.cx, id, Err(why));
        }
    }

    fn continue_reload<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, reload: Reload) {
        let Reload { conn, handle, ref range, ref check } = reload;
        let wanted = check.lock().wanted();
        let Some(wanted) = wanted else {
            let is_valid = self.take_check(refs, handle, range, &check.lock());
            let result = is_valid.then_some(()).ok_or("the records of its fetch are damaged");
            return refs.connections.end_reload(&mut refs.cx, conn, result);
        };
        let drive = refs.partitions.drive(handle);
        let len = load_bytes_max(&refs.cx, drive, &range.file).min(wanted.end - wanted.start);
        let (file, visitor) = (range.file.id(), Some(Arc::clone(check) as _));
        let load = Op::ReadAhead { file, pos: wanted.start, len: len as u32, visitor };
        refs.cx.disk.queue_streamed_read(drive, conn, load);
        self.reloads.push(reload);
    }
}
