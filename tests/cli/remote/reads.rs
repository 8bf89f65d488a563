//! Reads of evicted segments.
