//! Metrics, for the Stats request and for Prometheus. `collector` merges the shards' counters and
//! histograms on the control thread; `endpoint` serves them over HTTP from its own thread.
//! `prometheus` renders the page, with the parts `topics`, `groups`, `remote` and `process`.

mod busiest;
mod collector;
mod endpoint;
mod family;
mod groups;
mod http;
mod process;
mod prometheus;
mod remote;
mod topics;

pub(super) use collector::StatsCollector;
pub(super) use endpoint::{DESCRIPTORS_MAX, MetricsEndpoint, Readiness};
