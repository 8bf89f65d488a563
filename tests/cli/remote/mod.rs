//! Tiered storage through the real program, against the S3 mock.

mod bucket;
mod log;
mod reads;
mod restore;
mod site;
mod upload;
