//! The client library, against a real server and against a fake one that misbehaves.

mod admin;
mod api;
mod committed;
mod connections;
mod epochs;
mod forwarded;
mod growth;
mod idempotence;
mod kill;
mod lagging;
mod logs;
mod moved;
