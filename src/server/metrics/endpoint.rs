//! The HTTP endpoint (`--metrics`): the Prometheus page and the health checks. It has its own
//! thread, so a slow scraper never stalls a shard, and it answers during recovery.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::SyncSender;
use std::thread::JoinHandle;
use std::time::{Duration, Instant, SystemTime};

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Mutex, oneshot};
use tokio::task::{AbortHandle, spawn_blocking, yield_now};
use tokio::time::{sleep, timeout};

use super::guard::{PageGuard, Scraper};
use super::http::{self, HttpSocket, Resource};
use super::prometheus;
use super::remote::StandbyPage;
use super::transactions::StableOffsetStalls;
use crate::io::process::affinity;
use crate::messages::ToDispatcher;
use crate::server::error::RunError;
use crate::server::remote::RemoteMonitor;

/// At this limit, a new connection evicts the oldest one that is waiting for its client.
const CONNECTIONS_MAX: usize = 32;
/// File descriptors for the connections, the listener and the tokio runtime.
pub(crate) const DESCRIPTORS_MAX: u64 = CONNECTIONS_MAX as u64 + 8;
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the shards may take to send their metrics.
const COLLECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How much longer the group coordinator may take, which waits for flushes. After that the page
/// goes out without the groups.
const LAG_TIMEOUT: Duration = Duration::from_secs(2);
/// A page is cached for this long, which bounds the load that scrapers put on the shards.
const PAGE_CACHE_TIME: Duration = Duration::from_millis(100);
/// Retry delay for a new connection while all others are waiting for the page.
const EVICT_RETRY: Duration = Duration::from_millis(1);
/// Retry delay after a failed `accept`, such as `EMFILE`.
const ACCEPT_RETRY: Duration = Duration::from_millis(100);

/// Whether clients are served. The control thread sets it, and `/readyz` reports it.
#[derive(Clone, Default)]
pub(crate) struct Readiness(Arc<AtomicBool>);

impl Readiness {
    pub fn set(&self, is_ready: bool) {
        self.0.store(is_ready, Ordering::Relaxed);
    }

    fn get(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// Dropping this stops the endpoint's thread.
pub(crate) struct MetricsEndpoint {
    address: SocketAddr,
    url: String,
    stop: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl MetricsEndpoint {
    pub fn start(
        at: &str,
        guard: PageGuard,
        control: SyncSender<ToDispatcher>,
        readiness: Readiness,
        remote: Option<RemoteMonitor>,
        cpus: Vec<usize>,
    ) -> Result<MetricsEndpoint, RunError> {
        let failed = |why| RunError::Metrics { address: at.to_string(), why };
        let listener = std::net::TcpListener::bind(at).map_err(failed)?;
        listener.set_nonblocking(true).map_err(failed)?;
        let address = listener.local_addr().map_err(failed)?;
        let url = format!("{}://{address}/metrics", guard.scheme());
        let runtime = tokio::runtime::Builder::new_current_thread()
            .max_blocking_threads(1)
            .thread_name("metrics-page")
            .enable_all()
            .build();
        let runtime = runtime.map_err(failed)?;
        let (stop, stopped) = oneshot::channel::<()>();
        let serve = move || {
            affinity::confine(&cpus);
            runtime.block_on(async {
                let listener = match TcpListener::from_std(listener) {
                    Ok(listener) => listener,
                    Err(error) => return tracing::error!("metrics are not served: {error}"),
                };
                let (started, pages) = (SystemTime::now(), Mutex::default());
                let cache = PageCache { guard, control, readiness, remote, started, pages };
                tokio::spawn(accept_loop(listener, Arc::new(cache)));
                let _ = stopped.await; // the wait ends when the sender is dropped
            });
        };
        let thread = std::thread::Builder::new().name("metrics".to_string()).spawn(serve);
        let thread = thread.map_err(failed)?;
        tracing::info!("metrics on {url}");
        Ok(MetricsEndpoint { address, url, stop: Some(stop), thread: Some(thread) })
    }

    pub fn url(&self) -> &str {
        &self.url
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

async fn serve_connection(socket: TcpStream, cache: &PageCache, awaits_page: &AtomicBool) {
    let Ok(peer) = socket.peer_addr() else { return };
    let mut scraper = Scraper::at(peer.ip());
    let Some(acceptor) = cache.guard.acceptor() else {
        return serve_request(socket, &scraper, cache, awaits_page).await;
    };
    let accepted = acceptor.accept(socket).await;
    let Ok(socket) = accepted.inspect_err(|error| scraper.note_failed_handshake(error)) else {
        return;
    };
    scraper.note_certificate(socket.get_ref().1);
    serve_request(socket, &scraper, cache, awaits_page).await;
}

/// The health checks need no login: probes have none, and the checks reveal nothing.
async fn serve_request(
    mut socket: impl HttpSocket,
    scraper: &Scraper,
    cache: &PageCache,
    awaits_page: &AtomicBool,
) {
    let Some(request) = http::read(&mut socket).await else { return };
    let response = match request {
        Err(rejection) => http::Response::rejection(rejection),
        Ok((request, login)) => match request.resource {
            Resource::Liveness => http::Response::health(request, None),
            Resource::Readiness => {
                let by_role = cache.remote.as_ref().and_then(RemoteMonitor::why_unready);
                let by_phase =
                    (!cache.readiness.get()).then_some("the server is starting or stopping\n");
                http::Response::health(request, by_role.or(by_phase))
            }
            // The users are not known before the server is ready.
            Resource::Metrics if !cache.readiness.get() && cache.standby().is_none() => {
                http::Response::page(request, None)
            }
            Resource::Metrics => {
                awaits_page.store(true, Ordering::Relaxed);
                let response = match cache.guard.admit(scraper, login).await {
                    Ok(()) => http::Response::page(request, cache.page().await),
                    Err(rejection) => http::Response::rejection(rejection),
                };
                awaits_page.store(false, Ordering::Relaxed);
                response
            }
        },
    };
    response.write(&mut socket).await;
}

/// Renders one page at a time, shared by all waiting clients.
struct PageCache {
    guard: PageGuard,
    control: SyncSender<ToDispatcher>,
    readiness: Readiness,
    remote: Option<RemoteMonitor>,
    started: SystemTime,
    pages: Mutex<Pages>,
}

#[derive(Default)]
struct Pages {
    last: Option<(Instant, Arc<str>)>,
    /// While a slow client still reads this page no third one is rendered, which bounds memory.
    previous: Option<Arc<str>>,
    stalls: StableOffsetStalls,
}

impl PageCache {
    fn standby(&self) -> Option<StandbyPage> {
        self.remote.as_ref().and_then(StandbyPage::of)
    }

    /// Returns `None` if the control thread does not answer.
    async fn page(&self) -> Option<Arc<str>> {
        let mut pages = self.pages.lock().await;
        pages.previous.take_if(|page| Arc::strong_count(page) == 1);
        if let Some((rendered, page)) = &pages.last
            && (rendered.elapsed() < PAGE_CACHE_TIME || pages.previous.is_some())
        {
            return Some(Arc::clone(page));
        }
        let begun = Instant::now();
        let page = self.render(&mut pages.stalls).await?;
        let replaced = pages.last.replace((begun, Arc::clone(&page)));
        pages.previous = replaced.map(|(_, page)| page).filter(|page| Arc::strong_count(page) > 1);
        Some(page)
    }

    async fn render(&self, stalls: &mut StableOffsetStalls) -> Option<Arc<str>> {
        if let Some(page) = self.standby() {
            return Some(prometheus::with_process(page, self.started).into());
        }
        let ((to_lag, lag), (to_metrics, metrics)) = (oneshot::channel(), oneshot::channel());
        // Blocking on a full mailbox would stall all connections.
        self.control.try_send(ToDispatcher::Lag(to_lag)).ok()?;
        self.control.try_send(ToDispatcher::Scrape(to_metrics)).ok()?;
        let metrics = timeout(COLLECT_TIMEOUT, metrics).await.ok()?.ok()?;
        let stall = stalls.update(&metrics.catalogue, Instant::now());
        let lag = timeout(LAG_TIMEOUT, lag).await.ok().and_then(Result::ok);
        let (remote, expiry, started) = (self.remote.clone(), self.guard.expiry(), self.started);
        // On another thread, a hanging `statvfs` cannot fail the health checks, and the work can
        // yield its core to a shard.
        let rendered = spawn_blocking(move || {
            affinity::lower_priority();
            prometheus::text(metrics, lag, stall, remote, expiry, started).into()
        });
        rendered.await.ok()
    }
}
