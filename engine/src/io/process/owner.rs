//! Decides whose new files are. It closes them to others, and switches from root to the user of a
//! data directory before anything is written there.
//!
//! The service could not open files that root has created. A later `chown` would miss some after a
//! crash, and until then root would follow any symbolic link that the user has put there. After the
//! switch, new files are the user's, and a link leads to no write that the user could not do.
//!
//! Linux keeps credentials per thread, and the raw system calls change only those of the calling
//! thread and of the threads that it starts. So the server's other threads can still reload a TLS
//! key that only root may read.

use std::fs::{self, Metadata};
use std::io;
use std::mem::MaybeUninit;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The owner of the first of these files that exists is the user who last ran the server.
const SERVER_FILES: [&str; 2] = ["recovery-point-offset-checkpoint", "meta.properties"];

/// Linux's `NGROUPS_MAX`.
const GROUPS_MAX: usize = 65_536;

const CAPABILITY_VERSION_3: u32 = 0x2008_0522;
const CAP_DAC_READ_SEARCH: u32 = 1 << 2;
const CAP_NET_BIND_SERVICE: u32 = 1 << 10;
const CAP_IPC_LOCK: u32 = 1 << 14;

#[derive(Copy, Clone)]
struct Account {
    uid: u32,
    gid: u32,
}

/// Closes all files that this process creates to other users. A umask that already does so is
/// somebody's choice, such as 027 for a group that makes backups, and stays.
pub fn keep_new_files_private() {
    // SAFETY: `umask` takes no pointer and cannot fail.
    unsafe {
        let given = libc::umask(0o077);
        if given & 0o007 == 0o007 {
            libc::umask(given);
        }
    }
}

/// If this thread is root's and `dir` is another user's, continues as that user. A directory that
/// does not exist yet counts as its parent's. `inputs` are other paths that must stay readable.
pub fn switch_to_owner(dir: &Path, inputs: &[&Path]) -> Result<(), String> {
    // SAFETY: `geteuid` has no arguments and cannot fail.
    if unsafe { libc::geteuid() } != 0 {
        return Ok(());
    }
    let account = account_of(dir);
    let paths = || inputs.iter().copied().chain([dir]);
    paths().try_for_each(|path| check_link(path, account.map_or(0, |account| account.uid)))?;
    let Some(account) = account else { return Ok(()) };
    // The first two keep ports below 1024 and io_uring's locked memory as they are for root.
    let mut kept = CAP_NET_BIND_SERVICE | CAP_IPC_LOCK;
    if paths().any(|path| account.is_shut_out_of(path)) {
        kept |= CAP_DAC_READ_SEARCH;
    }
    let (uid, dir) = (account.uid, dir.display());
    match account.assume(&[]) {
        Ok(()) => {
            tracing::info!("{dir} belongs to user {uid}: continuing as that user, not as root");
            keep_capabilities(kept).map_err(|error| format!("dropping root's rights: {error}"))
        }
        // A container may lack CAP_SETUID, or the user may not be mapped into it.
        Err(error) => {
            tracing::warn!(
                "{dir} belongs to user {uid}, but switching to that user failed: {error}. New \
                 files are root's; run `chown -R {uid} {dir}` before that user starts a server"
            );
            Ok(())
        }
    }
}

/// If this thread is root's and `dir` is another user's, runs `work` in a thread with the rights
/// that a service of that user has: its groups, and no capabilities. `work` gets the user's id.
pub fn run_as_owner<R: Send>(dir: &Path, work: impl FnOnce(u32) -> R + Send) -> Option<R> {
    // SAFETY: `geteuid` has no arguments and cannot fail.
    let account = (unsafe { libc::geteuid() } == 0).then(|| account_of(dir))??;
    let groups = account.groups();
    let as_owner = || {
        account.assume(&groups).and_then(|()| keep_capabilities(0)).ok()?;
        Some(work(account.uid))
    };
    std::thread::scope(|scope| {
        std::thread::Builder::new().spawn_scoped(scope, as_owner).ok()?.join().ok()?
    })
}

/// The user who is to own new files in `dir`, or `None` for root.
fn account_of(dir: &Path) -> Option<Account> {
    let dir = std::path::absolute(dir).ok()?;
    let owner = dir.ancestors().find_map(|path| fs::metadata(path).ok())?;
    let is_shared = owner.mode() & 0o022 != 0;
    if owner.uid() == 0 && !is_shared {
        return None;
    }
    // A link could lend the name to anybody's file.
    let is_own = |file: &Metadata| file.is_file() && file.nlink() == 1;
    let stat = |name: &&str| fs::symlink_metadata(dir.join(name)).ok().filter(is_own);
    let user = SERVER_FILES.iter().find_map(stat).unwrap_or_else(|| owner.clone());
    if user.uid() == 0 && owner.uid() != 0 {
        // The other user might not be able to open the logs that root's server has written.
        let (uid, dir) = (owner.uid(), dir.display());
        tracing::warn!(
            "{dir} belongs to user {uid}, but root has written its files, so this runs as root. To \
             hand them over, stop the server and run `chown -R {uid} {dir}`"
        );
    }
    (user.uid() != 0).then(|| Account { uid: user.uid(), gid: user.gid() })
}

/// Refuses a symbolic link by which a third user would choose where `uid` writes.
fn check_link(path: &Path, uid: u32) -> Result<(), String> {
    // With a trailing slash, `lstat` would follow the link.
    let path: PathBuf = path.components().collect();
    match fs::symlink_metadata(&path) {
        Ok(link) if link.is_symlink() && ![0, uid].contains(&link.uid()) => Err(format!(
            "{} is a symbolic link of user {} to files of user {uid}, and root does not follow \
             it: if it is right, give the path that it leads to",
            path.display(),
            link.uid()
        )),
        _ => Ok(()),
    }
}

impl Account {
    /// True if another user's file or directory bars the way to `path`, as the host's directories
    /// do above a container's volume.
    fn is_shut_out_of(self, path: &Path) -> bool {
        let bars = |step: Metadata| {
            let granted = if step.gid() == self.gid { step.mode() >> 3 } else { step.mode() };
            step.uid() != self.uid && granted & if step.is_dir() { 0o1 } else { 0o4 } == 0
        };
        let spellings = [std::path::absolute(path), fs::canonicalize(path)];
        spellings.iter().flatten().any(|path| path.ancestors().flat_map(fs::metadata).any(bars))
    }

    /// The user's groups, as a login or systemd sets them. It has none if it has no name.
    fn groups(self) -> Vec<libc::gid_t> {
        let (mut entry, mut found) = (MaybeUninit::<libc::passwd>::uninit(), std::ptr::null_mut());
        let (mut texts, mut groups) = (vec![0; 16 << 10], vec![0; GROUPS_MAX]);
        let mut count = GROUPS_MAX as libc::c_int;
        // SAFETY: each buffer has the given length. `found` is null or points to `entry`, whose
        // name lies in `texts`, and both outlive the second call.
        let is_listed = unsafe {
            let (entry, len) = (entry.as_mut_ptr(), texts.len());
            libc::getpwuid_r(self.uid, entry, texts.as_mut_ptr(), len, &raw mut found);
            found.as_ref().is_some_and(|user| {
                libc::getgrouplist(user.pw_name, user.pw_gid, groups.as_mut_ptr(), &raw mut count)
                    >= 0
            })
        };
        groups.truncate(if is_listed { count as usize } else { 0 });
        groups
    }

    /// Sets all user and group ids of this thread. Its capabilities stay permitted.
    fn assume(self, groups: &[libc::gid_t]) -> io::Result<()> {
        let (uid, gid) = (libc::c_long::from(self.uid), libc::c_long::from(self.gid));
        let (none, yes): (libc::c_long, libc::c_long) = (0, 1);
        // SAFETY: the arguments are numbers, and a list of groups with its length.
        unsafe {
            check(libc::syscall(libc::SYS_setgroups, groups.len(), groups.as_ptr()))?;
            check(libc::syscall(libc::SYS_setresgid, gid, gid, gid))?;
            check(libc::prctl(libc::PR_SET_KEEPCAPS, yes, none, none, none).into())?;
            check(libc::syscall(libc::SYS_setresuid, uid, uid, uid))
        }
    }
}

/// Drops all capabilities of this thread but those in `mask`, and makes these effective.
fn keep_capabilities(mask: u32) -> io::Result<()> {
    // The header names the calling thread. Each row is effective, permitted and inheritable.
    let (mut header, mut sets) = ([CAPABILITY_VERSION_3, 0], [[0u32; 3]; 2]);
    // SAFETY: both arrays have the layout of version 3, and outlive the call.
    check(unsafe { libc::syscall(libc::SYS_capget, header.as_mut_ptr(), sets.as_mut_ptr()) })?;
    let kept = sets[0][1] & mask;
    sets = [[kept, kept, 0], [0; 3]];
    // SAFETY: as above.
    check(unsafe { libc::syscall(libc::SYS_capset, header.as_mut_ptr(), sets.as_ptr()) })
}

fn check(result: libc::c_long) -> io::Result<()> {
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}
