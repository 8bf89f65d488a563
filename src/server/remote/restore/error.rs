//! The ways in which a restore fails, and the damage that it may pass over.

use std::path::Path;

use crate::server::remote::extents::is_damage;
use crate::server::remote::store::{StoreError, StoreErrorKind};

/// Collects the errors about missing and corrupt objects, if the operator accepts them.
#[derive(Default)]
pub(crate) struct DamagePolicy {
    pub accepts: bool,
    pub accepted: Vec<String>,
}

impl DamagePolicy {
    pub(super) fn on_error(&mut self, error: StoreError) -> Result<(), StoreError> {
        if !is_damage(&error) {
            return Err(error);
        } else if !self.accepts {
            let advice = "`ringlog remote restore --accept-damage` restores all the rest";
            return Err(StoreError { message: format!("{error}; {advice}"), ..error });
        }
        self.accepted.push(error.message);
        Ok(())
    }
}

/// Returns a function that adds the action and the path to an error of the disk.
pub(in crate::server::remote) fn failed(
    what: &str,
    path: &Path,
) -> impl FnOnce(std::io::Error) -> StoreError {
    move |error| {
        StoreError::new(StoreErrorKind::Local, format!("{what} {}: {error}", path.display()))
    }
}
