//! The real host: the system's clocks, tokio's blocking threads, and system calls.

use std::fs::{File, Metadata};
use std::io::{self, IoSliceMut, Read, Write};
use std::num::NonZeroU64;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use futures_util::future::BoxFuture;
use rustix::fs::{
    Advice, AtFlags, FallocateFlags, Mode, OFlags, fadvise, fallocate, openat, renameat, unlinkat,
};
use rustix::io::{ReadWriteFlags, preadv2};

use super::{Host, LocalDir, LocalFile};
use crate::io::Errno;
use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::io::syscall::{SyscallIo, SyscallOptions};
use crate::server::access::write_private;
use crate::tools::source::{self, ReadAt};
use crate::types::{Micros, WallMs};

pub(super) struct System;

impl Host for System {
    fn now(&self) -> Instant {
        Instant::now()
    }

    fn boot_time(&self) -> Micros {
        crate::io::boot_time()
    }

    fn wall_ms(&self) -> WallMs {
        wall_ms(SystemTime::now())
    }

    fn sleep(&self, time: Duration) -> BoxFuture<'static, ()> {
        Box::pin(tokio::time::sleep(time))
    }

    fn spawn_blocking(&self, work: Box<dyn FnOnce() + Send>) {
        tokio::task::spawn_blocking(work);
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn LocalFile>> {
        Ok(Box::new(Uncached(source::open(path)?)))
    }

    fn open_dir(&self, path: &Path) -> io::Result<Box<dyn LocalDir>> {
        Ok(Box::new(OpenDir(File::open(path)?)))
    }

    fn modified_ms(&self, path: &Path) -> io::Result<WallMs> {
        modified_ms(&path.metadata()?)
    }

    fn load(&self, path: &Path, bytes_max: usize) -> Result<Option<Vec<u8>>, String> {
        with_fs(|fs| fs.read_file(path, bytes_max))
    }

    fn save(&self, path: &Path, bytes: &[u8]) -> Result<(), String> {
        with_fs(|fs| fs.replace_file(path, bytes))
    }

    fn write(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
        let mut file = File::create(path)?;
        // One allocation costs less than a reservation for each block. The write reports errors.
        let _ = fallocate(&file, FallocateFlags::empty(), 0, bytes.len() as u64);
        file.write_all(bytes)
    }

    fn write_secret(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        write_private(path, bytes)
    }

    fn write_at(&self, path: &Path, position: u64, bytes: &[u8]) -> io::Result<()> {
        open_to_write(path)?.write_all_at(bytes, position)
    }

    fn set_len(&self, path: &Path, len: u64) -> io::Result<()> {
        open_to_write(path)?.set_len(len)
    }

    fn set_modified(&self, path: &Path, time: WallMs) -> io::Result<()> {
        open_to_write(path)?.set_modified(UNIX_EPOCH + Duration::from_millis(time.max(0) as u64))
    }

    fn create_dir(&self, path: &Path) -> io::Result<()> {
        std::fs::create_dir(path)
    }

    fn usable_bytes(&self, dir: &Path) -> Option<u64> {
        crate::io::host::volume::space(dir).ok().map(|space| space.usable_bytes)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        std::fs::read_dir(path)?
            .map(|it| Ok(it?.file_name().to_string_lossy().into_owned()))
            .collect()
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        std::fs::remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        std::fs::remove_dir_all(path)
    }
}

fn open_to_write(path: &Path) -> io::Result<File> {
    File::options().write(true).create(true).truncate(false).open(path)
}

fn wall_ms(time: SystemTime) -> WallMs {
    let since_1970 = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since_1970.as_millis()).unwrap_or(i64::MAX)
}

fn modified_ms(metadata: &Metadata) -> io::Result<WallMs> {
    metadata.modified().map(wall_ms)
}

fn with_fs<T>(
    work: impl FnOnce(&mut BlockingFs<'_, SyscallIo>) -> Result<T, Errno>,
) -> Result<T, String> {
    let mut io = SyscallIo::new(SyscallOptions::inline()).map_err(|why| why.to_string())?;
    work(&mut BlockingFs::new(&mut io, Pool::new(2 << 20)).with_reserve())
        .map_err(|why| why.to_string())
}

struct Uncached(File);

impl ReadAt for Uncached {
    fn read_at(&self, into: &mut [u8], pos: u64) -> io::Result<usize> {
        use rustix::io::Errno;
        let flags = ReadWriteFlags::from_bits_retain(libc::RWF_DONTCACHE as u32);
        match preadv2(&self.0, &mut [IoSliceMut::new(into)], pos, flags) {
            Err(Errno::OPNOTSUPP | Errno::NOSYS) => FileExt::read_at(&self.0, into, pos),
            read => Ok(read?),
        }
    }

    fn size(&self) -> io::Result<u64> {
        self.0.size()
    }
}

impl LocalFile for Uncached {
    fn modified_ms(&self) -> io::Result<WallMs> {
        modified_ms(&self.0.metadata()?)
    }

    fn drop_cache(&self) -> io::Result<()> {
        let advise = |advice| fadvise(&self.0, 0, None::<NonZeroU64>, advice);
        Ok(advise(Advice::DontNeed).and(advise(Advice::Random))?)
    }
}

struct OpenDir(File);

impl OpenDir {
    fn open(&self, name: &str, flags: OFlags) -> io::Result<File> {
        Ok(openat(&self.0, name, flags | OFlags::CLOEXEC, Mode::from_raw_mode(0o666))?.into())
    }
}

impl LocalDir for OpenDir {
    fn read(&self, name: &str, bytes_max: usize) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        self.open(name, OFlags::RDONLY)?.take(bytes_max as u64).read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    fn write(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let mut file = self.open(name, OFlags::WRONLY | OFlags::CREATE | OFlags::TRUNC)?;
        file.write_all(bytes)?;
        file.sync_data()
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        Ok(renameat(&self.0, from, &self.0, to)?)
    }

    fn unlink(&self, name: &str) -> io::Result<()> {
        Ok(unlinkat(&self.0, name, AtFlags::empty())?)
    }

    fn sync(&self) -> io::Result<()> {
        self.0.sync_all()
    }

    fn sync_fs(&self) -> io::Result<()> {
        Ok(rustix::fs::syncfs(&self.0)?)
    }
}
