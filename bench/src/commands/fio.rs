//! Cross-checks the results of `ceiling` with fio, if it is installed.

use std::path::Path;
use std::process::Command;

use serde_json::Value;

use super::flags::CommonArgs;
use crate::harness::scratch_dir::in_scratch_dirs;
use crate::text::rounded;

/// The names of minimal loops, and the flags that make fio do the same.
const JOBS: [(&str, &[&str]); 3] = [
    ("fdatasync", &["--rw=write", "--fdatasync=1", "--overwrite=0"]),
    ("prewritten", &["--rw=write", "--fdatasync=1", "--overwrite=1"]),
    ("dsync", &["--rw=write", "--direct=1", "--sync=dsync", "--overwrite=1", "--iodepth=16"]),
];
const SECONDS: &str = "2";
const FILE_BYTES: &str = "256M";
/// Size of a sector in bytes. fio's direct writes must be whole sectors.
const SECTOR: usize = 4096;

/// Prints one line for each job, or a single line if fio is not installed.
pub fn cross_check(bytes: usize, common: &CommonArgs) -> Result<(), String> {
    if Command::new("fio").arg("--version").output().is_err() {
        note!("fio        is not installed, so the results are not cross-checked");
        return Ok(());
    }
    in_scratch_dirs(&common.dir, common.keep, |dirs| {
        for (name, flags) in JOBS {
            let result = run(&dirs[0], name, flags, bytes)?;
            note!("fio        {name}: {result}");
        }
        Ok(())
    })
}

fn run(dir: &Path, name: &str, flags: &[&str], bytes: usize) -> Result<String, String> {
    let is_direct = flags.contains(&"--direct=1");
    let block = if is_direct { bytes.next_multiple_of(SECTOR) } else { bytes };
    let output = Command::new("fio")
        .args([format!("--name={name}"), format!("--bs={block}")])
        .arg(format!("--directory={}", dir.display()))
        .args([format!("--runtime={SECONDS}"), format!("--size={FILE_BYTES}")])
        .args(["--time_based", "--ioengine=io_uring", "--output-format=json"])
        .args(flags)
        .output()
        .map_err(|error| format!("fio: {error}"))?;
    let text = String::from_utf8_lossy(&output.stdout);
    // Warnings may stand before the JSON.
    let json = text.find('{').map_or("", |at| &text[at..]);
    let report: Value = serde_json::from_str(json)
        .map_err(|_| format!("fio: {}", String::from_utf8_lossy(&output.stderr).trim()))?;
    let job = &report["jobs"][0];
    let writes = job["write"]["iops"].as_f64().unwrap_or(0.0);
    let rate = writes * block as f64 / 1e6;
    Ok(format!("{} writes/s of {block} bytes, {} MB/s", rounded(writes), rounded(rate)))
}
