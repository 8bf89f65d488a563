//! Draws each chart as an SVG file of its own, with its title and its colours, for a README.

use std::fmt::Write as _;

use super::labels::{REGULAR, cut, width, wrap};
use super::layout::WIDE;
use super::line_chart::{self, Drawing};
use super::text::{escape, plain};
use super::{CHART_STYLE, line_count_note};
use crate::report::{BarChart, Chart, Heatmap, Tone};

/// Each file begins so, which tells it from a picture of the user's.
pub const SVG_START: &str = r#"<svg xmlns="http://www.w3.org/2000/svg" role="img" width="#;
/// Pixels around a chart.
const BORDER: f64 = 24.0;
/// Pixels from one bar or heatmap row to the next.
const ROW_HEIGHT: f64 = 30.0;
/// Pixels between a bar and the texts on its sides.
const GAP: f64 = 8.0;

/// The styles that only these files need, since the page renders bars and heatmaps as tables.
const STYLE: &str = "svg text.label { fill: var(--text); } .right { text-anchor: end; }\n\
    .bar { fill: var(--bar); } .bar.best { fill: var(--c1); }\n\
    .bar.bound { fill: none; stroke: var(--bar); stroke-width: 2; }\n\
    .marked { stroke: var(--limit); stroke-width: 2; }\n";

pub struct SvgFile {
    /// The file name without its extension.
    pub name: String,
    pub title: String,
    pub svg: String,
}

/// Draws a chart, or returns `None` if it would be empty. `lines` are the names of the lines in
/// all charts, whose order gives them their colours.
pub fn draw(chart: &Chart, lines: &[&str]) -> Option<SvgFile> {
    let (name, title, note, description, drawing) = match chart {
        Chart::Curves(it) => {
            let note = format!("{} {}", it.note, line_count_note(it));
            (it.name.as_str(), &it.title, note, &it.spoken, line_chart::draw(it, lines, WIDE)?)
        }
        Chart::Bars(it) => ("bars", &it.title, it.note.clone(), &it.unit, bars(it)?),
        Chart::Squares(it) => ("map", &it.title, it.note.clone(), &it.note, squares(it)?),
    };
    let title = plain(title);
    let titles = wrap(&title, 20.0, drawing.width);
    let notes = wrap(&plain(&note), 14.0 * REGULAR, drawing.width);
    let titles = titles.iter().map(|line| ("title", 28.0, line));
    let heading = titles.chain(notes.iter().map(|line| ("note", 22.0, line)));
    let above = heading.clone().map(|(_, height, _)| height).sum::<f64>() + BORDER / 2.0;
    let (width, height) = (drawing.width + 2.0 * BORDER, drawing.height + above + 2.0 * BORDER);
    let (left, top) = (-BORDER, -BORDER - above);
    let mut svg = format!(
        "{SVG_START}\"{width}\" height=\"{height}\" viewBox=\"{left} {top} {width} {height}\">\n\
         <title>{}</title>\n<desc>{}</desc>\n<style>\n{CHART_STYLE}{STYLE}</style>\n\
         <rect class=\"page\" x=\"{left}\" y=\"{top}\" width=\"{width}\" height=\"{height}\"/>\n",
        escape(&title),
        escape(&plain(description))
    );
    let mut y = -above;
    for (class, height, line) in heading {
        y += height;
        label(&mut svg, class, 0.0, y - height / 4.0, line);
    }
    svg.push_str(&drawing.svg);
    svg.push_str("</svg>\n");
    Some(SvgFile { name: name.to_string(), title, svg })
}

fn label(svg: &mut String, class: &str, x: f64, y: f64, text: &str) {
    let _ =
        writeln!(svg, "<text class=\"{class}\" x=\"{x:.1}\" y=\"{y:.1}\">{}</text>", escape(text));
}

/// The width of a column that holds these texts, up to a share of the chart's width.
fn column_width<'t>(texts: impl Iterator<Item = &'t String>, share: f64) -> f64 {
    let widest = texts.map(|text| width(text, WIDE.font * REGULAR)).fold(0.0, f64::max);
    widest.min(WIDE.width * share)
}

/// Draws horizontal bars on a linear scale that begins at 0.
fn bars(chart: &BarChart) -> Option<Drawing> {
    let names = column_width(chart.bars.iter().map(|bar| &bar.name), 0.45);
    let texts = column_width(chart.bars.iter().map(|bar| &bar.text), 0.3);
    let (left, space) = (names + GAP, WIDE.width - names - texts - 2.0 * GAP);
    let values = chart.bars.iter().map(|bar| bar.value).filter(|value| value.is_finite());
    let greatest = values.fold(0.0, f64::max);
    let font = WIDE.font * REGULAR;
    let mut svg = String::new();
    for (at, bar) in chart.bars.iter().enumerate() {
        let top = at as f64 * ROW_HEIGHT;
        let length =
            if bar.value > 0.0 { (bar.value / greatest * space).clamp(2.0, space) } else { 0.0 };
        let class = match (bar.is_bound, bar.is_best) {
            (true, _) => "bar bound",
            (false, true) => "bar best",
            (false, false) => "bar",
        };
        label(&mut svg, "label right", names, top + 20.0, &cut(&bar.name, font, names));
        let _ = writeln!(
            svg,
            "<rect class=\"{class}\" x=\"{left:.1}\" y=\"{}\" width=\"{length:.1}\" \
             height=\"20\"/>",
            top + 5.0
        );
        label(&mut svg, "label", left + length + GAP, top + 20.0, &cut(&bar.text, font, texts));
    }
    let height = chart.bars.len() as f64 * ROW_HEIGHT;
    (!svg.is_empty()).then_some(Drawing { width: WIDE.width, height, svg })
}

/// Draws the grids of a heatmap one below the other, each cell with its value and its ratio.
fn squares(chart: &Heatmap) -> Option<Drawing> {
    let rows = chart.grids.iter().flat_map(|grid| &grid.rows);
    let left = column_width(rows.map(|row| &row.name).chain([&chart.of]), 0.3) + GAP;
    let (mut svg, mut top) = (String::new(), 0.0);
    for grid in &chart.grids {
        let step = (WIDE.width - left) / grid.columns.len().max(1) as f64;
        let middle = |at: usize| left + (at as f64 + 0.5) * step;
        label(&mut svg, "asked", 0.0, top + 24.0, &grid.name);
        top += ROW_HEIGHT;
        label(&mut svg, "note", 0.0, top + 20.0, &chart.of);
        for (at, column) in grid.columns.iter().enumerate() {
            label(&mut svg, "tick", middle(at), top + 20.0, column);
        }
        top += ROW_HEIGHT;
        for row in &grid.rows {
            label(&mut svg, "label", 0.0, top + 20.0, &row.name);
            for (at, square) in row.squares.iter().enumerate() {
                let Some(square) = square else { continue };
                let _ = writeln!(
                    svg,
                    "<rect class=\"{}\" style=\"fill: var(--{})\" x=\"{:.1}\" y=\"{}\" \
                     width=\"{:.1}\" height=\"27\"/>",
                    if square.is_marked { "marked" } else { "" },
                    colour(square.tone),
                    left + at as f64 * step,
                    top + 1.0,
                    step - 3.0
                );
                let text = format!("{} ({})", square.text, square.beside);
                label(&mut svg, "label tick", middle(at), top + 20.0, text.trim_end_matches(" ()"));
            }
            top += ROW_HEIGHT;
        }
    }
    (!svg.is_empty()).then_some(Drawing { width: WIDE.width, height: top, svg })
}

fn colour(tone: Tone) -> &'static str {
    match tone {
        Tone::MuchBetter => "much-better",
        Tone::Better => "better",
        Tone::Equal => "panel",
        Tone::Worse => "worse",
        Tone::MuchWorse => "much-worse",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::Bar;

    #[test]
    fn bars_are_as_long_as_their_values_and_stay_within_the_chart() {
        let values = [f64::NAN, -1.0, 0.0, 5.0, 10.0, f64::INFINITY];
        let bars = values.map(|value| Bar { value, name: "<b>".into(), ..Bar::default() }).to_vec();
        let svg = draw(&Chart::Bars(BarChart { bars, ..BarChart::default() }), &[]).unwrap().svg;
        let length = |line: &str| line.split("width=\"").nth(1)?.split('"').next()?.parse().ok();
        let rectangles = svg.lines().filter(|line| line.starts_with("<rect class=\"bar"));
        let lengths: Vec<f64> = rectangles.filter_map(length).collect();
        assert_eq!(lengths[..3], [0.0; 3]);
        assert!((lengths[3] * 2.0 - lengths[4]).abs() < 0.2, "{lengths:?}");
        assert!(lengths[4] == lengths[5] && lengths[5] < WIDE.width && !svg.contains("<b>"));
        assert!(draw(&Chart::Bars(BarChart::default()), &[]).is_none());
    }
}
