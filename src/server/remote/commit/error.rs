//! The ways in which a commit fails.

use crate::server::remote::store::StoreError;

#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum CommitError {
    /// Another server owns the prefix. This is final.
    #[error("{0}")]
    Fenced(String),
    /// The prefix is another cluster's, or was in use before this directory's first commit. This is
    /// final for the run.
    #[error("{0}")]
    Occupied(String),
    /// The store cannot keep two servers apart. This is final for the run, because such a store may
    /// pass another probe by luck.
    #[error("{0}")]
    Unfit(String),
    /// The root is gone, so nothing can be restored until an operator has put it back.
    #[error("{0}")]
    Vanished(String),
    /// Nothing can be committed until an operator has removed the cause.
    #[error("{0}")]
    Refused(String),
    /// A request or the disk failed, and a retry may succeed.
    #[error(transparent)]
    Store(#[from] StoreError),
}
