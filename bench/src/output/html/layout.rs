//! Lays out a line chart: its edges, axes and tick labels.

use super::axis::{self, Axis, DRAWABLE};
use super::labels::{PlotPoint, REGULAR, short_names, width, wrap};
use super::text::{keep_units, number};
use crate::report::{AxisScale, LineChart};

/// Pixels from one line of text to the next.
pub const LINE_HEIGHT: f64 = 18.0;
/// Pixels between two peak-throughput labels above the chart.
pub const FLAG_HEIGHT: f64 = 21.0;
/// Minimum pixels above a limit, enough for three lines of text.
const ZONE_HEIGHT: f64 = 66.0;
/// Pixels between the outermost values and the edge of the chart.
const MARGIN: f64 = 12.0;
/// Pixels between a label and the line that it names.
pub const GAP: f64 = 8.0;

/// The width of a chart and the size of its text, in pixels.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ChartSize {
    pub width: f64,
    pub font: f64,
}

pub const WIDE: ChartSize = ChartSize { width: 780.0, font: 14.0 };
pub const NARROW: ChartSize = ChartSize { width: 358.0, font: 15.0 };

/// The data that determines the ranges of the axes.
pub struct DataExtent {
    pub points: Vec<PlotPoint>,
    /// The peak throughputs.
    pub stops: Vec<f64>,
    /// The width of the names to the right of the lines.
    pub names: f64,
}

/// A label of the x axis, and the position of its grid line.
pub struct AxisTick {
    pub line: f64,
    pub x: f64,
    pub text: Vec<String>,
    pub is_asked: bool,
}

/// The layout of a chart, in pixels from its upper left corner.
pub(super) struct ChartLayout {
    pub size: ChartSize,
    pub top: f64,
    pub bottom: f64,
    pub left: f64,
    pub right: f64,
    pub y_axis: Axis,
    pub x_axis: Axis,
    /// The lines of the y axis's title, above the chart.
    pub title: Vec<String>,
    /// The lines of the x axis's title, below the chart.
    pub caption: Vec<String>,
    /// The y position of the caption's first line.
    pub caption_at: f64,
    /// The y positions of the horizontal grid lines, with their labels.
    pub rows: Vec<(f64, String)>,
    pub ticks: Vec<AxisTick>,
}

impl ChartLayout {
    pub fn new(curves: &LineChart, extent: &DataExtent, size: ChartSize) -> Self {
        let title = wrap(&keep_units(&curves.up), size.font * REGULAR, size.width);
        let lines = title.len().max(1) as f64 - 1.0;
        // Charts over time are lower and have the same edges, so that they can be read together.
        let is_series = !curves.bands.is_empty();
        let top = 32.0 + LINE_HEIGHT * lines + FLAG_HEIGHT * extent.stops.len() as f64;
        let top = if is_series { top + GAP } else { top };
        let bottom = top
            + if is_series {
                170.0
            } else if extent.stops.is_empty() {
                292.0
            } else {
                250.0
            };
        // The margin leaves space for a label below the lowest point.
        let y_axis = y_axis(curves, extent, (bottom - 2.0 * MARGIN, top + MARGIN));
        let rows: Vec<(f64, String)> =
            if curves.is_linear { axis::even(&y_axis, 4.0) } else { axis::upward(&y_axis) }
                .into_iter()
                .map(|value| (y_axis.at(value), number(value, 12)))
                .collect();
        let label = rows.iter().map(|(_, text)| width(text, size.font)).fold(0.0, f64::max);
        let left = (label + GAP).max(if is_series { 60.0 } else { 40.0 });
        let names = if is_series { extent.names.max(62.0) } else { extent.names };
        let right = size.width - if names > 0.0 { names + GAP } else { MARGIN };
        let pad = if matches!(curves.scale, AxisScale::Rates | AxisScale::Shards) {
            MARGIN + 2.0
        } else {
            0.0
        };
        let x_axis = x_axis(curves, extent, (left + pad, right - pad));
        let unit = unit(&x_axis, curves.scale, size);
        let ticks = ticks(curves, extent, &x_axis, size, unit);
        let caption = wrap(&caption(curves, size, unit), size.font * REGULAR, size.width);
        let rows_of_ticks = ticks.iter().map(|tick| tick.text.len()).max().unwrap_or(0);
        let caption_at = bottom + LINE_HEIGHT * rows_of_ticks as f64 + 26.0;
        Self {
            size,
            top,
            bottom,
            left,
            right,
            y_axis,
            x_axis,
            title,
            caption,
            caption_at,
            rows,
            ticks,
        }
    }

    pub fn height(&self) -> f64 {
        self.caption_at + LINE_HEIGHT * (self.caption.len().max(1) - 1) as f64 + 6.0
    }
}

/// The x value that the user asked about, if it is drawable.
pub fn asked(curves: &LineChart) -> Option<f64> {
    curves.asked.filter(|asked| fits_x_axis(*asked, curves.scale))
}

pub fn limit(curves: &LineChart) -> Option<f64> {
    curves.limit.as_ref().map(|limit| limit.value).filter(|value| DRAWABLE.contains(value))
}

/// True if the horizontal axis can show this value.
pub fn fits_x_axis(value: f64, scale: AxisScale) -> bool {
    match scale {
        AxisScale::Percentiles => value > 1.0 && DRAWABLE.contains(&value),
        AxisScale::Rates | AxisScale::Shards => DRAWABLE.contains(&value),
        _ => value == 0.0 || DRAWABLE.contains(&value),
    }
}

/// The y axis. It ends at round numbers, and leaves space for the limit's label above the limit.
fn y_axis(curves: &LineChart, extent: &DataExtent, pixels: (f64, f64)) -> Axis {
    let limit = limit(curves);
    let values = extent.points.iter().map(|point| point.1).chain(limit);
    let (low, high) = range(values).unwrap_or((1.0, 10.0));
    if curves.is_linear {
        return Axis { is_linear: true, values: (0.0, high), pixels };
    }
    let low = axis::round_place(low);
    let mut places = (low, axis::round_place(high).max(low + 1));
    if axis::round_number(places.1) < high {
        places.1 += 1;
    }
    let between = |(low, high)| {
        let values = (axis::round_number(low), axis::round_number(high));
        Axis { is_linear: false, values, pixels }
    };
    // Nearly equal values would otherwise look far apart.
    while places.1 - places.0 < 3 {
        places = (places.0, places.1 + 1);
    }
    let zone = |axis: Axis| limit.map(|limit| axis.at(limit) - pixels.1 + MARGIN);
    while zone(between(places)).is_some_and(|height| height < ZONE_HEIGHT) {
        places.1 += 1;
    }
    between(places)
}

/// The x axis. It spans the values, and starts at 0 if it shows time.
fn x_axis(curves: &LineChart, extent: &DataExtent, pixels: (f64, f64)) -> Axis {
    let values = extent.points.iter().map(|point| point.0);
    let values = values.chain(extent.stops.iter().copied()).chain(asked(curves));
    let values =
        values.chain(curves.bands.iter().map(|band| band.to).filter(|to| DRAWABLE.contains(to)));
    let is_linear = curves.scale.is_linear();
    let values = match (&curves.named, range(values)) {
        (Some(named), _) => (0.75, named.labels.len() as f64 + 0.25),
        (None, Some((_, high))) if is_linear => (0.0, if high > 0.0 { high } else { 1.0 }),
        (None, Some((low, high))) if low < high => (low, high),
        (None, Some((low, _))) => (low / 2.0, low * 2.0),
        (None, None) => (1.0, 10.0),
    };
    Axis { is_linear, values, pixels }
}

fn range(values: impl Iterator<Item = f64>) -> Option<(f64, f64)> {
    values.fold(None, |range, value| match range {
        None => Some((value, value)),
        Some((low, high)) => Some((value.min(low), value.max(high))),
    })
}

/// The divisor of the x labels: a long run is in minutes, and a narrow screen shows large rates in
/// thousands.
fn unit(x_axis: &Axis, scale: AxisScale, size: ChartSize) -> f64 {
    if scale == AxisScale::Seconds && x_axis.values.1 > 300.0 {
        return 60.0;
    }
    let is_large = x_axis.values.0 >= 1e3 && x_axis.values.1 >= 1e5;
    if size == NARROW && scale == AxisScale::Rates && is_large { 1e3 } else { 1.0 }
}

/// The title of the x axis, with the value that the user asked about.
fn caption(curves: &LineChart, size: ChartSize, unit: f64) -> String {
    let text = match curves.scale {
        AxisScale::Percentiles if size == NARROW => "of the records take longer",
        AxisScale::Percentiles => "of the records take longer than the line shows",
        AxisScale::Rates => "records per second",
        AxisScale::Shards => "shards",
        AxisScale::Seconds if unit > 1.0 => "minutes",
        AxisScale::Seconds => "seconds",
        AxisScale::Written => "GB written to the drive",
        AxisScale::Lag => "the consumer's lag, GB",
        AxisScale::Named => curves.named.as_ref().map_or("", |it| &it.title),
    };
    let counted = if unit == 1e3 { "thousand " } else { "" };
    match asked(curves) {
        Some(asked) if curves.scale != AxisScale::Percentiles => {
            format!("{counted}{text}; you asked for {}", number(asked / unit, 12))
        }
        _ => format!("{counted}{text}"),
    }
}

/// Chooses the x labels: first the value that the user asked about, then the measured rates, then
/// round numbers where there is space.
fn ticks(
    curves: &LineChart,
    extent: &DataExtent,
    x_axis: &Axis,
    size: ChartSize,
    unit: f64,
) -> Vec<AxisTick> {
    let mut ticks: Vec<AxisTick> = Vec::new();
    let widest =
        |text: &[String]| text.iter().map(|text| width(text, size.font)).fold(0.0, f64::max);
    let labels = Vec::from_iter(curves.named.iter().flat_map(|it| &it.labels).map(String::as_str));
    let each = (x_axis.pixels.1 - x_axis.pixels.0) / labels.len().clamp(1, 5) as f64;
    let labels = short_names(&labels, size.font, each);
    let mut add = |value: f64, apart: f64, is_asked: bool| {
        let text = match curves.scale {
            AxisScale::Percentiles => {
                vec![axis::percentile(value), format!("1 in {}", number(value, 12))]
            }
            AxisScale::Named => Vec::from_iter(labels.get(value as usize - 1).cloned()),
            _ => vec![number(value / unit, 12)],
        };
        let (line, half) = (x_axis.at(value), widest(&text) / 2.0);
        let x = line.min(size.width - half).max(half);
        let is_clear = |other: &AxisTick| {
            (other.x - x).abs() >= apart.max(half + widest(&other.text) / 2.0 + GAP)
        };
        if ticks.iter().all(is_clear) {
            ticks.push(AxisTick { line, x, text, is_asked });
        }
    };
    if let Some(asked) = asked(curves) {
        add(asked, 0.0, true);
    }
    let is_round = |rate: &f64| number(*rate, 2) == number(*rate, 12);
    match curves.scale {
        AxisScale::Percentiles => {
            let places = [2.0, 1e6, 1e5, 1e4, 1e3, 1e2, 10.0];
            places.into_iter().filter(|at| x_axis.holds(*at)).for_each(|at| add(at, 0.0, false));
        }
        AxisScale::Rates => {
            let measured = extent.points.iter().map(|point| point.0).filter(is_round);
            measured.for_each(|rate| add(rate, 0.0, false));
            let others = axis::decades_first(x_axis).into_iter();
            others.for_each(|rate| add(rate, size.width / 8.0, false));
        }
        AxisScale::Named => (1..=labels.len()).for_each(|at| add(at as f64, 0.0, false)),
        AxisScale::Shards => extent.points.iter().for_each(|point| add(point.0, 0.0, false)),
        AxisScale::Seconds | AxisScale::Written | AxisScale::Lag => {
            let most = (size.width / 90.0).floor();
            let scaled = Axis { values: (0.0, x_axis.values.1 / unit), ..*x_axis };
            axis::even(&scaled, most + 2.0).into_iter().for_each(|at| add(at * unit, 0.0, false));
        }
    }
    ticks
}
