//! The slow parts of TLS and logins, which stay off the shards.

mod certificates;
mod threads;

pub(super) use certificates::Certificates;
pub(super) use threads::LoginThreads;
