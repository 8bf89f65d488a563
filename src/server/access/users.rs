//! DescribeUserScramCredentials and AlterUserScramCredentials (KIP-554).

use std::collections::BTreeMap;

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;

use crate::access::{AccessData, Permission, Principal, ScramHash, ScramVerifier};
use crate::access::{WHOLE_USER_CODE, check_user_name};
use crate::server::kafka::{ItemError, ItemResult, distinct, error_fields};

/// The changes that one request makes to one user.
#[derive(Default)]
struct UserChanges<'r> {
    deletions: Vec<&'r ScramCredentialDeletion>,
    upsertions: Vec<&'r ScramCredentialUpsertion>,
}

pub(super) fn describe(
    data: &AccessData,
    request: &DescribeUserScramCredentialsRequest,
) -> DescribeUserScramCredentialsResponse {
    let names: Vec<&str> = match request.users.as_deref() {
        None | Some([]) => data.users.keys().map(String::as_str).collect(),
        Some(users) => users.iter().map(|user| user.name.as_str()).collect(),
    };
    let results = distinct(&names, |name| *name).map(|(name, once)| {
        let verifiers =
            once.map_err(|_| twice()).and_then(|()| data.users.get(*name).ok_or_else(unknown));
        let (error_code, error_message) = error_fields(&verifiers);
        let infos =
            verifiers.into_iter().flat_map(BTreeMap::values).map(|verifier| CredentialInfo {
                mechanism: verifier.hash as i8,
                iterations: verifier.iterations as i32,
            });
        let (user, credential_infos) = (name.to_string(), infos.collect());
        DescribeUserScramCredentialsResult { user, error_code, error_message, credential_infos }
    });
    DescribeUserScramCredentialsResponse { results: results.collect(), ..Default::default() }
}

/// All changes of one user succeed or fail together.
pub(super) fn alter(
    data: &mut AccessData,
    request: &AlterUserScramCredentialsRequest,
) -> AlterUserScramCredentialsResponse {
    let mut users: BTreeMap<&str, UserChanges<'_>> = BTreeMap::new();
    for deletion in &request.deletions {
        users.entry(&deletion.name).or_default().deletions.push(deletion);
    }
    for upsertion in &request.upsertions {
        users.entry(&upsertion.name).or_default().upsertions.push(upsertion);
    }
    let results = users.iter().map(|(name, changes)| {
        let (error_code, error_message) = error_fields(&changes.apply_to_user(data, name));
        AlterUserScramCredentialsResult { user: name.to_string(), error_code, error_message }
    });
    AlterUserScramCredentialsResponse { results: results.collect(), ..Default::default() }
}

impl UserChanges<'_> {
    fn apply_to_user(&self, data: &mut AccessData, name: &str) -> ItemResult {
        check_user_name(name).map_err(unacceptable)?;
        if let ([only], []) = (&self.deletions[..], &self.upsertions[..])
            && only.mechanism == WHOLE_USER_CODE
        {
            return remove_user(data, name);
        }
        // As in Kafka, the ACLs outlive even the last credential: tools change a mechanism or a
        // password by deleting one credential and then adding another.
        let mut verifiers = data.users.get(name).cloned().unwrap_or_default();
        self.apply(&mut verifiers)?;
        if verifiers.is_empty() {
            data.users.remove(name);
        } else {
            data.users.insert(name.to_owned(), verifiers);
        }
        Ok(())
    }

    fn apply(&self, verifiers: &mut BTreeMap<ScramHash, ScramVerifier>) -> ItemResult {
        if !self.deletions.is_empty() && !self.upsertions.is_empty() {
            return Err(twice());
        }
        let mut seen = Vec::new();
        let mut once = |code| match ScramHash::from_wire(code) {
            None => {
                let why = format!("{code} is not a SCRAM mechanism");
                Err(ItemError(Code::UNSUPPORTED_SASL_MECHANISM, why))
            }
            Some(hash) if seen.contains(&hash) => Err(twice()),
            Some(hash) => {
                seen.push(hash);
                Ok(hash)
            }
        };
        for deletion in &self.deletions {
            let hash = once(deletion.mechanism)?;
            verifiers.remove(&hash).ok_or_else(|| {
                let why = format!("the user has no credential for {}", hash.mechanism());
                ItemError(Code::RESOURCE_NOT_FOUND, why)
            })?;
        }
        let mut is_replaced = false;
        for upsertion in &self.upsertions {
            let hash = once(upsertion.mechanism)?;
            let new = verifier(hash, upsertion).map_err(unacceptable)?;
            is_replaced |= verifiers.insert(hash, new).is_some();
        }
        // Kafka's tool names one mechanism, and the old password must not live on in the other.
        verifiers.retain(|hash, _| !is_replaced || seen.contains(hash));
        Ok(())
    }
}

/// The ACLs go in the same write, so that a later user or certificate of this name cannot inherit
/// them. Denials stay, because they grant nothing.
fn remove_user(data: &mut AccessData, name: &str) -> ItemResult {
    data.users.remove(name).ok_or_else(unknown)?;
    let principal = Principal::user(name);
    data.acls
        .retain(|acl| acl.permission == Permission::Deny || acl.principal != principal.as_str());
    Ok(())
}

fn verifier(hash: ScramHash, from: &ScramCredentialUpsertion) -> Result<ScramVerifier, String> {
    let (salted, bytes) = (&from.salted_password.0, hash.output_bytes());
    if salted.len() != bytes {
        return Err(format!("a salted password of {} has {bytes} bytes", hash.mechanism()));
    }
    let iterations = from.iterations.try_into().unwrap_or(0);
    let verifier = ScramVerifier::from_salted(hash, salted, &from.salt, iterations);
    verifier.check().map(|()| verifier)
}

fn unacceptable(why: String) -> ItemError {
    ItemError(Code::UNACCEPTABLE_CREDENTIAL, why)
}

fn unknown() -> ItemError {
    ItemError(Code::RESOURCE_NOT_FOUND, "there is no such user".into())
}

fn twice() -> ItemError {
    ItemError(Code::DUPLICATE_RESOURCE, "the request lists the user twice".into())
}
