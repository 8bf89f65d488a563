"""Draws throughput for one core and p99 latency as one SVG, with panels for each topic size."""

import math
from html import escape

from trials import P99, PARTITIONS, PER_CORE, Result, Trial, partition_count, results, rounded

WIDTH, ROW_HEIGHT, PLOT_WIDTH = 880, 24, 250
# The left edges of the two panels.
THROUGHPUT_X, P99_X = 170, 520
# peers.sh prints latencies with this resolution, and a logarithmic axis has no zero.
LATENCY_MIN_MS = 0.01
# The chart has a background of its own, because a page's theme may differ from the system's.
STYLE = """
svg { font: 13px system-ui, sans-serif; }
.page { fill: #ffffff; } text { fill: #1f2328; } line { stroke: #d1d9e0; }
.ours { fill: #0969da; } .other { fill: #818b98; } .volatile { fill: none; stroke: #818b98; }
.ours.volatile { stroke: #0969da; } .head { font-weight: 600; } .end { text-anchor: end; }
.tick { text-anchor: middle; font-size: 11px; }
@media (prefers-color-scheme: dark) {
  .page { fill: #0d1117; } text { fill: #f0f6fc; } line { stroke: #3d444d; }
  .ours:not(.volatile) { fill: #4493f8; }
}
"""


def text(x: float, y: float, words: str, classes: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y + 4:.0f}" class="{classes}">{escape(words)}</text>'


def mark_classes(result: Result) -> str:
    classes = "ours" if result.system == "ringlog" else "other"
    return classes if result.durable else f"{classes} volatile"


def bar(result: Result, y: float, largest: float) -> str:
    width = PLOT_WIDTH * result.median / largest
    return (
        f'<rect x="{THROUGHPUT_X}" y="{y - 8:.0f}" width="{width:.1f}" height="16" '
        f'class="{mark_classes(result)}"/>'
    ) + text(THROUGHPUT_X + width + 6, y, rounded(result.median))


def latency_x(ms: float, decades: range) -> float:
    position = math.log10(max(ms, LATENCY_MIN_MS)) - decades[0]
    return P99_X + PLOT_WIDTH * position / (len(decades) - 1)


def dot(result: Result, y: float, decades: range) -> str:
    x = latency_x(result.median, decades)
    label = rounded(result.median) + (", fell behind" if result.behind else "")
    circle = f'<circle cx="{x:.1f}" cy="{y:.0f}" r="5" class="{mark_classes(result)}"/>'
    return circle + text(x + 10, y, label)


def grid(top: float, bottom: float, decades: range) -> list[str]:
    parts = []
    for ms in (10.0**decade for decade in decades):
        x = latency_x(ms, decades)
        parts.append(f'<line x1="{x:.0f}" x2="{x:.0f}" y1="{top:.0f}" y2="{bottom:.0f}"/>')
        parts.append(text(x, bottom + 10, rounded(ms), "tick"))
    return parts


def render(trials: list[Trial]) -> str:
    peaks = [results(trials, PER_CORE, partitions) for partitions in PARTITIONS]
    tails = [results(trials, P99, partitions) for partitions in PARTITIONS]
    # Both rows of panels share their scales.
    largest = max([1.0] + [result.median for panel in peaks for result in panel.values()])
    latencies = [max(one.median, LATENCY_MIN_MS) for panel in tails for one in panel.values()]
    exponents = [math.floor(math.log10(ms)) for ms in latencies] or [0]
    decades = range(min(exponents), max(exponents) + 2)
    parts = [
        text(THROUGHPUT_X, 20, f"{PER_CORE.name}, {PER_CORE.unit}", "head"),
        text(THROUGHPUT_X, 38, "more is better"),
        text(P99_X, 20, f"{P99.name}, {P99.unit}", "head"),
        text(P99_X, 38, "less is better; logarithmic scale"),
    ]
    y = 62
    for partitions, peak, tail in zip(PARTITIONS, peaks, tails, strict=True):
        rows = peak | tail
        parts.append(text(THROUGHPUT_X - 10, y, partition_count(partitions), "head end"))
        top = y + ROW_HEIGHT / 2
        parts += grid(top, top + len(rows) * ROW_HEIGHT, decades)
        for system, result in rows.items():
            y += ROW_HEIGHT
            parts.append(text(THROUGHPUT_X - 10, y, result.label, "end"))
            if system in peak:
                parts.append(bar(peak[system], y, largest))
            if system in tail:
                parts.append(dot(tail[system], y, decades))
        y += 2 * ROW_HEIGHT
    size = f'width="{WIDTH}" viewBox="0 0 {WIDTH} {y}"'
    return "\n".join(
        [
            f'<svg xmlns="http://www.w3.org/2000/svg" {size} role="img">',
            "<title>Throughput for one server core and p99 latency of each system</title>",
            f"<style>{STYLE}</style>",
            f'<rect width="{WIDTH}" height="{y}" rx="6" class="page"/>',
            *parts,
            "</svg>\n",
        ]
    )
