//! The commands of `ringlog remote`.
