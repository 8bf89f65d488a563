//! Recovery of one log from the files that a crash, damage or a Kafka broker left.

mod broker_leftovers;
mod cases;
mod failed_flush;
mod false_alarms;
mod gaps;
mod golden;
mod keeps;
