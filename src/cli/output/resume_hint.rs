//! Formats the running command with changed flags, as a resume hint that users can copy.

use std::ffi::OsString;

/// Formats this command for a shell. The flags in `without` are removed with their values, and
/// those in `with` are added.
pub fn command(without: &[&str], with: &[(&str, String)]) -> String {
    let mut arguments = std::env::args_os().map(OsString::into_string);
    // Non-UTF-8 arguments are converted lossily: a terminal could not copy them anyway.
    let mut words: Vec<String> = arguments
        .by_ref()
        .map(|word| word.unwrap_or_else(|raw| raw.display().to_string()))
        .collect();
    rewrite(&mut words, without, with);
    words.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ")
}

fn rewrite(words: &mut Vec<String>, without: &[&str], with: &[(&str, String)]) {
    let flags_end = words.iter().position(|word| word == "--").unwrap_or(words.len());
    let operands = words.split_off(flags_end);
    let mut is_value = false;
    words.retain(|word| {
        if std::mem::take(&mut is_value) {
            return false;
        }
        is_value = without.contains(&word.as_str());
        let is_joined = word.split_once('=').is_some_and(|(flag, _)| without.contains(&flag));
        !is_value && !is_joined
    });
    for (flag, value) in with {
        words.extend([(*flag).to_owned(), value.clone()]);
    }
    words.extend(operands);
}

/// Quotes a word for a POSIX shell, if it needs quotes.
fn quoted(word: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"_-+=./:,@%".contains(&byte);
    if !word.is_empty() && word.bytes().all(is_plain) {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rewritten(command: &[&str], without: &[&str], with: &[(&str, &str)]) -> String {
        let mut words: Vec<String> = command.iter().map(|word| (*word).to_owned()).collect();
        let with: Vec<(&str, String)> =
            with.iter().map(|(flag, value)| (*flag, (*value).to_owned())).collect();
        rewrite(&mut words, without, &with);
        words.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn flags_are_replaced_wherever_and_however_they_were_written() {
        let with = [("--from-line", "9")];
        for command in [
            &["ringlog", "produce", "t"][..],
            &["ringlog", "produce", "--from-line", "3", "t"],
            &["ringlog", "produce", "--from-line=3", "t"],
        ] {
            let told = rewritten(command, &["--from-line"], &with);
            assert_eq!(told, "ringlog produce t --from-line 9");
        }
        let told = rewritten(&["ringlog", "produce", "--", "-t"], &["--from-line"], &with);
        assert_eq!(told, "ringlog produce --from-line 9 -- -t");
    }

    #[test]
    fn a_shell_reads_back_what_was_typed() {
        let told = rewritten(&["ringlog", "it's", "a b", "", "$x", "a=b,c:1%"], &[], &[]);
        assert_eq!(told, r"ringlog 'it'\''s' 'a b' '' '$x' a=b,c:1%");
    }
}
