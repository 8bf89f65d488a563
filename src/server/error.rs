//! The errors of startup and of admin requests.

use std::fmt::Display;
use std::net::SocketAddr;
use std::path::Path;

use super::config::ConfigError;
use crate::errors::ErrorCode;

/// The reason why the server failed to start or stopped.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    Control(#[from] ControlError),
    #[error("engine: {0}")]
    Engine(String),
    #[error("listening on {addr}: {why}")]
    Listen { addr: SocketAddr, why: String },
    #[error("metrics on {address}: {why}; choose another address with --metrics")]
    Metrics { address: String, why: std::io::Error },
    #[error("{0}")]
    Failed(String),
}

/// An error of the control thread, with the path or flag that it concerns.
#[derive(Debug, thiserror::Error)]
#[error("{path}: {why}")]
pub struct ControlError {
    pub path: String,
    pub why: String,
}

pub fn path_error(path: &Path, why: impl Display) -> ControlError {
    ControlError { path: path.display().to_string(), why: why.to_string() }
}

/// The error code and message with which an admin request fails.
pub(super) type AdminError = (ErrorCode, String);
pub(super) type AdminResult<T = ()> = Result<T, AdminError>;

pub(super) fn invalid_request(why: impl Display) -> AdminError {
    (ErrorCode::InvalidRequest, why.to_string())
}

pub(super) fn invalid_config(why: String) -> AdminError {
    (ErrorCode::InvalidConfig, why)
}

pub(super) fn storage_error(why: impl Display) -> AdminError {
    (ErrorCode::KafkaStorageError, why.to_string())
}
