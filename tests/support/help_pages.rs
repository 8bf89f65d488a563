//! Checks the examples in all help pages of a program. The benchmark's tests include this file too.

use std::fs;
use std::path::Path;
use std::process::Command;

/// The help pages' examples expect these directories and files in their working directory, which
/// is also their home directory.
const DIRS: &str = "d/events-0 d/prices-0 .zfunc .config/fish/completions .local/share/man/man1 \
                    .local/share/bash-completion/completions target/release";
const FILES: [&str; 3] = ["new.password", "ringlog-0.1", "target/release/ringlog"];

fn help(program: &Path, command: &[String], columns: &str) -> String {
    let mut asked = Command::new(program);
    let output = asked.args(command).arg("--help").env("COLUMNS", columns).output().unwrap();
    assert!(output.status.success(), "{command:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn examples(page: &str) -> &str {
    let block = page.split("\n\n").find(|block| block.starts_with("Example"));
    block.and_then(|block| block.split_once('\n')).map_or("", |(_, lines)| lines)
}

/// The command and all of its subcommands that help lists, at any depth.
fn commands(program: &Path, command: Vec<String>) -> Vec<Vec<String>> {
    let page = help(program, &command, "80");
    let list = page.split_once("\nUsage:").unwrap().1.split("\nOptions:").next().unwrap();
    let names = list.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let names = names.filter(|name| name.starts_with(char::is_lowercase) && *name != "help");
    let inner = names.flat_map(|name| commands(program, [&command[..], &[name.into()]].concat()));
    inner.chain([command.clone()]).collect()
}

/// Pastes each page's examples, as a narrow terminal shows them, into a shell in which the program
/// only parses its arguments. Returns the number of pages that have examples.
pub fn paste_all_examples(program: &str) -> usize {
    let (program, home) = (Path::new(program), tempfile::tempdir().unwrap());
    DIRS.split_whitespace().for_each(|dir| fs::create_dir_all(home.path().join(dir)).unwrap());
    FILES.iter().for_each(|file| fs::write(home.path().join(file), "").unwrap());
    let name = program.file_name().unwrap().display();
    let stubs = ["tail", "find", "jq", "man"].map(|other| format!("{other}() {{ :; }}\n")).concat();
    let mut count = 0;
    for command in commands(program, Vec::new()) {
        let (narrow, wide) = (help(program, &command, "50"), help(program, &command, "200"));
        assert_eq!(examples(&narrow), examples(&wide), "the examples of {command:?} are wrapped");
        let script = format!(
            "PATH=/none\n{name}() {{ \"$0\" \"$@\" --help >/dev/null || echo \"$*\" >>refused; }}\n\
             {stubs}{}",
            examples(&narrow)
        );
        let mut shell = Command::new("bash");
        shell.args(["-ec", &script]).arg(program).current_dir(&home).env("HOME", home.path());
        let output = shell.output().unwrap();
        let refused = fs::read_to_string(home.path().join("refused")).ok();
        assert!(
            output.status.success() && refused.is_none(),
            "{command:?}: {refused:?} {output:?}"
        );
        count += usize::from(!examples(&narrow).is_empty());
    }
    count
}
