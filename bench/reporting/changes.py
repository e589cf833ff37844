"""The table that compares this checkout with the baselines of the same run."""
from typing import Iterator, Optional

from document import (LOCK_SYSTEMS, NAMES, QUEUE_SYSTEMS, burst_tables, contention_table, failover_table, fleet_table,
                      floor_us, herd_table, lock_cases, queue_cases, server_label, system_table)
from results import Part, Results, number, table

# Label, case, figure, and the peer that a second row divides by.
Row = tuple[str, str, str, Optional[str]]


def rows_of(name: str, part: Part) -> Iterator[Row]:
    if name == "server":
        for case in part.settings["cases"]:
            yield "standalone %s, per second" % server_label(*case), "%s %d %d" % tuple(case), "rate", "apache"
            if case[1] > 1:
                yield "the same, server CPU µs", "%s %d %d" % tuple(case), "server_us", None
        yield "standalone set, one at a time, p99 µs", "set 1 1", "p99_us", None
        yield "standalone set, one at a time, p50 µs", "set 1 1", "p50_us", "floor"
    elif name == "ensemble":
        for operation, window, role in part.settings["cases"]:
            yield ("%s %s, per second" % (role, server_label(operation, window, 1)),
                   "%s %d %s" % (operation, window, role), "rate", "apache")
    elif name == "clients":
        for window in part.settings["windows"]:
            yield "Lua 5.4 %s, CPU µs" % server_label("get", window, 1), "get %d" % window, "cpu_us", None
    elif name == "locks":
        for count in part.settings["waiters"]:
            yield "hand-offs per second, %d waiters" % count, "handoff %d" % count, "rate", "kazoo"
    elif name == "contention":
        for row in part.settings["rows"]:
            yield "%s, per second" % row["label"], row["name"], "rate", None
    elif name == "recipes":
        for workload in part.settings["workloads"]:
            for size in workload["sizes"]:
                yield "%s; %d, CPU µs" % (workload["title"], size), "%s %d" % (workload["name"], size), "cpu_us", None
            yield "the same, Lua heap KiB", "%s %d" % (workload["name"], size), "memory_kb", None
    elif name == "nginx":
        for phase in part.rounds:
            yield "nginx cache, %s, slowest request ms" % phase, phase, "max_ms", None
            yield "the same, worker CPU ms", phase, "cpu_ms", None


def growth(part: Part, baselines: list[str]) -> Iterator[list[str]]:
    for workload in part.settings["workloads"]:
        cells = []
        for subject in [*baselines, "zklua"]:
            small, large = (part.find("%s %d" % (workload["name"], size), subject, "cpu_us")
                            for size in workload["sizes"])
            cells.append(number(large / small) if small and large else "-")
        yield ["%s; CPU at the large size / the small" % workload["title"], *cells, *[""] * (1 + len(baselines))]


def render(results: Results) -> str:
    baselines = list(dict.fromkeys(name for part in results.values() for name in part.baselines))
    rows = []
    for name, part in results.items():
        for label, case, figure, peer in rows_of(name, part):
            *before, now = (part.find(case, subject, figure) for subject in [*baselines, "zklua"])
            if now is None or all(value is None for value in before):
                continue
            values = part.values(case, "zklua", figure)
            rows.append([label, *("-" if value is None else number(value) for value in [*before, now]),
                         "%s to %s" % (number(min(values)), number(max(values))) if len(values) > 1 else "",
                         *(number(now / value) if value else "-" for value in before)])
            if peer:
                other = floor_us(part, "set") if peer == "floor" else part.median(case, peer, figure)
                rows.append(["the same, divided by %s (%s)" % (NAMES.get(peer, "the floor"), number(other)),
                             *("-" if value is None else number(value / other) for value in [*before, now]),
                             *[""] * (1 + len(baselines))])
        if name == "recipes":
            rows += growth(part, baselines)
    text = table(["measurement", *baselines, "now", "range of rounds", *("now / " + name for name in baselines)], rows)
    if "bursts" in results and results["bursts"].baselines:
        text = "\n\n".join([text, *burst_tables(results["bursts"], [*baselines, "zklua", "apache"])])
    for name, cases, subjects, unit in (("locks", lock_cases, LOCK_SYSTEMS, "hand-offs"),
                                        ("queue", queue_cases, QUEUE_SYSTEMS, "jobs")):
        if name in results and results[name].baselines:
            text += "\n\n" + system_table(results[name], cases(results[name]), [*baselines, *subjects], unit)
    if "contention" in results and results["contention"].baselines:
        text += "\n\n" + contention_table(results["contention"], [*baselines, "zklua"])
    if "fleet" in results and results["fleet"].baselines:
        text += "\n\n" + fleet_table(results["fleet"], [*baselines, "zklua", "plain", "redis"])
    if "failover" in results and results["failover"].baselines:
        text += "\n\n" + failover_table(results["failover"], ["zklua", *baselines, "kazoo", "curator"])
        if "herd" in results["failover"].settings:
            text += "\n\n" + herd_table(results["failover"], ["zklua", *baselines])
    return text
