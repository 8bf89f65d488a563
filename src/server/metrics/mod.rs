//! Metrics, for the Stats request and for Prometheus. `collector` merges the shards' counters and
//! histograms for the dispatcher; `endpoint` serves them over HTTP from its own thread.
//! `guard` decides who may read them.
//! `prometheus` renders the page, with the parts `topics`, `groups`, `transactions`, `remote` and
//! `process`.

mod busiest;
mod collector;
mod endpoint;
mod family;
mod groups;
mod guard;
mod http;
mod process;
mod prometheus;
mod remote;
mod topics;
mod transactions;

pub(super) use collector::StatsCollector;
pub(super) use endpoint::{DESCRIPTORS_MAX, MetricsEndpoint, Readiness};
pub(super) use guard::PageGuard;
