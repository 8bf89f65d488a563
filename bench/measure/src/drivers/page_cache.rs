//! Prepares and verifies the page cache for hot and cold reads. A read was cold if none of its
//! pages were cached before, and the device read them. A cache below the kernel, in a hypervisor or
//! a controller, is detected too.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use crate::machine::meter::own_io;
use crate::metrics::row::RawMetrics;
use crate::server::instance::ServerUnderTest;
use crate::sys;

/// If a second direct pass is faster by this factor, a cache below this kernel has answered it.
const CACHED_BELOW_FACTOR: f64 = 1.2;
/// The device or the object store must have delivered at least this share of the bytes served.
pub const READ_SHARE_MIN: f64 = 0.9;
/// A log is hot if this share of its pages is cached.
const HOT_SHARE_MIN: f64 = 0.99;
const EVICTIONS_MAX: u32 = 3;
const EVICTION_PAUSE: Duration = Duration::from_millis(100);
const STEP_BYTES: usize = 1 << 20;
/// Bytes to read when probing for a cache below the kernel.
const PROBE_BYTES: u64 = 32 << 20;
/// The advice for a directory that cannot be read cold, such as one on a tmpfs.
const ADVICE: &str = "choose a --dir on a local disk";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CacheState {
    Cold,
    /// This many pages stayed cached, although the kernel was asked to drop them.
    Cached(u64),
    Unknown(String),
}

/// Syncs the files, evicts them from the page cache, and verifies that they are gone. The readahead
/// for an earlier reader may still be under way, so this tries again.
pub fn evict(files: &[File]) -> io::Result<CacheState> {
    for _ in 1..EVICTIONS_MAX {
        match evict_once(files)? {
            CacheState::Cached(_) => std::thread::sleep(EVICTION_PAUSE),
            state => return Ok(state),
        }
    }
    evict_once(files)
}

fn evict_once(files: &[File]) -> io::Result<CacheState> {
    let mut cached = 0;
    for file in files {
        file.sync_data()?;
        sys::drop_cache(file)?;
    }
    for file in files {
        match judge(sys::cached_pages(file, file.metadata()?.len())) {
            CacheState::Cold => {}
            CacheState::Cached(pages) => cached += pages,
            unknown => return Ok(unknown),
        }
    }
    Ok(if cached == 0 { CacheState::Cold } else { CacheState::Cached(cached) })
}

fn judge(residency: io::Result<u64>) -> CacheState {
    match residency {
        Ok(0) => CacheState::Cold,
        Ok(pages) => CacheState::Cached(pages),
        Err(error) => CacheState::Unknown(format!("mincore: {error}")),
    }
}

/// Reads the files into the page cache. Returns the fraction of their pages that is then resident,
/// if the kernel reports it.
pub fn warm(files: &[File]) -> io::Result<Option<f64>> {
    let mut buf = vec![0; STEP_BYTES];
    let (mut cached, mut all) = (0, 0);
    for file in files {
        let len = file.metadata()?.len();
        let file_pages = len.div_ceil(ringlog_engine::io::page_bytes());
        let is_there = sys::cached_pages(file, len).is_ok_and(|pages| pages >= file_pages);
        let mut pos = if is_there { len } else { 0 };
        while pos < len && !sys::stopped() {
            match file.read_at(&mut buf, pos)? {
                0 => break,
                n => pos += n as u64,
            }
        }
        all += file_pages;
        match sys::cached_pages(file, len) {
            Ok(pages) => cached += pages,
            Err(_) => return Ok(None),
        }
    }
    Ok((all > 0).then(|| cached as f64 / all as f64))
}

/// The reason why a read cannot be shown to have been cold; `None` if no page was cached and the
/// device read the bytes.
pub fn invalid_reason(
    before: &CacheState,
    served: u64,
    device_read: Option<u64>,
) -> Option<String> {
    match (before, device_read) {
        (CacheState::Cached(pages), _) => {
            Some(format!("not cold: {pages} pages stayed cached; {ADVICE}"))
        }
        (CacheState::Unknown(why), _) => Some(format!("cold unknown: {why}")),
        (CacheState::Cold, None) => {
            Some(format!("cold unknown: no block device counts the reads; {ADVICE}"))
        }
        (CacheState::Cold, Some(read)) if (read as f64) < served as f64 * READ_SHARE_MIN => {
            Some(format!("not cold: the device read {} of {} MiB", read >> 20, served >> 20))
        }
        (CacheState::Cold, Some(_)) => None,
    }
}

/// Throughput of two `O_DIRECT` passes over the same range, in bytes per second.
#[derive(Copy, Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DirectPasses {
    pub first: f64,
    pub second: f64,
}

impl DirectPasses {
    /// True if something below this kernel answered the second pass from a cache.
    pub fn cached(&self) -> bool {
        self.second > self.first * CACHED_BELOW_FACTOR
    }
}

/// Reads up to `len` bytes twice with `O_DIRECT`; `None` if the file system refuses that.
pub fn probe_below(path: &Path, len: u64) -> Option<DirectPasses> {
    let file = sys::open_direct(path, false).ok()?;
    let mut buf = sys::zeroed_buf(STEP_BYTES);
    let mut pass = || -> Option<f64> {
        let start = Instant::now();
        let mut pos = 0;
        while pos + STEP_BYTES as u64 <= len && !sys::stopped() {
            match file.read_at(&mut buf, pos).ok()? {
                0 => break,
                n => pos += n as u64,
            }
            // A short read ends at the end of the file. The next one would not be aligned.
            if pos % STEP_BYTES as u64 != 0 {
                break;
            }
        }
        (pos > 0).then(|| pos as f64 / start.elapsed().as_secs_f64().max(1e-9))
    };
    Some(DirectPasses { first: pass()?, second: pass()? })
}

/// The cache state that was prepared before a fetch, and the evidence for it.
pub enum CacheSetup {
    Hot {
        resident: Option<f64>,
    },
    Cold {
        before: CacheState,
        below: Option<DirectPasses>,
        /// The processes' own count of read bytes stands in for a drive without counters.
        own_read: Option<u64>,
    },
    /// Hot reads were asked of a server that bypasses the page cache.
    Bypassed,
}

impl CacheSetup {
    /// Evicts the files from the page cache, or loads them into it. Before evicting, it probes for
    /// a cache below the kernel.
    pub fn apply(cold: bool, paths: &[PathBuf]) -> io::Result<Self> {
        let files = paths.iter().map(File::open).collect::<io::Result<Vec<_>>>()?;
        Ok(if cold {
            let first = paths.first().ok_or_else(|| io::Error::other("no files to read"))?;
            let len = std::fs::metadata(first)?.len().min(PROBE_BYTES);
            let below = probe_below(first, len);
            Self::Cold { before: evict(&files)?, below, own_read: own_io("read_bytes") }
        } else {
            // Proactive reclaim may take pages of a large log while the rest is read.
            Self::Hot { resident: warm(&files).and_then(|_| warm(&files))? }
        })
    }

    /// The state of records that the kernel has evicted by itself.
    pub fn found_cold() -> Self {
        Self::Cold { before: CacheState::Cold, below: None, own_read: own_io("read_bytes") }
    }

    /// Fails if this process cannot evict the server's files from the page cache.
    pub fn check_evictable(server: &ServerUnderTest) -> io::Result<()> {
        let why = "cold reads need a server that this run starts itself";
        if server.is_child() {
            Ok(())
        } else {
            Err(io::Error::new(io::ErrorKind::Unsupported, why))
        }
    }

    /// Prepares the `files` of a server's log. Returns `None` if the server was running already.
    pub fn of_log(
        server: &ServerUnderTest,
        cold: bool,
        files: impl FnOnce() -> io::Result<Vec<PathBuf>>,
    ) -> io::Result<Option<Self>> {
        if cold {
            Self::check_evictable(server)?;
        }
        if server.is_direct && !cold {
            return Ok(Some(Self::Bypassed));
        }
        server.is_child().then(|| Self::apply(cold, &files()?)).transpose()
    }

    /// Adds the cache state to a trial's flags, and invalidates the trial if the state was wrong.
    /// `served` is the number of bytes read from the files.
    pub fn annotate(self, mut measured: RawMetrics, served: u64) -> RawMetrics {
        match self {
            Self::Hot { resident: None } => measured.flags.push("hot, but not proven".into()),
            Self::Hot { resident: Some(share) } if share < HOT_SHARE_MIN => {
                let percent = share * 100.0;
                measured.invalid_reason =
                    Some(format!("not hot: only {percent:.1} % was in the cache"));
            }
            Self::Hot { .. } => {}
            Self::Bypassed => {
                measured.flags.push("not proven hot: --io direct bypasses the page cache".into());
            }
            Self::Cold { before, below, own_read } => {
                let own = || own_io("read_bytes")?.checked_sub(own_read?);
                let read = measured.accepted.disk.map(|disk| disk.read_bytes).or_else(own);
                let why = invalid_reason(&before, served, read);
                measured.invalid_reason = measured.invalid_reason.or(why);
                let flag = match below {
                    Some(below) if below.cached() => "cold in this kernel, cached below it",
                    Some(_) => "cold in this kernel; no cache seen below",
                    None => "cold in this kernel; below it unknown",
                };
                if measured.invalid_reason.is_none() {
                    measured.flags.push(flag.to_string());
                }
            }
        }
        measured
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;

    #[test]
    fn what_cannot_be_proven_is_called_unknown() {
        let refused = judge(Err(io::Error::from_raw_os_error(libc::ENOSYS)));
        let CacheState::Unknown(why) = &refused else { panic!("{refused:?}") };
        assert!(why.contains("mincore"));
        assert!(invalid_reason(&refused, 100, Some(100)).unwrap().starts_with("cold unknown"));
        assert!(invalid_reason(&CacheState::Cold, 100, None).unwrap().starts_with("cold unknown"));
    }

    #[test]
    fn both_halves_of_the_proof_are_needed() {
        assert_eq!(invalid_reason(&CacheState::Cold, 1000, Some(900)), None);
        assert!(
            invalid_reason(&CacheState::Cold, 1000, Some(899)).unwrap().starts_with("not cold")
        );
        assert!(
            invalid_reason(&CacheState::Cached(3), 1000, Some(1000)).unwrap().contains("3 pages")
        );
    }

    #[test]
    fn a_few_reclaimed_pages_do_not_fail_a_hot_trial() {
        let hot = |it| CacheSetup::Hot { resident: Some(it) }.annotate(RawMetrics::default(), 1);
        assert!(hot(0.998).invalid_reason.is_none() && hot(0.98).invalid_reason.is_some());
    }

    #[test]
    fn one_cached_page_is_not_cold() {
        assert_eq!(judge(Ok(0)), CacheState::Cold);
        assert_eq!(judge(Ok(1)), CacheState::Cached(1));
    }

    #[test]
    fn warming_a_file_makes_it_resident_or_says_that_nobody_knows() {
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(&[1; 300_000]).unwrap();
        assert!(warm(&[file]).unwrap().is_none_or(|share| share > 0.99));
    }

    #[test]
    fn a_second_pass_faster_by_a_fifth_says_cached_below() {
        assert!(DirectPasses { first: 1.0, second: 1.21 }.cached());
        assert!(!DirectPasses { first: 1.0, second: 1.19 }.cached());
    }
}
