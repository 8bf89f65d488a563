//! A shard's settings for TLS and logins: its listeners' rules, and its link to a login thread.
//! Handshakes and password hashing take milliseconds, so they never run on a shard.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::Thread;

use rustls::CertificateError;
use tokio::sync::watch;
use x509_parser::asn1_rs::Tag;
use x509_parser::x509::AttributeTypeAndValue;

use crate::io::op::Waker;

/// Most jobs of one kind that a shard has at its login thread.
const JOBS_MAX: usize = 256;

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub enum LoginMode {
    /// Every client has all rights.
    #[default]
    Off,
    /// ACLs apply, and a client that does not log in is anonymous.
    Optional,
    Required,
}

/// The protection of one listener. The default is none.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct ListenerSecurity {
    pub has_tls: bool,
    pub login: LoginMode,
}

/// The settings of a shard on a server with TLS or logins.
#[derive(Clone, Debug)]
pub struct ShardSecurity {
    /// The native listener, and then those of Kafka's protocol.
    pub listeners: Vec<ListenerSecurity>,
    pub tls: Option<CurrentTls>,
    pub handshakes: LoginQueue,
    pub passwords: LoginQueue,
}

/// The TLS configuration for new connections, which changes when its files do.
pub type CurrentTls = watch::Receiver<Arc<rustls::ServerConfig>>;

/// The user that a client certificate names, or the reason why it names none.
pub type CertificateName = Result<String, &'static str>;

/// The common name in the client's certificate; `None` until the handshake has verified one.
/// Several common names are refused, because CAs disagree about which of them is the holder's.
pub fn certificate_name(session: &rustls::CommonState) -> Option<CertificateName> {
    let der = session.peer_certificates().filter(|_| !session.is_handshaking())?.first()?;
    let Ok((_, certificate)) = x509_parser::parse_x509_certificate(der) else {
        return Some(Err("the client certificate's subject cannot be parsed"));
    };
    let names: Vec<_> = certificate.subject().iter_common_name().map(text_of).collect();
    Some(match &names[..] {
        [Some(name)] if !name.is_empty() => Ok(name.clone()),
        [] | [Some(_)] => Err("the client certificate has no common name (CN) to log in with"),
        [None] => Err("the client certificate's common name (CN) is not valid text"),
        _ => Err("the client certificate has several common names (CN), and a login needs one"),
    })
}

/// Decodes any string type that a name may have. A T61String is Latin-1, as in OpenSSL and Java.
fn text_of(attribute: &AttributeTypeAndValue<'_>) -> Option<String> {
    let bytes = attribute.as_slice();
    let width = match attribute.attr_value().tag() {
        Tag::T61String | Tag::VisibleString => 1,
        Tag::BmpString => 2,
        Tag::UniversalString => 4,
        _ => return attribute.as_str().ok().map(str::to_owned),
    };
    let character = |unit: &[u8]| {
        let code = unit.iter().fold(0, |code, byte| code << 8 | u32::from(*byte));
        char::from_u32(code).filter(|_| unit.len() == width)
    };
    bytes.chunks(width).map(character).collect()
}

/// Says why the handshake with a client has failed.
pub fn explain_handshake(error: &rustls::Error) -> String {
    // rustls passes these two on from webpki as opaque values.
    let is_opaque = |name: &str| format!("{error:?}").contains(name);
    let text = match error {
        _ if is_opaque("UnsupportedCertVersion") => {
            "the client's certificate is X.509 version 1: issue it again with an extension, such \
             as extendedKeyUsage=clientAuth, which makes it version 3"
        }
        _ if is_opaque("CaUsedAsEndEntity") => {
            "the client presents a CA's certificate as its own: issue it one with \
             basicConstraints=CA:FALSE"
        }
        rustls::Error::InvalidCertificate(
            CertificateError::UnknownIssuer | CertificateError::BadSignature,
        ) => "the client's certificate is not from a CA in --tls-client-ca",
        rustls::Error::InvalidCertificate(
            CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. },
        ) => {
            "the client's certificate or its CA has a key on an unsupported curve, or with \
             explicit curve parameters: use P-256 or P-384, and `-pkeyopt ec_param_enc:named_curve`"
        }
        rustls::Error::NoCertificatesPresented => {
            "the client has no certificate, which --tls-client-ca requires"
        }
        other => return other.to_string(),
    };
    text.to_owned()
}

pub type LoginJob = Box<dyn FnOnce() + Send>;

/// The sending end of one of a login thread's queues. `LoginJobs` bounds its length.
#[derive(Clone, Debug)]
pub struct LoginQueue {
    pub jobs: Sender<LoginJob>,
    pub thread: Thread,
}

/// A shard's jobs of one kind, each with a result of type `T`.
#[derive(Debug)]
pub(crate) struct LoginJobs<T> {
    queue: LoginQueue,
    waker: Waker,
    results: (Sender<T>, Receiver<T>),
    in_flight: usize,
}

impl<T: Send + 'static> LoginJobs<T> {
    /// `waker` wakes the shard when a result is ready.
    pub fn new(queue: LoginQueue, waker: Waker) -> LoginJobs<T> {
        LoginJobs { queue, waker, results: channel(), in_flight: 0 }
    }

    pub fn is_full(&self) -> bool {
        self.in_flight >= JOBS_MAX
    }

    /// Queues `work` for the login thread. Returns false, and drops it, if the queue is full.
    #[must_use]
    pub fn submit(&mut self, work: impl FnOnce() -> T + Send + 'static) -> bool {
        let (results, waker) = (self.results.0.clone(), self.waker.clone());
        let job = move || {
            // This fails only if the shard has exited.
            let _ = results.send(work());
            waker.wake();
        };
        if self.is_full() || self.queue.jobs.send(Box::new(job)).is_err() {
            return false;
        }
        self.in_flight += 1;
        self.queue.thread.unpark();
        true
    }

    #[inline]
    pub fn next_result(&mut self) -> Option<T> {
        if self.in_flight == 0 {
            return None;
        }
        self.results.1.try_recv().ok().inspect(|_| self.in_flight -= 1)
    }
}
