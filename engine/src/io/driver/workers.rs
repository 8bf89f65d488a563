//! A bounded pool of worker threads for blocking calls. Threads are spawned on demand.

use std::collections::VecDeque;
use std::ops::Range;
use std::os::fd::BorrowedFd;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::thread::JoinHandle;

use super::calls::{CallOutput, FileCall};
use super::files::FileTable;
use super::wake::Wake;
use crate::io::FileId;
use crate::io::op::{Errno, Token};
use crate::io::process::affinity;

/// A worker only makes system calls, and `ulimit -d` counts its whole stack.
const STACK_BYTES: usize = 256 << 10;

/// The token of a call whose result nobody collects.
const DETACHED: Token = Token(u64::MAX - 1);
/// Each such call holds a descriptor that no budget counts. A response of Kafka's default 50 MB
/// needs about 25 of them.
const DETACHED_MAX: usize = 64;

type Finished = (Token, Result<CallOutput, Errno>);

#[derive(Default)]
struct Queue {
    calls: VecDeque<(Token, FileCall)>,
    idle: usize,
    stop: bool,
}

struct Shared {
    queue: Mutex<Queue>,
    ready: Condvar,
    wake: Arc<Wake>,
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().expect("no worker panics while it holds the queue")
    }
}

pub(crate) struct Workers {
    shared: Arc<Shared>,
    sender: Sender<Finished>,
    results: Receiver<Finished>,
    threads: Vec<JoinHandle<()>>,
    threads_max: usize,
    /// Without any, a worker inherits the CPUs of the engine's thread.
    cpus: Vec<usize>,
}

impl Workers {
    /// With `threads_max` 0, every call runs on the thread that submits it.
    pub fn new(threads_max: usize, wake: Arc<Wake>) -> Workers {
        let (sender, results) = channel();
        let shared = Arc::new(Shared { queue: Mutex::default(), ready: Condvar::new(), wake });
        Workers { shared, sender, results, threads: Vec::new(), threads_max, cpus: Vec::new() }
    }

    /// Applies to the workers that start from now on.
    pub fn confine(&mut self, cpus: &[usize]) {
        self.cpus = cpus.to_vec();
    }

    pub fn are_inline(&self) -> bool {
        self.threads_max == 0
    }

    pub fn submit(&mut self, token: Token, call: FileCall) {
        let starved = {
            let queue = self.shared.lock();
            queue.idle <= queue.calls.len()
        };
        if starved && self.threads.len() < self.threads_max {
            self.start_one();
        }
        if self.threads.is_empty() {
            run(token, call, &self.sender);
            return;
        }
        // No flush queues behind read-ahead.
        let is_ahead = |call: &FileCall| matches!(call, FileCall::ReadAhead { .. });
        let mut queue = self.shared.lock();
        let passed =
            queue.calls.iter().rev().take_while(|(_, it)| is_ahead(it) && !is_ahead(&call));
        let at = queue.calls.len() - passed.count();
        queue.calls.insert(at, (token, call));
        drop(queue);
        self.shared.ready.notify_one();
    }

    /// Submits the advice without a result. It can sleep, for the page lists of other CPUs. Returns
    /// false if too much advice is waiting.
    pub fn drop_cached_range(
        &mut self,
        files: &FileTable,
        file: FileId,
        range: Range<u64>,
    ) -> bool {
        let Ok(fd) = files.fd(file) else { return true };
        let waiting = self.shared.lock().calls.iter().filter(|it| it.0 == DETACHED).count();
        if waiting >= DETACHED_MAX {
            return false;
        }
        // SAFETY: the table keeps the descriptor open for as long as it is borrowed.
        let own = unsafe { BorrowedFd::borrow_raw(fd) }.try_clone_to_owned();
        own.map(|fd| self.submit(DETACHED, FileCall::DropCachedRange(fd, range))).is_ok()
    }

    /// If spawning fails, the other workers or the caller run the call.
    fn start_one(&mut self) {
        let shared = Arc::clone(&self.shared);
        let (sender, cpus) = (self.sender.clone(), self.cpus.clone());
        let name = format!("io-worker-{}", self.threads.len());
        let spawned =
            std::thread::Builder::new().name(name).stack_size(STACK_BYTES).spawn(move || {
                affinity::confine(&cpus);
                work(&shared, &sender);
            });
        self.threads.extend(spawned.ok());
    }

    /// Cancels a call that has not started. A close is never cancelled: its caller relies on it.
    pub fn cancel(&mut self, token: Token) -> bool {
        let mut queue = self.shared.lock();
        let is_target =
            |(t, call): &(Token, FileCall)| *t == token && !matches!(call, FileCall::Close(_));
        let Some(index) = queue.calls.iter().position(is_target) else { return false };
        queue.calls.remove(index);
        true
    }

    pub fn collect(&mut self) -> Option<Finished> {
        self.results.try_recv().ok()
    }
}

/// Returns true if the call has left a result to collect.
fn run(token: Token, call: FileCall, sender: &Sender<Finished>) -> bool {
    let result = call.run();
    token != DETACHED && sender.send((token, result)).is_ok()
}

fn work(shared: &Shared, sender: &Sender<Finished>) {
    let mut queue = shared.lock();
    loop {
        if let Some((token, call)) = queue.calls.pop_front() {
            drop(queue);
            if run(token, call, sender) {
                shared.wake.wake();
            }
            queue = shared.lock();
        } else if queue.stop {
            return;
        } else {
            queue.idle += 1;
            queue = shared.ready.wait(queue).expect("no worker panics while it holds the queue");
            queue.idle -= 1;
        }
    }
}

impl Drop for Workers {
    /// Joins the workers, which first run all queued calls, so no requested sync is skipped.
    fn drop(&mut self) {
        self.shared.lock().stop = true;
        self.shared.ready.notify_all();
        for thread in self.threads.drain(..) {
            // A worker that panicked has exited too.
            let _ = thread.join();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::driver::FdKind;
    use std::path::PathBuf;

    fn collect(workers: &mut Workers, count: usize) -> Vec<Finished> {
        let mut finished = Vec::new();
        while finished.len() < count {
            finished.extend(workers.collect());
            std::thread::yield_now();
        }
        finished
    }

    #[test]
    fn every_call_is_answered_by_at_most_the_allowed_threads() {
        for threads_max in [0, 1, 3] {
            let mut workers = Workers::new(threads_max, Wake::new(true).unwrap());
            assert!(workers.threads.is_empty(), "no thread before the first call");
            for token in 0..100 {
                workers.submit(Token(token), FileCall::Stat(PathBuf::from("/")));
            }
            assert!(workers.threads.len() <= threads_max);
            let mut tokens: Vec<u64> =
                collect(&mut workers, 100).into_iter().map(|(token, _)| token.0).collect();
            tokens.sort_unstable();
            assert_eq!(tokens, (0..100).collect::<Vec<_>>());
            assert!(workers.collect().is_none());
        }
    }

    #[test]
    fn a_stuck_worker_lets_no_descriptors_pile_up() {
        let (mut workers, mut files) =
            (Workers::new(1, Wake::new(true).unwrap()), FileTable::new());
        let file = files.insert(tempfile::tempfile().unwrap().into(), FdKind::File);
        let (other_end, held) = std::sync::mpsc::channel();
        workers.submit(Token(0), FileCall::Hold(held));
        let taken = (0..100).filter(|_| workers.drop_cached_range(&files, file, 0..1)).count();
        drop(other_end);
        assert_eq!(taken, DETACHED_MAX);
    }

    #[test]
    fn a_call_is_answered_or_cancelled_never_both() {
        let mut workers = Workers::new(1, Wake::new(true).unwrap());
        let (other_end, held) = std::sync::mpsc::channel();
        workers.submit(Token(0), FileCall::Hold(held)); // the only thread
        while !workers.shared.lock().calls.is_empty() {
            std::thread::yield_now();
        }
        for token in 1..=200 {
            workers.submit(Token(token), FileCall::Stat(PathBuf::from("/")));
        }
        let begun = workers.cancel(Token(0));
        let cancelled = (1..=200).filter(|t| t % 2 == 0 && workers.cancel(Token(*t))).count();
        let again = workers.cancel(Token(2));
        drop(other_end);
        assert_eq!((begun, cancelled, again), (false, 100, false));
        let answered: Vec<u64> = collect(&mut workers, 101).iter().map(|(t, _)| t.0).collect();
        let expected: Vec<u64> = (0..=200).filter(|t| *t == 0 || t % 2 == 1).collect();
        assert_eq!(answered, expected);
    }
}
