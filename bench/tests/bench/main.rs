//! `ringlog-bench` as people run it, with loads so small that the results mean nothing.

mod compat;
mod experiments;
mod neighbours;
mod shapes;
mod smoke;
