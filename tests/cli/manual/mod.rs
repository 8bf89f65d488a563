//! The manual is true: its commands print what it shows, its links lead somewhere, and its
//! reference is current. `CONTRIBUTING.md` explains the comments that a page may have.

mod advice;
mod page;
mod reference;
mod shell;

use std::fs;
use std::path::{Path, PathBuf};

use page::{Command, Runner};

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// The files with this extension in a directory of the repository, and with `deep` those below it.
fn files(dir: &str, extension: &str, deep: bool) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(root().join(dir)).unwrap() {
        let path = Path::new(dir).join(entry.unwrap().file_name());
        if deep && root().join(&path).is_dir() {
            found.extend(files(path.to_str().unwrap(), extension, true));
        } else if path.extension().is_some_and(|it| it == extension) {
            found.push(path);
        }
    }
    found.sort();
    found
}

fn read(path: impl AsRef<Path>) -> String {
    fs::read_to_string(root().join(path)).unwrap()
}

/// The commands of a page that this test runs, which are all of its own if `runs_all` is set.
fn commands(path: &Path, runs_all: bool) -> Vec<Command> {
    let mut commands = Vec::new();
    for block in page::blocks(&read(path)) {
        match block.runner {
            Runner::Other(other) => assert!(root().join(&other).exists(), "{path:?}: {other}"),
            Runner::LongStage if !runs_all => {}
            Runner::Nobody => {}
            Runner::EveryTest | Runner::LongStage => commands.extend(block.commands),
        }
    }
    commands
}

/// `scripts/manual.sh` sets `RINGLOG_MANUAL`, and provides what the other blocks need.
#[test]
fn the_commands_of_each_page_print_what_it_shows() {
    let runs_all = std::env::var_os("RINGLOG_MANUAL").is_some();
    let (mut faults, mut count) = (Vec::new(), 0);
    for path in files("docs", "md", false).into_iter().chain(["README.md".into()]) {
        let commands = commands(&path, runs_all);
        if commands.is_empty() {
            continue;
        }
        count += commands.len();
        for (command, outcome) in commands.iter().zip(shell::paste(&commands)) {
            if outcome.code != Some(0) || !command.accepts(&outcome.printed) {
                let (Command { line, text, .. }, page) = (command, path.display());
                let shell::Outcome { code, printed } = outcome;
                faults.push(format!("{page}:{line}: {text}\nended with {code:?}:\n{printed}"));
            }
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    assert!(count > 50, "only {count} commands were found");
}

/// The parts of a page that are no code.
fn prose(page: &str) -> String {
    page.split("```").step_by(2).collect()
}

/// The anchor that GitHub gives a heading.
fn anchor(heading: &str) -> String {
    let kept = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
    kept.chars().filter(|c| c.is_alphanumeric() || "-_".contains(*c)).collect()
}

#[test]
fn every_link_resolves() {
    let dirs =
        [(".", false), ("client", false), ("wire", false), ("docs", true), ("results", true)];
    let mut broken = Vec::new();
    for page in dirs.into_iter().flat_map(|(dir, deep)| files(dir, "md", deep)) {
        for rest in prose(&read(&page)).split("](").skip(1) {
            let link = rest.split(')').next().unwrap();
            let (file, wanted) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { page.clone() } else { page.with_file_name(file) };
            let has_heading = || {
                let text = prose(&read(&target));
                text.lines().any(|line| line.starts_with('#') && anchor(line) == wanted)
            };
            let resolves = || root().join(&target).exists() && (wanted.is_empty() || has_heading());
            if !link.contains("://") && !resolves() {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn the_programs_have_every_message_of_the_page_on_troubleshooting() {
    let crates = ["src", "client/src", "engine/src", "kafka/src", "wire/src"];
    let sources = crates.map(|dir| files(dir, "rs", true));
    // A string may be continued on the next line.
    let code: String = sources.concat().iter().map(read).collect();
    let code: String = code.split("\\\n").map(str::trim_start).collect();
    let page = read("docs/troubleshooting.md");
    let tables = page.split("| Message |").skip(1).map(|rest| rest.split("\n\n").next().unwrap());
    let rows = tables.flat_map(str::lines).filter_map(|row| row.strip_prefix("| `"));
    let messages: Vec<&str> = rows.map(|row| row.split('`').next().unwrap()).collect();
    let unknown: Vec<_> = messages.iter().filter(|message| !code.contains(**message)).collect();
    assert!(unknown.is_empty() && !messages.is_empty(), "{unknown:#?}");
}

#[test]
fn every_alert_has_its_remedy() {
    let (rules, page) =
        (read("packaging/prometheus/ringlog.rules.yml"), read("docs/monitoring.md"));
    for rule in rules.split("- alert: ").skip(1) {
        let name = rule.lines().next().unwrap();
        assert!(page.contains(&format!("| `{name}` |")), "docs/monitoring.md lacks {name}");
    }
}
