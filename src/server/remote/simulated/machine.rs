//! The simulated machine as the host of tiered storage. Blocking work runs in one piece, after a
//! random delay.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::task::{Poll, Waker};
use std::time::{Duration, Instant};

use futures_util::future::BoxFuture;

use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::io::op::OpenHow;
use crate::io::sim::{Prng, SimIo, World};
use crate::io::{Errno, FileId, HostCalls};
use crate::server::remote::host::{Host, INJECTED, LocalDir, LocalFile};
use crate::tools::source::ReadAt;
use crate::types::{Micros, WallMs};

const BLOCKING_DELAY_US_MAX: u64 = 600;

thread_local! {
    static ENTERED: RefCell<Option<Rc<SimulatedHost>>> = const { RefCell::new(None) };
}

pub(super) struct SimulatedHost {
    world: World,
    /// The instant that stands for the machine's time zero.
    origin: Instant,
    io: RefCell<SimIo>,
    pool: Pool,
    prng: RefCell<Prng>,
    sleepers: RefCell<BTreeMap<Micros, Vec<Waker>>>,
}

impl SimulatedHost {
    pub fn new(world: &World) -> Rc<SimulatedHost> {
        Rc::new(SimulatedHost {
            world: world.clone(),
            origin: Instant::now(),
            io: RefCell::new(world.engine()),
            pool: Pool::new(2 << 20),
            prng: RefCell::new(Prng::new(world.now().0)),
            sleepers: RefCell::default(),
        })
    }

    /// Runs `work` with this as the thread's host.
    pub fn enter<T>(self: &Rc<Self>, work: impl FnOnce() -> T) -> T {
        ENTERED.set(Some(Rc::clone(self)));
        INJECTED.set(Some(&Entered));
        let done = work();
        INJECTED.set(None);
        ENTERED.set(None);
        done
    }

    pub fn wake_due(&self) {
        let mut sleepers = self.sleepers.borrow_mut();
        let due = sleepers.extract_if(..=self.world.now(), |_, _| true);
        due.flat_map(|(_, wakers)| wakers).for_each(Waker::wake);
    }
}

fn entered() -> Rc<SimulatedHost> {
    ENTERED.with_borrow(Clone::clone).expect("a simulated host is entered")
}

/// Returns a number below `bound`.
pub(super) fn draw(bound: u64) -> u64 {
    entered().prng.borrow_mut().below(bound)
}

fn with_fs<T>(work: impl FnOnce(&mut BlockingFs<'_, SimIo>) -> Result<T, Errno>) -> io::Result<T> {
    let host = entered();
    let mut io = host.io.borrow_mut();
    work(&mut BlockingFs::new(&mut *io, host.pool.clone()).with_reserve())
        .map_err(|errno| io::Error::from_raw_os_error(errno.0))
}

fn read(path: &Path) -> io::Result<Vec<u8>> {
    with_fs(|fs| fs.read_file(path, u32::MAX as usize)?.ok_or(Errno::ENOENT))
}

fn write(path: &Path, bytes: &[u8], is_flushed: bool) -> io::Result<()> {
    with_fs(|fs| {
        let how = OpenHow { write: true, create: true, truncate: true, ..OpenHow::default() };
        let file = fs.open(path, how)?;
        let written = fs.write_at(file, 0, bytes);
        let flushed = written.and_then(|()| if is_flushed { fs.fdatasync(file) } else { Ok(()) });
        flushed.and(fs.close(file))
    })
}

fn change(
    path: &Path,
    work: impl FnOnce(&mut BlockingFs<'_, SimIo>, FileId) -> Result<(), Errno>,
) -> io::Result<()> {
    with_fs(|fs| {
        let file = fs.open(path, OpenHow { write: true, create: true, ..OpenHow::default() })?;
        work(fs, file).and(fs.close(file))
    })
}

/// Stands for the host that its thread has entered.
struct Entered;

impl Host for Entered {
    fn now(&self) -> Instant {
        let host = entered();
        host.origin + Duration::from_micros(host.world.now().0)
    }

    fn boot_time(&self) -> Micros {
        entered().world.now()
    }

    fn wall_ms(&self) -> WallMs {
        entered().world.wall_ms()
    }

    /// No sleep ends after a crash, so a dead process sends nothing more to the store.
    fn sleep(&self, time: Duration) -> BoxFuture<'static, ()> {
        let at = entered().world.now().plus(Micros(time.as_micros() as u64));
        let mut is_listed = false;
        Box::pin(poll_fn(move |cx| {
            let host = entered();
            if host.world.now() >= at && !host.world.stopped() {
                return Poll::Ready(());
            }
            if !std::mem::replace(&mut is_listed, true) {
                host.sleepers.borrow_mut().entry(at).or_default().push(cx.waker().clone());
            }
            Poll::Pending
        }))
    }

    fn spawn_blocking(&self, work: Box<dyn FnOnce() + Send>) {
        let delay = self.sleep(Duration::from_micros(draw(BLOCKING_DELAY_US_MAX)));
        tokio::spawn(async {
            delay.await;
            work();
        });
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn LocalFile>> {
        Ok(Box::new(Contents { modified_ms: self.modified_ms(path)?, bytes: read(path)? }))
    }

    /// Nothing renames the directory during the blocking work, so its path will do.
    fn open_dir(&self, path: &Path) -> io::Result<Box<dyn LocalDir>> {
        self.modified_ms(path)?;
        Ok(Box::new(path.to_path_buf()))
    }

    fn modified_ms(&self, path: &Path) -> io::Result<WallMs> {
        with_fs(|fs| fs.stat(path)).map(|stat| stat.modified_ms)
    }

    fn load(&self, path: &Path, bytes_max: usize) -> Result<Option<Vec<u8>>, String> {
        with_fs(|fs| fs.read_file(path, bytes_max)).map_err(|why| why.to_string())
    }

    fn save(&self, path: &Path, bytes: &[u8]) -> Result<(), String> {
        with_fs(|fs| fs.replace_file(path, bytes)).map_err(|why| why.to_string())
    }

    fn write(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        match with_fs(|fs| path.parent().map_or(Ok(()), |dir| fs.create_dir(dir))) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
            _ => write(path, bytes, false),
        }
    }

    fn write_secret(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        write(path, bytes, true)
    }

    fn write_at(&self, path: &Path, position: u64, bytes: &[u8]) -> io::Result<()> {
        change(path, |fs, file| fs.write_at(file, position, bytes))
    }

    fn set_len(&self, path: &Path, len: u64) -> io::Result<()> {
        change(path, |fs, file| fs.truncate(file, len))
    }

    fn set_modified(&self, path: &Path, time: WallMs) -> io::Result<()> {
        with_fs(|fs| fs.io.set_modified(path, time))
    }

    fn create_dir(&self, path: &Path) -> io::Result<()> {
        with_fs(|fs| fs.create_dir(path))
    }

    fn usable_bytes(&self, dir: &Path) -> Option<u64> {
        entered().io.borrow().usable_bytes(dir)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        Ok(with_fs(|fs| fs.list(path))?.into_iter().map(|entry| entry.name).collect())
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        with_fs(|fs| fs.unlink(path))
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        for entry in with_fs(|fs| fs.list(path))? {
            let below = path.join(&entry.name);
            if entry.is_dir {
                self.remove_dir_all(&below)
            } else {
                with_fs(|fs| fs.unlink(&below))
            }?;
        }
        with_fs(|fs| fs.remove_dir(path))
    }
}

/// A file as it was when it was opened.
struct Contents {
    bytes: Vec<u8>,
    modified_ms: WallMs,
}

impl ReadAt for Contents {
    fn read_at(&self, into: &mut [u8], pos: u64) -> io::Result<usize> {
        self.bytes.as_slice().read_at(into, pos)
    }

    fn size(&self) -> io::Result<u64> {
        Ok(self.bytes.len() as u64)
    }
}

impl LocalFile for Contents {
    fn modified_ms(&self) -> io::Result<WallMs> {
        Ok(self.modified_ms)
    }

    fn drop_cache(&self) -> io::Result<()> {
        Ok(())
    }
}

impl LocalDir for PathBuf {
    fn read(&self, name: &str, bytes_max: usize) -> io::Result<Vec<u8>> {
        let mut bytes = read(&self.join(name))?;
        bytes.truncate(bytes_max);
        Ok(bytes)
    }

    fn write(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        write(&self.join(name), bytes, true)
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        with_fs(|fs| fs.rename(&self.join(from), &self.join(to)))
    }

    fn unlink(&self, name: &str) -> io::Result<()> {
        with_fs(|fs| fs.unlink(&self.join(name)))
    }

    fn sync(&self) -> io::Result<()> {
        with_fs(|fs| fs.sync_dir(self))
    }

    /// The simulated machine has one file system, and opens no directories.
    fn sync_fs(&self) -> io::Result<()> {
        change(Path::new("/syncfs"), |fs, file| fs.sync_fs(file))
    }
}
