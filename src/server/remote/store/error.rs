//! Failures of the store, classed by what a caller can do about them.

use object_store::Error;

/// Length limit for a message, which may quote the body of a response.
const MESSAGE_CHARS_MAX: usize = 600;
/// `object_store` keeps its type for a response private, and prints it with one of these starts.
const STATUS_START: &str = "Server returned non-2xx status code: ";
const BODY_START: &str = "Server returned error response: ";
const REDIRECT_START: &str = "Received redirect without LOCATION";
const FAILED_KEY_START: &str = "DeleteObjects request failed for key ";
/// XML's escapes. `&amp;` is last, so that nothing is unescaped twice.
const ENTITIES: [(&str, &str); 7] = [
    ("&lt;", "<"),
    ("&gt;", ">"),
    ("&quot;", "\""),
    ("&#34;", "\""),
    ("&apos;", "'"),
    ("&#39;", "'"),
    ("&amp;", "&"),
];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum StoreErrorKind {
    /// No answer, or a server error. A write may have been applied.
    Unreachable,
    Denied,
    /// The store has refused a write for lack of space, or because of a quota.
    Full,
    NotFound,
    /// The bucket does not exist, is in another region, or the store lacks a feature. That says
    /// nothing about an object, and no retry helps.
    Unusable,
    /// The store has answered 429, so it has not applied the request.
    Throttled,
    /// A conditional write got 412 or 409. An earlier attempt of it may have been applied.
    Precondition,
    /// The object or the response is damaged.
    Invalid,
    /// Our own disk failed.
    Local,
}

#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct StoreError {
    pub kind: StoreErrorKind,
    /// One line without control characters.
    pub message: String,
}

impl StoreError {
    pub(crate) fn new(kind: StoreErrorKind, message: impl AsRef<str>) -> StoreError {
        let chars = message.as_ref().chars().take(MESSAGE_CHARS_MAX);
        StoreError { kind, message: chars.map(|c| if c.is_control() { ' ' } else { c }).collect() }
    }

    /// Returns true if the store has answered that it will not apply the request.
    pub(crate) fn is_refusal(&self) -> bool {
        matches!(self.kind, StoreErrorKind::Denied | StoreErrorKind::Full)
    }
}

/// The HTTP status, and the code and the message of S3's error document, as far as they are known.
#[derive(Default)]
struct ErrorResponse<'a> {
    status: Option<u16>,
    code: Option<&'a str>,
    text: Option<&'a str>,
}

impl<'a> ErrorResponse<'a> {
    /// Reads the innermost cause of an error. The outer ones quote the key, which may be any text.
    fn parse(cause: &'a str) -> ErrorResponse<'a> {
        let of_body = |status, body| {
            let (code, text) = (element(body, "Code"), element(body, "Message"));
            ErrorResponse { status, code, text }
        };
        if let Some(rest) = cause.strip_prefix(STATUS_START) {
            of_body(rest.get(..3).and_then(|digits| digits.parse().ok()), rest)
        } else if let Some(body) = cause.strip_prefix(BODY_START) {
            of_body(None, body)
        } else if let Some(rest) = cause.strip_prefix(FAILED_KEY_START) {
            let code = rest.rsplit_once("(code: ").and_then(|(_, code)| code.strip_suffix(')'));
            ErrorResponse { code, ..ErrorResponse::default() }
        } else {
            let status = cause.starts_with(REDIRECT_START).then_some(301);
            ErrorResponse { status, ..ErrorResponse::default() }
        }
    }

    /// Returns the class and the remedy, unless the library's own class is good enough.
    fn classify(&self) -> Option<(StoreErrorKind, &'static str)> {
        use StoreErrorKind::{Denied, Full, Throttled, Unusable};
        Some(match (self.status.unwrap_or(0), self.code.unwrap_or("")) {
            (_, "NoSuchBucket") => {
                (Unusable, "; create the bucket, or correct --remote or --remote-endpoint")
            }
            (301, _) | (_, "AuthorizationHeaderMalformed" | "PermanentRedirect") => {
                (Unusable, "; correct --remote-region")
            }
            (501, _) => (
                Unusable,
                "; ringlog needs conditional writes and CRC-64 checksums, so use another store",
            ),
            (_, "QuotaExceeded" | "XMinioAdminBucketQuotaExceeded") => {
                (Full, "; raise the quota of the bucket")
            }
            (507, _) => (Full, "; give the store more space"),
            (_, "MaxVersionsExceeded") => {
                (Full, "; turn versioning off, and expire the noncurrent versions")
            }
            (429, _) => (Throttled, ""),
            (401 | 403, _)
            | (_, "AccessDenied" | "ExpiredToken" | "InvalidToken" | "TokenRefreshRequired") => {
                (Denied, "")
            }
            _ => return None,
        })
    }
}

impl From<Error> for StoreError {
    fn from(error: Error) -> StoreError {
        let mut message = error.to_string();
        // Only the innermost cause says "connection refused" or "invalid certificate".
        let causes = std::iter::successors(std::error::Error::source(&error), |it| it.source());
        let cause = causes.last().map(ToString::to_string).unwrap_or_default();
        if !message.contains(&cause) {
            message = format!("{message}: {cause}");
        }
        let response = ErrorResponse::parse(&cause);
        let (kind, advice) = response.classify().unwrap_or(match error {
            Error::NotFound { .. } => (StoreErrorKind::NotFound, ""),
            Error::Precondition { .. } | Error::AlreadyExists { .. } => {
                (StoreErrorKind::Precondition, "")
            }
            _ => (StoreErrorKind::Unreachable, ""),
        });
        let Some(code) = response.code else { return StoreError::new(kind, message + advice) };
        let mut answer = format!("the store answers {code}");
        if let Some(text) = response.text {
            let text =
                ENTITIES.iter().fold(text.to_owned(), |text, (from, to)| text.replace(from, to));
            answer = format!("{answer}: {}", text.trim_end_matches('.'));
        }
        StoreError::new(kind, answer + advice)
    }
}

/// The text of an element of S3's error document, which `object_store` only quotes in its message.
fn element<'a>(message: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = message.split_once(&format!("<{name}>"))?;
    Some(rest.split_once('<')?.0.trim()).filter(|text| !text.is_empty())
}
