//! Renders heatmaps as HTML tables, which screen readers can read.

use std::fmt::Write as _;

use super::text::{escape, keep_units};
use crate::report::{Grid, Heatmap, HeatmapCell, Tone};

pub fn draw(squares: &Heatmap) -> String {
    squares.grids.iter().map(|grid| table(&squares.of, grid)).collect()
}

fn table(of: &str, grid: &Grid) -> String {
    let mut html = format!(
        "<table class=\"squares\">\n<caption>{}</caption>\n<thead><tr><th scope=\"col\">{}</th>",
        escape(&grid.name),
        escape(of)
    );
    for column in &grid.columns {
        let _ = write!(html, "<th scope=\"col\">{}</th>", escape(&keep_units(column)));
    }
    html.push_str("</tr></thead>\n<tbody>\n");
    for row in &grid.rows {
        let _ = write!(html, "<tr><th scope=\"row\">{}</th>", escape(&row.name));
        for at in 0..grid.columns.len() {
            match row.squares.get(at).and_then(Option::as_ref) {
                Some(one) => square(&mut html, one),
                None => html.push_str("<td></td>"),
            }
        }
        html.push_str("</tr>\n");
    }
    html.push_str("</tbody>\n</table>\n");
    html
}

fn square(html: &mut String, one: &HeatmapCell) {
    let tone = match one.tone {
        Tone::MuchBetter => "better much",
        Tone::Better => "better",
        Tone::Equal => "equal",
        Tone::Worse => "worse",
        Tone::MuchWorse => "worse much",
    };
    let marked = if one.is_marked { " marked" } else { "" };
    let _ = write!(html, "<td class=\"{tone}{marked}\">{}", escape(&keep_units(&one.text)));
    for (class, text) in [("", &one.beside), (" class=\"minor\"", &one.more)] {
        if !text.is_empty() {
            let _ = write!(html, "<small{class}>{}</small>", escape(&keep_units(text)));
        }
    }
    html.push_str("</td>");
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::GridRow;

    #[test]
    fn what_is_missing_leaves_its_place_empty_and_all_text_is_escaped() {
        let text = || "<b>".to_string();
        let (beside, more) = (text(), text());
        let one =
            HeatmapCell { text: text(), beside, more, tone: Tone::MuchWorse, is_marked: true };
        let rows = vec![
            GridRow { name: text(), squares: vec![None, Some(one)] },
            GridRow { name: text(), squares: Vec::new() },
        ];
        let grids = vec![Grid { name: text(), columns: vec![text(), text()], rows }];
        let html = draw(&Heatmap { of: text(), grids, ..Heatmap::default() });
        assert!(!html.contains("<b>"), "{html}");
        assert_eq!(html.matches("<td></td>").count(), 3, "{html}");
        assert!(html.contains("<td></td><td class=\"worse much marked\">&lt;b&gt;"), "{html}");
    }
}
