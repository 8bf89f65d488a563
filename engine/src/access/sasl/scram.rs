//! The server side of SCRAM (RFC 5802), without channel binding, which Kafka's clients lack.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::{SaslStep, decoy};
use crate::access::rules::AccessRules;
use crate::access::verifier::{ScramHash, ScramVerifier};

/// The longest client-first message. It is kept, and its nonce is sent back.
const FIRST_BYTES_MAX: usize = 2048;

const BAD_FIRST: &str = "the first SCRAM message is malformed";
const BAD_FINAL: &str = "the final SCRAM message is malformed";

/// The state between the server's first message and the client's final one.
pub(crate) struct ScramChallenge {
    user: String,
    verifier: ScramVerifier,
    gs2_header: String,
    client_first_bare: String,
    client_nonce: String,
    /// The client's nonce, followed by the server's.
    nonce: String,
}

impl ScramChallenge {
    /// Parses the client's first message. An unknown user gets a challenge like any other.
    pub(super) fn new(
        rules: &AccessRules,
        hash: ScramHash,
        token: &[u8],
        server_nonce: &str,
    ) -> Result<ScramChallenge, &'static str> {
        let text = str::from_utf8(token).ok().filter(|text| text.len() <= FIRST_BYTES_MAX);
        let text = text.ok_or(BAD_FIRST)?;
        let (binding, rest) = text.split_once(',').ok_or(BAD_FIRST)?;
        let (authzid, bare) = rest.split_once(',').ok_or(BAD_FIRST)?;
        match binding {
            "n" | "y" => {}
            _ if binding.starts_with("p=") => return Err("channel binding is not supported"),
            _ => return Err(BAD_FIRST),
        }
        // Optional extensions follow the nonce, and are ignored. A mandatory one precedes the name.
        let mut fields = bare.split(',');
        let name = attribute(fields.next(), "n=").ok_or(BAD_FIRST)?;
        let client_nonce = attribute(fields.next(), "r=").ok_or(BAD_FIRST)?;
        if !client_nonce.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(BAD_FIRST);
        }
        if !authzid.is_empty() && authzid.strip_prefix("a=") != Some(name) {
            return Err("the authorization id must be empty or the user's name");
        }
        let user = unescape(name).ok_or(BAD_FIRST)?;
        // The decoy is made for every user, so that the time taken does not depend on the name.
        let decoy = decoy(rules, &user, hash);
        Ok(ScramChallenge {
            verifier: rules.verifier(&user, hash).cloned().unwrap_or(decoy),
            user,
            gs2_header: format!("{binding},{authzid},"),
            client_first_bare: bare.into(),
            client_nonce: client_nonce.into(),
            nonce: [client_nonce, server_nonce].concat(),
        })
    }

    /// The server's first message.
    pub(super) fn message(&self) -> String {
        let ScramVerifier { salt, iterations, .. } = &self.verifier;
        format!("r={},s={},i={iterations}", self.nonce, STANDARD.encode(salt))
    }

    /// Checks the client's final message.
    pub(super) fn verify(
        self,
        rules: &AccessRules,
        token: &[u8],
    ) -> Result<SaslStep<'static>, &'static str> {
        let text = str::from_utf8(token).map_err(|_| BAD_FINAL)?;
        let (without_proof, proof) = text.rsplit_once(",p=").ok_or(BAD_FINAL)?;
        let mut fields = without_proof.split(',');
        if attribute(fields.next(), "c=").ok_or(BAD_FINAL)? != STANDARD.encode(&self.gs2_header) {
            return Err("the channel binding field differs from the first SCRAM message");
        }
        // librdkafka before 2.6.1 repeats its own nonce in front. The proof covers the server's
        // fresh part in both forms, so neither can be replayed.
        let nonce = attribute(fields.next(), "r=").ok_or(BAD_FINAL)?;
        if nonce != self.nonce && nonce.strip_prefix(&self.client_nonce) != Some(&self.nonce) {
            return Err("the nonce differs from the one that the server has sent");
        }
        let ScramVerifier { hash, stored_key, server_key, .. } = &self.verifier;
        let proof = STANDARD.decode(proof).ok().filter(|proof| proof.len() == hash.output_bytes());
        let proof = proof.ok_or(BAD_FINAL)?;

        let signed = format!("{},{},{without_proof}", self.client_first_bare, self.message());
        let signature = hash.hmac(stored_key, signed.as_bytes());
        let client_key: Vec<u8> = proof.iter().zip(signature).map(|(a, b)| a ^ b).collect();
        let is_proven = verify_slices_are_equal(&hash.digest(&client_key), stored_key).is_ok();
        // The user may have been removed, or given a new password, since the challenge.
        if !is_proven || rules.verifier(&self.user, *hash) != Some(&self.verifier) {
            return Ok(SaslStep::WrongProof { user: self.user });
        }
        let token = format!("v={}", STANDARD.encode(hash.hmac(server_key, signed.as_bytes())));
        Ok(SaslStep::Accepted { user: self.user, token: token.into() })
    }
}

/// The value of a field that begins with `prefix`, unless it is empty.
fn attribute<'a>(field: Option<&'a str>, prefix: &str) -> Option<&'a str> {
    field?.strip_prefix(prefix).filter(|value| !value.is_empty())
}

/// Decodes a `saslname`, in which `=2C` is a comma and `=3D` an equals sign.
fn unescape(name: &str) -> Option<String> {
    let mut parts = name.split('=');
    let mut user = parts.next()?.to_owned();
    for part in parts {
        let (code, rest) = part.split_at_checked(2)?;
        user.push(match code {
            "2C" => ',',
            "3D" => '=',
            _ => return None,
        });
        user.push_str(rest);
    }
    Some(user)
}
