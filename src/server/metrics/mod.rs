//! Metrics, for the Stats request and for Prometheus. `collector` merges the shards' counters and
//! histograms on the control thread; `endpoint` serves them over HTTP from its own thread.

mod busiest;
pub(crate) mod collector;
pub(crate) mod endpoint;
mod http;
mod prometheus;
