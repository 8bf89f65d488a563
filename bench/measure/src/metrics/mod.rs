//! The metrics of a trial: latency histograms, their time series, and the row that holds
//! everything.

pub mod histogram;
pub mod row;
pub mod series;
pub mod slices;
pub mod timeline;
mod write_back;
pub mod write_path;
