//! The advice of `flush`.
