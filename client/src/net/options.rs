//! Connection settings.

use std::fmt;
use std::time::Duration;

/// Settings for all connections of a client.
#[derive(Clone)]
pub struct Options {
    /// The name that the server logs for this client.
    pub client_name: String,
    pub token: Option<String>,
    pub connect_timeout: Duration,
    pub request_timeout: Duration,
    /// The most in-flight requests per connection. The server may set a lower limit.
    pub in_flight_max: usize,
}

/// Hides the token, because settings end up in logs.
impl fmt::Debug for Options {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Options")
            .field("client_name", &self.client_name)
            .field("token", &self.token.as_ref().map(|_| "<hidden>"))
            .field("connect_timeout", &self.connect_timeout)
            .field("request_timeout", &self.request_timeout)
            .field("in_flight_max", &self.in_flight_max)
            .finish()
    }
}

impl Default for Options {
    fn default() -> Options {
        Options {
            client_name: concat!("ringlog-client ", env!("CARGO_PKG_VERSION")).to_owned(),
            token: None,
            connect_timeout: Duration::from_secs(5),
            request_timeout: Duration::from_secs(30),
            in_flight_max: 64,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::core::machine::Machine;
    use ringlog_wire::protocol::hello::HelloRequest;

    #[test]
    fn debug_output_never_shows_the_token() {
        let options = Options { token: Some("sesame".into()), ..Options::default() };
        let hello = HelloRequest { client: "test", token: Some("sesame") };
        let mut machine = Machine::new(1);
        machine.request(&hello).unwrap();
        let shown = format!("{options:?} {hello:?} {machine:?}");
        let as_numbers = format!("{:?}", b"sesame");
        assert!(!shown.contains("sesame"), "{shown}");
        assert!(!shown.contains(as_numbers.trim_matches(['[', ']'])), "{shown}");
    }
}
