//! One open log: appends, lookups, retention and I/O errors.

mod aborted;
mod basics;
mod closing;
mod damage;
mod datadir;
mod derived_files;
mod faults;
mod idempotence;
mod legacy;
mod list_offsets;
mod operations;
mod process_bounds;
mod retention;
mod retries;
mod tiering;
mod transactions;
