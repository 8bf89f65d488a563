//! Consumer groups and their committed offsets in a real server.
