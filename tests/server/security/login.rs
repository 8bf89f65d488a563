//! Tests of a secured server: login.
