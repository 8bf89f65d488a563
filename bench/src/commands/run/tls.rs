//! The question `tls`: what TLS, logins and ACLs cost.

use super::targets::{CostQuestion, CostRatio};
use crate::commands::flags::ExperimentArgs;
use crate::harness::testbed::TrialSpan;
use crate::harness::workload::{Case, Workload};
use crate::trials::metric::Metric;

pub const QUESTION: &str = "What do TLS, logins and ACLs cost?";

const TRIAL_SECONDS: f64 = 0.25;
const TRIAL_BYTES: u64 = 128 << 20;
const LOGINS_PER_S: f64 = 200.0;
/// Busy polling would count as CPU time whenever the load is slower than the server.
const COPYING: &str = "--flush os --busy-poll off --fetch-path send";
const CALIBRATED: &str = "--flush os --busy-poll off";
const DURABLE: &str = "--flush group --fetch-path send";

/// A case whose server has `flags`, and TLS and a login if `is_secured`.
fn case(name: &str, load: &str, flags: &str, is_secured: bool) -> Result<Case, String> {
    let security = if is_secured { "--tls --user bench" } else { "" };
    let words = load.split(' ').chain(security.split_whitespace()).map(String::from);
    let workload = Workload::parse(words.chain([format!("--flags={flags}")]))?;
    Ok(Case::new(name, workload))
}

fn ratios(is_smoke: bool) -> Result<Vec<CostRatio>, String> {
    let large = "produce --batch 63 --connections 4 --window 4";
    let fetch = if is_smoke { "fetch --log 4MiB" } else { "fetch --log 128MiB" };
    let lone = "produce --record 100 --batch 1 --connections 1 --window 1";
    let paced = "produce --record 100 --batch 1 --connections 4 --rate 4000";
    let logins = format!("{paced} --logins {LOGINS_PER_S}");
    let secured_fetch = case("fetch, TLS", fetch, COPYING, true)?;
    Ok(vec![
        CostRatio {
            name: "appends of 64 KiB",
            case: case("append, TLS", large, COPYING, true)?,
            baseline: case("append, plain", large, COPYING, false)?,
            metric: Metric::Cpu,
            target: Some(1.6),
        },
        CostRatio {
            name: "cached fetches, against send",
            case: secured_fetch.clone(),
            baseline: case("fetch, plain send", fetch, COPYING, false)?,
            metric: Metric::Cpu,
            target: Some(2.5),
        },
        CostRatio {
            name: "cached fetches, against the default path",
            case: secured_fetch,
            baseline: case("fetch, plain default", fetch, CALIBRATED, false)?,
            metric: Metric::Cpu,
            target: None,
        },
        CostRatio {
            name: "a lone durable append",
            case: case("lone append, TLS", lone, DURABLE, true)?,
            baseline: case("lone append, plain", lone, DURABLE, false)?,
            metric: Metric::P50,
            target: Some(1.1),
        },
        CostRatio {
            name: "durable appends during logins",
            case: case("logins", &logins, DURABLE, true)?,
            baseline: case("no logins", paced, DURABLE, true)?,
            metric: Metric::P99,
            target: Some(1.5),
        },
    ])
}

pub fn main(set: &ExperimentArgs) -> Result<(), String> {
    let comparison = "A server with all three is compared with a plain one; for the logins, with \
                      itself. CPU time is the server's, for each byte.";
    let ratios = ratios(set.common.smoke)?;
    CostQuestion { name: "tls", question: QUESTION, comparison, ratios }.run(set, |ratio| {
        // A p99 needs more samples than a median.
        let seconds = if ratio.metric == Metric::P99 { 2.0 * TRIAL_SECONDS } else { TRIAL_SECONDS };
        TrialSpan { bytes_max: TRIAL_BYTES, ..set.limits.span(set.time.seconds.unwrap_or(seconds)) }
    })
}
