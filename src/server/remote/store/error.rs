//! Failures of the store, classed by what a caller can do about them.

use object_store::Error;

/// Length limit for a message, which may quote the body of a response.
const MESSAGE_CHARS_MAX: usize = 600;
/// Signs of a denial in errors that `object_store` leaves unclassed: those of listings, and S3's
/// status 400 for an expired token.
const DENIALS: [&str; 6] =
    ["code: 401", "code: 403", "AccessDenied", "ExpiredToken", "InvalidToken", "TokenRefresh"];
/// Signs of an error that only an operator can remove, each with its remedy.
const MISCONFIGURATIONS: [(&str, &str); 5] = [
    ("<Code>NoSuchBucket<", "create the bucket, or correct --remote or --remote-endpoint"),
    ("code: 501", "ringlog needs conditional writes and CRC-64 checksums, so use another store"),
    ("<Code>AuthorizationHeaderMalformed<", WRONG_REGION),
    ("<Code>PermanentRedirect<", WRONG_REGION),
    ("incorrectly configured region", WRONG_REGION),
];
const WRONG_REGION: &str = "correct --remote-region";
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
}

impl From<Error> for StoreError {
    fn from(error: Error) -> StoreError {
        let mut message = error.to_string();
        // Only the innermost cause says "connection refused" or "invalid certificate".
        let causes = std::iter::successors(std::error::Error::source(&error), |it| it.source());
        let cause = causes.last().map(ToString::to_string);
        if let Some(cause) = cause.filter(|cause| !message.contains(cause)) {
            message = format!("{message}: {cause}");
        }
        let code = element(&message, "Code");
        let advice =
            MISCONFIGURATIONS.iter().find(|(sign, _)| message.contains(sign)).map(|it| it.1);
        let kind = match error {
            _ if advice.is_some() => StoreErrorKind::Unusable,
            _ if message.contains("code: 429") => StoreErrorKind::Throttled,
            Error::NotFound { .. } => StoreErrorKind::NotFound,
            Error::Precondition { .. } | Error::AlreadyExists { .. } => {
                StoreErrorKind::Precondition
            }
            Error::PermissionDenied { .. } | Error::Unauthenticated { .. } => {
                StoreErrorKind::Denied
            }
            _ if DENIALS.iter().any(|sign| message.contains(sign)) => StoreErrorKind::Denied,
            _ => StoreErrorKind::Unreachable,
        };
        let advice = advice.map_or(String::new(), |advice| format!("; {advice}"));
        let Some(code) = code else { return StoreError::new(kind, message + &advice) };
        let mut answer = format!("the store answers {code}");
        if let Some(text) = element(&message, "Message") {
            let text =
                ENTITIES.iter().fold(text.to_owned(), |text, (from, to)| text.replace(from, to));
            answer = format!("{answer}: {}", text.trim_end_matches('.'));
        }
        StoreError::new(kind, answer + &advice)
    }
}

/// The text of an element of S3's error document, which `object_store` only quotes in its message.
fn element<'a>(message: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = message.split_once(&format!("<{name}>"))?;
    Some(rest.split_once('<')?.0.trim()).filter(|text| !text.is_empty())
}
