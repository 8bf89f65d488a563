//! The state store and its internal appends and reads, with power cuts.
