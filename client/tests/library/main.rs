//! Tests of the library's public items and of its dependencies.

mod packages;
mod public_api;
