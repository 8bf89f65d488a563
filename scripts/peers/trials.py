"""The results of peers.sh: one trial for each line, and their medians."""

import json
import statistics
from dataclasses import dataclass, replace
from datetime import date
from pathlib import Path

# The systems of peers.sh, each with its name in a summary and the settings that it runs with.
SYSTEMS = {
    "ringlog": ("ringlog", "through Kafka's Java client, `acks=all`"),
    "kafka": ("Kafka", "defaults, `acks=all`"),
    "kafka-flush": ("Kafka with flush", "`flush.messages=1`, `acks=all`"),
    "pulsar": ("Pulsar", "standalone, `journalSyncData=true`"),
    "rabbitmq": ("RabbitMQ", "a quorum queue for each partition, publisher confirms"),
}
PARTITIONS = (1, 100)
# The two loads, in records per second. The rate 0 stands for a closed loop.
PEAK, RATE = 0, 10_000
# The kinds of trial, each with the systems that run it. The consumer is Kafka's, and `tailing` is a
# workload of ringlog-bench.
KINDS = {
    "produce": tuple(SYSTEMS),
    "slow": ("ringlog", "kafka", "kafka-flush", "pulsar"),
    "consume": ("ringlog", "kafka"),
    "tailing": ("ringlog", "kafka", "kafka-flush"),
}
TAILING_PARTITIONS = 100


@dataclass(frozen=True)
class Case:
    system: str
    partitions: int
    rate: int
    kind: str


@dataclass(frozen=True)
class Setup:
    """The machine and the settings, which all trials of a folder share."""

    processor: str
    cores: int
    kernel: str
    file_system: str
    warm_up_s: str
    measure_s: str
    ringlog_flags: str


@dataclass(frozen=True)
class Trial:
    round: int
    case: Case
    metrics: dict[str, float]
    # True if the system did not keep up with the rate.
    behind: bool
    version: str
    durable: bool
    date: str
    setup: Setup
    # The default TCP congestion control.
    congestion: str

    @staticmethod
    def parse(line: str, round: int, case: Case, setup: Setup) -> "Trial":
        fields = dict(word.split("=", 1) for word in line.split() if "=" in word)
        wanted = [metric for metric in METRICS if metric.kind == case.kind]
        return Trial(
            round=round,
            case=case,
            metrics={metric.field: float(fields[metric.field]) for metric in wanted},
            behind=line.endswith("BEHIND"),
            version=fields["version"],
            durable=fields["durable"] == "yes",
            date=date.today().isoformat(),
            setup=setup,
            congestion=fields["congestion"],
        )


@dataclass(frozen=True)
class Metric:
    name: str
    unit: str
    # The field of peers.sh's line, and the load under which it counts.
    field: str
    rate: int
    kind: str = "produce"
    more_is_better: bool = False


THROUGHPUT = Metric("peak throughput", "records/s", "records/s", PEAK, more_is_better=True)
P50 = Metric(f"p50 latency at {RATE:,} records/s", "ms", "p50_ms", RATE)
P99 = Metric(f"p99 latency at {RATE:,} records/s", "ms", "p99_ms", RATE)
PER_CORE = Metric(
    "throughput for one server core", "records/s", "records/cpu_s", PEAK, more_is_better=True
)
SHARE = Metric("share of a slow drive", "", "share", PEAK, "slow", more_is_better=True)
METRICS = (
    PER_CORE,
    THROUGHPUT,
    P50,
    P99,
    SHARE,
    Metric("write amplification on that drive", "", "written", PEAK, "slow"),
    Metric(f"end-to-end p50 at {RATE:,} records/s", "ms", "p50_ms", RATE, "consume"),
    Metric(f"end-to-end p99 at {RATE:,} records/s", "ms", "p99_ms", RATE, "consume"),
    Metric("backlog drain", "MB/s", "drain_mb/s", RATE, "consume", more_is_better=True),
    replace(PER_CORE, name="tailing throughput for one server core", kind="tailing"),
    replace(THROUGHPUT, name="tailing peak", kind="tailing"),
)


@dataclass(frozen=True)
class Result:
    """One metric of one case, over its trials."""

    system: str
    median: float
    low: float
    high: float
    trials: int
    durable: bool
    behind: bool

    def overlaps(self, other: "Result") -> bool:
        return self.low <= other.high and other.low <= self.high

    @property
    def name(self) -> str:
        return SYSTEMS[self.system][0]

    @property
    def label(self) -> str:
        return self.name if self.durable else f"{self.name} (not durable)"


def read_trials(file: Path) -> list[Trial]:
    trials = []
    for number, line in enumerate(file.read_text().splitlines() if file.exists() else [], 1):
        try:
            fields = json.loads(line)
            fields.update(case=Case(**fields["case"]), setup=Setup(**fields["setup"]))
            trials.append(Trial(**fields))
        except (ValueError, KeyError, TypeError) as error:
            raise ValueError(f"{file}:{number} is not a trial ({error}): delete it") from error
    return trials


def results(trials: list[Trial], metric: Metric, partitions: int) -> dict[str, Result]:
    """Returns the result of each system that has trials under this load."""
    found = {}
    for system in SYSTEMS:
        case = Case(system, partitions, metric.rate, metric.kind)
        own = [trial for trial in trials if trial.case == case]
        if values := [trial.metrics[metric.field] for trial in own]:
            found[system] = Result(
                system=system,
                median=statistics.median(values),
                low=min(values),
                high=max(values),
                trials=len(own),
                durable=all(trial.durable for trial in own),
                behind=2 * sum(trial.behind for trial in own) >= len(own),
            )
    return found


def rounded(value: float, digits: int = 3) -> str:
    """Formats a number with this many significant digits and without an exponent."""
    return f"{float(f'{value:.{digits}g}'):,f}".rstrip("0").rstrip(".")


def partition_count(partitions: int) -> str:
    return f"{partitions} partition{'' if partitions == 1 else 's'}"
