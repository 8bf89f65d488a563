//! The Prometheus endpoint (`--metrics`). It has its own thread, so a slow scraper never stalls a
//! shard.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::SyncSender;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Mutex, oneshot};
use tokio::task::{AbortHandle, yield_now};
use tokio::time::{sleep, timeout};

use super::{http, prometheus};
use crate::server::run::RunError;
use crate::shard::mailbox::FromShard;

/// At this limit, a new connection evicts the oldest one that is waiting for its client.
const GUESTS_MAX: usize = 32;
/// File descriptors for the connections, the listener and the tokio runtime.
pub(crate) const DESCRIPTORS_MAX: u64 = GUESTS_MAX as u64 + 8;
const GUEST_STAYS_MAX: Duration = Duration::from_secs(10);
/// How long the shards may take to send their metrics.
const FIGURES_WITHIN: Duration = Duration::from_secs(5);
/// A page is cached for this long, which bounds the load that scrapers put on the shards.
const PAGE_FRESH: Duration = Duration::from_millis(100);
/// Retry delay for a new connection while all others are waiting for the page.
const PAGE_TAKES: Duration = Duration::from_millis(1);
/// Retry delay after a failed `accept`, such as `EMFILE`.
const ACCEPT_AGAIN: Duration = Duration::from_millis(100);

/// Dropping this stops the endpoint's thread.
pub(crate) struct Metrics {
    address: SocketAddr,
    stop: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl Metrics {
    pub fn start(at: &str, control: SyncSender<FromShard>) -> Result<Metrics, RunError> {
        let failed = |why| RunError::Metrics { address: at.to_string(), why };
        let listener = std::net::TcpListener::bind(at).map_err(failed)?;
        listener.set_nonblocking(true).map_err(failed)?;
        let address = listener.local_addr().map_err(failed)?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(failed)?;
        let (stop, stopped) = oneshot::channel::<()>();
        let serve = move || {
            runtime.block_on(async {
                let listener = match TcpListener::from_std(listener) {
                    Ok(listener) => listener,
                    Err(error) => return tracing::error!("metrics are not served: {error}"),
                };
                let source = Source { control, last: Mutex::new(None) };
                tokio::spawn(welcome(listener, Arc::new(source)));
                let _ = stopped.await; // the wait ends when the sender is dropped
            });
        };
        let thread = std::thread::Builder::new().name("metrics".to_string()).spawn(serve);
        let thread = thread.map_err(failed)?;
        tracing::info!("metrics on http://{address}/metrics");
        Ok(Metrics { address, stop: Some(stop), thread: Some(thread) })
    }

    pub fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for Metrics {
    fn drop(&mut self) {
        drop(self.stop.take());
        if let Some(thread) = self.thread.take() {
            let _ = thread.join(); // a panic was printed when it happened
        }
    }
}

struct Guest {
    task: AbortHandle,
    /// The request has been read, and the client is waiting for the page.
    is_owed: Arc<AtomicBool>,
}

async fn welcome(listener: TcpListener, source: Arc<Source>) {
    let mut guests: Vec<Guest> = Vec::with_capacity(GUESTS_MAX);
    loop {
        let socket = match listener.accept().await {
            Ok((socket, _)) => socket,
            Err(_) => {
                sleep(ACCEPT_AGAIN).await;
                continue;
            }
        };
        make_room(&mut guests).await;
        let is_owed = Arc::new(AtomicBool::new(false));
        let (source, owed) = (Arc::clone(&source), Arc::clone(&is_owed));
        let visit = async move { timeout(GUEST_STAYS_MAX, attend(socket, &source, &owed)).await };
        guests.push(Guest { task: tokio::spawn(visit).abort_handle(), is_owed });
    }
}

/// Waits until fewer than the maximum number of connections are open.
async fn make_room(guests: &mut Vec<Guest>) {
    loop {
        // Let the other tasks read their requests before any connection is evicted.
        yield_now().await;
        guests.retain(|guest| !guest.task.is_finished());
        if guests.len() < GUESTS_MAX {
            return;
        }
        // Connections are in arrival order, so the first slow one has had the most time.
        match guests.iter().position(|guest| !guest.is_owed.load(Ordering::Relaxed)) {
            Some(slowest) => guests.remove(slowest).task.abort(),
            None => sleep(PAGE_TAKES).await,
        }
    }
}

async fn attend(mut socket: TcpStream, source: &Source, is_owed: &AtomicBool) {
    let Some(asked) = http::read(&mut socket).await else { return };
    let answer = match asked {
        Err(refusal) => http::Answer::refusal(refusal),
        Ok(asked) => {
            is_owed.store(true, Ordering::Relaxed);
            let page = source.page().await;
            is_owed.store(false, Ordering::Relaxed);
            http::Answer::page(asked, page)
        }
    };
    answer.write(&mut socket).await;
}

/// Renders one page at a time, shared by all waiting clients.
struct Source {
    control: SyncSender<FromShard>,
    last: Mutex<Option<(Instant, Arc<str>)>>,
}

impl Source {
    /// Returns `None` if the control thread does not answer, for example during shutdown.
    async fn page(&self) -> Option<Arc<str>> {
        let mut last = self.last.lock().await;
        if let Some((begun, page)) = &*last
            && begun.elapsed() < PAGE_FRESH
        {
            return Some(Arc::clone(page));
        }
        let begun = Instant::now();
        let (to, figures) = oneshot::channel();
        // Blocking on a full mailbox would stall all connections.
        self.control.try_send(FromShard::FiguresAsked(to)).ok()?;
        let figures = timeout(FIGURES_WITHIN, figures).await.ok()?.ok()?;
        let page: Arc<str> = prometheus::text(figures).into();
        *last = Some((begun, Arc::clone(&page)));
        Some(page)
    }
}
