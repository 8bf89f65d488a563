//! Draws line charts as SVG, for a wide or a narrow screen.
//!
//! The recommended line is thick, and each line is labelled at its end. A dotted line leads to a
//! policy's peak throughput, which is labelled above the chart.

use std::fmt::Write as _;

use super::axis::{Axis, DRAWABLE};
use super::labels::{Area, Occupancy, PlotPoint, short_names, spread, width, wrap};
use super::layout::{self, ChartLayout, ChartSize, DataExtent, FLAG_HEIGHT, GAP, LINE_HEIGHT};
use super::text::{escape, keep_units, number};
use crate::report::{AxisScale, ChartLine, LineChart};

/// More lines could not be distinguished.
const LINES_MAX: usize = 6;

/// A finished chart: its size in pixels, and the content of its `<svg>` element.
pub struct Drawing {
    pub width: f64,
    pub height: f64,
    pub svg: String,
}

/// The lines that have something to draw, the recommended one first: six at most.
pub fn drawn(curves: &LineChart) -> impl Iterator<Item = &ChartLine> {
    let has_points = |line: &&ChartLine| {
        !runs(line, curves.scale).is_empty() || stop(line, curves.scale).is_some()
    };
    curves.lines.iter().filter(has_points).take(LINES_MAX)
}

/// Draws a chart, or returns `None` if it would be empty. `names` lists the lines of all charts, so
/// that a policy has the same colour in each.
pub fn draw(curves: &LineChart, names: &[&str], size: ChartSize) -> Option<Drawing> {
    let traces = traces(curves, names, size);
    if traces.is_empty() {
        return None;
    }
    let extent = DataExtent {
        points: traces.iter().flat_map(|trace| trace.runs.iter().flatten().copied()).collect(),
        stops: traces.iter().filter_map(|trace| trace.stop).collect(),
        names: traces
            .iter()
            .filter(|trace| trace.stop.is_none())
            .map(|trace| width(&trace.name, size.font))
            .fold(0.0, f64::max),
    };
    let layout = ChartLayout::new(curves, &extent, size);
    let mut chart =
        Canvas { curves, layout, traces, occupancy: Occupancy::default(), svg: Svg::default() };
    chart.draw();
    Some(Drawing { width: size.width, height: chart.layout.height().ceil(), svg: chart.svg.0 })
}

struct Trace {
    name: String,
    /// The number of its colour, from 1 on.
    color: usize,
    is_best: bool,
    has_dots: bool,
    /// Runs of consecutive measured points. A missing point leaves a gap.
    runs: Vec<Vec<PlotPoint>>,
    /// The policy's peak throughput.
    stop: Option<f64>,
}

impl Trace {
    /// The last point, where the line is labelled.
    fn end(&self) -> Option<PlotPoint> {
        self.runs.last()?.last().copied()
    }

    /// The y value at `x`, interpolated between points.
    fn value(&self, x: f64, x_axis: &Axis) -> Option<f64> {
        let holds = |ends: &&[PlotPoint]| ends[0].0 <= x && x <= ends[1].0;
        let ends = self.runs.iter().find_map(|run| run.windows(2).find(holds));
        let Some([(x1, y1), (x2, y2)]) = ends else {
            return self.runs.iter().flatten().find(|point| point.0 == x).map(|point| point.1);
        };
        let (from, to) = (x_axis.at(*x1), x_axis.at(*x2));
        let part = if from == to { 0.0 } else { (x_axis.at(x) - from) / (to - from) };
        Some(y1 * (y2 / y1).powf(part))
    }
}

/// The drawable points of a line, split where a value is missing.
fn runs(line: &ChartLine, scale: AxisScale) -> Vec<Vec<PlotPoint>> {
    let mut points = line.points.clone();
    points.retain(|(x, _)| layout::fits_x_axis(*x, scale));
    points.sort_by(|a, b| a.0.total_cmp(&b.0));
    let runs = points.split(|(_, y)| !DRAWABLE.contains(y));
    runs.filter(|run| !run.is_empty()).map(<[PlotPoint]>::to_vec).collect()
}

/// The line's peak throughput, if the x axis shows rates.
fn stop(line: &ChartLine, scale: AxisScale) -> Option<f64> {
    line.stops_at.filter(|rate| scale == AxisScale::Rates && DRAWABLE.contains(rate))
}

/// Gives each line its short name and its colour.
fn traces(curves: &LineChart, names: &[&str], size: ChartSize) -> Vec<Trace> {
    let lines: Vec<&ChartLine> = drawn(curves).collect();
    let full: Vec<&str> = lines.iter().map(|line| line.name.as_str()).collect();
    let short = short_names(&full, size.font, size.width * 0.25);
    let mut traces: Vec<Trace> = Vec::new();
    for (line, name) in lines.into_iter().zip(short) {
        let is_best = curves.lines.first().is_some_and(|first| std::ptr::eq(first, line));
        let is_free = |color: &usize| traces.iter().all(|trace| trace.color != *color);
        let own = names.iter().position(|name| *name == line.name).map(|at| at + 1);
        let own = own.filter(|color| (2..=LINES_MAX).contains(color) && is_free(color));
        let color =
            if is_best { 1 } else { own.or_else(|| (2..=LINES_MAX).find(is_free)).unwrap_or(1) };
        let (runs, stop) = (runs(line, curves.scale), stop(line, curves.scale));
        traces.push(Trace { name, color, is_best, has_dots: line.has_dots, runs, stop });
    }
    traces
}

struct Canvas<'a> {
    curves: &'a LineChart,
    layout: ChartLayout,
    traces: Vec<Trace>,
    occupancy: Occupancy,
    svg: Svg,
}

impl Canvas<'_> {
    fn draw(&mut self) {
        self.bands();
        self.zone();
        self.grid();
        self.captions();
        self.limit();
        self.lines();
        self.names();
        self.stops();
        self.limit_name();
        self.value();
    }

    fn at(&self, (x, y): PlotPoint) -> PlotPoint {
        (self.layout.x_axis.at(x), self.layout.y_axis.at(y))
    }

    /// The lower right corner of the zone in which a line breaks the limit. If the limit is for a
    /// percentile, the zone ends there.
    fn zone_corner(&self) -> Option<PlotPoint> {
        let limit = self.layout.y_axis.at(layout::limit(self.curves)?);
        let asked =
            layout::asked(self.curves).filter(|_| self.curves.scale == AxisScale::Percentiles);
        Some((asked.map_or(self.layout.right, |asked| self.layout.x_axis.at(asked)), limit))
    }

    /// Shades every second phase, names those that are wide enough, and marks the host stalls.
    fn bands(&mut self) {
        let ChartLayout { top, bottom, x_axis, size, .. } = self.layout;
        let bands =
            self.curves.bands.iter().filter(|it| x_axis.holds(it.from) && x_axis.holds(it.to));
        for (at, band) in bands.enumerate() {
            let (from, to) = (x_axis.at(band.from), x_axis.at(band.to));
            let (class, to, top) = match band.name.is_empty() {
                true => ("stall", to.max(from + 1.0), bottom - GAP),
                false => (if at % 2 == 0 { "band" } else { "" }, to, top),
            };
            self.svg.path(class, &[(from, top), (to, top), (to, bottom), (from, bottom)]);
            let names = [band.name.as_str(), band.name.rsplit(' ').next().unwrap_or_default()];
            if let Some(name) =
                names.iter().find(|it| !it.is_empty() && width(it, size.font) < to - from)
            {
                self.svg.text("tick", ((from + to) / 2.0, top - 4.0), name);
            }
        }
    }

    fn zone(&mut self) {
        if let Some((right, limit)) = self.zone_corner() {
            let (left, top) = (self.layout.left, self.layout.top);
            self.svg.path("zone", &[(left, top), (right, top), (right, limit), (left, limit)]);
        }
    }

    fn limit(&mut self) {
        if let Some((right, limit)) = self.zone_corner() {
            let mut border = vec![(self.layout.left, limit), (right, limit)];
            if right < self.layout.right {
                border.push((right, self.layout.top));
            }
            self.svg.path("limit", &border);
        }
    }

    fn grid(&mut self) {
        let ChartLayout { left, right, top, bottom, .. } = self.layout;
        for (y, text) in &self.layout.rows {
            self.svg.path("grid", &[(left, *y), (right, *y)]);
            self.svg.text("tick up", (left - GAP, y + 5.0), text);
        }
        for tick in &self.layout.ticks {
            let asked = if tick.is_asked { " asked" } else { "" };
            self.svg.path(&format!("grid{asked}"), &[(tick.line, top), (tick.line, bottom)]);
            for (row, text) in tick.text.iter().enumerate() {
                let bold = if row == 0 { asked } else { "" };
                let y = bottom + 20.0 + LINE_HEIGHT * row as f64;
                self.svg.text(&format!("tick{bold}"), (tick.x, y), text);
            }
        }
    }

    fn captions(&mut self) {
        let layout = &self.layout;
        for (row, text) in layout.title.iter().enumerate() {
            self.svg.text("caption", (0.0, 14.0 + LINE_HEIGHT * row as f64), text);
        }
        let left = if layout.size == layout::WIDE { layout.left } else { 0.0 };
        for (row, text) in layout.caption.iter().enumerate() {
            let y = layout.caption_at + LINE_HEIGHT * row as f64;
            self.svg.text("caption", (left, y), text);
        }
    }

    /// The recommended line comes last, so that it lies above the others.
    fn lines(&mut self) {
        for trace in self.traces.iter().rev() {
            let is_thick = trace.is_best && !self.curves.scale.is_linear();
            let class = format!("line c{}{}", trace.color, if is_thick { " best" } else { "" });
            for run in &trace.runs {
                let mut run: Vec<PlotPoint> = run.iter().map(|point| self.at(*point)).collect();
                // Thousands of points would only make the file larger.
                run.dedup_by(|next, last| (next.0 - last.0).hypot(next.1 - last.1) < 1.0);
                self.occupancy.add_line(&run);
                self.svg.path(&class, &run);
                if trace.has_dots || run.len() == 1 {
                    for dot in &run {
                        self.svg.dot(trace.color, *dot, 3.5);
                    }
                }
            }
        }
    }

    /// Labels the lines on the right. A line that ends early gets a leader line to its label.
    fn names(&mut self) {
        let ends = self.traces.iter().filter(|trace| trace.stop.is_none());
        let ends = ends.filter_map(|trace| Some((trace, self.at(trace.end()?))));
        let ends: Vec<(&Trace, PlotPoint)> = ends.collect();
        let wanted: Vec<f64> = ends.iter().map(|(_, (_, y))| y + 5.0).collect();
        let ChartLayout { top, bottom, right, .. } = self.layout;
        let places = spread(&wanted, LINE_HEIGHT, top + 5.0, bottom);
        for ((trace, end), y) in ends.into_iter().zip(places) {
            if right - end.0 > 3.0 * GAP {
                let guide = [end, (right + GAP / 2.0, y - 5.0)];
                self.occupancy.add_line(&guide);
                self.svg.path(&format!("guide c{}", trace.color), &guide);
            }
            let class = format!("name c{}", trace.color);
            self.svg.text(&class, (right + GAP, y), &trace.name);
        }
    }

    /// Draws dotted lines to the peak throughputs. The highest rate has the topmost label, so that
    /// no line crosses a label.
    fn stops(&mut self) {
        let mut stops: Vec<(f64, &Trace)> =
            self.traces.iter().filter_map(|trace| Some((trace.stop?, trace))).collect();
        stops.sort_by(|a, b| b.0.total_cmp(&a.0));
        let font = self.layout.size.font;
        let place = |stop: f64| self.layout.x_axis.at(stop) - GAP;
        let long =
            |(stop, trace): &(f64, &Trace)| format!("{} stops at {}", trace.name, number(*stop, 2));
        // A name may begin a little to the left of the chart: the page has a margin there.
        let is_long = stops.iter().all(|stop| width(&long(stop), font) <= place(stop.0) + 12.0);
        let top = self.layout.top;
        for (row, (stop, trace)) in stops.iter().enumerate() {
            let text = if is_long {
                long(&(*stop, *trace))
            } else {
                format!("{}: {}", trace.name, number(*stop, 2))
            };
            let y = top + 8.0 - FLAG_HEIGHT * (stops.len() - row) as f64;
            let x = self.layout.x_axis.at(*stop);
            let end = trace.end().map_or((x, self.layout.bottom), |end| self.at(end));
            let path = [end, (x, top), (x, y - 12.0)];
            self.occupancy.add_line(&path);
            self.svg.path(&format!("end c{}", trace.color), &path);
            let right = place(*stop).max(width(&text, font) - 12.0);
            self.svg.text(&format!("name flag c{}", trace.color), (right, y), &text);
        }
    }

    /// Places the limit's label in the zone, where the fewest lines cross it.
    fn limit_name(&mut self) {
        let Some((right, limit)) = self.zone_corner() else { return };
        let ChartLayout { left, top, size, .. } = self.layout;
        let name = self.curves.limit.as_ref().map_or("", |limit| &limit.name);
        let mut lines = wrap(&keep_units(name), size.font, (right - left - 20.0).max(120.0));
        lines.truncate(((limit - top - 8.0) / LINE_HEIGHT).max(1.0) as usize);
        let longest = lines.iter().map(|line| width(line, size.font)).fold(0.0, f64::max);
        let height = LINE_HEIGHT * lines.len() as f64;
        let x_axis = [left + 10.0, right - 10.0 - longest, (left + right - longest) / 2.0];
        let places = [top + 6.0, limit - height - 6.0]
            .into_iter()
            .flat_map(|y| x_axis.map(|x| Area { x: x.max(left + 4.0), y, width: longest, height }));
        let Some(place) = self.occupancy.freest(&places.collect::<Vec<Area>>()) else { return };
        self.occupancy.add_area(place);
        for (row, line) in lines.iter().enumerate() {
            let y = place.y + 14.0 + LINE_HEIGHT * row as f64;
            self.svg.text("limit-name", (place.x, y), line);
        }
    }

    /// Labels the decisive value of the recommended line: at the first rate that breaks the limit,
    /// or else at the x that the user asked about. The label is omitted if there is no free space.
    fn value(&mut self) {
        let Some(best) = self.traces.iter().find(|trace| trace.is_best) else { return };
        let limit = layout::limit(self.curves).unwrap_or(f64::INFINITY);
        let is_rate = self.curves.scale == AxisScale::Rates;
        let asked = layout::asked(self.curves);
        let is_over = |(x, y): &PlotPoint| is_rate && *x >= asked.unwrap_or(0.0) && *y > limit;
        let over = best.runs.iter().flatten().copied().find(is_over);
        let value = || Some((asked?, best.value(asked?, &self.layout.x_axis)?));
        let Some(point) = over.or_else(value) else { return };
        let (x, y) = self.at(point);
        if !is_rate {
            self.svg.dot(best.color, (x, y), 5.0);
        }
        let text = format!("{}{}", number(point.1, 2), unit(&self.curves.up));
        let font = self.layout.size.font;
        let width = width(&text, font);
        let sides = [(9.0, 8.0), (-9.0 - width, -22.0), (9.0, -22.0), (-9.0 - width, 8.0)];
        let places =
            sides.map(|(right, down)| Area { x: x + right, y: y + down, width, height: font });
        let place = places.into_iter().find(|place| {
            let is_inside = place.x > self.layout.left && place.x + width < self.layout.right;
            is_inside && place.y + font < self.layout.bottom && self.occupancy.is_free(place)
        });
        if let Some(place) = place {
            let zone = self.zone_corner();
            let is_over = zone.is_some_and(|(right, low)| place.x < right && place.y < low);
            let class = format!("value c{}{}", best.color, if is_over { " over" } else { "" });
            self.svg.text(&class, (place.x, place.y + font - 2.0), &text);
        }
    }
}

#[derive(Default)]
struct Svg(String);

impl Svg {
    fn path(&mut self, class: &str, points: &[PlotPoint]) {
        let mut path = String::new();
        for (x, y) in points {
            let to = if path.is_empty() { 'M' } else { ' ' };
            let _ = write!(path, "{to}{},{}", pixels(*x), pixels(*y));
        }
        let _ = writeln!(self.0, r#"<path class="{class}" d="{path}"/>"#);
    }

    fn text(&mut self, class: &str, (x, y): PlotPoint, text: &str) {
        let (x, y, text) = (pixels(x), pixels(y), escape(text));
        let _ = writeln!(self.0, r#"<text class="{class}" x="{x}" y="{y}">{text}</text>"#);
    }

    fn dot(&mut self, color: usize, (x, y): PlotPoint, radius: f64) {
        let (x, y) = (pixels(x), pixels(y));
        let _ =
            writeln!(self.0, r#"<circle class="dot c{color}" cx="{x}" cy="{y}" r="{radius}"/>"#);
    }
}

/// Finds the unit in an axis's title: "ms" in "milliseconds until the ack".
fn unit(axis: &str) -> &'static str {
    let units =
        [("milliseconds", "\u{a0}ms"), ("microseconds", "\u{a0}us"), ("seconds", "\u{a0}s")];
    let unit = units.into_iter().find(|(name, _)| axis.contains(name));
    unit.map_or("", |(_, short)| short)
}

fn pixels(value: f64) -> f64 {
    (value * 10.0).round() / 10.0
}
