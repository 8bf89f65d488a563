//! Applies each simulated op when it takes effect, with the kernel's error numbers.

use std::borrow::Cow;
use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use super::{Machine, Request};
use crate::io::buffers::Window;
use crate::io::op::{Errno, FileId, Op, OpenHow, Outcome, Token, WriteHow};
use crate::io::sim::faults::Order;
use crate::io::sim::net::SOCKET_BYTES;
use crate::io::sim::prng::Prng;
use crate::io::sim::table::{Open, OpenFile};

/// Required alignment of O_DIRECT positions, lengths and buffers.
const DIRECT_ALIGN: usize = 512;

impl Machine {
    /// Applies the op. `None` if it would block on its socket.
    pub(super) fn perform(&mut self, request: &mut Request) -> Option<Result<Outcome, Errno>> {
        if let Some(errno) = request.failure {
            self.perform_failing(request);
            return Some(Err(errno));
        }
        match &request.op {
            Op::Accept { .. }
            | Op::Recv { .. }
            | Op::Send { .. }
            | Op::SendZc { .. }
            | Op::Sendfile { .. }
            | Op::Splice { .. } => self.perform_on_socket(request).transpose(),
            Op::Shutdown { .. } | Op::Close { .. } | Op::Timeout { .. } | Op::Cancel { .. } => {
                Some(self.perform_on_table(request).map(|()| Outcome::Nothing))
            }
            _ if request.open.is_some() => Some(self.perform_on_file(request)),
            _ => Some(self.perform_on_names(request)),
        }
    }

    /// Applies the side effect of a failed sync: its pages are marked clean.
    fn perform_failing(&mut self, request: &Request) {
        if let Op::SyncFs { .. } = &request.op {
            return self.tree.files().into_iter().for_each(|inode| self.fail_writeback(inode));
        }
        let file = request.open.as_ref().and_then(|open| open.file());
        if let (Op::Fdatasync { .. }, Some(file)) = (&request.op, file) {
            let until = request.until.unwrap_or(self.tree.seq());
            self.tree.file_mut(file.inode).fail_flush(until, &mut self.prng);
            self.write_errors.add();
        }
    }

    fn perform_on_table(&mut self, request: &Request) -> Result<(), Errno> {
        match &request.op {
            Op::Close { file } => {
                let open = self.engines[request.engine].table.remove(*file)?;
                self.release(open);
            }
            Op::Shutdown { .. } => {
                let Some(Open::Socket(conn)) = request.open.as_deref() else {
                    return Err(Errno(libc::ENOTSOCK));
                };
                self.net.shutdown(*conn);
                self.wake_socket(*conn);
            }
            Op::Cancel { token } => self.cancel(request.engine, *token)?,
            _ => {}
        }
        Ok(())
    }

    fn perform_on_names(&mut self, request: &Request) -> Result<Outcome, Errno> {
        let wall = self.wall_ms();
        match &request.op {
            Op::Open { path, how } => {
                return self.open(request.engine, path.clone(), *how).map(Outcome::File);
            }
            Op::List { path } => {
                self.check_access(path)?;
                return self.tree.list(path).map(Outcome::Entries);
            }
            Op::Stat { path } => return self.tree.stat(path).map(Outcome::Stat),
            Op::SyncDir { path } => {
                let dir = self.tree.lookup_dir(path)?;
                self.tree.sync_dir(dir, request.until.unwrap_or(self.tree.seq()));
            }
            Op::Rename { from, to } => {
                let freed = self.tree.rename(from, to)?;
                self.give_space(to, freed);
            }
            Op::Unlink { path } => {
                let freed = self.tree.unlink(path)?;
                self.give_space(path, freed);
            }
            Op::CreateDir { path } => self.tree.create_dir(path, wall)?,
            Op::RemoveDir { path } => self.tree.remove_dir(path)?,
            other => unreachable!("{other:?} names an open file"),
        }
        Ok(Outcome::Nothing)
    }

    fn perform_on_file(&mut self, request: &mut Request) -> Result<Outcome, Errno> {
        let wall = self.wall_ms();
        let Some(Open::File(file)) = request.open.as_deref() else {
            return Err(Errno(libc::ESPIPE));
        };
        let inode = file.inode;
        match &mut request.op {
            Op::Read { .. } | Op::ReadOnce { .. } | Op::Write { .. } => {
                return self.transfer(request);
            }
            Op::Fdatasync { .. } => {
                let until = request.until.unwrap_or(self.tree.seq());
                self.tree.file_mut(inode).flush(until);
                if file.write_error.take() {
                    return Err(Errno::EIO);
                }
            }
            Op::SyncFs { .. } => {
                self.tree.sync_all(request.until.unwrap_or(self.tree.seq()), &self.mount_points);
                if self.write_errors.check_and_advance(&file.error_cursor) | file.write_error.take()
                {
                    return Err(Errno::EIO);
                }
            }
            Op::Truncate { len, .. } => {
                if !file.write {
                    return Err(Errno::EINVAL);
                }
                let freed = self.tree.file(inode).len().saturating_sub(*len);
                self.tree.truncate(inode, *len, wall);
                self.give_space(&file.path, freed);
            }
            Op::Allocate { pos, len, .. } => {
                if !file.write {
                    return Err(Errno::EBADF);
                }
                let (size, end) = (self.tree.file(inode).len(), *pos + *len);
                let grows = end.saturating_sub(size) as usize;
                if grows > 0 {
                    let fits = self.take_space(file, size, grows)?;
                    if fits < grows {
                        self.give_space(&file.path, fits as u64);
                        return Err(Errno::ENOSPC);
                    }
                    self.tree.truncate(inode, end, wall);
                }
            }
            Op::Len { .. } => return Ok(Outcome::Len(self.tree.file(inode).len())),
            Op::DropCache { .. } => self.tree.file_mut(inode).drop_cache(),
            Op::ReadAhead { pos, len, .. }
                if self.tree.file(inode).intact_len(*pos) < *len as usize =>
            {
                return Err(Errno::EIO);
            }
            Op::ReadAhead { pos, len, visitor: Some(visitor), .. } => {
                let data = self.tree.file(inode);
                visitor.visit(part(data.bytes(), *pos, data.readable_len(*pos).min(*len as usize)));
            }
            // A power cut treats each sector independently, so early write-back changes nothing.
            Op::SyncRange { .. } | Op::ReadAhead { .. } => {}
            other => unreachable!("{other:?} is no file op"),
        }
        Ok(Outcome::Nothing)
    }

    /// Reads bytes of a buffered file, if all of them are in the page cache.
    pub fn read_cached(
        &self,
        engine: usize,
        file: FileId,
        pos: u64,
        max: u32,
        into: &mut Window,
    ) -> bool {
        let Ok(open) = self.engines[engine].table.get(file) else { return false };
        let Open::File(file) = &**open else { return false };
        if !self.faults.is_resident || file.direct {
            return false;
        }
        let data = self.tree.file(file.inode);
        let found = part(data.bytes(), pos, data.readable_len(pos).min(max as usize));
        let has_all = found.len() == max as usize;
        if has_all {
            into.extend_from_slice(found);
        }
        has_all
    }

    fn transfer(&mut self, request: &mut Request) -> Result<Outcome, Errno> {
        let wall = self.wall_ms();
        let Some(Open::File(file)) = request.open.as_deref() else { return Err(Errno::EBADF) };
        let short = request.short.map_or(usize::MAX, |n| n as usize);
        let moved = match &mut request.op {
            Op::Read { pos, max, into, .. } | Op::ReadOnce { pos, max, into, .. } => {
                let max = (*max as usize).min(into.spare_len()).min(short);
                check_direct(file, *pos, &[&*into.spare_mut()])?;
                let data = self.tree.file(file.inode);
                let (bytes, max) = match data.readable_len(*pos) {
                    _ if file.direct && data.intact_len(*pos) < max => return Err(Errno::EIO),
                    _ if file.direct => (Cow::Owned(data.uncached()), max),
                    0 => return Err(Errno::EIO),
                    len => (Cow::Borrowed(data.bytes()), max.min(len)),
                };
                let found = part(&bytes, *pos, max);
                into.extend_from_slice(found);
                found.len()
            }
            Op::Write { pos, bufs, how, .. } => {
                if !file.write {
                    return Err(Errno::EBADF);
                }
                check_direct(file, *pos, &bufs.remaining().collect::<Vec<_>>())?;
                let bytes = joined(bufs.remaining(), short);
                if self.tree.file(file.inode).needs_bad_page(*pos..*pos + bytes.len() as u64) {
                    return Err(Errno::EIO);
                }
                let fits = self.take_space(file, *pos, bytes.len())?;
                match how {
                    WriteHow::Durable => {
                        self.tree.write_durably(file.inode, *pos, &bytes[..fits], wall);
                    }
                    _ => self.tree.write(file.inode, *pos, &bytes[..fits], wall),
                }
                fits
            }
            other => unreachable!("{other:?} moves no bytes of a file"),
        };
        Ok(Outcome::Bytes(moved as u32))
    }

    fn perform_on_socket(&mut self, request: &mut Request) -> Result<Option<Outcome>, Errno> {
        let order = self.faults.order;
        match (&mut request.op, request.open.as_deref()) {
            (Op::Accept { .. }, Some(Open::Listener(listener))) => {
                self.engines[request.engine].table.check_limit(self.faults.files_max)?;
                let Some((conn, peer)) = self.net.accept(*listener) else { return Ok(None) };
                let socket = self.engines[request.engine].table.insert(Open::Socket(conn));
                let is_near = peer.ip().is_loopback();
                Ok(Some(Outcome::Accepted { socket, peer: Some(peer), is_near }))
            }
            (Op::Accept { .. }, Some(Open::Socket(_))) => Err(Errno::EINVAL),
            (Op::Recv { into, .. }, Some(Open::Socket(conn))) => {
                let prng = partial(order, &mut self.prng);
                let Some(bytes) = self.net.recv(*conn, into.spare_len(), prng).transpose()? else {
                    return Ok(None);
                };
                into.extend_from_slice(&bytes);
                Ok(Some(Outcome::Bytes(bytes.len() as u32)))
            }
            (Op::Send { bufs, .. } | Op::SendZc { bufs, .. }, Some(Open::Socket(conn))) => {
                let bytes = joined(bufs.remaining(), SOCKET_BYTES);
                let prng = partial(order, &mut self.prng);
                Ok(self.net.send(*conn, &bytes, prng).transpose()?.map(Outcome::Bytes))
            }
            (
                Op::Sendfile { pos, len, .. } | Op::Splice { pos, len, .. },
                Some(Open::Socket(conn)),
            ) => {
                let file = request.source.as_ref().and_then(|open| open.file());
                let file = file.ok_or(Errno::EINVAL)?;
                let data = self.tree.file(file.inode);
                let intact = Some(data.intact_len(*pos)).filter(|len| *len > 0);
                let bytes = part(data.bytes(), *pos, intact.ok_or(Errno::EIO)?.min(*len as usize));
                let prng = partial(order, &mut self.prng);
                Ok(self.net.send(*conn, bytes, prng).transpose()?.map(Outcome::Bytes))
            }
            _ => Err(Errno(libc::ENOTSOCK)),
        }
    }

    fn open(&mut self, engine: usize, path: PathBuf, how: OpenHow) -> Result<FileId, Errno> {
        self.check_access(&path)?;
        self.engines[engine].table.check_limit(self.faults.files_max)?;
        let (inode, freed) = self.tree.open(&path, how, self.wall_ms())?;
        self.give_space(&path, freed);
        let file = OpenFile {
            inode,
            path,
            write: how.write,
            direct: how.direct,
            write_error: Cell::default(),
            error_cursor: self.write_errors.at_open(),
        };
        Ok(self.engines[engine].table.insert(Open::File(file)))
    }

    fn check_access(&self, path: &Path) -> Result<(), Errno> {
        if self.faults.denies(path) { Err(Errno::EACCES) } else { Ok(()) }
    }

    /// Takes disk space for a write, and returns how many of its bytes fit.
    fn take_space(&mut self, file: &OpenFile, pos: u64, len: usize) -> Result<usize, Errno> {
        let size = self.tree.file(file.inode).len();
        let Some(space) = self.faults.space_at(&file.path) else { return Ok(len) };
        let inside = (size.saturating_sub(pos) as usize).min(len);
        let grows = ((len - inside) as u64).min(*space);
        *space -= grows;
        match inside + grows as usize {
            0 if len > 0 => Err(Errno::ENOSPC),
            moved => Ok(moved),
        }
    }

    fn give_space(&mut self, path: &Path, bytes: u64) {
        if let Some(space) = self.faults.space_at(path) {
            *space += bytes;
        }
    }

    /// Cancels a parked op or a timer. For other ops, the seed decides whether the cancel wins.
    fn cancel(&mut self, engine: usize, token: Token) -> Result<(), Errno> {
        let coin = self.prng.coin();
        let found = self.requests.get_mut(&token.0).filter(|request| request.engine == engine);
        let request = found.ok_or(Errno::ENOENT)?;
        if matches!(request.op, Op::Timeout { .. }) || request.waiting || coin {
            request.cancelled = true;
            self.finish_at(self.now, token.0);
        }
        Ok(())
    }

    /// Drops one reference. The last one closes a socket or listener.
    pub(super) fn release(&mut self, open: Rc<Open>) {
        match Rc::into_inner(open) {
            Some(Open::Socket(conn)) => self.net.close(conn),
            Some(Open::Listener(listener)) => self.net.close_listener(listener),
            Some(Open::File(_)) | None => {}
        }
    }
}

fn partial(order: Order, prng: &mut Prng) -> Option<&mut Prng> {
    (order == Order::Shuffled).then_some(prng)
}

fn part(bytes: &[u8], pos: u64, len: usize) -> &[u8] {
    let from = bytes.len().min(usize::try_from(pos).unwrap_or(usize::MAX));
    &bytes[from..bytes.len().min(from.saturating_add(len))]
}

/// Joins the slices, up to `max` bytes.
pub(super) fn joined<'a>(slices: impl Iterator<Item = &'a [u8]>, max: usize) -> Vec<u8> {
    let mut all = Vec::new();
    for slice in slices {
        let n = slice.len().min(max - all.len());
        all.extend_from_slice(&slice[..n]);
        if all.len() == max {
            break;
        }
    }
    all
}

fn check_direct(file: &OpenFile, pos: u64, memory: &[&[u8]]) -> Result<(), Errno> {
    let aligned = |slice: &[u8]| {
        slice.len().is_multiple_of(DIRECT_ALIGN)
            && slice.as_ptr().addr().is_multiple_of(DIRECT_ALIGN)
    };
    let fits = pos.is_multiple_of(DIRECT_ALIGN as u64) && memory.iter().all(|one| aligned(one));
    if file.direct && !fits { Err(Errno::EINVAL) } else { Ok(()) }
}
