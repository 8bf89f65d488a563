//! An S3 server on loopback, inside the test's process, with a request log and injected faults.

mod bucket;
mod http;

use std::collections::BTreeMap;
use std::io::BufReader;
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::time::Duration;

use bucket::Bucket;
pub use http::Request;
use http::Response;

/// What the mock does with a request instead of serving it as S3 would.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Fault {
    /// Closes the connection without applying the request.
    Down,
    /// Serves the request after a delay.
    Slow(Duration),
    /// Serves the request once the hook is replaced.
    Pause,
    /// Never applies the request, and closes the connection once the hook is replaced.
    Hang,
    /// Applies the request, and closes the connection once the hook is replaced.
    ApplyAndHang,
    /// Applies the request, and closes the connection without a response.
    ApplyAndDrop,
    /// Responds with this HTTP error, without applying the request.
    Status(u16),
    /// Responds with this HTTP status and body, without applying the request.
    Answer(u16, &'static str),
    /// Applies the request, and responds with this HTTP error.
    ApplyAndStatus(u16),
    /// Flips a bit in the middle of the response's body.
    Corrupt,
    /// Ignores `If-Match` and `If-None-Match`.
    IgnoreConditions,
}

/// An entry of the request log.
#[derive(Clone, Debug)]
pub struct Exchange {
    pub request: Request,
    pub fault: Option<Fault>,
    /// The status that the bucket gave, or `None` while the request has not been applied.
    pub status: Option<u16>,
}

type Hook = Box<dyn FnMut(&Request) -> Option<Fault> + Send>;

#[derive(Default)]
struct State {
    bucket: Bucket,
    log: Vec<Exchange>,
    hook: Option<Hook>,
    /// Counts the replacements of the hook, which release paused and hung requests.
    generation: u64,
}

/// The mock. It has one bucket, whatever its name, and checks no signature.
#[derive(Clone)]
pub struct S3 {
    port: u16,
    state: Arc<Mutex<State>>,
    hook_replaced: Arc<Condvar>,
}

impl S3 {
    pub fn start() -> S3 {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let s3 = S3 { port, state: Arc::default(), hook_replaced: Arc::default() };
        let acceptor = s3.clone();
        std::thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                let s3 = acceptor.clone();
                std::thread::spawn(move || s3.serve(&stream));
            }
        });
        s3
    }

    pub fn endpoint(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    /// Lets `hook` choose the fault of each request from now on. The hook must not call the mock.
    pub fn inject(&self, hook: impl FnMut(&Request) -> Option<Fault> + Send + 'static) {
        let mut state = self.state();
        state.hook = Some(Box::new(hook));
        state.generation += 1;
        self.hook_replaced.notify_all();
    }

    /// Removes the hook.
    pub fn heal(&self) {
        self.inject(|_| None);
    }

    /// All requests so far, in the order of their arrival.
    pub fn log(&self) -> Vec<Exchange> {
        self.state().log.clone()
    }

    pub fn count(&self, matches: impl Fn(&Exchange) -> bool) -> usize {
        self.state().log.iter().filter(|exchange| matches(exchange)).count()
    }

    /// The number of successful PUTs of a root.
    pub fn commits(&self) -> usize {
        self.count(|exchange| exchange.request.is_commit() && exchange.status == Some(200))
    }

    /// The number of successful PUTs of a tick or a fence.
    pub fn ticks(&self) -> usize {
        self.count(|exchange| exchange.request.is_tick() && exchange.status == Some(200))
    }

    pub fn keys(&self) -> Vec<String> {
        self.state().bucket.keys()
    }

    /// All objects at one instant.
    pub fn objects(&self) -> BTreeMap<String, bytes::Bytes> {
        self.state().bucket.objects()
    }

    pub fn get(&self, key: &str) -> Option<Vec<u8>> {
        self.state().bucket.get(key)
    }

    pub fn put(&self, key: &str, bytes: Vec<u8>) {
        self.state().bucket.put(key, bytes.into());
    }

    pub fn remove(&self, key: &str) {
        self.state().bucket.remove(key);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    fn serve(&self, mut stream: &TcpStream) -> Option<()> {
        stream.set_nodelay(true).ok()?;
        let mut reader = BufReader::new(stream);
        loop {
            let mut request = Request::read(&mut reader)?;
            self.respond(&mut request)?.write(&request, &mut stream).ok()?;
        }
    }

    /// Returns `None` if the connection is to be closed without a response.
    fn respond(&self, request: &mut Request) -> Option<Response> {
        let mut state = self.state();
        let fault = state.hook.as_mut().and_then(|hook| hook(request));
        let (index, generation) = (state.log.len(), state.generation);
        state.log.push(Exchange { request: request.clone(), fault, status: None });
        let is_current = |state: &mut State| state.generation == generation;
        match fault {
            Some(Fault::Down) => return None,
            Some(Fault::Status(status)) => return Some(Response::error(status)),
            Some(Fault::Answer(status, body)) => return Some(Response::new(status, body)),
            Some(Fault::Slow(delay)) => {
                state = self.hook_replaced.wait_timeout_while(state, delay, is_current).unwrap().0;
            }
            Some(Fault::Pause) => state = self.hook_replaced.wait_while(state, is_current).unwrap(),
            Some(Fault::Hang) => {
                drop(self.hook_replaced.wait_while(state, is_current));
                return None;
            }
            Some(Fault::IgnoreConditions) => {
                request.headers.retain(|name, _| !name.starts_with("if-"))
            }
            _ => {}
        }
        let mut response = state.bucket.apply(request);
        state.log[index].status = Some(response.status);
        match fault {
            Some(Fault::ApplyAndHang) => {
                drop(self.hook_replaced.wait_while(state, is_current));
                return None;
            }
            Some(Fault::ApplyAndDrop) => return None,
            Some(Fault::ApplyAndStatus(status)) => return Some(Response::error(status)),
            Some(Fault::Corrupt) if !response.body.is_empty() => {
                let middle = response.body.len() / 2;
                response.body[middle] ^= 1;
            }
            _ => {}
        }
        Some(response)
    }
}
