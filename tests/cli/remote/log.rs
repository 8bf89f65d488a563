//! Topic settings, retention and eviction.
