//! Measures, shortens and places chart labels.
//!
//! The reader's font is unknown, so widths are those of a wide one, DejaVu Sans Bold.

/// Regular characters are narrower than bold ones by this factor.
pub const REGULAR: f64 = 0.9;

/// Widths of the characters from the space to the tilde, in hundredths of the font size.
const WIDTHS: [u8; 95] = [
    35, 46, 52, 84, 70, 100, 87, 31, 46, 46, 52, 84, 38, 42, 38, 37, 70, 70, 70, 70, 70, 70, 70,
    70, 70, 70, 40, 40, 84, 84, 84, 58, 100, 77, 76, 73, 83, 68, 68, 82, 84, 37, 37, 77, 64, 100,
    84, 85, 73, 85, 77, 72, 68, 81, 77, 110, 77, 72, 73, 46, 37, 46, 84, 50, 50, 67, 72, 59, 72,
    68, 44, 72, 71, 34, 34, 67, 34, 104, 71, 69, 72, 72, 49, 60, 48, 71, 65, 92, 65, 65, 58, 71,
    37, 71, 84,
];

const ELLIPSIS: char = '\u{2026}';

pub type PlotPoint = (f64, f64);

pub fn width(text: &str, font: f64) -> f64 {
    let hundredths = |letter: char| match letter {
        '\u{a0}' => 35.0,
        ' '..='~' => f64::from(WIDTHS[letter as usize - 32]),
        '\u{80}'..'\u{2000}' => 80.0,
        _ => 120.0,
    };
    text.chars().map(hundredths).sum::<f64>() * font / 100.0
}

/// Elides the middle of a text that is wider than `max_width`.
pub fn cut(text: &str, font: f64, max_width: f64) -> String {
    if width(text, font) <= max_width {
        return text.to_string();
    }
    let letters: Vec<char> = text.chars().collect();
    // No letter is narrower than a quarter of the font size, so more than these never fit.
    let most = letters.len().saturating_sub(1).min((max_width.max(0.0) / font * 4.0) as usize);
    let shorter = |run: usize| {
        let (head, tail) = (run.div_ceil(2), run / 2);
        let mut short: String = letters[..head].iter().collect();
        short.push(ELLIPSIS);
        short.extend(&letters[letters.len() - tail..]);
        short
    };
    let fitting = (1..=most).rev().map(shorter).find(|short| width(short, font) <= max_width);
    fitting.unwrap_or_else(|| ELLIPSIS.to_string())
}

/// Wraps a text into the fewest lines of similar length that fit into `max_width`. A wider word is
/// elided.
pub fn wrap(text: &str, font: f64, max_width: f64) -> Vec<String> {
    let words = text.split(' ').filter(|word| !word.is_empty());
    let words: Vec<String> = words.map(|word| cut(word, font, max_width)).collect();
    let mut lines = fill(&words, font, max_width);
    let mut narrower = max_width - font;
    while narrower > max_width / 2.0 {
        let shorter = fill(&words, font, narrower);
        if shorter.len() > lines.len() || shorter.iter().any(|line| width(line, font) > narrower) {
            break;
        }
        lines = shorter;
        narrower -= font;
    }
    lines
}

fn fill(words: &[String], font: f64, max_width: f64) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in words {
        match lines.last_mut() {
            Some(line) if width(line, font) + width(word, font) + width(" ", font) <= max_width => {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.push(word.clone()),
        }
    }
    lines
}

/// Shortens names until they fit, and keeps them distinct: "interval:10ms" becomes "interval" only
/// if there is no "interval:50ms".
pub fn short_names(names: &[&str], font: f64, max_width: f64) -> Vec<String> {
    let parts: [fn(&str) -> &str; 3] = [
        |name| name,
        |name| name.split(':').next().unwrap_or_default(),
        |name| name.rsplit([' ', '/']).next().unwrap_or_default().trim_matches(['(', ')']),
    ];
    let mut short: Vec<String> = Vec::new();
    for name in names {
        let part = parts.into_iter().map(|part| (part(name), part)).find(|(text, part)| {
            let is_only = names.iter().filter(|other| part(other) == *text).count() == 1;
            is_only && !text.is_empty() && width(text, font) <= max_width
        });
        let text = part.map(|(text, _)| text).or_else(|| own_word(name, names));
        let mut label =
            cut(&text.map_or_else(|| differing_words(name, names), String::from), font, max_width);
        let mut number = 2;
        while short.contains(&label) {
            let end = format!(" {number}");
            label = cut(name, font, max_width - width(&end, font)) + &end;
            number += 1;
        }
        short.push(label);
    }
    short
}

fn words(name: &str) -> impl Iterator<Item = &str> {
    name.split([' ', ',', '(', ')']).filter(|word| !word.is_empty())
}

/// A name without the words that all names have. In a sweep, its values remain.
fn differing_words(name: &str, names: &[&str]) -> String {
    let own =
        words(name).filter(|word| !names.iter().all(|name| words(name).any(|it| it == *word)));
    Some(own.collect::<Vec<_>>().join(" ")).filter(|own| !own.is_empty()).unwrap_or(name.into())
}

/// The first word of a name that none of the other names has.
fn own_word<'a>(name: &'a str, names: &[&'a str]) -> Option<&'a str> {
    let has = |word: &str| names.iter().filter(|name| words(name).any(|it| it == word)).count();
    words(name).find(|word| has(word) == 1)
}

/// Moves labels vertically until they are `apart`, each as little as possible.
pub fn spread(wanted: &[f64], apart: f64, low: f64, high: f64) -> Vec<f64> {
    let mut order: Vec<usize> = (0..wanted.len()).collect();
    order.sort_by(|a, b| wanted[*a].total_cmp(&wanted[*b]));
    // Labels that would overlap form a block, centred on their wanted positions. Positions exclude
    // the height of the labels above, so all labels of a block have the same one.
    let mut blocks: Vec<(f64, usize)> = Vec::new();
    for (rank, label) in order.iter().enumerate() {
        let mut block = (wanted[*label] - apart * rank as f64, 1);
        while let Some((place, size)) = blocks.pop_if(|(place, _)| *place > block.0) {
            let sum = place * size as f64 + block.0 * block.1 as f64;
            block = (sum / (size + block.1) as f64, size + block.1);
        }
        blocks.push(block);
    }
    let lowest = high - apart * wanted.len().saturating_sub(1) as f64;
    let places = blocks.iter().flat_map(|(place, size)| std::iter::repeat_n(*place, *size));
    let mut spread = wanted.to_vec();
    for (rank, (label, place)) in order.iter().zip(places).enumerate() {
        spread[*label] = place.min(lowest).max(low) + apart * rank as f64;
    }
    spread
}

/// The rectangle that a label covers; `x` and `y` are its upper left corner.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Area {
    pub x: f64,
    pub y: f64,
    pub width: f64,
    pub height: f64,
}

impl Area {
    fn holds(&self, (x, y): PlotPoint) -> bool {
        (self.x..self.x + self.width).contains(&x) && (self.y..self.y + self.height).contains(&y)
    }

    fn touches(&self, other: &Self) -> bool {
        self.x < other.x + other.width
            && other.x < self.x + self.width
            && self.y < other.y + other.height
            && other.y < self.y + self.height
    }
}

/// Records what has been drawn, so that a label can find free space.
#[derive(Default)]
pub(super) struct Occupancy {
    points: Vec<PlotPoint>,
    areas: Vec<Area>,
}

impl Occupancy {
    /// Records a line as points so dense that no label fits between them.
    pub fn add_line(&mut self, line: &[PlotPoint]) {
        for ends in line.windows(2) {
            let [(x1, y1), (x2, y2)] = [ends[0], ends[1]];
            let steps = ((x2 - x1).hypot(y2 - y1) / 3.0).ceil().max(1.0);
            for step in 0..=steps as usize {
                let part = step as f64 / steps;
                self.points.push((x1 + (x2 - x1) * part, y1 + (y2 - y1) * part));
            }
        }
    }

    pub fn add_area(&mut self, area: Area) {
        self.areas.push(area);
    }

    /// Returns the first free place, or the one that covers least.
    pub fn freest(&self, places: &[Area]) -> Option<Area> {
        places.iter().copied().min_by_key(|place| self.count(place))
    }

    pub fn is_free(&self, place: &Area) -> bool {
        self.count(place) == 0
    }

    fn count(&self, place: &Area) -> usize {
        let labels = self.areas.iter().filter(|area| place.touches(area)).count();
        // A label is unreadable on another label, but readable on a line.
        labels * 1_000 + self.points.iter().filter(|point| place.holds(**point)).count()
    }
}
