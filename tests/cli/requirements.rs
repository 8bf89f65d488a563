//! `ringlog probe` and the page of requirements agree. The stage `kernels` runs this too.

use ringlog_engine::io::host::kernel::{self, UringRestrictions, Version};

use super::run;
use crate::support::needs;

const PAGE: &str = include_str!("../../docs/requirements.md");

/// The value of a line of the report, with its continuation lines.
fn value(report: &str, label: &str) -> String {
    let rest = report.split_once(&format!("\n{label} ")).expect(report).1;
    let lines = rest.lines().enumerate().take_while(|(at, line)| *at == 0 || line.starts_with(' '));
    lines.flat_map(|(_, line)| line.split_whitespace()).collect::<Vec<_>>().join(" ")
}

fn cells(row: &str) -> Vec<&str> {
    row.split('|').skip(1).map(str::trim).collect()
}

#[test]
fn the_probe_lacks_only_what_the_page_gives_to_newer_kernels() {
    let dir = tempfile::tempdir().unwrap();
    let (code, report, _) = run(&["probe", "--dir", dir.path().to_str().unwrap()]);
    assert_eq!(code, 0);
    let (running, restrictions) = (kernel::running(), UringRestrictions::read());
    let is_restricted = restrictions.seccomp || restrictions.sysctl > Some(0);
    let rows = PAGE.lines().filter(|line| line.starts_with("| 6.")).map(cells);
    let named = rows.filter_map(|row| Some((row[0], row[1].strip_prefix('`')?.split('`').next()?)));
    let may_lack: Vec<String> = [("6.1", "io_uring")]
        .into_iter()
        .chain(named)
        .filter(|(since, _)| is_restricted || running < Version::parse(since).unwrap())
        .map(|(since, name)| format!("{name} ({since})"))
        .chain(["nothing that ringlog uses".to_owned()])
        .collect();
    for feature in value(&report, "kernel lacks").split(", ") {
        assert!(may_lack.iter().any(|known| known == feature), "{feature}: {may_lack:?}");
    }

    let file_system = needs::file_system(dir.path());
    let Some(column) = ["ext4", "xfs"].iter().position(|name| *name == file_system) else {
        return needs::skip("ext4_or_xfs", format!("the page has no versions for {file_system}"));
    };
    let row = PAGE.lines().find(|line| line.starts_with("| `--cold-reads dontcache`")).unwrap();
    let since = Version::parse(cells(row)[1 + column].strip_prefix("from ").unwrap()).unwrap();
    assert!(running < since || value(&report, "dontcache reads").starts_with("works"), "{report}");
}
