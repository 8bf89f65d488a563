//! The store's client, the probe and the commit.
