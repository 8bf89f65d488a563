//! `--cold-reads`: whether records that are read from the disk stay in the page cache.

use crate::io::probe::DirFacts;
use crate::server::config::ColdReadsFlag;
use crate::shard::ColdReads;

/// `dontcache` needs `RWF_DONTCACHE` in every data directory, because the records that were not
/// read ahead would otherwise stay in the page cache.
pub(crate) fn choose(flag: ColdReadsFlag, is_direct: bool, dirs: &[DirFacts]) -> ColdReads {
    if flag == ColdReadsFlag::Cached {
        return ColdReads::Cached;
    }
    if is_direct {
        tracing::warn!("--cold-reads dontcache has no effect with --io direct");
        return ColdReads::Cached;
    }
    for dir in dirs {
        let dontcache = dir.reads_uncached();
        if !dontcache.holds {
            let (path, why) = (dir.path.display(), dontcache.why);
            tracing::warn!("--cold-reads dontcache does not work in {path}: {why}; using cached");
            return ColdReads::Cached;
        }
    }
    ColdReads::Dontcache
}
