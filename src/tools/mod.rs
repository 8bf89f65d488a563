//! Offline tools behind `dump`, `explore`, `verify`, `index-rebuild` and `cuts`. They read a data
//! directory in bounded memory, even while a server runs. Only `rebuild` and `cuts` change files,
//! and `verify::reports` adds some.

pub mod cuts;
pub(crate) mod drive_reader;
pub mod explore;
pub mod findings;
mod flushed;
pub mod index_check;
pub mod index_file;
pub mod lookup;
pub(crate) mod open_transactions;
pub mod page;
pub mod partition;
mod producers;
pub mod rebuild;
pub mod records;
pub mod source;
pub(crate) mod tail_index;
pub mod verify;
pub mod walk;
