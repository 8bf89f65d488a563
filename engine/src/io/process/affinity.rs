//! CPU affinity and scheduling priority of the calling thread.

use crate::io::op::Errno;

/// Number of bits in the affinity mask.
const CORES_MAX: usize = 8192;

type Mask = [u64; CORES_MAX / 64];

/// Lists the cores in the calling thread's affinity mask, in ascending order.
pub fn allowed_cores() -> Result<Vec<usize>, Errno> {
    let mut mask: Mask = [0; CORES_MAX / 64];
    // SAFETY: `mask` is a local of exactly the given size, and cpu_set_t is a bit array of words.
    let got = unsafe { libc::sched_getaffinity(0, size_of::<Mask>(), mask.as_mut_ptr().cast()) };
    if got < 0 {
        return Err(Errno::last());
    }
    Ok((0..CORES_MAX).filter(|core| mask[core / 64] >> (core % 64) & 1 == 1).collect())
}

/// Pins the calling thread to one core.
pub fn pin(core: usize) -> Result<(), Errno> {
    set_allowed(&[core])
}

/// Restricts the calling thread, and the threads that it spawns later, to `cpus`. An empty list, or
/// one that the kernel refuses, changes nothing: the thread works anywhere.
pub fn confine(cpus: &[usize]) {
    let _ = set_allowed(cpus);
}

/// The kernel's bit array for a set of CPUs.
pub(in crate::io) fn mask_of(cpus: &[usize]) -> Result<Mask, Errno> {
    let mut mask: Mask = [0; CORES_MAX / 64];
    for cpu in cpus {
        *mask.get_mut(cpu / 64).ok_or(Errno::EINVAL)? |= 1 << (cpu % 64);
    }
    Ok(mask)
}

fn set_allowed(cpus: &[usize]) -> Result<(), Errno> {
    let mask = mask_of(cpus)?;
    // SAFETY: `mask` is a local of exactly the given size, and cpu_set_t is a bit array of words.
    match unsafe { libc::sched_setaffinity(0, size_of::<Mask>(), mask.as_ptr().cast()) } {
        0 => Ok(()),
        _ => Err(Errno::last()),
    }
}

/// Sets nice 10 for the calling thread and the threads it spawns later. On a contended core, such a
/// thread gets about a tenth of the CPU time.
pub fn lower_priority() {
    // SAFETY: setpriority(2) takes no pointers. A thread may always lower its own priority.
    unsafe { libc::setpriority(libc::PRIO_PROCESS as _, 0, 10) };
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pinned_thread_may_run_on_its_core_only() {
        let cores = allowed_cores().unwrap();
        let last = *cores.last().unwrap();
        std::thread::spawn(move || {
            pin(last).unwrap();
            assert_eq!(allowed_cores().unwrap(), [last]);
        })
        .join()
        .unwrap();
        assert_eq!(allowed_cores().unwrap(), cores, "other threads keep theirs");
        assert_eq!(pin(CORES_MAX), Err(Errno::EINVAL));
    }
}
