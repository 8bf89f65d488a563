//! The command `ceiling` measures the peak throughput of the device, the page cache and loopback
//! for a given record size.

use clap::Args;

use super::fio;
use super::run::{LoadArgs, run_cases};
use crate::harness::workload::{Case, CeilingLoop, CeilingWorkload, ConnectionArgs, Workload};
use crate::load::records::RecordSpec;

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
    let case = |of: CeilingLoop| {
        let workload = Workload::Ceiling(CeilingWorkload::plain(of, records.clone(), *shape));
        Case { name: of.name().to_string(), against: None, workload }
    };
    let question = "What are the limits of this device, this page cache and this loopback?";
    let span = (one.seconds.unwrap_or(2.0), one.rounds);
    let cases = CeilingLoop::ALL.map(case).to_vec();
    run_cases("ceiling", question.to_string(), cases, span, (&one.common, &one.limits))?;
    let bytes = records.batch as usize * records.record.mean() as usize;
    fio::cross_check(bytes, &one.common)
}
