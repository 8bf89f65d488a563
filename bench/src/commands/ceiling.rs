//! The command `ceiling` measures the peak throughput of the device, the page cache and loopback
//! for a given record size.

use clap::Args;

use super::fio;
use super::run::{LoadArgs, run_cases};
use crate::harness::workload::{Case, CeilingLoop, CeilingWorkload, ConnectionArgs, Workload};
use crate::load::records::RecordSpec;

const LOOPS: [(&str, CeilingLoop); 7] = [
    ("append", CeilingLoop::Append),
    ("fdatasync", CeilingLoop::Fdatasync),
    ("prewritten", CeilingLoop::Prewritten),
    ("dsync", CeilingLoop::Dsync),
    ("loopback", CeilingLoop::Loopback),
    ("serve", CeilingLoop::Serve),
    ("serve, durable", CeilingLoop::ServeDurable),
];

#[derive(Args, Clone, Debug)]
pub struct CeilingArgs {
    #[command(flatten)]
    pub records: RecordSpec,
    #[command(flatten)]
    pub shape: ConnectionArgs,
}

/// Runs the minimal loops with these records, and then fio for comparison.
pub fn main(one: &LoadArgs<CeilingArgs>) -> Result<(), String> {
    let CeilingArgs { records, shape } = &one.workload;
    let case = |(name, of)| {
        let workload = Workload::Ceiling(CeilingWorkload::plain(of, records.clone(), *shape));
        Case::new(name, workload)
    };
    let question = "What are the limits of this device, this page cache and this loopback?";

    let cases = LOOPS.map(case).to_vec();
    run_cases("ceiling", question.to_string(), cases, one)?;
    let bytes = records.batch as usize * records.record.mean() as usize;
    fio::cross_check(bytes, &one.common)
}
