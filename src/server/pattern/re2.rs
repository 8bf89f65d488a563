//! Translates RE2's syntax, which brokers use, to that of `regex_lite`.
//!
//! The two agree on operators, but not on literals. In RE2 a dash that forms no range and a brace
//! that begins no repetition stand for themselves, as do `\<`, and `[` or `&&` in a class. So the
//! translation writes every literal but a letter or digit as a hexadecimal escape. It leaves the
//! nesting of groups and the operands of repetitions for `regex_lite` to check.

/// The characters that the matched names may have.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Alphabet {
    /// These are so few that Unicode classes such as `\pL` need no tables.
    TopicNames,
    Unicode,
}

/// The characters of topic names, as items of a class, with the Unicode classes that have them.
const TOPIC_CHARACTERS: [(&str, [&str; 4]); 6] = [
    ("A-Z", ["Any", "L", "Lu", "Latin"]),
    ("a-z", ["Any", "L", "Ll", "Latin"]),
    ("0-9", ["Any", "N", "Nd", "Common"]),
    ("_", ["Any", "P", "Pc", "Common"]),
    (r"\-", ["Any", "P", "Pd", "Common"]),
    (r"\.", ["Any", "P", "Po", "Common"]),
];
/// The general categories that have no character of a topic name.
const OTHER_CATEGORIES: &str =
    "C Cc Cf Co Cs Lm Lo Lt M Mc Me Mn Nl No Pe Pf Pi Ps S Sc Sk Sm So Z Zl Zp Zs";

/// Returns `None` for a pattern that is not RE2, or has a Unicode class that is not known here.
pub(super) fn translate(pattern: &str, alphabet: Alphabet) -> Option<String> {
    let mut translator = Translator { rest: pattern, alphabet, output: String::new() };
    while !translator.rest.is_empty() {
        translator.token()?;
    }
    Some(translator.output)
}

struct Translator<'a> {
    rest: &'a str,
    alphabet: Alphabet,
    output: String,
}

impl<'a> Translator<'a> {
    fn take_char(&mut self) -> Option<char> {
        let mut chars = self.rest.chars();
        let first = chars.next();
        self.rest = chars.as_str();
        first
    }

    /// Takes the first of these prefixes that the rest of the pattern has.
    fn take_any<'p>(&mut self, prefixes: &[&'p str]) -> Option<&'p str> {
        let prefix = prefixes.iter().find(|prefix| self.rest.starts_with(**prefix))?;
        self.rest = &self.rest[prefix.len()..];
        Some(prefix)
    }

    fn take(&mut self, prefix: &str) -> bool {
        self.take_any(&[prefix]).is_some()
    }

    /// Returns the text before `end`, and skips both.
    fn take_until(&mut self, end: &str) -> Option<&'a str> {
        let (text, rest) = self.rest.split_once(end)?;
        self.rest = rest;
        Some(text)
    }

    fn write_literal(&mut self, literal: char) {
        if literal.is_ascii_alphanumeric() {
            self.output.push(literal);
        } else {
            self.output += &format!(r"\x{{{:x}}}", u32::from(literal));
        }
    }

    fn token(&mut self) -> Option<()> {
        const OPERATORS: [&str; 13] =
            ["(", ")", "|", "*", "+", "?", ".", "^", "$", r"\A", r"\z", r"\b", r"\B"];
        if self.take("(?") {
            self.group()?;
        } else if let Some(operator) = self.take_any(&OPERATORS) {
            self.output += operator;
        } else if let Some(counts) = self.take_repetition() {
            self.output.extend(["{", counts, "}"]);
        } else if self.take("[") {
            self.class()?;
        } else if self.take(r"\Q") {
            let quoted = self.take_until(r"\E").unwrap_or_else(|| std::mem::take(&mut self.rest));
            quoted.chars().for_each(|literal| self.write_literal(literal));
        } else if let Some(items) = self.take_class_escape() {
            self.output.extend(["[", &items?, "]"]);
        } else {
            let literal = self.take_literal()?;
            self.write_literal(literal);
        }
        Some(())
    }

    /// Translates the name or the flags after `(?`. Nothing refers to a name, so it is dropped.
    fn group(&mut self) -> Option<()> {
        if self.take_any(&["P<", "<"]).is_some() {
            let name = self.take_until(">")?;
            let is_word = name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
            return (is_word && !name.is_empty()).then(|| self.output.push('('));
        }
        let (flags, rest) = self.rest.split_at(self.rest.find([':', ')'])?);
        self.rest = rest;
        let (on, off) = flags.split_once('-').unwrap_or((flags, ""));
        if flags.ends_with('-') || !on.chars().chain(off.chars()).all(|it| "imsU".contains(it)) {
            return None;
        }
        if self.take_char()? == ':' {
            self.output += "(?:";
        }
        // RE2 allows an empty list and repeated flags, so each flag gets a directive of its own.
        for (sign, flags) in [("", on), ("-", off)] {
            flags.chars().for_each(|flag| self.output += &format!("(?{sign}{flag})"));
        }
        Some(())
    }

    /// Takes `{n}`, `{n,}` or `{n,m}`, and returns the text between the braces.
    fn take_repetition(&mut self) -> Option<&'a str> {
        let is_count = |text: &str| {
            let is_number = !text.is_empty() && text.bytes().all(|it| it.is_ascii_digit());
            is_number && (text == "0" || !text.starts_with('0'))
        };
        let (counts, rest) = self.rest.strip_prefix('{')?.split_once('}')?;
        let (min, max) = counts.split_once(',').unwrap_or((counts, ""));
        (is_count(min) && (max.is_empty() || is_count(max))).then(|| {
            self.rest = rest;
            counts
        })
    }

    /// Translates a class after its `[`. Its first item may be `]`.
    fn class(&mut self) -> Option<()> {
        let opening = if self.take("^") { "[^" } else { "[" };
        self.output += opening;
        loop {
            self.class_item()?;
            if self.take("]") {
                self.output.push(']');
                return Some(());
            }
        }
    }

    fn class_item(&mut self) -> Option<()> {
        if self.rest.starts_with("[:")
            && let Some(posix_class) = self.take_until(":]")
        {
            self.output.extend([posix_class, ":]"]);
        } else if let Some(items) = self.take_class_escape() {
            self.output += &items?;
        } else {
            let first = self.take_literal()?;
            self.write_literal(first);
            if !self.rest.starts_with("-]") && self.take("-") {
                let last = self.take_literal().filter(|last| *last >= first)?;
                self.output.push('-');
                self.write_literal(last);
            }
        }
        Some(())
    }

    /// Takes an escape such as `\d` or `\pL`, and returns it as items of a class. The inner result
    /// is `None` if it has no translation.
    fn take_class_escape(&mut self) -> Option<Option<String>> {
        let escape = self.take_any(&[r"\d", r"\D", r"\s", r"\S", r"\w", r"\W", r"\p", r"\P"])?;
        Some(match escape {
            r"\p" | r"\P" => self.take_unicode_class(escape == r"\P"),
            _ => Some(escape.into()),
        })
    }

    fn take_unicode_class(&mut self, is_negated: bool) -> Option<String> {
        let name = match self.take_char()? {
            '{' => self.take_until("}")?.to_owned(),
            letter => letter.into(),
        };
        let (name, is_negated) =
            name.strip_prefix('^').map_or((&*name, is_negated), |name| (name, !is_negated));
        let is_known = TOPIC_CHARACTERS.iter().any(|(_, classes)| classes.contains(&name))
            || OTHER_CATEGORIES.split(' ').any(|category| category == name);
        let members =
            TOPIC_CHARACTERS.iter().filter(|(_, classes)| classes.contains(&name) != is_negated);
        // A class must not be empty, and no topic name has a NUL.
        let items = members.map(|(items, _)| *items).chain([r"\x00"]);
        (is_known && self.alphabet == Alphabet::TopicNames).then(|| items.collect())
    }

    /// Takes one character, which may be written as an escape.
    fn take_literal(&mut self) -> Option<char> {
        if !self.take(r"\") {
            return self.take_char();
        }
        let is_octal = |byte: &u8| (b'0'..=b'7').contains(byte);
        let octal_digits = self.rest.bytes().take(3).take_while(is_octal).count();
        // A single digit other than 0 would be a backreference.
        if octal_digits > 1 || self.rest.starts_with('0') {
            return self.take_code_point(octal_digits, 8);
        }
        match self.take_char()? {
            'x' if self.take("{") => {
                self.take_code_point(self.rest.find('}')?, 16).filter(|_| self.take("}"))
            }
            'x' => self.take_code_point(2, 16),
            'a' => Some('\x07'),
            'f' => Some('\x0c'),
            'n' => Some('\n'),
            'r' => Some('\r'),
            't' => Some('\t'),
            'v' => Some('\x0b'),
            other => (!other.is_ascii_alphanumeric()).then_some(other),
        }
    }

    fn take_code_point(&mut self, digits: usize, radix: u32) -> Option<char> {
        let (number, rest) = self.rest.split_at_checked(digits)?;
        self.rest = rest;
        let code_point = u32::from_str_radix(number, radix).ok()?;
        char::from_u32(code_point).filter(|_| !number.starts_with('+'))
    }
}
