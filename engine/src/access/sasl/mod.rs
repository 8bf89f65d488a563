//! The server side of SASL, without I/O: PLAIN (RFC 4616) here, SCRAM in `scram.rs`, and the check
//! of plain passwords in `password.rs`.
//!
//! Names and passwords are compared as the bytes that they are, without SASLprep, as in Kafka.

mod password;
mod scram;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::rules::{AccessData, AccessRules};
use super::verifier::{NEW_SALT_BYTES, SCRAM_ITERATIONS, ScramHash, ScramVerifier, random_bytes};
use scram::ScramChallenge;

pub use password::{PasswordCheck, PasswordVerdict, Passwords};

const PLAIN: &str = "PLAIN";

/// The reason for every failure that depends on the stored users, so that none reveals a name.
pub(crate) const WRONG_CREDENTIALS: &str = "wrong user name or password";

/// An exchange that awaits the client's next token.
pub(crate) enum SaslExchange {
    Plain,
    ScramFirst(ScramHash),
    ScramFinal(Box<ScramChallenge>),
}

/// The server's reaction to one token.
pub(crate) enum SaslStep<'t> {
    /// The client gets `token`, and the exchange continues.
    Challenge {
        next: SaslExchange,
        token: Vec<u8>,
    },
    /// The login succeeds if [`Passwords`] accepts this password.
    Password {
        user: &'t str,
        password: &'t [u8],
    },
    Accepted {
        user: String,
        token: Vec<u8>,
    },
    WrongProof {
        user: String,
    },
    /// The token breaks the mechanism's rules. The reason never quotes it.
    Malformed(&'static str),
}

impl SaslExchange {
    /// The names of all mechanisms.
    pub(crate) fn mechanisms() -> Vec<String> {
        let scram = ScramHash::ALL.map(ScramHash::mechanism);
        [PLAIN].into_iter().chain(scram).map(String::from).collect()
    }

    /// Returns `None` for an unknown mechanism.
    pub(crate) fn begin(mechanism: &str) -> Option<SaslExchange> {
        let scram = ScramHash::ALL.into_iter().find(|hash| hash.mechanism() == mechanism);
        scram.map(SaslExchange::ScramFirst).or((mechanism == PLAIN).then_some(SaslExchange::Plain))
    }

    /// Takes the client's next token. This costs a few HMACs at most, so a shard may call it.
    pub(crate) fn step<'t>(self, rules: &AccessRules, token: &'t [u8]) -> SaslStep<'t> {
        self.step_with_nonce(rules, token, &STANDARD.encode(random_bytes::<24>()))
    }

    fn step_with_nonce<'t>(
        self,
        rules: &AccessRules,
        token: &'t [u8],
        server_nonce: &str,
    ) -> SaslStep<'t> {
        let step = match self {
            SaslExchange::Plain => plain(token),
            SaslExchange::ScramFirst(hash) => ScramChallenge::new(rules, hash, token, server_nonce)
                .map(|challenge| SaslStep::Challenge {
                    token: challenge.message().into(),
                    next: SaslExchange::ScramFinal(Box::new(challenge)),
                }),
            SaslExchange::ScramFinal(challenge) => challenge.verify(rules, token),
        };
        step.unwrap_or_else(SaslStep::Malformed)
    }
}

/// Parses `[authzid] NUL user NUL password`.
fn plain(token: &[u8]) -> Result<SaslStep<'_>, &'static str> {
    let mut fields = token.split(|byte| *byte == 0);
    let (Some(authzid), Some(user @ [_, ..]), Some(password @ [_, ..]), None) =
        (fields.next(), fields.next(), fields.next(), fields.next())
    else {
        return Err("a PLAIN token must have a user name and a password");
    };
    if !authzid.is_empty() && authzid != user {
        return Err("the authorization id must be empty or the user's name");
    }
    let user = str::from_utf8(user).map_err(|_| "the user's name is not UTF-8")?;
    Ok(SaslStep::Password { user, password })
}

/// A verifier that no password matches, for a user who does not exist. Its salt is stable and looks
/// like a real one.
fn decoy(rules: &AccessRules, user: &str, hash: ScramHash) -> ScramVerifier {
    let mut salt = hash.hmac(&rules.data().decoy_key, user.as_bytes());
    salt.truncate(NEW_SALT_BYTES);
    let key = vec![0; hash.output_bytes()];
    let iterations = SCRAM_ITERATIONS;
    ScramVerifier { hash, iterations, salt, stored_key: key.clone(), server_key: key }
}

/// The server of the example in RFC 7677, with its user and its nonce. The fuzz tests talk to it.
#[derive(Debug)]
pub struct ExampleSaslServer(AccessRules);

impl Default for ExampleSaslServer {
    fn default() -> ExampleSaslServer {
        let salt = STANDARD.decode("W22ZaJ0SNY7soEsUEjb6gQ==").expect("valid Base64");
        let verifier = ScramVerifier::derive(ScramHash::Sha256, b"pencil", &salt, 4096);
        let mut data = AccessData::default();
        data.users.insert("user".into(), [(ScramHash::Sha256, verifier)].into());
        ExampleSaslServer(AccessRules::new(data, 1))
    }
}

impl ExampleSaslServer {
    /// Runs an exchange. Returns the server's tokens if the login succeeds.
    pub fn log_in(&self, mechanism: &str, tokens: &[&[u8]]) -> Option<Vec<Vec<u8>>> {
        let (mut exchange, mut sent) = (SaslExchange::begin(mechanism)?, Vec::new());
        for token in tokens {
            match exchange.step_with_nonce(&self.0, token, "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0") {
                SaslStep::Challenge { next, token } => {
                    exchange = next;
                    sent.push(token);
                }
                SaslStep::Accepted { token, .. } => return Some([sent, vec![token]].concat()),
                SaslStep::Password { user, password } => {
                    return Passwords::default().check(&self.0, user, password).then_some(sent);
                }
                SaslStep::WrongProof { .. } | SaslStep::Malformed(_) => break,
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scram_follows_the_example_of_rfc_7677() {
        let nonce = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
        let last = format!("c=biws,{nonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
        let tokens = [&b"n,,n=user,r=rOprNGfwEbeRWgbNEkqO"[..], last.as_bytes()];
        let sent = ExampleSaslServer::default().log_in("SCRAM-SHA-256", &tokens).unwrap();
        assert_eq!(sent[0], format!("{nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096").as_bytes());
        assert_eq!(sent[1], b"v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
    }

    #[test]
    fn a_remembered_password_needs_no_hashing_until_it_changes() {
        let (rules, mut passwords) = (ExampleSaslServer::default().0, Passwords::default());
        let recalls = |passwords: &Passwords, rules: &AccessRules, password: &[u8]| {
            passwords.recalls(rules, &passwords.begin(rules, "user", password))
        };
        assert!(!recalls(&passwords, &rules, b"pencil"));
        assert!(passwords.check(&rules, "user", b"pencil"));
        assert!(!passwords.check(&rules, "user", b"pen"));
        assert!(recalls(&passwords, &rules, b"pencil") && !recalls(&passwords, &rules, b"pen"));

        let in_flight = passwords.begin(&rules, "user", b"pencil").run();
        let mut data = rules.data().clone();
        let verifier = ScramVerifier::derive(ScramHash::Sha256, b"pen", b"salt", 4096);
        data.users.insert("user".into(), [(ScramHash::Sha256, verifier)].into());
        let changed = AccessRules::new(data, 2);
        assert!(!recalls(&passwords, &changed, b"pencil"));
        assert!(!passwords.conclude(&changed, in_flight));
    }
}
