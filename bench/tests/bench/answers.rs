//! Answers say only what their results support.
