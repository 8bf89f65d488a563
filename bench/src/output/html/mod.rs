//! Renders a report as one self-contained HTML file, for phones, desktops and print. Its only
//! script sorts the table of trials.

mod axis;
mod heatmap;
mod labels;
mod layout;
mod line_chart;
mod standalone;
mod tables;
mod text;

use std::fmt::Write as _;

use crate::report::{Chart, LineChart, RunReport, Sentence, TableColumn};
pub use standalone::{SVG_START, SvgFile};
use text::{capitalized, escape, plain, prose};

/// The charts' styles, which standalone SVG files embed too.
const CHART_STYLE: &str = include_str!("chart.css");
const STYLE: &str = include_str!("style.css");
const SCRIPT: &str = include_str!("script.js");

/// A headline with more characters is set in a smaller font.
const SHORT: usize = 36;

pub struct PageContent<'a> {
    /// The name of the browser's tab.
    pub title: &'a str,
    pub report: &'a RunReport,
    pub command: &'a str,
    pub machine: &'a [(String, String)],
    pub warnings: &'a [String],
    pub measurements: &'a TrialTable,
    /// The day of the run: "2026-12-18".
    pub day: &'a str,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct TrialTable {
    pub heads: Vec<TableColumn>,
    pub rows: Vec<Vec<String>>,
}

pub fn page(content: &PageContent<'_>) -> String {
    let report = content.report;
    let mut html = format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n<title>{}</title>\n\
         <style>\n{CHART_STYLE}{STYLE}</style>\n</head>\n<body>\n<main>\n",
        escape(&plain(content.title))
    );
    header(&mut html, content);
    if !report.table.entries.is_empty() {
        let (title, table) = (heading(&report.table.title), tables::entries(&report.table));
        let _ = write!(html, "<section>\n{title}{table}</section>\n\n");
    }
    html.extend(report.notes.iter().map(finding));
    html.push_str(&paragraph("note", &report.asked));
    let names = names(report);
    for chart in &report.charts {
        let (title, note, drawing) = match chart {
            Chart::Curves(curves) => (&curves.title, &curves.note, both_sizes(curves, &names)),
            Chart::Bars(bars) => (&bars.title, &bars.note, tables::bars(bars)),
            Chart::Squares(map) => (&map.title, &map.note, heatmap::draw(map)),
        };
        let (title, note) = (heading(title), paragraph("note", note));
        let _ = write!(html, "<section>\n{title}{note}{drawing}</section>\n\n");
    }
    details(&mut html, content);
    let day = if content.day.is_empty() { String::new() } else { format!(" on {}", content.day) };
    let _ = write!(
        html,
        "</main>\n<footer>Measured with ringlog-bench{}.</footer>\n\
         <script>\n{SCRIPT}</script>\n</body>\n</html>\n",
        escape(&day)
    );
    html
}

/// Draws each chart as an SVG file with a unique name, for a README. The files follow light and
/// dark mode.
pub fn svg_files(report: &RunReport) -> Vec<SvgFile> {
    let mut charts: Vec<SvgFile> = Vec::new();
    let names = names(report);
    for chart in report.charts.iter().filter_map(|chart| standalone::draw(chart, &names)) {
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
        let plain = chart.name.replace(|letter| !is_plain(letter), "-");
        let plain = plain.trim_matches('-').chars().take(60).collect::<String>();
        let stem = if plain.is_empty() { "picture".to_string() } else { plain };
        let is_new = |name: &String| charts.iter().all(|other| other.name != *name);
        let numbered = (2..).map(|number| format!("{stem}-{number}"));
        let name = std::iter::once(stem.clone()).chain(numbered).find(is_new);
        charts.push(SvgFile { name: name.unwrap_or(stem), ..chart });
    }
    charts
}

fn all_curves(report: &RunReport) -> impl Iterator<Item = &LineChart> {
    report.charts.iter().filter_map(|chart| match chart {
        Chart::Curves(curves) => Some(curves),
        Chart::Bars(_) | Chart::Squares(_) => None,
    })
}

/// Names of the drawn lines in all charts: their order gives them their colours.
fn names(report: &RunReport) -> Vec<&str> {
    let mut names: Vec<&str> = Vec::new();
    for line in all_curves(report).flat_map(line_chart::drawn) {
        if !names.contains(&line.name.as_str()) {
            names.push(&line.name);
        }
    }
    names
}

fn heading(title: &str) -> String {
    if title.is_empty() { String::new() } else { format!("<h2>{}</h2>\n", prose(title)) }
}

fn paragraph(class: &str, text: &str) -> String {
    if text.is_empty() {
        String::new()
    } else {
        format!("<p class=\"{class}\">{}</p>\n", prose(text))
    }
}

fn finding(Sentence { lead, text }: &Sentence) -> String {
    let end = if text.is_empty() { "." } else { ":" };
    let end = if lead.is_empty() || lead.ends_with(['.', ':', '?', '!']) { "" } else { end };
    format!("<p><b>{}{end}</b> {}</p>\n", prose(lead), prose(text))
}

/// The top of the page: warnings, the answer, and the commands to run next.
fn header(html: &mut String, content: &PageContent<'_>) {
    let report = content.report;
    html.push_str("<header>\n");
    html.push_str(&paragraph("disturbed", report.disturbed.as_deref().unwrap_or_default()));
    let mut sentences = report.sentences.clone();
    sentences.retain(|sentence| *sentence != Sentence::default());
    if sentences.is_empty() {
        sentences.push(Sentence::new(content.title, ""));
    }
    let first = sentences.remove(0);
    let (lead, text) =
        if first.lead.is_empty() { (first.text, String::new()) } else { (first.lead, first.text) };
    let lead = lead.trim_end_matches([':', '.']);
    let class = if lead.chars().count() > SHORT { " class=\"sentence\"" } else { "" };
    let _ = writeln!(html, "<h1{class}>{}</h1>", prose(lead));
    html.push_str(&paragraph("lead", &capitalized(&text)));
    html.extend(sentences.iter().map(finding));
    if !report.next.is_empty() {
        // A command's purpose is a shell comment above it, so that the whole block can be copied.
        html.push_str("<pre>");
        for (at, Sentence { lead, text }) in report.next.iter().enumerate() {
            let lead = lead.trim_end_matches(':').replace('\n', " ");
            html.push_str(if at > 0 { "\n" } else { "" });
            if !lead.is_empty() {
                let _ = writeln!(html, "<span># {}</span>", escape(&lead));
            }
            let _ = writeln!(html, "{}", escape(text));
        }
        html.push_str("</pre>\n");
    }
    html.push_str("</header>\n\n");
}

/// Three collapsed sections: the method, the machine, and every trial.
fn details(html: &mut String, content: &PageContent<'_>) {
    let mut method: String =
        content.report.method.iter().map(|text| format!("<p>{}</p>\n", prose(text))).collect();
    if !content.command.is_empty() {
        let _ = writeln!(method, "<pre>{}</pre>", escape(content.command));
    }
    fold(html, "How this was measured", &method);
    let mut machine: String =
        content.warnings.iter().map(|text| paragraph("disturbed", text)).collect();
    if !content.machine.is_empty() {
        machine.push_str("<dl>\n");
        for (name, value) in content.machine {
            let _ = writeln!(machine, "<dt>{}</dt><dd>{}</dd>", escape(name), escape(value));
        }
        machine.push_str("</dl>\n");
    }
    let title = match content.warnings.len() {
        0 => "The machine".to_string(),
        1 => "The machine, and a warning".to_string(),
        many => format!("The machine, and {many} warnings"),
    };
    fold(html, &title, &machine);
    if !content.measurements.heads.is_empty() && !content.measurements.rows.is_empty() {
        fold(html, "Every measurement", &tables::measurements(content.measurements));
    }
}

/// Adds a collapsed section, unless it is empty.
fn fold(html: &mut String, title: &str, inside: &str) {
    if !inside.is_empty() {
        let _ = write!(html, "<details>\n<summary>{title}</summary>\n{inside}</details>\n\n");
    }
}

/// Draws a chart for wide and for narrow screens. The style sheet shows one of them.
fn both_sizes(curves: &LineChart, names: &[&str]) -> String {
    let spoken = if curves.spoken.is_empty() { &curves.title } else { &curves.spoken };
    let mut html = format!("<div role=\"img\" aria-label=\"{}\">\n", escape(&plain(spoken)));
    for (class, size) in [("wide", layout::WIDE), ("narrow", layout::NARROW)] {
        let Some(drawing) = line_chart::draw(curves, names, size) else {
            return paragraph("note", "There is nothing to draw: no value was measured.");
        };
        let (width, height) = (drawing.width, drawing.height);
        let _ = write!(
            html,
            "<svg class=\"{class}\" viewBox=\"0 0 {width} {height}\">\n{}</svg>\n",
            drawing.svg
        );
    }
    html.push_str("</div>\n");
    html + &paragraph("note", &line_count_note(curves))
}

/// A note that a chart omits some of its lines; empty if it shows all.
fn line_count_note(curves: &LineChart) -> String {
    match (line_chart::drawn(curves).count(), curves.lines.len()) {
        (shown, all) if shown < all => format!("The chart shows {shown} of {all} lines."),
        _ => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::labels::REGULAR;
    use super::*;
    use crate::report::{
        AxisScale, Bar, BarChart, ChartLine, LimitLine, ReportTable, TableCell, TableColumn,
        TableRow,
    };

    fn show(report: &RunReport) -> String {
        let measurements = TrialTable::default();
        let (machine, warnings) = (&[], &[]);
        let (title, command, day) = ("Run", "ringlog-bench flush", "18 December 2026");
        page(&PageContent {
            title,
            report,
            command,
            machine,
            warnings,
            measurements: &measurements,
            day,
        })
    }

    fn line(name: &str, points: &[(f64, f64)]) -> ChartLine {
        ChartLine::new(name, points.to_vec())
    }

    fn chart(scale: AxisScale, lines: Vec<ChartLine>) -> LineChart {
        LineChart {
            name: "picture".into(),
            title: "Title".into(),
            scale,
            lines,
            ..LineChart::default()
        }
    }

    fn report(charts: impl IntoIterator<Item = LineChart>) -> RunReport {
        let charts = charts.into_iter().map(Chart::Curves).collect();
        RunReport { charts, ..RunReport::default() }
    }

    /// Random numbers that are the same in every run.
    struct Random(u64);

    impl Random {
        fn below(&mut self, end: u64) -> u64 {
            self.0 = self.0.wrapping_mul(6364136223846793005).wrapping_add(1442695040888963407);
            (self.0 >> 33) % end
        }
    }

    /// A label of a chart, read back from the page.
    #[derive(Debug)]
    struct Label {
        class: String,
        text: String,
        left: f64,
        right: f64,
        y: f64,
    }

    fn attribute<'t>(tag: &'t str, name: &str) -> &'t str {
        let value = tag.split_once(&format!(" {name}=\"")).expect("the tag has the attribute").1;
        value.split('"').next().expect("the attribute ends")
    }

    fn labels(svg: &str, font: f64) -> Vec<Label> {
        let tags = svg.lines().filter(|line| line.starts_with("<text"));
        let label = |tag: &str| {
            let class = attribute(tag, "class").to_string();
            let text = tag.split_once('>').expect("the tag ends").1.replace("</text>", "");
            let is_bold = ["name", "value", "asked"].iter().any(|word| class.contains(word));
            let width = labels::width(&text, font) * if is_bold { 1.0 } else { REGULAR };
            let part = match &class {
                class if class.contains("up") || class.contains("flag") => 1.0,
                class if class.contains("tick") => 0.5,
                _ => 0.0,
            };
            let x: f64 = attribute(tag, "x").parse().expect("x is a number");
            let y = attribute(tag, "y").parse().expect("y is a number");
            Label { class, text, left: x - width * part, right: x + width * (1.0 - part), y }
        };
        tags.map(label).collect()
    }

    /// A chart with any scale, lines, limit and question.
    fn random_chart(random: &mut Random) -> LineChart {
        let names = ["group", "each", "dsync", "interval:10ms", "interval:50ms", "os", "os, again"];
        let scale = [AxisScale::Percentiles, AxisScale::Rates, AxisScale::Seconds]
            [random.below(3) as usize];
        let mut lines = Vec::new();
        for name in names.iter().take(random.below(7) as usize + 1) {
            let mut x = 2.0 * 10f64.powi(random.below(4) as i32);
            let mut points = Vec::new();
            for _ in 0..random.below(12) {
                points.push((x, 10f64.powf(random.below(400) as f64 / 100.0 - 1.0)));
                x *= 1.0 + random.below(30) as f64 / 10.0;
            }
            let stops_at = (random.below(2) == 0).then(|| 10f64.powi(random.below(6) as i32 + 1));
            lines.push(ChartLine {
                stops_at,
                has_dots: random.below(2) == 0,
                ..line(name, &points)
            });
        }
        let limit = (random.below(3) > 0).then(|| LimitLine {
            value: 10f64.powf(random.below(300) as f64 / 100.0),
            name: "too slow: you asked for p99 within 10 ms".into(),
        });
        let asked = (random.below(3) > 0).then(|| 2.0 + random.below(30_000) as f64);
        let up = "milliseconds until the ack".into();
        LineChart { limit, asked, up, ..chart(scale, lines) }
    }

    #[test]
    fn labels_never_overlap() {
        let mut random = Random(1);
        for round in 0..500 {
            let curves = random_chart(&mut random);
            for size in [layout::WIDE, layout::NARROW] {
                let Some(drawing) = line_chart::draw(&curves, &[], size) else { continue };
                let labels = labels(&drawing.svg, size.font);
                for (at, one) in labels.iter().enumerate() {
                    let is_inside = one.left >= -13.0 && one.right <= size.width + 1.0;
                    assert!(is_inside && one.y <= drawing.height, "{round}: {one:?} {curves:#?}");
                    for other in &labels[..at] {
                        let is_apart = one.left >= other.right
                            || other.left >= one.right
                            || (one.y - other.y).abs() >= size.font * 0.9;
                        let is_name = one.class.starts_with("name");
                        let is_other = !is_name || one.text != other.text;
                        assert!(is_apart && is_other, "{round}: {one:?} {other:?} {curves:#?}");
                    }
                }
            }
        }
    }

    #[test]
    fn what_people_wrote_is_escaped_everywhere() {
        let evil = "<script>\"&\u{1b}";
        let text = || evil.to_string();
        let table = ReportTable {
            title: text(),
            of: text(),
            columns: vec![TableColumn { title: text(), is_minor: false }],
            entries: vec![TableRow {
                name: text(),
                cells: vec![TableCell { text: text(), fails: true }],
                remark: text(),
                is_best: true,
            }],
        };
        let bar = Bar { name: text(), value: 1.0, text: text(), ..Bar::default() };
        let bars =
            BarChart { title: text(), note: text(), of: text(), unit: text(), bars: vec![bar] };
        let curves = LineChart {
            name: text(),
            note: text(),
            spoken: text(),
            up: text(),
            limit: Some(LimitLine { value: 1.0, name: text() }),
            title: text(),
            ..chart(AxisScale::Rates, vec![line(evil, &[(1.0, 1.0)])])
        };
        let report = RunReport {
            data: Default::default(),
            disturbed: Some(text()),
            asked: text(),
            sentences: vec![Sentence::new(evil, evil), Sentence::new(evil, evil)],
            table,
            notes: vec![Sentence::new(evil, evil)],
            next: vec![Sentence::new(evil, evil)],
            charts: vec![Chart::Curves(curves), Chart::Bars(bars)],
            method: vec![text()],
        };
        let head = TableColumn { title: text(), is_minor: true };
        let html = page(&PageContent {
            title: evil,
            report: &report,
            command: evil,
            machine: &[(text(), text())],
            warnings: &[text()],
            measurements: &TrialTable { heads: vec![head], rows: vec![vec![text()]] },
            day: evil,
        });
        let SvgFile { name, svg, .. } = svg_files(&report).remove(0);
        assert_eq!(name, "script");
        for file in [html.replacen("<script>\n", "", 1), svg] {
            assert!(!file.contains("<script>"), "{file}");
            assert!(!file.contains('\u{1b}') && !file.contains("\"&\u{fffd}"), "{file}");
        }
    }

    #[test]
    fn names_in_quotes_are_code_and_apostrophes_are_not() {
        let sentence = Sentence::new("Use 'group'", "the policies' p99 isn't 5 ms with 'a b'.");
        let html = show(&RunReport { sentences: vec![sentence], ..RunReport::default() });
        assert!(html.contains("<h1>Use <code>group</code></h1>"), "{html}");
        let text = "The policies' p99 isn't 5\u{a0}ms with <code>a b</code>.";
        assert!(html.contains(text), "{html}");
    }

    #[test]
    fn no_value_breaks_a_chart() {
        let values = [f64::NAN, f64::INFINITY, f64::NEG_INFINITY, -1.0, 0.0, 1e-300, 1.0, 1e300];
        let mut all = Vec::new();
        for scale in [AxisScale::Percentiles, AxisScale::Rates, AxisScale::Seconds] {
            all.push(chart(scale, Vec::new()));
            for value in values {
                let points = values.map(|other| (value, other));
                let turned = values.map(|other| (other, value));
                let stops = ChartLine { stops_at: Some(value), ..line("stops", &[]) };
                let limit = Some(LimitLine { value, name: "limit".into() });
                let lines =
                    vec![line("", &points), line("", &turned), line("one", &[(value, 1.0)]), stops];
                all.push(LineChart { limit, asked: Some(value), ..chart(scale, lines) });
            }
        }
        let report = report(all);
        for text in svg_files(&report).into_iter().map(|chart| chart.svg).chain([show(&report)]) {
            let is_drawn = |line: &&str| {
                ["<path", "<circle", "<text", "<svg"].iter().any(|tag| line.starts_with(tag))
            };
            for tag in text.lines().filter(is_drawn) {
                assert!(!tag.contains("NaN") && !tag.contains("inf"), "{tag}");
            }
        }
    }

    #[test]
    fn six_lines_are_drawn_and_the_recommended_one_is_among_them() {
        let names: Vec<String> = (0..10).map(|number| format!("policy {number}")).collect();
        let lines = names.iter().map(|name| line(name, &[(2.0, 1.0), (100.0, 5.0)])).collect();
        let svg = svg_files(&report([chart(AxisScale::Percentiles, lines)])).remove(0).svg;
        assert_eq!(svg.matches("<path class=\"line").count(), 6);
        assert!(svg.contains("<path class=\"line c1 best\"") && svg.contains(">policy 0</text>"));
    }

    #[test]
    fn a_policy_has_the_same_colour_in_every_chart() {
        let some = |names: &[&str]| {
            let lines = names.iter().map(|name| line(name, &[(2.0, 1.0), (9.0, 3.0)])).collect();
            chart(AxisScale::Percentiles, lines)
        };
        let report = report([some(&["group", "each", "os"]), some(&["group", "os"])]);
        for SvgFile { svg, .. } in svg_files(&report) {
            let tag = svg.lines().find(|line| line.ends_with(">os</text>")).expect("os has a name");
            assert_eq!(attribute(tag, "class"), "name c3");
        }
    }

    #[test]
    fn a_disturbance_comes_before_all_else() {
        let disturbed = Some("Other programs used 1.1 of 2 cores.".to_string());
        let html =
            show(&RunReport { disturbed, asked: "Asked for: all".into(), ..RunReport::default() });
        let place = |text: &str| html.find(text).expect("the page has the text");
        assert!(place("Other programs") < place("<h1>") && place("<h1>") < place("Asked for"));
    }

    #[test]
    fn a_page_needs_nothing_from_the_network() {
        let html = show(&report([chart(AxisScale::Rates, vec![line("group", &[(1.0, 1.0)])])]));
        for word in ["://", "src=", "@import", "url("] {
            assert!(!html.contains(word), "{word}");
        }
    }

    #[test]
    fn each_chart_has_a_file_name_of_its_own() {
        let named = |name: &str| {
            let lines = vec![line("group", &[(2.0, 1.0)])];
            LineChart { name: name.into(), ..chart(AxisScale::Percentiles, lines) }
        };
        let all = ["latency", "latency", "../../etc/passwd", ""].map(named);
        let names: Vec<String> =
            svg_files(&report(all)).into_iter().map(|chart| chart.name).collect();
        assert_eq!(names, ["latency", "latency-2", "etc-passwd", "picture"]);
    }

    #[test]
    fn bars_are_drawn_only_for_what_has_a_length() {
        let values = [f64::NAN, -1.0, 0.0, 5.0, 10.0, f64::INFINITY];
        let bars =
            values.map(|value| Bar { value, text: "text".into(), ..Bar::default() }).to_vec();
        let chart = Chart::Bars(BarChart { bars, ..BarChart::default() });
        let html = show(&RunReport { charts: vec![chart], ..RunReport::default() });
        let parts: Vec<&str> =
            html.split("--part: ").skip(1).filter_map(|text| text.split('"').next()).collect();
        assert_eq!(parts, ["0.500", "1.000", "1.000"]);
    }
}
