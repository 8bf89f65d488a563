//! Compaction leaves what a Kafka broker leaves, loses nothing in a crash, and does its work beside
//! producers and readers.

mod cases;
mod crash;
mod golden;
mod offline;
mod written;
