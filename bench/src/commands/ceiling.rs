//! The command `ceiling` measures the peak throughput of the device, the page cache and loopback
//! for a given record size.

use std::process::ExitCode;

use super::fio;
use super::single::{LoadArgs, run_cases};
use super::sweep::Sweep;
use crate::harness::workload::{CeilingLoop, CeilingWorkload, Load, Workload};

const LOOPS: [(&str, CeilingLoop); 8] = [
    ("append", CeilingLoop::Append),
    ("fdatasync", CeilingLoop::Fdatasync),
    ("prewritten", CeilingLoop::Prewritten),
    ("dsync", CeilingLoop::Dsync),
    ("append-dsync", CeilingLoop::AppendDsync),
    ("loopback", CeilingLoop::Loopback),
    ("serve", CeilingLoop::Serve),
    ("serve, durable", CeilingLoop::ServeDurable),
];

const SECONDS: f64 = 2.0;

/// Runs the minimal loops with the load's batches, and then fio for comparison. With a rate, the
/// drive also commits the records that are due.
pub fn main(flags: &LoadArgs<Load>, sweep: &Sweep) -> Result<ExitCode, String> {
    let mut cases = Vec::new();
    for (variant, LoadArgs { workload: load, .. }) in sweep.each::<LoadArgs<Load>>() {
        let closed = Load::closed(load.mean_batch(), load.shape);
        let closed = LOOPS
            .map(|(name, of)| (name, of, Load { partitions: load.partitions, ..closed.clone() }));
        let paced = load.rate.map(|_| ("dsync", CeilingLoop::Dsync, load));
        for (name, of, load) in closed.into_iter().chain(paced) {
            cases.push(variant.case(name, Workload::Ceiling(CeilingWorkload::plain(of, load))));
        }
    }
    let question = "What are the limits of this device, this page cache and this loopback?";
    let code = run_cases("ceiling", question, cases, &flags.set, Some(SECONDS))?;
    let bytes = flags.workload.batch_records() * flags.workload.records.mean_bytes();
    fio::cross_check(bytes as usize, &flags.set.common).map(|()| code)
}
