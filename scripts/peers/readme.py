"""Writes the summary of a comparison. Every claim in it is computed from the trials."""

import shlex
import textwrap

from trials import (
    KINDS,
    METRICS,
    P99,
    PARTITIONS,
    PER_CORE,
    SHARE,
    SYSTEMS,
    Metric,
    Result,
    Trial,
    partition_count,
    results,
    rounded,
)


def ratio(ours: Result, other: Result) -> str:
    times = ours.median / other.median
    # Two digits would turn a small loss into "1x".
    return f"{rounded(times, 3 if 0.99 < times < 1.05 else 2)}x"


def against_best(trials: list[Trial], metric: Metric) -> str:
    """Compares ringlog with the best other durable system; empty if either has no result."""
    parts = []
    for partitions in PARTITIONS:
        found = results(trials, metric, partitions)
        ours = found.pop("ringlog", None)
        others = [other for other in found.values() if other.durable and other.median > 0]
        if ours and others:
            best = (max if metric.more_is_better else min)(others, key=lambda other: other.median)
            where = partition_count(partitions)
            parts.append(f"{ratio(ours, best)} that of {best.name} at {where}")
    return " and ".join(parts)


def headline(trials: list[Trial]) -> list[str]:
    is_durable = all(trial.durable for trial in trials if trial.case.system == "ringlog")
    subject = "Durable appends" if is_durable else "Appends that ringlog does not flush"
    per_core, share, latency = (against_best(trials, it) for it in (PER_CORE, SHARE, P99))
    claim = f"ringlog's {PER_CORE.name} is {per_core}" if per_core else "results so far"
    sentences = [f"Its {SHARE.name} is {share}."] if per_core and share else []
    if per_core and latency:
        sentences.append(f"Its {P99.name} is {latency} (less is better).")
    if per_core:
        sentences.append("Each ratio is against the best other durable system in that metric.")
    return [f"# {subject}: {claim}", " ".join(sentences)]


def cell(result: Result | None) -> str:
    if result is None:
        return "-"
    spread = f" ({rounded(result.low)}-{rounded(result.high)})" if result.trials > 1 else ""
    return rounded(result.median) + spread + (", fell behind" if result.behind else "")


def table(header: list[str], rows: list[list[str]], align: str) -> str:
    lines = [header, ["---"] + [align] * (len(header) - 1), *rows]
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def medians(trials: list[Trial], partitions: int, kind: str) -> str:
    metrics = [metric for metric in METRICS if metric.kind == kind]
    columns = [results(trials, metric, partitions) for metric in metrics]
    labels = {system: result.label for column in columns for system, result in column.items()}
    rows = [
        [labels[system], *(cell(column.get(system)) for column in columns)]
        for system in SYSTEMS
        if system in labels
    ]
    titles = (f"{metric.name}, {metric.unit}" if metric.unit else metric.name for metric in metrics)
    return table([partition_count(partitions), *titles], rows, "---:") if rows else ""


def losses(trials: list[Trial]) -> str:
    """Lists every median of another system that is better than ringlog's."""
    lines = []
    for partitions in PARTITIONS:
        for metric in METRICS:
            found = results(trials, metric, partitions)
            if (ours := found.pop("ringlog", None)) is None:
                continue
            sign = 1 if metric.more_is_better else -1
            better = [
                f"{ratio(ours, other)} that of {other.label}"
                + (" (their ranges overlap)" if ours.overlaps(other) else "")
                for other in found.values()
                if other.median > 0 and sign * other.median > sign * ours.median
            ]
            if better:
                where = partition_count(partitions)
                lines.append(f"- At {where}, ringlog's {metric.name} is {'; '.join(better)}.")
    return "\n".join(lines) or "No other system has a better median than ringlog in these trials."


def systems(trials: list[Trial]) -> str:
    rows = []
    for system, (name, settings) in SYSTEMS.items():
        if own := [trial for trial in trials if trial.case.system == system]:
            if system == "ringlog":
                settings += f", `{f'--shards 1 {own[0].setup.ringlog_flags}'.strip()}`"
            versions = ", ".join(sorted({trial.version for trial in own}))
            durable = "yes" if all(trial.durable for trial in own) else "no"
            rounds = len({trial.round for trial in own})
            rows.append([name, versions, durable, settings, str(rounds)])
    return table(["system", "version", "durable", "settings", "rounds"], rows, "---")


def method(trials: list[Trial]) -> list[str]:
    setup, rounds = trials[0].setup, max(trial.round for trial in trials)
    measured = [system for system in SYSTEMS if any(t.case.system == system for t in trials)]
    command = f"WARM={setup.warm_up_s} MEASURE={setup.measure_s} "
    if setup.ringlog_flags:
        command += f"RINGLOG_FLAGS={shlex.quote(setup.ringlog_flags)} "
    command += f"scripts/peers/compare.py CACHE_DIR OUT_DIR --rounds {rounds}"
    if measured != list(SYSTEMS):
        command += f" --systems {' '.join(measured)}"
    load = (
        "Durable means that an ack waits until its records are flushed to the disk. Each system is "
        "a single node without replicas, started on fresh data for each trial. One thread sends "
        "records of 1,000 bytes through the system's Java client, to the partitions in turn, with "
        "a linger of 1 ms where the client has batches. The peak is measured with 1,024 records in "
        "flight. At a fixed rate, a record's latency counts from the moment it was due. Java's "
        "client can limit the peak, so the throughput for one server core is the records at the "
        "peak over the CPU time of the server's processes. It leaves out the kernel's write-back."
    )
    slow = (
        "The slow drive is emulated, with 40 MB/s, 0.5 ms for a cache flush, and ext4. A trial "
        "has 32,768 records in flight and measures 20 s. That and its warm-up each end after "
        "1 GB. The share is the acked MB/s of values over the drive's. Write-back is on the "
        "clock: the share is at most the inverse of the write amplification, which counts all "
        "bytes up to a clean stop and a sync."
    )
    consumer = (
        "End-to-end latency lasts until Kafka's Java consumer, with its defaults, has the record. "
        "That consumer then pauses while 2 GB are written, and drains this backlog after the "
        "segments have been dropped from the page cache."
    )
    tailing = (
        "The tailing columns come from `ringlog-bench run tailing --kafka`, whose client needs far "
        "less CPU time than Java's. Four producers send records of 1 KiB, and four consumers read "
        "them at once. Both columns count the records read."
    )
    congestion = (
        "The systems did not have the same TCP congestion control. On loopback, ringlog and "
        "`ringlog-bench` select `reno`, while the other servers and the Java clients keep the "
        "machine's default. If that is BBR, it paces even loopback and slows large fetches. This "
        "may favour ringlog in the end-to-end, drain and tailing columns, by an amount that has "
        "not been measured."
    )
    if all(trial.congestion == "reno" for trial in trials):
        congestion = "Each trial ran in a network namespace whose TCP congestion control is `reno`."
    machine = (
        f"A trial has {setup.warm_up_s} s of warm-up and measures {setup.measure_s} s. Client and "
        f"server share {setup.cores} cores, so the client's CPU time can limit the peak. "
        f"{setup.processor}, Linux {setup.kernel}, {setup.file_system}, {trials[-1].date}. "
        "[trials.jsonl](trials.jsonl) has every trial."
    )
    return [
        load,
        *(
            text
            for kind, text in (("slow", slow), ("consume", consumer), ("tailing", tailing))
            if any(trial.case.kind == kind for trial in trials)
        ),
        congestion,
        machine,
        f"```sh\n{command}\n```",
    ]


def render(trials: list[Trial]) -> str:
    blocks = [
        *headline(trials),
        "![Throughput for one server core and p99 latency of each system](chart.svg)",
        "Each value is the median of one trial in each round, with their range.",
        *(medians(trials, partitions, kind) for kind in KINDS for partitions in PARTITIONS),
        "## Where ringlog loses",
        losses(trials),
        "## Systems and method",
        systems(trials),
        *method(trials),
    ]
    wrapped = (
        textwrap.fill(block, 100, break_on_hyphens=False) if block[0].isalpha() else block
        for block in filter(None, blocks)
    )
    return "\n\n".join(wrapped) + "\n"
