//! Tests of a secured server: guard.
