//! Tests of a secured server: access.
