//! The client library, against a real server and against a fake one that misbehaves.

mod admin;
mod api;
mod committed;
mod connections;
mod idempotence;
mod kill;
mod logs;
