//! Draws line charts as SVG, for a wide or a narrow screen.
//!
//! The recommended line is thick, and each line is labelled at its end. A dotted line leads to a
//! policy's peak throughput, which is labelled above the chart.

use std::fmt::Write as _;

use super::axis::{Axis, DRAWABLE};
use super::frame::{self, Extent, FLAG_HEIGHT, Frame, GAP, LINE_HEIGHT, Size};
use super::labels::{Area, Point, Taken, short_names, spread, width, wrap};
use super::text::{escape, keep_units, number};
use crate::answer::{Curves, Line, Scale};

/// More lines could not be distinguished.
const LINES_MAX: usize = 5;

/// A finished chart: its size in pixels, and the content of its `<svg>` element.
pub struct Drawing {
    pub width: f64,
    pub height: f64,
    pub svg: String,
}

/// The lines that have something to draw, the recommended one first: five at most.
pub fn drawn(curves: &Curves) -> impl Iterator<Item = &Line> {
    let has_course =
        |line: &&Line| !runs(line, curves.scale).is_empty() || stop(line, curves.scale).is_some();
    curves.lines.iter().filter(has_course).take(LINES_MAX)
}

/// Draws a chart, or returns `None` if it would be empty. `names` lists the lines of all charts, so
/// that a policy has the same colour in each.
pub fn draw(curves: &Curves, names: &[&str], size: Size) -> Option<Drawing> {
    let courses = courses(curves, names, size);
    if courses.is_empty() {
        return None;
    }
    let extent = Extent {
        points: courses.iter().flat_map(|course| course.runs.iter().flatten().copied()).collect(),
        stops: courses.iter().filter_map(|course| course.stop).collect(),
        names: courses
            .iter()
            .filter(|course| course.stop.is_none())
            .map(|course| width(&course.name, size.font))
            .fold(0.0, f64::max),
    };
    let frame = Frame::new(curves, &extent, size);
    let mut picture =
        Picture { curves, frame, courses, taken: Taken::default(), svg: Svg::default() };
    picture.draw();
    Some(Drawing { width: size.width, height: picture.frame.height().ceil(), svg: picture.svg.0 })
}

/// A line, prepared for drawing.
struct Course {
    name: String,
    /// The number of its colour, from 1 on.
    color: usize,
    is_best: bool,
    has_dots: bool,
    /// Runs of consecutive measured points. A missing point leaves a gap.
    runs: Vec<Vec<Point>>,
    /// The policy's peak throughput.
    stop: Option<f64>,
}

impl Course {
    /// The last point, where the line is labelled.
    fn end(&self) -> Option<Point> {
        self.runs.last()?.last().copied()
    }

    /// The y value at `x`, interpolated between points.
    fn value(&self, x: f64, across: &Axis) -> Option<f64> {
        let holds = |ends: &&[Point]| ends[0].0 <= x && x <= ends[1].0;
        let ends = self.runs.iter().find_map(|run| run.windows(2).find(holds));
        let Some([(x1, y1), (x2, y2)]) = ends else {
            return self.runs.iter().flatten().find(|point| point.0 == x).map(|point| point.1);
        };
        let (from, to) = (across.at(*x1), across.at(*x2));
        let part = if from == to { 0.0 } else { (across.at(x) - from) / (to - from) };
        Some(y1 * (y2 / y1).powf(part))
    }
}

/// The drawable points of a line, split where a value is missing.
fn runs(line: &Line, scale: Scale) -> Vec<Vec<Point>> {
    let mut points = line.points.clone();
    points.retain(|(x, _)| frame::lies_across(*x, scale));
    points.sort_by(|a, b| a.0.total_cmp(&b.0));
    let runs = points.split(|(_, y)| !DRAWABLE.contains(y));
    runs.filter(|run| !run.is_empty()).map(<[Point]>::to_vec).collect()
}

/// The line's peak throughput, if the x axis shows rates.
fn stop(line: &Line, scale: Scale) -> Option<f64> {
    line.stops_at.filter(|rate| scale == Scale::Rates && DRAWABLE.contains(rate))
}

/// Gives each line its short name and its colour.
fn courses(curves: &Curves, names: &[&str], size: Size) -> Vec<Course> {
    let lines: Vec<&Line> = drawn(curves).collect();
    let full: Vec<&str> = lines.iter().map(|line| line.name.as_str()).collect();
    let short = short_names(&full, size.font, size.width * 0.25);
    let mut courses: Vec<Course> = Vec::new();
    for (line, name) in lines.into_iter().zip(short) {
        let is_best = curves.lines.first().is_some_and(|first| std::ptr::eq(first, line));
        let is_free = |color: &usize| courses.iter().all(|course| course.color != *color);
        let own = names.iter().position(|name| *name == line.name).map(|at| at + 1);
        let own = own.filter(|color| (2..=LINES_MAX).contains(color) && is_free(color));
        let color = match is_best {
            true => 1,
            false => own.or_else(|| (2..=LINES_MAX).find(is_free)).unwrap_or(1),
        };
        let (runs, stop) = (runs(line, curves.scale), stop(line, curves.scale));
        courses.push(Course { name, color, is_best, has_dots: line.has_dots, runs, stop });
    }
    courses
}

struct Picture<'a> {
    curves: &'a Curves,
    frame: Frame,
    courses: Vec<Course>,
    taken: Taken,
    svg: Svg,
}

impl Picture<'_> {
    fn draw(&mut self) {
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

    fn at(&self, (x, y): Point) -> Point {
        (self.frame.across.at(x), self.frame.up.at(y))
    }

    /// The lower right corner of the zone in which a line breaks the limit. If the limit is for a
    /// percentile, the zone ends there.
    fn zone_corner(&self) -> Option<Point> {
        let limit = self.frame.up.at(frame::limit(self.curves)?);
        let asked = frame::asked(self.curves).filter(|_| self.curves.scale == Scale::Percentiles);
        Some((asked.map_or(self.frame.right, |asked| self.frame.across.at(asked)), limit))
    }

    fn zone(&mut self) {
        if let Some((right, limit)) = self.zone_corner() {
            let (left, top) = (self.frame.left, self.frame.top);
            self.svg.path("zone", &[(left, top), (right, top), (right, limit), (left, limit)]);
        }
    }

    fn limit(&mut self) {
        if let Some((right, limit)) = self.zone_corner() {
            let mut border = vec![(self.frame.left, limit), (right, limit)];
            if right < self.frame.right {
                border.push((right, self.frame.top));
            }
            self.svg.path("limit", &border);
        }
    }

    fn grid(&mut self) {
        let Frame { left, right, top, bottom, .. } = self.frame;
        for (y, text) in &self.frame.rows {
            self.svg.path("grid", &[(left, *y), (right, *y)]);
            self.svg.text("tick up", (left - GAP, y + 5.0), text);
        }
        for tick in &self.frame.ticks {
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
        let frame = &self.frame;
        for (row, text) in frame.title.iter().enumerate() {
            self.svg.text("caption", (0.0, 14.0 + LINE_HEIGHT * row as f64), text);
        }
        let left = if frame.size == frame::WIDE { frame.left } else { 0.0 };
        for (row, text) in frame.caption.iter().enumerate() {
            let y = frame.caption_at + LINE_HEIGHT * row as f64;
            self.svg.text("caption", (left, y), text);
        }
    }

    /// The recommended line comes last, so that it lies above the others.
    fn lines(&mut self) {
        for course in self.courses.iter().rev() {
            let class =
                format!("line c{}{}", course.color, if course.is_best { " best" } else { "" });
            for run in &course.runs {
                let mut run: Vec<Point> = run.iter().map(|point| self.at(*point)).collect();
                // Thousands of points would only make the file larger.
                run.dedup_by(|next, last| (next.0 - last.0).hypot(next.1 - last.1) < 1.0);
                self.taken.add_line(&run);
                self.svg.path(&class, &run);
                if course.has_dots || run.len() == 1 {
                    for dot in &run {
                        self.svg.dot(course.color, *dot, 3.5);
                    }
                }
            }
        }
    }

    /// Labels the lines on the right. A line that ends early gets a leader line to its label.
    fn names(&mut self) {
        let ends = self.courses.iter().filter(|course| course.stop.is_none());
        let ends = ends.filter_map(|course| Some((course, self.at(course.end()?))));
        let ends: Vec<(&Course, Point)> = ends.collect();
        let wanted: Vec<f64> = ends.iter().map(|(_, (_, y))| y + 5.0).collect();
        let Frame { top, bottom, right, .. } = self.frame;
        let places = spread(&wanted, LINE_HEIGHT, (top + 5.0, bottom));
        for ((course, end), y) in ends.into_iter().zip(places) {
            if right - end.0 > 3.0 * GAP {
                let guide = [end, (right + GAP / 2.0, y - 5.0)];
                self.taken.add_line(&guide);
                self.svg.path(&format!("guide c{}", course.color), &guide);
            }
            let class = format!("name c{}", course.color);
            self.svg.text(&class, (right + GAP, y), &course.name);
        }
    }

    /// Draws dotted lines to the peak throughputs. The highest rate has the topmost label, so that
    /// no line crosses a label.
    fn stops(&mut self) {
        let mut stops: Vec<(f64, &Course)> =
            self.courses.iter().filter_map(|course| Some((course.stop?, course))).collect();
        stops.sort_by(|a, b| b.0.total_cmp(&a.0));
        let font = self.frame.size.font;
        let place = |stop: f64| self.frame.across.at(stop) - GAP;
        let long = |(stop, course): &(f64, &Course)| {
            format!("{} stops at {}", course.name, number(*stop, 2))
        };
        // A name may begin a little to the left of the chart: the page has a margin there.
        let is_long = stops.iter().all(|stop| width(&long(stop), font) <= place(stop.0) + 12.0);
        let top = self.frame.top;
        for (row, (stop, course)) in stops.iter().enumerate() {
            let text = match is_long {
                true => long(&(*stop, *course)),
                false => format!("{}: {}", course.name, number(*stop, 2)),
            };
            let y = top + 8.0 - FLAG_HEIGHT * (stops.len() - row) as f64;
            let x = self.frame.across.at(*stop);
            let end = course.end().map_or((x, self.frame.bottom), |end| self.at(end));
            let way = [end, (x, top), (x, y - 12.0)];
            self.taken.add_line(&way);
            self.svg.path(&format!("end c{}", course.color), &way);
            let right = place(*stop).max(width(&text, font) - 12.0);
            self.svg.text(&format!("name flag c{}", course.color), (right, y), &text);
        }
    }

    /// Places the limit's label in the zone, where the fewest lines cross it.
    fn limit_name(&mut self) {
        let Some((right, limit)) = self.zone_corner() else { return };
        let Frame { left, top, size, .. } = self.frame;
        let name = self.curves.limit.as_ref().map_or("", |limit| &limit.name);
        let mut lines = wrap(&keep_units(name), size.font, (right - left - 20.0).max(120.0));
        lines.truncate(((limit - top - 8.0) / LINE_HEIGHT).max(1.0) as usize);
        let longest = lines.iter().map(|line| width(line, size.font)).fold(0.0, f64::max);
        let height = LINE_HEIGHT * lines.len() as f64;
        let across = [left + 10.0, right - 10.0 - longest, (left + right - longest) / 2.0];
        let places = [top + 6.0, limit - height - 6.0]
            .into_iter()
            .flat_map(|y| across.map(|x| Area { x: x.max(left + 4.0), y, width: longest, height }));
        let Some(place) = self.taken.freest(&places.collect::<Vec<Area>>()) else { return };
        self.taken.add_area(place);
        for (row, line) in lines.iter().enumerate() {
            let y = place.y + 14.0 + LINE_HEIGHT * row as f64;
            self.svg.text("limit-name", (place.x, y), line);
        }
    }

    /// Labels the decisive value of the recommended line: at the first rate that breaks the limit,
    /// or else at the x that the user asked about. The label is omitted if there is no free space.
    fn value(&mut self) {
        let Some(best) = self.courses.iter().find(|course| course.is_best) else { return };
        let limit = frame::limit(self.curves).unwrap_or(f64::INFINITY);
        let is_rate = self.curves.scale == Scale::Rates;
        let asked = frame::asked(self.curves);
        let is_over = |(x, y): &Point| is_rate && *x >= asked.unwrap_or(0.0) && *y > limit;
        let over = best.runs.iter().flatten().copied().find(is_over);
        let value = || Some((asked?, best.value(asked?, &self.frame.across)?));
        let Some(point) = over.or_else(value) else { return };
        let (x, y) = self.at(point);
        if !is_rate {
            self.svg.dot(best.color, (x, y), 5.0);
        }
        let text = format!("{}{}", number(point.1, 2), unit(&self.curves.up));
        let font = self.frame.size.font;
        let width = width(&text, font);
        let sides = [(9.0, 8.0), (-9.0 - width, -22.0), (9.0, -22.0), (-9.0 - width, 8.0)];
        let places =
            sides.map(|(right, down)| Area { x: x + right, y: y + down, width, height: font });
        let place = places.into_iter().find(|place| {
            let is_inside = place.x > self.frame.left && place.x + width < self.frame.right;
            is_inside && place.y + font < self.frame.bottom && self.taken.is_free(place)
        });
        if let Some(place) = place {
            let zone = self.zone_corner();
            let is_over = zone.is_some_and(|(right, low)| place.x < right && place.y < low);
            let class = format!("value c{}{}", best.color, if is_over { " over" } else { "" });
            self.svg.text(&class, (place.x, place.y + font - 2.0), &text);
        }
    }
}

/// The SVG elements of a chart.
#[derive(Default)]
struct Svg(String);

impl Svg {
    fn path(&mut self, class: &str, points: &[Point]) {
        let mut path = String::new();
        for (x, y) in points {
            let to = if path.is_empty() { 'M' } else { ' ' };
            let _ = write!(path, "{to}{},{}", pixels(*x), pixels(*y));
        }
        let _ = writeln!(self.0, r#"<path class="{class}" d="{path}"/>"#);
    }

    fn text(&mut self, class: &str, (x, y): Point, text: &str) {
        let (x, y, text) = (pixels(x), pixels(y), escape(text));
        let _ = writeln!(self.0, r#"<text class="{class}" x="{x}" y="{y}">{text}</text>"#);
    }

    fn dot(&mut self, color: usize, (x, y): Point, radius: f64) {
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
