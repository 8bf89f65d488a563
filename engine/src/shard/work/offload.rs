//! Runs the steps that are too long for an iteration and cannot be cut, such as the decompression
//! of a large batch, on a second thread of the shard.
//!
//! A job owns a copy of its input and changes nothing else, so its client may disconnect, or its
//! topic be deleted, at any time. The thread starts with the first job. Without one, as in the
//! simulator, the shard runs each job itself, a few iterations later.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex};

use super::budget::Continuation;
use super::round_robin::RoundRobin;
use crate::format::reencode::Reencoder;
use crate::format::validate::Scratch;
use crate::io::op::Waker;
use crate::io::process::affinity;

/// One job runs, and one keeps the thread busy while the shard wakes. This bounds the copies.
const JOBS_MAX: usize = 2;
const ITERATIONS_PER_OWN_JOB: u32 = 4;

/// The buffers and contexts of the codecs. Each thread has one set, which it reuses.
#[derive(Default)]
pub(in crate::shard) struct Codecs {
    pub scratch: Scratch,
    pub reencoder: Reencoder,
}

type Closure = Box<dyn FnOnce(&mut Codecs) + Send>;

/// The place of a job's result. Dropping it cancels a job that has not begun.
#[derive(Debug)]
pub(in crate::shard) struct OffloadJob<T>(Arc<Mutex<Option<T>>>);

impl<T> OffloadJob<T> {
    pub fn take(&self) -> Option<T> {
        self.0.lock().expect("nobody panics while it holds a result").take()
    }
}

struct ThreadSpec {
    name: String,
    cpus: Vec<usize>,
    waker: Waker,
}

struct ThreadLink {
    jobs: Sender<Closure>,
    finished: Receiver<std::thread::Result<()>>,
}

#[derive(Default)]
pub(in crate::shard) struct Offload {
    unstarted: Option<ThreadSpec>,
    thread: Option<ThreadLink>,
    /// The jobs that the shard runs itself, and the iterations since it ran the last one.
    own_jobs: VecDeque<Closure>,
    iterations: u32,
    /// The work that resumes after each job. Jobs finish in order.
    running: VecDeque<Continuation>,
    waiting: RoundRobin<Continuation>,
    jobs: u64,
}

impl Offload {
    /// Without `cpus`, the thread shares the shard's core.
    pub fn use_thread(&mut self, name: String, cpus: Vec<usize>, waker: Waker) {
        self.unstarted = Some(ThreadSpec { name, cpus, waker });
    }

    /// The number of jobs so far.
    pub fn jobs(&self) -> u64 {
        self.jobs
    }

    #[inline]
    pub fn has_jobs(&self) -> bool {
        !self.running.is_empty()
    }

    /// Returns true if the shard must not sleep.
    #[inline]
    pub fn has_own_jobs(&self) -> bool {
        !self.own_jobs.is_empty()
    }

    /// Starts the job that `prepare` makes, and resumes `later` when it has finished. Returns
    /// `None` if there are too many; `later` is then resumed when it may try again.
    pub fn start<T: Send + 'static, F: FnOnce(&mut Codecs) -> T + Send + 'static>(
        &mut self,
        later: Continuation,
        prepare: impl FnOnce() -> F,
    ) -> Option<OffloadJob<T>> {
        if self.running.len() >= JOBS_MAX {
            self.waiting.push(later.conn(), later);
            return None;
        }
        let (job, work) = (OffloadJob(Arc::default()), prepare());
        let place = Arc::downgrade(&job.0);
        self.submit(Box::new(move |codecs| {
            if let Some(place) = place.upgrade() {
                let result = work(codecs);
                *place.lock().expect("nobody panics while it holds a result") = Some(result);
            }
        }));
        self.running.push_back(later);
        Some(job)
    }

    fn submit(&mut self, job: Closure) {
        self.jobs += 1;
        if let Some(spec) = self.unstarted.take() {
            self.thread = spawn(spec);
        }
        match &self.thread {
            Some(thread) => thread.jobs.send(job).expect("the thread lives as long as its link"),
            None => self.own_jobs.push_back(job),
        }
    }

    /// The work whose job has finished. Call [`Offload::next_waiting`] before resuming it.
    pub fn next_finished(&mut self, codecs: &mut Codecs) -> Option<Continuation> {
        if let Some(thread) = &self.thread {
            thread.finished.try_recv().ok()?.unwrap_or_else(|panic| resume_unwind(panic));
        } else {
            self.iterations = (self.iterations + 1) % ITERATIONS_PER_OWN_JOB;
            self.own_jobs.pop_front_if(|_| self.iterations == 0)?(codecs);
        }
        self.running.pop_front()
    }

    /// The work whose turn it is to start a job, if one may start.
    pub fn next_waiting(&mut self) -> Option<Continuation> {
        if self.running.len() < JOBS_MAX { self.waiting.pop() } else { None }
    }
}

/// The thread ends after its link. Nobody joins it, because it holds no file.
fn spawn(ThreadSpec { name, cpus, waker }: ThreadSpec) -> Option<ThreadLink> {
    let ((jobs, queued), (report, finished)) = (channel::<Closure>(), channel());
    let spawned = std::thread::Builder::new().name(name.clone()).spawn(move || {
        affinity::confine(&cpus);
        let mut codecs = Codecs::default();
        for job in queued {
            let _ = report.send(catch_unwind(AssertUnwindSafe(|| job(&mut codecs))));
            waker.wake();
        }
    });
    if let Err(error) = &spawned {
        tracing::warn!("the thread {name} cannot start, so its shard does that work: {error}");
    }
    spawned.ok().map(|_| ThreadLink { jobs, finished })
}
