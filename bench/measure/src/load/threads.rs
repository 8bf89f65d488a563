//! Spreads a load over several threads. Each has its own connections and histograms, which are
//! merged after the trial without loss.

use crate::sys;

use std::io;
use std::thread::ScopedJoinHandle;

/// One thread's part of a load: the connections `thread`, `thread + threads`, and so on.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct ThreadShare {
    pub thread: usize,
    pub threads: usize,
}

impl ThreadShare {
    pub const ALL: Self = Self { thread: 0, threads: 1 };

    /// One share for each CPU, but none without a connection.
    pub fn each(cpus: &[usize], connections: usize) -> impl Iterator<Item = (Self, usize)> {
        let threads = cpus.len().min(connections);
        (0..threads).map(move |thread| (Self { thread, threads }, cpus[thread]))
    }

    /// The numbers of this thread's connections.
    pub fn of(self, connections: usize) -> impl Iterator<Item = usize> {
        (self.thread..connections).step_by(self.threads)
    }
}

/// Runs `body` for all clients at once. Returns the first error, if there is one.
pub fn in_parallel<C: Send, T: Send>(
    clients: &mut [C],
    body: impl Fn(&mut C) -> io::Result<T> + Sync,
) -> io::Result<Vec<T>> {
    std::thread::scope(|scope| {
        let threads: Vec<_> = clients.iter_mut().map(|one| scope.spawn(|| body(one))).collect();
        threads.into_iter().map(join).collect()
    })
}

/// Runs `body` in a thread of its own, pinned to `cpu` if given.
pub fn on_core<T: Send>(
    cpu: Option<usize>,
    body: impl FnOnce() -> io::Result<T> + Send,
) -> io::Result<T> {
    std::thread::scope(|scope| {
        join(scope.spawn(|| cpu.map_or(Ok(()), sys::pin_to).and_then(|()| body())))
    })
}

/// Waits for a thread, and turns its panic into an error.
pub fn join<T>(thread: ScopedJoinHandle<'_, io::Result<T>>) -> io::Result<T> {
    thread.join().unwrap_or_else(|_| Err(io::Error::other("a thread of the load panicked")))
}
