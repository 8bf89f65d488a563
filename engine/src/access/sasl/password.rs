//! Checks plain passwords against the stored SCRAM verifiers: those of SASL PLAIN, of the native
//! hello, and of HTTP Basic.

use std::collections::HashMap;

use aws_lc_rs::constant_time::verify_slices_are_equal;

use super::decoy;
use crate::access::rules::AccessRules;
use crate::access::verifier::{ScramHash, ScramVerifier, random_bytes};

/// Remembers each user's last good password as a keyed hash, so that it is hashed by PBKDF2 only
/// once. The key never leaves the process.
pub struct Passwords {
    key: [u8; 32],
    good: HashMap<String, GoodPassword>,
}

struct GoodPassword {
    tag: Vec<u8>,
    /// The entry is valid while the user has this verifier.
    verifier: ScramVerifier,
}

/// The slow part of a check, which another thread can run.
pub struct PasswordCheck {
    user: String,
    password: Vec<u8>,
    tag: Vec<u8>,
    verifiers: [ScramVerifier; 2],
}

/// The result of a [`PasswordCheck`], for `Passwords::conclude`.
pub struct PasswordVerdict {
    user: String,
    good: Option<GoodPassword>,
}

impl Default for Passwords {
    fn default() -> Passwords {
        Passwords { key: random_bytes(), good: HashMap::new() }
    }
}

impl Passwords {
    /// Does a whole check on this thread. That takes milliseconds, unless the password is recalled.
    pub fn check(&mut self, rules: &AccessRules, user: &str, password: &[u8]) -> bool {
        let check = self.begin(rules, user, password);
        self.recalls(rules, &check) || self.conclude(rules, check.run())
    }

    /// Prepares a check. Decoys stand in for missing verifiers, so that a failure takes equally
    /// long for all names.
    pub(crate) fn begin(&self, rules: &AccessRules, user: &str, password: &[u8]) -> PasswordCheck {
        let verifier =
            |hash| rules.verifier(user, hash).cloned().unwrap_or_else(|| decoy(rules, user, hash));
        PasswordCheck {
            user: user.into(),
            password: password.into(),
            tag: ScramHash::Sha256.hmac(&self.key, password),
            verifiers: ScramHash::ALL.map(verifier),
        }
    }

    /// Returns true if the password is known to be good, so that the check need not run.
    pub(crate) fn recalls(&self, rules: &AccessRules, check: &PasswordCheck) -> bool {
        self.good.get(&check.user).is_some_and(|good| {
            verify_slices_are_equal(&good.tag, &check.tag).is_ok()
                && good.is_current(rules, &check.user)
        })
    }

    /// Returns true if the password was good, and has not changed while it was checked.
    pub(crate) fn conclude(&mut self, rules: &AccessRules, verdict: PasswordVerdict) -> bool {
        let PasswordVerdict { user, good } = verdict;
        let Some(good) = good.filter(|good| good.is_current(rules, &user)) else { return false };
        // Entries of removed users are dropped here, which bounds the map.
        if self.good.len() >= rules.data().users.len() {
            self.good.retain(|user, good| good.is_current(rules, user));
        }
        self.good.insert(user, good);
        true
    }
}

impl GoodPassword {
    fn is_current(&self, rules: &AccessRules, user: &str) -> bool {
        rules.verifier(user, self.verifier.hash) == Some(&self.verifier)
    }
}

impl PasswordCheck {
    /// Hashes the password. This takes milliseconds, so a shard never calls it.
    pub(crate) fn run(self) -> PasswordVerdict {
        let PasswordCheck { user, password, tag, verifiers } = self;
        let verifier = verifiers.into_iter().find(|one| one.matches_password(&password));
        PasswordVerdict { user, good: verifier.map(|verifier| GoodPassword { tag, verifier }) }
    }
}

impl PasswordVerdict {
    pub(crate) fn user(&self) -> &str {
        &self.user
    }
}
