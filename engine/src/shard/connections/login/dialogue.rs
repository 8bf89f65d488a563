//! The requests of one connection until it has logged in, in both protocols, without I/O.

use ringlog_kafka::messages::{SaslAuthenticateResponse, SaslHandshakeResponse};
use ringlog_kafka::{ApiKey, Code, ParsedRequest, Request, RequestHead, SecretBytes};

use crate::access::AccessRules;
use crate::access::sasl::{SaslExchange, SaslStep, WRONG_CREDENTIALS};
use crate::errors::ErrorCode;
use crate::protocol::api::{Api, Message, RequestHeader, encode_request};
use crate::protocol::frame::{Frame, FrameError, PREFIX, Scan, judge, scan_request};
use crate::protocol::hello::HelloRequest;
use crate::request_error::RequestError;
use crate::shard::event_loop::label::Listener;
use crate::shard::response::Response;

/// Most frames before the login has succeeded.
const FRAMES_MAX: u8 = 8;
/// The longest of those frames, with its prefix.
const FRAME_BYTES_MAX: usize = 16 << 10;

const LOGIN_REQUIRED: &str = "this server requires a login: give a user name and a password";

/// The frame at the start of the received bytes.
pub(super) enum LoginFrame {
    /// This many bytes are missing.
    Incomplete(usize),
    /// A frame of this length, for [`LoginDialogue::take`].
    Complete(usize),
    /// A request that is no part of a login, from a client that may do without one.
    Ordinary,
}

/// The reaction to one frame.
pub(super) enum LoginAction {
    /// The usual handler answers the frame. It is about versions, and needs no identity.
    Pass,
    /// The frame is an ordinary request of a client that does without a password.
    Skip,
    /// The client gets this Kafka frame, and the login continues.
    Continue(Vec<u8>),
    Check {
        user: String,
        password: Vec<u8>,
        reply: LoginReply,
    },
    Accept {
        user: String,
        token: Vec<u8>,
        reply: LoginReply,
    },
    Refuse(LoginRefusal),
}

/// The request that awaits the result of the login.
pub(super) enum LoginReply {
    /// `frame` is the same hello without its token.
    Hello {
        header: RequestHeader,
        frame: Vec<u8>,
    },
    Authenticate(RequestHead),
    /// After version 0 of SaslHandshake, tokens have a length prefix and no header.
    BareToken,
}

pub(super) struct LoginRefusal {
    /// The reason, for the log.
    pub why: String,
    /// The last response of the connection, if its protocol has one for this case.
    pub response: Option<(Option<RequestHeader>, Response)>,
}

pub(super) struct LoginDialogue {
    listener: Listener,
    frames: u8,
    exchange: Option<SaslExchange>,
    has_bare_tokens: bool,
    /// The client has begun a login, so it can no longer do without one.
    has_begun: bool,
    /// Why the client's certificate is no login, if it has presented such a one.
    nameless_certificate: Option<&'static str>,
}

impl LoginDialogue {
    pub fn new(listener: Listener) -> LoginDialogue {
        LoginDialogue {
            listener,
            frames: 0,
            exchange: None,
            has_bare_tokens: false,
            has_begun: false,
            nameless_certificate: None,
        }
    }

    pub fn note_nameless_certificate(&mut self, why: &'static str) {
        self.nameless_certificate = Some(why);
    }

    /// Adds to the refusal of a client without a password why its certificate did not suffice.
    fn without_login(&self, refusal: &str) -> String {
        self.nameless_certificate.map_or(refusal.into(), |why| format!("{refusal}; {why}"))
    }

    pub fn has_begun(&self) -> bool {
        self.has_begun
    }

    /// Checks the API key and the size of the next frame, before any of it is decoded. `may_skip`
    /// says that the client needs no password. An error is the reason to close the connection.
    pub fn scan(&self, received: &[u8], may_skip: bool) -> Result<LoginFrame, String> {
        let Some((&prefix, content)) = received.split_first_chunk::<PREFIX>() else {
            return Ok(LoginFrame::Incomplete(PREFIX - received.len()));
        };
        let is_ordinary = match (self.listener, content) {
            (Listener::Kafka(_), _) if self.has_bare_tokens => Some(false),
            (Listener::Kafka(_), [high, low, ..]) => Some(!matches!(
                ApiKey::from_wire(i16::from_be_bytes([*high, *low])),
                Some(ApiKey::ApiVersions | ApiKey::SaslHandshake | ApiKey::SaslAuthenticate)
            )),
            (Listener::Native, [api, ..]) => Some(*api != Api::Hello.to_wire()),
            _ => None,
        };
        match is_ordinary {
            Some(true) if may_skip => return Ok(LoginFrame::Ordinary),
            None if may_skip => return Ok(LoginFrame::Incomplete(1)),
            _ if self.frames >= FRAMES_MAX && may_skip => return Ok(LoginFrame::Ordinary),
            _ if self.frames >= FRAMES_MAX => {
                return Err(format!("more than {FRAMES_MAX} requests before a login"));
            }
            _ => {}
        }
        let bytes_max = (FRAME_BYTES_MAX - PREFIX) as u32;
        let content_len = match self.listener {
            Listener::Kafka(_) => judge(prefix, bytes_max),
            Listener::Native => scan_request(received, bytes_max).map(|scan| match scan {
                Scan::NeedMore(missing) => content.len() + missing,
                Scan::Frame(frame) => frame.content.len(),
            }),
        };
        let content_len = match content_len {
            Ok(len) => len,
            Err(FrameError::TooShort { length }) if self.has_bare_tokens => length as usize,
            Err(error @ FrameError::TooLong { .. }) => {
                return Err(format!("{error} before a login"));
            }
            Err(error) => return Err(error.to_string()),
        };
        if self.listener != Listener::Native && is_ordinary == Some(true) {
            return Err(
                self.without_login("a Kafka request before a login: set the client up for SASL")
            );
        }
        Ok(match content_len.saturating_sub(content.len()) {
            0 => LoginFrame::Complete(PREFIX + content_len),
            missing => LoginFrame::Incomplete(missing),
        })
    }

    /// Takes the frame that `scan` has found.
    pub fn take(&mut self, rules: &AccessRules, frame: &[u8], may_skip: bool) -> LoginAction {
        self.frames += 1;
        let action = match self.listener {
            Listener::Native => {
                native(&frame[PREFIX..], may_skip, &self.without_login(LOGIN_REQUIRED))
            }
            Listener::Kafka(_) if self.has_bare_tokens => {
                self.token(rules, &frame[PREFIX..], LoginReply::BareToken)
            }
            Listener::Kafka(_) => self.kafka(rules, frame),
        };
        self.has_begun |= !matches!(action, LoginAction::Pass | LoginAction::Skip);
        action
    }

    fn kafka(&mut self, rules: &AccessRules, frame: &[u8]) -> LoginAction {
        if frame[PREFIX..].starts_with(&(ApiKey::ApiVersions as i16).to_be_bytes()) {
            return LoginAction::Pass;
        }
        let (head, request) = match ParsedRequest::read(frame) {
            Ok(ParsedRequest { head, request, .. }) => (head, request),
            Err(error) => return silent_refusal(error.to_string()),
        };
        match request {
            Request::SaslHandshake(request) => self.handshake(head, &request.mechanism),
            Request::SaslAuthenticate(request) => {
                self.token(rules, &request.auth_bytes.0, LoginReply::Authenticate(head))
            }
            _ => silent_refusal(format!("{:?} before a login", head.api)),
        }
    }

    fn handshake(&mut self, head: RequestHead, mechanism: &str) -> LoginAction {
        let respond = |error_code| {
            let mechanisms = SaslExchange::mechanisms();
            head.respond(&SaslHandshakeResponse { error_code, mechanisms }.into()).bytes
        };
        let (code, why) = match SaslExchange::begin(mechanism) {
            _ if self.has_begun => (Code::ILLEGAL_SASL_STATE, "a second SaslHandshake".into()),
            None => {
                let known = SaslExchange::mechanisms().join(", ");
                (Code::UNSUPPORTED_SASL_MECHANISM, format!("the mechanism is none of {known}"))
            }
            exchange => {
                (self.exchange, self.has_bare_tokens) = (exchange, head.version == 0);
                return LoginAction::Continue(respond(Code::NONE));
            }
        };
        let response = Some((None, Response::Bytes(respond(code))));
        LoginAction::Refuse(LoginRefusal { why, response })
    }

    fn token(&mut self, rules: &AccessRules, token: &[u8], reply: LoginReply) -> LoginAction {
        let Some(exchange) = self.exchange.take() else {
            let why = "SaslAuthenticate before SaslHandshake";
            return LoginAction::Refuse(reply.refuse(ErrorCode::IllegalSaslState, why));
        };
        match exchange.step(rules, token) {
            SaslStep::Challenge { next, token } => {
                self.exchange = Some(next);
                LoginAction::Continue(reply.frame(token))
            }
            SaslStep::Password { user, password } => {
                LoginAction::Check { user: user.into(), password: password.into(), reply }
            }
            SaslStep::Accepted { user, token } => LoginAction::Accept { user, token, reply },
            SaslStep::WrongProof { user } => LoginAction::Refuse(reply.refuse_user(rules, &user)),
            SaslStep::Malformed(why) => {
                LoginAction::Refuse(reply.refuse(ErrorCode::SaslAuthenticationFailed, why))
            }
        }
    }
}

/// `login_required` is the refusal for a client that needs a password and sends none.
fn native(content: &[u8], may_skip: bool, login_required: &str) -> LoginAction {
    let (header, body) = match RequestHeader::split(&Frame { content }) {
        Ok(split) => split,
        Err(error) => return silent_refusal(error.to_string()),
    };
    let refuse = |code, why: &str| {
        LoginAction::Refuse(LoginReply::Hello { header, frame: Vec::new() }.refuse(code, why))
    };
    if header.api != Api::Hello.to_wire() {
        return refuse(ErrorCode::SaslAuthenticationFailed, login_required);
    }
    if header.admit(body.len()).is_err() {
        return LoginAction::Pass;
    }
    let Ok(HelloRequest { client, token }) = HelloRequest::parse(body) else {
        return refuse(ErrorCode::InvalidRequest, "the hello is malformed");
    };
    match token.map(|token| token.split_once(':')) {
        None if may_skip => LoginAction::Skip,
        None => refuse(ErrorCode::SaslAuthenticationFailed, login_required),
        Some(None) => refuse(ErrorCode::SaslAuthenticationFailed, "the token is not user:password"),
        Some(Some((user, password))) => {
            let mut frame = Vec::new();
            encode_request(&HelloRequest { client, token: None }, header.correlation, &mut frame)
                .expect("it is shorter than the hello that was parsed");
            let reply = LoginReply::Hello { header, frame };
            LoginAction::Check { user: user.into(), password: password.into(), reply }
        }
    }
}

fn silent_refusal(why: String) -> LoginAction {
    LoginAction::Refuse(LoginRefusal { why, response: None })
}

impl LoginReply {
    /// The frame for a step that has succeeded: a Kafka response with `token`, or the native hello
    /// request, which its usual handler answers.
    pub fn frame(self, token: Vec<u8>) -> Vec<u8> {
        match self {
            LoginReply::Hello { frame, .. } => frame,
            LoginReply::Authenticate(head) => {
                let auth_bytes = SecretBytes(token);
                let response = SaslAuthenticateResponse { auth_bytes, ..Default::default() };
                head.respond(&response.into()).bytes
            }
            LoginReply::BareToken => [&(token.len() as u32).to_be_bytes()[..], &token].concat(),
        }
    }

    /// Refuses wrong credentials. Only the log learns whether the user exists. An unknown name is
    /// not logged, because it may be a password in the wrong field.
    pub fn refuse_user(self, rules: &AccessRules, user: &str) -> LoginRefusal {
        let why = if rules.has_user(user) {
            format!("wrong password, or none for this mechanism, of user {user:?}")
        } else {
            "no user has that name".into()
        };
        LoginRefusal { why, ..self.refuse(ErrorCode::SaslAuthenticationFailed, WRONG_CREDENTIALS) }
    }

    fn refuse(self, code: ErrorCode, why: &str) -> LoginRefusal {
        let response = match self {
            LoginReply::Hello { header, .. } => {
                Some((Some(header), RequestError::new(code, why).into()))
            }
            LoginReply::Authenticate(head) => {
                let response = SaslAuthenticateResponse {
                    error_code: Code(code.code()),
                    error_message: Some(format!("Authentication failed: {why}")),
                    ..Default::default()
                };
                Some((None, Response::Bytes(head.respond(&response.into()).bytes)))
            }
            LoginReply::BareToken => None,
        };
        LoginRefusal { why: why.into(), response }
    }
}
