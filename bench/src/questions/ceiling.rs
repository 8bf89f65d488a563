//! The command `ceiling` measures the peak throughput of the device, the page cache and loopback
//! for a given record size.

use clap::Args;

use super::fio;
use super::run::{One, several};
use crate::load::records::Records;
use crate::work::task::{Case, Ceiling, Connections, Least, Task};

#[derive(Args, Clone, Debug)]
pub struct Ceilings {
    #[command(flatten)]
    pub records: Records,
    #[command(flatten)]
    pub shape: Connections,
}

/// Runs the minimal loops with these records, and then fio for comparison.
pub fn main(one: &One<Ceilings>) -> Result<(), String> {
    let Ceilings { records, shape } = &one.task;
    let case = |of: Least| {
        let task = Task::Ceiling(Ceiling::plain(of, records.clone(), *shape));
        Case { name: of.name().to_string(), against: None, task }
    };
    let question = "What are the limits of this device, this page cache and this loopback?";
    let span = (one.seconds.unwrap_or(2.0), one.rounds);
    let cases = Least::ALL.map(case).to_vec();
    several("ceiling", question.to_string(), cases, span, (&one.common, &one.limits))?;
    let bytes = records.batch as usize * records.record.mean() as usize;
    fio::beside(bytes, &one.common)
}
