//! The part of HTTP/1.1 that S3 clients use: requests and responses with a `Content-Length`.

use std::collections::BTreeMap;
use std::io::{self, BufRead, Write};

/// A request as the test sees it, in a fault hook or in the request log.
#[derive(Clone, Debug)]
pub struct Request {
    pub method: String,
    /// The object's key, without the bucket. It is empty for a listing and a bulk delete.
    pub key: String,
    pub query: BTreeMap<String, String>,
    /// The headers, with names in lower case.
    pub headers: BTreeMap<String, String>,
    pub body: bytes::Bytes,
}

impl Request {
    /// Reads the next request. Returns `None` once the client has closed the connection.
    pub(super) fn read(from: &mut impl BufRead) -> Option<Request> {
        let mut lines = from.by_ref().lines().map_while(Result::ok);
        let first = lines.next()?;
        let (method, rest) = first.split_once(' ')?;
        let target = rest.split(' ').next()?;
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let key = percent_decode(path.splitn(3, '/').nth(2).unwrap_or(""));
        let query = query.split('&').filter(|pair| !pair.is_empty()).map(|pair| {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            (name.to_owned(), percent_decode(value))
        });
        let mut headers = BTreeMap::new();
        while let Some((name, value)) = lines.next()?.split_once(':') {
            headers.insert(name.to_ascii_lowercase(), value.trim().to_owned());
        }
        assert!(!headers.contains_key("transfer-encoding"), "S3 needs a Content-Length");
        let mut body = vec![0; headers.get("content-length").map_or(0, |n| n.parse().unwrap())];
        from.read_exact(&mut body).ok()?;
        Some(Request {
            method: method.into(),
            key,
            query: query.collect(),
            headers,
            body: body.into(),
        })
    }

    pub fn is_write(&self) -> bool {
        !matches!(self.method.as_str(), "GET" | "HEAD")
    }

    /// True for a PUT of the root.
    pub fn is_commit(&self) -> bool {
        self.method == "PUT" && self.key.ends_with("/root")
    }

    /// True for a PUT of a tick or a fence.
    pub fn is_tick(&self) -> bool {
        self.key.contains("/journal/") && self.headers.contains_key("if-none-match")
    }

    /// The keys that a DELETE or a bulk delete names.
    pub fn deleted_keys(&self) -> Vec<String> {
        if self.method == "DELETE" && self.query.is_empty() {
            return vec![self.key.clone()];
        }
        if !self.query.contains_key("delete") {
            return Vec::new();
        }
        let body = String::from_utf8_lossy(&self.body);
        body.split("<Key>").filter_map(|rest| Some(rest.split_once("</Key>")?.0.into())).collect()
    }
}

fn percent_decode(text: &str) -> String {
    let mut parts = text.split('%');
    let mut bytes = Vec::from(parts.next().unwrap());
    for part in parts {
        bytes.push(u8::from_str_radix(&part[..2], 16).unwrap());
        bytes.extend(part[2..].bytes());
    }
    String::from_utf8(bytes).unwrap()
}

pub(super) struct Response {
    pub status: u16,
    pub headers: Vec<(&'static str, String)>,
    pub body: Vec<u8>,
}

impl Response {
    pub fn new(status: u16, body: impl Into<Vec<u8>>) -> Response {
        Response { status, headers: Vec::new(), body: body.into() }
    }

    pub fn error(status: u16) -> Response {
        let code = match status {
            403 => "AccessDenied",
            404 => "NoSuchKey",
            409 => "ConditionalRequestConflict",
            412 => "PreconditionFailed",
            416 => "InvalidRange",
            503 => "SlowDown",
            _ => "InternalError",
        };
        Response::new(status, format!("<Error><Code>{code}</Code></Error>"))
    }

    pub fn with(mut self, name: &'static str, value: impl Into<String>) -> Response {
        self.headers.push((name, value.into()));
        self
    }

    pub fn write(&self, request: &Request, to: &mut impl Write) -> io::Result<()> {
        let mut head = format!("HTTP/1.1 {} -\r\n", self.status);
        for (name, value) in &self.headers {
            head += &format!("{name}: {value}\r\n");
        }
        head += &format!("Content-Length: {}\r\n\r\n", self.body.len());
        to.write_all(head.as_bytes())?;
        to.write_all(if request.method == "HEAD" { &[] } else { &self.body })
    }
}
