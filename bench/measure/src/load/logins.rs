//! A load of logins at a fixed rate. Each opens a connection, completes the TLS handshake and the
//! login, and closes it.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use super::address::ServerAddr;
use super::stream::ServerStream;
use super::threads::join;
use super::{POLL_INTERVAL, WireProtocol};
use crate::sys;

/// Logins that may be in progress at once, so that a slow one does not delay the next.
const THREADS: u32 = 4;

#[derive(Copy, Clone, Debug)]
pub struct LoginPlan {
    pub to: ServerAddr,
    pub protocol: WireProtocol,
    pub per_second: f64,
    pub cpu: Option<usize>,
}

/// Logs in while `body` runs. Returns its result, and the logins per second that were completed.
pub fn during<T>(plan: LoginPlan, body: impl FnOnce() -> io::Result<T>) -> io::Result<(T, f64)> {
    let (start, is_over) = (Instant::now(), &AtomicBool::new(false));
    std::thread::scope(|scope| {
        let spawn = |first| scope.spawn(move || log_in(plan, first, start, is_over));
        let threads: Vec<_> = (0..THREADS).map(spawn).collect();
        let result = body();
        is_over.store(true, Ordering::Relaxed);
        let seconds = start.elapsed().as_secs_f64();
        threads.iter().for_each(|thread| thread.thread().unpark());
        let logins = threads.into_iter().map(join).sum::<io::Result<u32>>();
        Ok((result?, f64::from(logins?) / seconds))
    })
}

/// Runs the logins `first`, `first + THREADS` and so on, each when it is due. Returns their count.
fn log_in(plan: LoginPlan, first: u32, start: Instant, is_over: &AtomicBool) -> io::Result<u32> {
    plan.cpu.map_or(Ok(()), sys::pin_to)?;
    // The client's half of a handshake must not delay the measured load on the same core.
    sys::idle_priority()?;
    let mut count = 0;
    while !is_over.load(Ordering::Relaxed) {
        let due = f64::from(first + count * THREADS) / plan.per_second;
        let wait = due - start.elapsed().as_secs_f64();
        if wait > 0.0 {
            let wait = wait.min(POLL_INTERVAL.as_secs_f64());
            std::thread::park_timeout(Duration::from_secs_f64(wait));
        } else {
            let outcome = ServerStream::connect(plan.to, plan.protocol);
            // A login that outlasts the trial does not count. On a busy machine it may time out.
            if is_over.load(Ordering::Relaxed) {
                break;
            }
            outcome?;
            count += 1;
        }
    }
    Ok(count)
}
