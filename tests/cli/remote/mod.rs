//! Tiered storage through the real program, against the S3 mock.

mod access;
mod acks;
mod bucket;
mod defaults;
mod divergence;
mod drives;
mod fencing;
mod history;
mod journal;
mod kills;
mod lease;
mod log;
mod outages;
mod pair;
mod producers;
mod reads;
pub mod restore;
mod round_trip;
mod salvage;
pub mod site;
mod standby;
mod stored;
mod stores;
mod transactions;
mod upload;
