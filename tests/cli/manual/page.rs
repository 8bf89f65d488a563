//! Reads the commands of a page, and compares an output with the one that it shows.

/// The runner of a block is the test or script that executes it. The HTML comment above the block
/// chooses it.
#[derive(Clone)]
pub enum Runner {
    EveryTest,
    LongStage,
    /// The path of another test or script.
    Other(String),
    Nobody,
}

pub struct Block {
    pub runner: Runner,
    pub commands: Vec<Command>,
}

pub struct Command {
    pub line: usize,
    pub text: String,
    /// `None` in a block that shows no output.
    shown: Option<Vec<String>>,
}

pub fn blocks(page: &str) -> Vec<Block> {
    let lines: Vec<&str> = page.lines().collect();
    let comment =
        |line: &str, key| Some(line.strip_prefix(key)?.trim_end_matches("-->").trim().to_string());
    let of_page = lines.iter().find_map(|line| comment(line, "<!-- page run by:"));
    let mut blocks = Vec::new();
    for (at, fence) in lines.iter().enumerate() {
        let body = lines[at + 1..].iter().copied().take_while(|line| *line != "```");
        let commands = match *fence {
            "```console" => transcript(body.zip(at + 2..)),
            "```sh" => {
                let text = format!("set -e\n{}\nset +e", Vec::from_iter(body).join("\n"));
                vec![Command { line: at + 2, text, shown: None }]
            }
            _ => continue,
        };
        let above = lines[at - 1];
        let runner = match comment(above, "<!-- run by:").or(of_page.clone()) {
            Some(other) => Runner::Other(other),
            None if above.starts_with("<!-- needs:") => Runner::LongStage,
            None if above.starts_with("<!-- not run:") => Runner::Nobody,
            None => Runner::EveryTest,
        };
        blocks.push(Block { runner, commands });
    }
    blocks
}

/// A command follows a prompt, and continues after a backslash. All other lines are its output.
fn transcript<'p>(lines: impl Iterator<Item = (&'p str, usize)>) -> Vec<Command> {
    let mut commands: Vec<Command> = Vec::new();
    for (text, line) in lines {
        match (text.strip_prefix("$ "), commands.last_mut()) {
            (Some(text), _) => {
                commands.push(Command { line, text: text.into(), shown: Some(Vec::new()) });
            }
            (None, Some(last)) if last.text.ends_with('\\') => last.text += &format!("\n{text}"),
            (None, Some(last)) => last.shown.get_or_insert_default().push(text.into()),
            (None, None) => {}
        }
    }
    commands
}

impl Command {
    pub fn accepts(&self, printed: &str) -> bool {
        let Some(shown) = &self.shown else { return true };
        if self.text.starts_with("ringlog-bench ") {
            // The words of an answer follow from its figures, but its table always has these rows.
            let mut parts = shown.split(|line| line.is_empty() || line == "...");
            let table = parts.find(|lines| is_table(lines)).unwrap();
            let mut names =
                table.iter().map(|row| without_figures(row.split("  ").next().unwrap()));
            let printed: Vec<String> = printed.lines().map(without_figures).collect();
            return names.all(|name| printed.iter().any(|line| line.starts_with(&name)));
        }
        // Records are the same in every run, so their numbers count.
        let is_exact = self.text.starts_with("ringlog consume") && !self.text.contains("produce");
        let compared =
            |line: &str| if is_exact { line.trim_end().into() } else { without_figures(line) };
        let level = crate::support::process::flushed_level_in(env!("CARGO_TARGET_TMPDIR"));
        let level = format!("level met: {}", level.name());
        let shown = shown.iter().map(|line| compared(&line.replace("level met: durable", &level)));
        let shown: Vec<String> = shown.collect();
        matches(&shown, &Vec::from_iter(printed.lines().map(compared)))
    }
}

fn is_table(lines: &[String]) -> bool {
    lines.first().is_some_and(|head| head.contains("  "))
}

fn matches(shown: &[String], printed: &[String]) -> bool {
    match shown.split_first() {
        None => printed.is_empty(),
        Some((line, rest)) if line == "..." => {
            (0..=printed.len()).any(|skipped| matches(rest, &printed[skipped..]))
        }
        Some((line, rest)) => printed.first() == Some(line) && matches(rest, &printed[1..]),
    }
}

/// Replaces each id and each number by `N`, and drops units and padding.
fn without_figures(line: &str) -> String {
    let is_unit = |word: &&str| {
        let unit = word.trim_end_matches([')', ',', ';']).trim_end_matches("/s");
        ["B", "kB", "MB", "GB", "TB", "s", "ms"].contains(&unit)
    };
    let replaced = line.split_whitespace().filter(|word| !is_unit(word)).map(|word| {
        let id = word.trim_end_matches(',');
        if id.len() == 22 && id.chars().any(char::is_uppercase) && !id.contains([':', '.', '=']) {
            return "N".to_string();
        }
        let mut kept = String::new();
        for c in word.chars() {
            let continues = kept.ends_with('N') && (c.is_ascii_digit() || c == '.');
            kept.extend((!continues).then_some(if c.is_ascii_digit() { 'N' } else { c }));
        }
        kept
    });
    replaced.collect::<Vec<_>>().join(" ")
}

#[test]
fn an_output_may_differ_only_in_its_figures_and_ids() {
    let page = "\n```console\n$ a \\\n  b\nid: G1bp5cr-SZyfZjnh-VhA8Q, 3 (9.2 MB/s)\n...\nend\n```";
    let [Block { commands, .. }] = &blocks(page)[..] else { panic!("one block") };
    let first = "id: oeig4F6JTwuLZsygNpXqUw,   41 (12 B/s)";
    assert_eq!(commands[0].text, "a \\\n  b");
    assert!(commands[0].accepts(&format!("{first}\nmore\nend\n")));
    for wrong in [format!("{first}\nEnd"), format!("{first}\nend\nmore"), "id: 3\nend".into()] {
        assert!(!commands[0].accepts(&wrong), "{wrong}");
    }
}

#[test]
fn consumed_records_may_not_differ_at_all() {
    let blocks = blocks("\n```console\n$ ringlog consume t\n1001\n```");
    assert!(blocks[0].commands[0].accepts("1001\n") && !blocks[0].commands[0].accepts("1002\n"));
}
