//! Runs with several shards and load threads.
