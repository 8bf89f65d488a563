//! SCRAM verifiers (RFC 5802), which are stored in place of passwords.

use std::fmt;
use std::num::NonZeroU32;
use std::ops::RangeInclusive;

use aws_lc_rs::{constant_time, digest, hmac, pbkdf2};

/// The PBKDF2 iterations of the verifiers that ringlog makes.
pub const SCRAM_ITERATIONS: u32 = 4096;
/// Kafka's bounds. The upper one limits what a PLAIN login costs the server.
const ITERATIONS: RangeInclusive<u32> = SCRAM_ITERATIONS..=16384;
const SALT_BYTES: RangeInclusive<usize> = 1..=256;
/// The salts that ringlog makes. False ones must be as long, or they would reveal an unknown user.
pub const NEW_SALT_BYTES: usize = 24;

/// In a deletion of AlterUserScramCredentials, this mechanism stands for the whole user: all its
/// credentials, and the ACLs that allow it something. It is ringlog's own; Kafka has none below 0.
pub const WHOLE_USER_CODE: i8 = -1;

/// Returns bytes from the system's secure generator.
pub fn random_bytes<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    aws_lc_rs::rand::fill(&mut bytes).expect("AWS-LC aborts if it has no entropy");
    bytes
}

/// The hash function of a SCRAM mechanism, with the mechanism's number in Kafka's protocol.
#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ScramHash {
    Sha256 = 1,
    Sha512 = 2,
}

impl ScramHash {
    pub const ALL: [ScramHash; 2] = [ScramHash::Sha256, ScramHash::Sha512];

    pub fn from_wire(code: i8) -> Option<ScramHash> {
        Self::ALL.into_iter().find(|hash| *hash as i8 == code)
    }

    /// The name of the SASL mechanism.
    pub fn mechanism(self) -> &'static str {
        match self {
            ScramHash::Sha256 => "SCRAM-SHA-256",
            ScramHash::Sha512 => "SCRAM-SHA-512",
        }
    }

    fn algorithm(self) -> hmac::Algorithm {
        match self {
            ScramHash::Sha256 => hmac::HMAC_SHA256,
            ScramHash::Sha512 => hmac::HMAC_SHA512,
        }
    }

    pub fn output_bytes(self) -> usize {
        self.algorithm().digest_algorithm().output_len()
    }

    pub(crate) fn hmac(self, key: &[u8], message: &[u8]) -> Vec<u8> {
        hmac::sign(&hmac::Key::new(self.algorithm(), key), message).as_ref().to_vec()
    }

    pub(crate) fn digest(self, bytes: &[u8]) -> Vec<u8> {
        digest::digest(self.algorithm().digest_algorithm(), bytes).as_ref().to_vec()
    }

    /// Computes `SaltedPassword`. This takes milliseconds, so a shard never calls it. The password
    /// is not normalised, as in Kafka.
    pub fn salt_password(self, password: &[u8], salt: &[u8], iterations: u32) -> Vec<u8> {
        let algorithm = match self {
            ScramHash::Sha256 => pbkdf2::PBKDF2_HMAC_SHA256,
            ScramHash::Sha512 => pbkdf2::PBKDF2_HMAC_SHA512,
        };
        let iterations = NonZeroU32::new(iterations).unwrap_or(NonZeroU32::MIN);
        let mut salted = vec![0; self.output_bytes()];
        pbkdf2::derive(algorithm, iterations, salt, password, &mut salted);
        salted
    }
}

/// The SCRAM verifier that is stored instead of a user's password, for one mechanism.
#[derive(Clone, PartialEq, Eq)]
pub struct ScramVerifier {
    pub hash: ScramHash,
    pub iterations: u32,
    pub salt: Vec<u8>,
    pub stored_key: Vec<u8>,
    pub server_key: Vec<u8>,
}

impl ScramVerifier {
    /// Makes a verifier of `SaltedPassword`, which is what Kafka's admin clients send.
    pub fn from_salted(
        hash: ScramHash,
        salted_password: &[u8],
        salt: &[u8],
        iterations: u32,
    ) -> ScramVerifier {
        let stored_key = hash.digest(&hash.hmac(salted_password, b"Client Key"));
        let server_key = hash.hmac(salted_password, b"Server Key");
        ScramVerifier { hash, iterations, salt: salt.to_vec(), stored_key, server_key }
    }

    /// Makes a verifier of a password. This takes milliseconds.
    pub fn derive(hash: ScramHash, password: &[u8], salt: &[u8], iterations: u32) -> ScramVerifier {
        Self::from_salted(hash, &hash.salt_password(password, salt, iterations), salt, iterations)
    }

    /// Checks a plain password, and compares in constant time. This takes milliseconds.
    pub(crate) fn matches_password(&self, password: &[u8]) -> bool {
        let given = Self::derive(self.hash, password, &self.salt, self.iterations);
        constant_time::verify_slices_are_equal(&given.stored_key, &self.stored_key).is_ok()
    }

    /// Checks a verifier that comes from a client or a file.
    pub fn check(&self) -> Result<(), String> {
        let key_bytes = self.hash.output_bytes();
        if !ITERATIONS.contains(&self.iterations) {
            Err(format!("iterations must be from {} to {}", ITERATIONS.start(), ITERATIONS.end()))
        } else if !SALT_BYTES.contains(&self.salt.len()) {
            Err(format!("a salt has {} to {} bytes", SALT_BYTES.start(), SALT_BYTES.end()))
        } else if self.stored_key.len() != key_bytes || self.server_key.len() != key_bytes {
            Err(format!("the keys of {} have {key_bytes} bytes", self.hash.mechanism()))
        } else {
            Ok(())
        }
    }
}

/// Hides the keys, because they allow guessing the password offline.
impl fmt::Debug for ScramVerifier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ScramVerifier").field("hash", &self.hash).finish_non_exhaustive()
    }
}
