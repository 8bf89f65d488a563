//! The memory budget, large requests and the listeners of a real server.
