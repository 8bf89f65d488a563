//! Every public item of the library that programs may use, named with its type. Nothing here runs:
//! it is enough that it compiles.

#![allow(dead_code, unused_imports, clippy::all)]

mod client;
mod errors;
mod format;
mod io;
mod log;
mod names;
mod policy;
mod protocol;
mod types;
