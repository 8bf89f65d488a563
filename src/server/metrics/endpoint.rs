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
use crate::server::error::RunError;
use crate::shard::mailbox::FromShard;

/// At this limit, a new connection evicts the oldest one that is waiting for its client.
const CONNECTIONS_MAX: usize = 32;
/// File descriptors for the connections, the listener and the tokio runtime.
pub(crate) const DESCRIPTORS_MAX: u64 = CONNECTIONS_MAX as u64 + 8;
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the shards may take to send their metrics.
const COLLECT_TIMEOUT: Duration = Duration::from_secs(5);
/// A page is cached for this long, which bounds the load that scrapers put on the shards.
const PAGE_CACHE_TIME: Duration = Duration::from_millis(100);
/// Retry delay for a new connection while all others are waiting for the page.
const EVICT_RETRY: Duration = Duration::from_millis(1);
/// Retry delay after a failed `accept`, such as `EMFILE`.
const ACCEPT_RETRY: Duration = Duration::from_millis(100);

/// Dropping this stops the endpoint's thread.
pub(crate) struct MetricsEndpoint {
    address: SocketAddr,
    stop: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl MetricsEndpoint {
    pub fn start(at: &str, control: SyncSender<FromShard>) -> Result<MetricsEndpoint, RunError> {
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
                let cache = PageCache { control, last: Mutex::new(None) };
                tokio::spawn(accept_loop(listener, Arc::new(cache)));
                let _ = stopped.await; // the wait ends when the sender is dropped
            });
        };
        let thread = std::thread::Builder::new().name("metrics".to_string()).spawn(serve);
        let thread = thread.map_err(failed)?;
        tracing::info!("metrics on http://{address}/metrics");
        Ok(MetricsEndpoint { address, stop: Some(stop), thread: Some(thread) })
    }

    pub fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for MetricsEndpoint {
    fn drop(&mut self) {
        drop(self.stop.take());
        if let Some(thread) = self.thread.take() {
            let _ = thread.join(); // a panic was printed when it happened
        }
    }
}

struct Connection {
    task: AbortHandle,
    /// The request has been read, and the client is waiting for the page.
    awaits_page: Arc<AtomicBool>,
}

async fn accept_loop(listener: TcpListener, cache: Arc<PageCache>) {
    let mut connections: Vec<Connection> = Vec::with_capacity(CONNECTIONS_MAX);
    loop {
        let socket = match listener.accept().await {
            Ok((socket, _)) => socket,
            Err(_) => {
                sleep(ACCEPT_RETRY).await;
                continue;
            }
        };
        evict_if_full(&mut connections).await;
        let awaits_page = Arc::new(AtomicBool::new(false));
        let (cache, flag) = (Arc::clone(&cache), Arc::clone(&awaits_page));
        let task = async move {
            timeout(CONNECTION_TIMEOUT, serve_connection(socket, &cache, &flag)).await
        };
        connections.push(Connection { task: tokio::spawn(task).abort_handle(), awaits_page });
    }
}

/// Waits until fewer than the maximum number of connections are open.
async fn evict_if_full(connections: &mut Vec<Connection>) {
    loop {
        // Let the other tasks read their requests before any connection is evicted.
        yield_now().await;
        connections.retain(|connection| !connection.task.is_finished());
        if connections.len() < CONNECTIONS_MAX {
            return;
        }
        // Connections are in arrival order, so the first slow one has had the most time.
        match connections
            .iter()
            .position(|connection| !connection.awaits_page.load(Ordering::Relaxed))
        {
            Some(slowest) => connections.remove(slowest).task.abort(),
            None => sleep(EVICT_RETRY).await,
        }
    }
}

async fn serve_connection(mut socket: TcpStream, cache: &PageCache, awaits_page: &AtomicBool) {
    let Some(request) = http::read(&mut socket).await else { return };
    let response = match request {
        Err(rejection) => http::Response::rejection(rejection),
        Ok(request) => {
            awaits_page.store(true, Ordering::Relaxed);
            let page = cache.page().await;
            awaits_page.store(false, Ordering::Relaxed);
            http::Response::page(request, page)
        }
    };
    response.write(&mut socket).await;
}

/// Renders one page at a time, shared by all waiting clients.
struct PageCache {
    control: SyncSender<FromShard>,
    last: Mutex<Option<(Instant, Arc<str>)>>,
}

impl PageCache {
    /// Returns `None` if the control thread does not answer, for example during shutdown.
    async fn page(&self) -> Option<Arc<str>> {
        let mut last = self.last.lock().await;
        if let Some((begun, page)) = &*last
            && begun.elapsed() < PAGE_CACHE_TIME
        {
            return Some(Arc::clone(page));
        }
        let begun = Instant::now();
        let (to, metrics) = oneshot::channel();
        // Blocking on a full mailbox would stall all connections.
        self.control.try_send(FromShard::FiguresAsked(to)).ok()?;
        let metrics = timeout(COLLECT_TIMEOUT, metrics).await.ok()?.ok()?;
        let page: Arc<str> = prometheus::text(metrics).into();
        *last = Some((begun, Arc::clone(&page)));
        Some(page)
    }
}
