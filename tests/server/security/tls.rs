//! Tests of a secured server: tls.
