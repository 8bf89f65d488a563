//! Hedged requests: a store stalls a request now and then, and answers a second one at once.

use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use futures_util::future::{Either, select};

use crate::server::remote::host::{now, sleep, timeout};

const DELAY_MIN: Duration = Duration::from_secs(1);
/// A request is repeated after this multiple of the usual time, so that a slow line is not flooded.
const DELAY_FACTOR: u32 = 4;
/// A repetition gets at least this long before the next one replaces it. An outage swallows all
/// that is sent during it, so this is how soon its end is noticed.
const REPETITION_TIME_MIN: Duration = Duration::from_secs(3);

/// The timing of one kind of request.
#[derive(Debug, Default)]
pub(crate) struct Hedge {
    /// The longest recent duration of a success. It decays by an eighth with each request.
    usual_us: AtomicU64,
}

impl Hedge {
    /// Sends an idempotent request, and again while it is late. Returns the first result.
    pub(crate) async fn run<T, E, F>(&self, request: impl Fn() -> F) -> Result<T, E>
    where
        F: Future<Output = Result<T, E>>,
    {
        let usual = Duration::from_micros(self.usual_us.load(Relaxed));
        let timed = || async {
            let began = now();
            (request().await, now() - began)
        };
        let delay = DELAY_MIN.max(usual * DELAY_FACTOR);
        let repetitions = async {
            sleep(delay).await;
            loop {
                if let Some(done) = timeout(delay.max(REPETITION_TIME_MIN), timed()).await {
                    return done;
                }
            }
        };
        let (result, took) = match select(pin!(timed()), pin!(repetitions)).await {
            Either::Left((done, _)) | Either::Right((done, _)) => done,
        };
        // A request that has waited for its deadline says nothing about the line's speed.
        if result.is_ok() {
            self.usual_us.store(took.max(usual * 7 / 8).as_micros() as u64, Relaxed);
        }
        result
    }
}
