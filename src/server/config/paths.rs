//! Refuses paths that were written for a shell and have not passed through one.
//!
//! They are not expanded: `~` is another directory under `sudo` or systemd, and a server that has
//! stored its data below a directory of that name must still find it there.

use std::path::{Path, PathBuf};

use super::{ConfigError, ConfigResult, ServerConfig};

/// Returns the reason if `path` begins with `~` or `~user/`, or has a `$VARIABLE`, and no file has
/// that very name.
pub(crate) fn check_expanded(path: &Path) -> Result<(), String> {
    let (mut prefix, has_parts) = (PathBuf::new(), path.components().nth(1).is_some());
    for (at, part) in path.components().enumerate() {
        prefix.push(part);
        let part = part.as_os_str().to_string_lossy();
        let is_home = at == 0 && (part == "~" || part.starts_with('~') && has_parts);
        let begins_name = |c: char| c.is_ascii_alphabetic() || "_{".contains(c);
        let is_variable = part.strip_prefix('$').is_some_and(|name| name.starts_with(begins_name));
        if (is_home || is_variable) && prefix.symlink_metadata().is_err() {
            return Err(format!(
                "no shell has expanded its {} here: write the full path",
                if is_home { "~" } else { "variable" }
            ));
        }
    }
    Ok(())
}

impl ServerConfig {
    /// The files that the settings name, each with its flag.
    pub(crate) fn input_files(&self) -> Vec<(&'static str, &Path)> {
        let tls = self.security.tls.as_ref();
        let files = [
            ("tls-cert", tls.map(|tls| &*tls.cert)),
            ("tls-key", tls.map(|tls| &*tls.key)),
            ("tls-client-ca", tls.and_then(|tls| tls.client_ca.as_deref())),
            ("remote-credentials", self.remote.location.credentials.file()),
        ];
        files.into_iter().filter_map(|(flag, path)| Some((flag, path?))).collect()
    }

    pub(super) fn check_paths(&self) -> ConfigResult<()> {
        self.data_dirs.iter().try_for_each(|dir| {
            let given = dir.display().to_string();
            check_expanded(dir).map_err(|why| ConfigError::Address { name: "data-dir", given, why })
        })?;
        self.input_files().into_iter().try_for_each(|(name, path)| check_input_file(name, path))
    }
}

/// Refuses the unexpanded path of a file with keys.
pub(super) fn check_input_file(name: &'static str, path: &Path) -> ConfigResult<()> {
    check_expanded(path).map_err(|why| ConfigError::Secret { name, why })
}
