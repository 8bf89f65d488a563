//! Spreads a load over several threads. Each has its own connections and histograms, which are
//! merged after the trial without loss.

use std::io;

/// One thread's part of a load: the connections `thread`, `thread + threads`, and so on.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct ThreadShare {
    pub thread: usize,
    pub threads: usize,
}

impl ThreadShare {
    pub const ALL: ThreadShare = ThreadShare { thread: 0, threads: 1 };

    /// One share for each CPU, but none without a connection.
    pub fn each(cpus: &[usize], connections: usize) -> impl Iterator<Item = (ThreadShare, usize)> {
        let threads = cpus.len().min(connections);
        (0..threads).map(move |thread| (ThreadShare { thread, threads }, cpus[thread]))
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
        let body = &body;
        let threads: Vec<_> =
            clients.iter_mut().map(|one| scope.spawn(move || body(one))).collect();
        let panicked = |_| Err(io::Error::other("a load thread panicked"));
        threads.into_iter().map(|thread| thread.join().unwrap_or_else(panicked)).collect()
    })
}
