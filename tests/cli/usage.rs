//! Wrong usage ends with exit code 2 and changes nothing. Help shows examples.

#[path = "../support/help_pages.rs"]
mod help_pages;

use super::run;
use super::server::TempServer;

#[test]
fn wrong_usage_exits_2_and_names_the_argument() {
    for (args, named) in [
        (&["dump"][..], "<FILE>"),
        (&["dump", "x.log", "--max-bytes", "many"], "--max-bytes"),
        (&["dump", "x.log", "--offset-range", "9..3"], "A..B"),
        (&["verify", "/no/such/directory"], "No such file"),
        (&["verify", "Cargo.toml"], "not a directory"),
        (&["explore", ".", "--lookup=-1"], "--lookup"),
        (&["completions", "cmd.exe"], "bash"),
        (&["no-such-command"], "no-such-command"),
        (&["topic", "create"], "<NAME>"),
        (&["topic", "create", "t", "--config", "noequals"], "KEY=VALUE"),
        (&["topic", "alter", "t"], "--config"),
        (&["produce", "t", "--compression", "brotli"], "zstd"),
        (&["produce", "t", "--acks", "all"], "durable"),
        (&["produce", "t", "--batch-bytes", "0"], "64KiB"),
        (&["produce", "t", "--linger", "5"], "5ms"),
        (&["produce", "t", "--in-flight", "0"], "--in-flight"),
        (&["produce", "t", "--from-line", "0"], "--from-line"),
        (&["produce", "t", "--key-separator", ""], "--key-separator"),
        (&["consume", "t", "--offset=-x"], "--offset"),
        (&["consume", "t", "--offset", "3", "--time", "4"], "--time"),
        (&["consume", "t", "--server", "nowhere"], "HOST:PORT"),
        (&["offsets", "t", "--time", "late"], "earliest, latest, max"),
        (&["consume", "t", "--until", "3", "--follow"], "--follow"),
        (&["groups", "--reset", "earliest"], "<GROUP>"),
        (&["groups", "g", "--reset", "+5"], "--shift"),
        (&["groups", "g", "--reset", "0", "--shift", "1"], "--shift"),
        (&["groups", "g", "--reset", "0", "--delete"], "--delete"),
        (&["groups", "g", "--delete", "--dry-run"], "--dry-run"),
        (&["groups", "g", "--delete", "--topic", "t"], "--topic"),
        (&["stats", "--watch", "0"], "--watch"),
        (&["top", "--every", "0"], "--every"),
        (&["top", "--partitions", "1025"], "--partitions"),
        (&["serve", "--data-dir", "/no/such/directory", "--metrics", "9440"], "HOST:PORT"),
    ] {
        let (code, stdout, stderr) = run(args);
        assert_eq!(code, 2, "{args:?}: {stderr}");
        assert_eq!(stdout, "", "{args:?}");
        assert!(stderr.contains(named), "{args:?}: {stderr}");
    }
}

#[test]
fn every_command_has_help_with_examples_in_80_columns() {
    for command in [
        "topic create",
        "topic list",
        "topic describe",
        "topic alter",
        "topic delete",
        "produce",
        "consume",
        "offsets",
        "groups",
        "user",
        "acl",
        "dump",
        "explore",
        "verify",
        "compact",
        "index-rebuild",
        "cuts list",
        "cuts remove",
        "remote status",
        "remote verify",
        "remote restore",
        "stats",
        "top",
        "probe",
        "completions",
        "man",
    ] {
        let words: Vec<&str> = command.split(' ').chain(["--help"]).collect();
        let (code, stdout, _) = run(&words);
        assert_eq!(code, 0, "{command}");
        assert!(stdout.contains(&format!("ringlog {command} ")), "{command}: {stdout}");
        assert!(stdout.contains("Example"), "{command}: {stdout}");
        for line in stdout.lines() {
            assert!(line.chars().count() <= 80, "{command}: {line}");
        }
        // Text below the examples uses the whole width: no line breaks earlier than 80 columns
        // require.
        let prose = stdout.split("Example").nth(1).unwrap_or_default();
        let lines: Vec<&str> = prose.lines().skip(1).collect();
        for pair in lines.windows(2).filter(|pair| pair.iter().all(|l| !l.starts_with(' '))) {
            let next = pair[1].split(' ').next().unwrap_or_default();
            let early = !pair[0].is_empty() && !next.is_empty() && pair[0].len() + next.len() < 75;
            assert!(!early, "{command}: {pair:?}");
        }
    }
}

#[test]
fn every_example_in_the_help_works_when_it_is_pasted() {
    assert!(help_pages::paste_all_examples(env!("CARGO_BIN_EXE_ringlog")) >= 31);
}

#[test]
fn the_manual_pages_do_not_wrap_their_examples() {
    let dir = tempfile::tempdir().expect("a directory");
    assert_eq!(run(&["man", "--dir", dir.path().to_str().expect("UTF-8")]).0, 0);
    let page = std::fs::read_to_string(dir.path().join("ringlog-topic-alter.1")).expect("a page");
    let unfilled = page.split_once("Examples:\n.nf\n").and_then(|(_, it)| it.split_once(".fi\n"));
    assert_eq!(unfilled.map(|(lines, _)| lines.matches("ringlog topic alter").count()), Some(3));
}

#[test]
fn a_flag_of_another_tool_gets_one_tip_that_says_what_to_do() {
    for (line, tip) in [
        ("consume t --from-beginning", "starts at the earliest record"),
        ("consume --topic t", "without a flag"),
        ("consume t --max-messages=5", "'--count N'"),
        ("produce t --bootstrap-server db1:9092", "'--server HOST:PORT'"),
        ("topic create t --replication-factor 3", "keeps one copy"),
        ("topic create t -r 3", "keeps one copy"),
        ("topic --list", "without dashes"),
        ("groups describe g", "'ringlog groups NAME'"),
        ("groups g --reset-offsets", "'--reset'"),
        ("groups g --reset earliest --execute", "--dry-run"),
        ("consume t --timeout-ms 100", "leave it out"),
        ("acl --add", "'ringlog acl grant'"),
        ("topic list --command-config x", "'--user'"),
        ("consume t --folow", "'--follow'"),
    ] {
        let (code, _, error) = run(&line.split(' ').collect::<Vec<_>>());
        assert!(code == 2 && error.contains(tip), "{line}: {error}");
        assert_eq!(error.matches("tip:").count(), 1, "{line}: {error}");
        assert!(!error.contains("--client-cert"), "a guess by spelling: {error}");
    }
    let (_, _, error) = run(&["produce", "t", "--xyzzy"]);
    assert!(!error.contains("tip:"), "a flag is not meant as the name of a file: {error}");
}

#[test]
fn groups_list_lists_the_groups_unless_one_has_that_name() {
    let server = TempServer::start();
    server.ok(&["topic", "create", "t"]);
    server.ok(&["groups", "billing", "--reset", "earliest", "--topic", "t"]);
    assert_eq!(server.ok(&["groups", "list"]), server.ok(&["groups"]));
    assert_eq!(server.run(&["groups", "list", "--delete"]).0, 1);
    server.ok(&["groups", "list", "--reset", "earliest", "--topic", "t"]);
    assert!(server.ok(&["groups", "list"]).starts_with("group list: "));
}

#[test]
fn listen_takes_a_host_name_as_the_other_listeners_do() {
    let check = |address| run(&["serve", "--check", "--data-dir=d", "--listen", address]);
    let (code, settings, error) = check("localhost:7450");
    assert!(code == 0 && settings.contains("listen = \"127.0.0.1:7450\""), "{settings}{error}");
    for wrong in ["localhost", ":7450", "7450", "http://localhost:7450"] {
        let (code, _, error) = check(wrong);
        assert!(code == 2 && error.contains("for example 127.0.0.1:7440"), "{wrong}: {error}");
    }
}

#[test]
fn probe_tells_the_engine_and_the_path_of_each_operation() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().to_str().expect("UTF-8");
    let (code, text, error) = run(&["probe", "--dir", path]);
    assert_eq!(code, 0, "{error}");
    for wanted in ["kernel", "engine", "file system", "locked memory"] {
        assert!(text.contains(wanted), "{wanted}: {text}");
    }
    let (code, json, _) = run(&["probe", "--dir", path, "--json"]);
    assert_eq!(code, 0);
    let report: serde_json::Value = serde_json::from_str(&json).expect("JSON");
    assert!(report["paths"].as_array().is_some_and(|paths| !paths.is_empty()), "{json}");
    assert_eq!(std::fs::read_dir(dir.path()).expect("readable").count(), 0, "nothing is left");
    let (code, _, error) = run(&["probe", "--dir", &format!("{path}/none")]);
    assert_eq!(code, 1);
    assert!(error.contains("/none: ") && error.contains("must be a directory"), "{error}");
}

/// If no file matches a pattern, a shell passes on the pattern itself. Nothing was read then, so
/// the exit code must tell a script.
#[test]
fn dump_fails_over_a_name_that_leads_nowhere() {
    let dir = tempfile::tempdir().expect("a directory");
    let at = |name: &str| dir.path().join(name).display().to_string();
    for (path, named) in [(at("*.log"), "No such file"), (at(""), "DIR/*.log")] {
        let (code, _, stderr) = run(&["dump", &path]);
        assert_eq!(code, 1, "{path}: {stderr}");
        assert!(stderr.contains(&path) && stderr.contains(named), "{path}: {stderr}");
    }
}
