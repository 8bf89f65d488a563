//! Metrics, for the Stats request and for Prometheus. `collector` merges the shards' counters and
//! histograms on the control thread; `endpoint` serves them over HTTP from its own thread.

mod busiest;
mod collector;
mod endpoint;
mod http;
mod prometheus;

pub(super) use collector::StatsCollector;
pub(super) use endpoint::{DESCRIPTORS_MAX, MetricsEndpoint};
