//! The slow parts of TLS and logins, which stay off the shards.

mod threads;

pub(super) use threads::LoginThreads;
