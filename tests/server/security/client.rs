//! Tests of a secured server: client.
