//! Hedged requests: a store stalls a request now and then, and answers a second one at once.

use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use futures_util::future::select;

use crate::server::remote::host::{now, timeout};

const DELAY_MIN: Duration = Duration::from_secs(1);
/// A request is repeated after this multiple of the usual time, so that a slow line is not flooded.
const DELAY_FACTOR: u32 = 4;

/// The timing of one kind of request.
#[derive(Debug, Default)]
pub(crate) struct Hedge {
    /// The longest recent duration. It decays by an eighth with each request.
    usual_us: AtomicU64,
}

impl Hedge {
    /// Sends an idempotent request, and again if it is late. Returns the first result.
    pub(crate) async fn run<F: Future>(&self, request: impl Fn() -> F) -> F::Output {
        let usual = Duration::from_micros(self.usual_us.load(Relaxed));
        let timed = || async {
            let began = now();
            (request().await, now() - began)
        };
        let mut first = pin!(timed());
        let (result, took) = match timeout(DELAY_MIN.max(usual * DELAY_FACTOR), &mut first).await {
            Some(done) => done,
            None => select(first, pin!(timed())).await.factor_first().0,
        };
        self.usual_us.store(took.max(usual * 7 / 8).as_micros() as u64, Relaxed);
        result
    }
}
