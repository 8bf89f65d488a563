//! The flags, topic settings and metrics that the user docs show still exist. The generated pages
//! cannot guard that, because they follow the code.

use clap::CommandFactory;
use ringlog::cli::Cli;

use crate::server::Server;

/// Returns the names of this kind in `documented.txt`, each after its subject.
fn documented(kind: &str) -> Vec<(&'static str, &'static str)> {
    let lines = include_str!("documented.txt").lines();
    let lines = lines.filter_map(|line| line.strip_prefix(kind)?.trim_start().split_once(": "));
    let names = lines.flat_map(|(subject, names)| names.split(' ').map(move |it| (subject, it)));
    let names = Vec::from_iter(names);
    assert!(!names.is_empty(), "{kind}");
    names
}

/// Checks that a metrics page has a sample of each metric of this kind, with exactly its labels.
pub fn check_metrics(kind: &str, page: &str) {
    let signature = |line: &str| {
        let (name, rest) = line.split_once(['{', ' '])?;
        let labels = rest.split(',').filter_map(|label| Some(label.split_once('=')?.0));
        let name = name.strip_prefix("ringlog_").unwrap_or(name);
        Some(format!("{name}{{{}}}", Vec::from_iter(labels).join(",")))
    };
    let found = Vec::from_iter(page.lines().filter_map(signature));
    for (labels, name) in documented(kind) {
        let wanted = format!("{name}{labels}");
        assert!(found.contains(&wanted), "dashboards and alerts lose {wanted}:\n{page}");
    }
}

#[test]
fn every_documented_flag_exists() {
    let root = Cli::command();
    for (words, flag) in documented("flags") {
        let command = words.split(' ').try_fold(&root, |outer, word| outer.find_subcommand(word));
        let mut names = command.expect(words).get_arguments().flat_map(|arg| {
            let long = arg.get_long().into_iter().chain(arg.get_all_aliases().unwrap_or_default());
            long.map(|name| format!("--{name}")).chain(arg.get_short().map(|it| format!("-{it}")))
        });
        assert!(names.any(|name| name == flag), "`ringlog {words} {flag}` is refused now");
    }
}

#[test]
fn every_documented_topic_setting_and_metric_exists() {
    let home = tempfile::tempdir().expect("a directory");
    let mut server = Server::over(home.path(), &["--metrics", "127.0.0.1:0"]);
    server.ok(&["topic", "create", "events"]);
    server.fed(&["produce", "events"], "one\n");
    server.ok(&["consume", "events", "--group", "billing"]);
    let described = server.ok(&["topic", "describe", "events", "--json"]);
    for (_, key) in documented("settings") {
        assert!(described.contains(&format!(r#""key":"{key}""#)), "{key} is gone: {described}");
    }
    check_metrics("metrics", &server.metrics_page());
}
