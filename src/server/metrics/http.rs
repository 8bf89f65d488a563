//! Minimal HTTP/1 for the metrics page and the health checks: one request per connection.

use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine};
use prometheus_client::encoding::prometheus_text::CONTENT_TYPE;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// Size limit of the request line and headers together.
const HEAD_BYTES_MAX: usize = 8 << 10;
const HEADERS_MAX: usize = 64;
/// Bytes drained after a rejected request. Closing a socket with unread data resets the connection,
/// and the client might miss the response.
const DRAIN_BYTES_MAX: usize = 64 << 10;

/// A TCP connection, with or without TLS.
pub(super) trait HttpSocket: AsyncRead + AsyncWrite + Unpin {}

impl<S: AsyncRead + AsyncWrite + Unpin> HttpSocket for S {}

/// The login of HTTP Basic. It has no `Debug`, because of the password.
pub(super) struct BasicLogin {
    pub user: String,
    pub password: Vec<u8>,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum Resource {
    Metrics,
    Liveness,
    Readiness,
}

/// A valid GET or HEAD request.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) struct Request {
    pub resource: Resource,
    head_only: bool,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum Rejection {
    Malformed,
    NotFound,
    Method,
    TooLong,
    Unauthorized,
    Forbidden,
    /// The client is on another machine, and nobody has chosen whether it must log in.
    NotLocal,
}

/// Reads a request. Returns `None` if the connection closes first.
pub(super) async fn read(
    socket: &mut impl HttpSocket,
) -> Option<Result<(Request, Option<BasicLogin>), Rejection>> {
    let mut head = [0; HEAD_BYTES_MAX];
    let mut len = 0;
    loop {
        let received = socket.read(&mut head[len..]).await.ok().filter(|received| *received > 0)?;
        len += received;
        if let Some(request) = parse(&head[..len]) {
            return Some(request.and_then(|request| Ok((request, basic_login(&head[..len])?))));
        }
        if len == head.len() {
            return Some(Err(Rejection::TooLong));
        }
    }
}

/// Returns `None` if the request is incomplete.
fn parse(head: &[u8]) -> Option<Result<Request, Rejection>> {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut request = httparse::Request::new(&mut headers);
    match request.parse(head) {
        Ok(httparse::Status::Partial) => return None,
        Ok(httparse::Status::Complete(_)) => {}
        Err(httparse::Error::TooManyHeaders) => return Some(Err(Rejection::TooLong)),
        Err(_) => return Some(Err(Rejection::Malformed)),
    }
    let path = request.path.unwrap_or_default();
    let resource = match path.split('?').next() {
        Some("/metrics") => Resource::Metrics,
        Some("/healthz") => Resource::Liveness,
        Some("/readyz") => Resource::Readiness,
        _ => return Some(Err(Rejection::NotFound)),
    };
    Some(match request.method {
        Some("GET") => Ok(Request { resource, head_only: false }),
        Some("HEAD") => Ok(Request { resource, head_only: true }),
        _ => Err(Rejection::Method),
    })
}

/// Returns the login in a valid request, if it has one. Other schemes count as none.
fn basic_login(head: &[u8]) -> Result<Option<BasicLogin>, Rejection> {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut request = httparse::Request::new(&mut headers);
    request.parse(head).map_err(|_| Rejection::Malformed)?;
    let decode = |header: &httparse::Header<'_>| {
        let (scheme, token) = header.value.split_at_checked("Basic ".len())?;
        let pair = BASE64_STANDARD.decode(token.trim_ascii()).ok();
        let pair = pair.filter(|_| scheme.eq_ignore_ascii_case(b"Basic "))?;
        let mut parts = pair.splitn(2, |byte| *byte == b':');
        let user = str::from_utf8(parts.next()?).ok()?.to_owned();
        Some(BasicLogin { user, password: parts.next()?.to_vec() })
    };
    let mut headers = request.headers.iter();
    Ok(headers.find(|header| header.name.eq_ignore_ascii_case("authorization")).and_then(decode))
}

pub(super) struct Response {
    status: &'static str,
    content_type: &'static str,
    body: Arc<str>,
    head_only: bool,
    /// The request was rejected, possibly before it was fully read.
    is_rejection: bool,
}

impl Response {
    /// `page` is `None` if the metrics are unavailable.
    pub fn page(request: Request, page: Option<Arc<str>>) -> Response {
        let head_only = request.head_only;
        match page {
            Some(body) => {
                let (status, content_type) = ("200 OK", CONTENT_TYPE);
                Response { status, content_type, body, head_only, is_rejection: false }
            }
            None => {
                let body = "the server is starting, stopping or busy: try again\n";
                Response { head_only, ..Response::text("503 Service Unavailable", body) }
            }
        }
    }

    /// The result of a health check.
    pub fn health(request: Request, fault: Option<&'static str>) -> Response {
        let response = match fault {
            None => Response::text("200 OK", "ok\n"),
            Some(why) => Response::text("503 Service Unavailable", why),
        };
        Response { head_only: request.head_only, ..response }
    }

    pub fn rejection(rejection: Rejection) -> Response {
        let (status, body) = match rejection {
            Rejection::Malformed => ("400 Bad Request", "this is not an HTTP/1 request\n"),
            Rejection::NotFound => ("404 Not Found", "there are /metrics, /healthz and /readyz\n"),
            Rejection::Method => ("405 Method Not Allowed", "use GET or HEAD\n"),
            Rejection::Unauthorized => ("401 Unauthorized", "the login is missing or wrong\n"),
            Rejection::Forbidden => (
                "403 Forbidden",
                "the metrics need the right to describe the cluster, and with --tls-client-ca a \
                 client certificate\n",
            ),
            Rejection::NotLocal => (
                "403 Forbidden",
                "a server without users shows its metrics only on loopback: add a user, or start \
                 it with --unsecured metrics\n",
            ),
            Rejection::TooLong => {
                ("431 Request Header Fields Too Large", "the headers are too long\n")
            }
        };
        Response { is_rejection: true, ..Response::text(status, body) }
    }

    fn text(status: &'static str, body: &'static str) -> Response {
        let content_type = "text/plain; charset=utf-8";
        Response { status, content_type, body: body.into(), head_only: false, is_rejection: false }
    }

    /// Sends the response and closes the connection. An error only means that the client is gone.
    pub async fn write(&self, socket: &mut impl HttpSocket) {
        let Response { status, content_type, body, .. } = self;
        let extra = match &status[..3] {
            "401" => "WWW-Authenticate: Basic realm=\"ringlog\"\r\n",
            "405" => "Allow: GET, HEAD\r\n",
            _ => "",
        };
        let len = body.len();
        let head = format!(
            "HTTP/1.1 {status}\r\nContent-Type: {content_type}\r\nContent-Length: {len}\r\n\
             {extra}Connection: close\r\n\r\n"
        );
        let body = if self.head_only { "" } else { body };
        let sent = async {
            socket.write_all(head.as_bytes()).await?;
            socket.write_all(body.as_bytes()).await?;
            socket.shutdown().await
        };
        if sent.await.is_ok() && self.is_rejection {
            drain(socket).await;
        }
    }
}

async fn drain(socket: &mut impl HttpSocket) {
    let (mut discarded, mut read) = ([0; 4096], 0);
    while read < DRAIN_BYTES_MAX {
        match socket.read(&mut discarded).await {
            Ok(received) if received > 0 => read += received,
            _ => return,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_told_apart() {
        let page = |head_only| Some(Ok(Request { resource: Resource::Metrics, head_only }));
        for (head, want) in [
            ("GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n", page(false)),
            ("GET /metrics?name[]=x HTTP/1.0\r\n\r\n", page(false)),
            ("HEAD /metrics HTTP/1.1\r\n\r\n", page(true)),
            ("GET /metrics HTTP/1.1\r\nHost: x\r\n", None),
            ("GET /metricsx HTTP/1.1\r\n\r\n", Some(Err(Rejection::NotFound))),
            ("POST /metrics HTTP/1.1\r\n\r\n", Some(Err(Rejection::Method))),
            ("\x16\x03\x01", Some(Err(Rejection::Malformed))),
        ] {
            assert_eq!(parse(head.as_bytes()), want, "{head:?}");
        }
        let many = format!("GET /metrics HTTP/1.1\r\n{}\r\n", "a: b\r\n".repeat(HEADERS_MAX + 1));
        assert_eq!(parse(many.as_bytes()), Some(Err(Rejection::TooLong)));
    }
}
