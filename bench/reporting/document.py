"""Writes the performance page from saved results. Baselines do not appear in it."""
import itertools
import re
import textwrap
from typing import Any

from estimates import Estimate, of_rounds, printed, ratio
from results import Part, Results, table

NAMES = {"zklua": "zklua", "zklua-jit": "zklua on LuaJIT", "zklua-apart": "zklua, two sessions",
         "apache": "Apache ZooKeeper", "c_client": "Apache's C client", "kazoo": "kazoo", "curator": "Curator",
         "redis": "Redis", "plain": "plain calls", "zklua-with": "zklua, `lock:with`",
         "zklua-plain": "zklua, the floor", "curator-apache": "Curator on Apache ZooKeeper", "etcd": "etcd"}
# In a comparison of whole systems, a ZooKeeper client's name includes its server.
SYSTEM_NAMES = {**NAMES, "curator": "Curator on zklua's server", "kazoo": "kazoo on zklua's server"}
SERVERS = ["zklua", "apache"]
CLIENTS = ["zklua", "zklua-jit", "c_client", "kazoo"]
LOCKERS = ["zklua", "zklua-apart", "kazoo", "curator"]
CONTENDERS = ["zklua", "kazoo", "curator"]
QUEUES = ["zklua", "redis"]
LOCK_SYSTEMS = ["zklua", "curator-apache", "etcd", "curator"]
QUEUE_SYSTEMS = ["zklua", "curator-apache", "curator", "kazoo", "redis"]
# The heading of each part's section, in the order of the page.
HEADINGS = {"server": "Standalone server", "ensemble": "Ensemble of three", "footprint": "Memory and restart time",
            "bursts": "Bursts of load",
            "clients": "Clients", "locks": "Locks", "queue": "A queue with one worker",
            "contention": "Queues and counters under contention", "fleet": "A queue with many workers",
            "failover": "Failover of a lock holder", "healthy": "Needless failovers under load",
            "recipes": "Recipes as they grow", "nginx": "Loading a cache in nginx"}
# The parts whose machine and peers the introduction describes. Any other part describes its own.
SAME_MACHINE = HEADINGS.keys() - {"bursts", "locks", "queue", "contention", "fleet"}
SUMMARY = "Summary"
NOT_AHEAD = "Where zklua is not ahead"
OTHERS = "Other benchmarks"  # edited in the page itself
# The cases of the summary. Pipelined requests have far higher ratios, but few programs send them.
HEADLINES = {"get 1 100": "reads per second, 100 clients", "set 1 100": "durable writes per second, 100 clients",
             "set 1 leader": "writes per second in an ensemble of three, one at a time",
             "contended": "lock hand-offs per second between sessions",
             "worker 200": "jobs per second of one queue worker, backlog of 200",
             "apache-follower-stopped lock": "a lock holder's pause when its Apache follower hangs, s"}
# What each figure of a request benchmark is called, and whether more is better.
FIGURES = {"rate": ("per second", True), "p50_us": ("p50 latency, µs", False), "p99_us": ("p99 latency, µs", False),
           "cpu_us": ("CPU per operation, µs", False), "rss_kb": ("peak memory, KiB", False)}
SYSTEM_FIGURES = {"requests": "requests", "fsyncs": "fsyncs", "cpu_us": "client's CPU, µs",
                  "server_us": "server's CPU, µs"}
CONTENTION_FIGURES = {"rate": ("per second", True), "slowest_ms": ("slowest call, ms", False),
                      "share": ("smallest share", True), "requests": ("requests per item or add", False)}
FLEET_FIGURES = {"rate": "items per second", "requests": "requests per item", "traffic_kb": "kB per item",
                 "cpu_us": "workers' CPU per item, µs", "p50_ms": "median delay, ms",
                 "p99_ms": "p99 delay, ms", "rss_mib": "worker's memory, MiB"}
BURST_FIGURES = {"wait_s": "bystander's longest wait, s", "loop_s": "in CPU time of the loop, s",
                 "burst_s": "time of the burst, s", "before_mib": "memory before, MiB", "peak_mib": "peak memory, MiB"}
BURST_COUNTS = ["elections", "disconnects", "errors"]
PHASES = {"start": "the first worker reads the nodes from ZooKeeper", "first": "a new worker makes its first read",
          "reload": "a new worker takes over the reading after a reload",
          "burst": "a fifth of the nodes change", "idle": "nothing changes"}
WORKLOADS = {"read": "reads", "lock": "lock calls", "write": "writes", "idle": "none"}
ADDRESSES = {"": "", "name": ", one host name", "balancer": ", load balancer"}
MARGIN = 1.1  # a smaller lead counts as level
GROWTH_MAX = 2
MIB = 2 ** 20


def server_label(operation: str, window: int, connections: int) -> str:
    if connections > 1:
        return "%s, %d clients" % (operation, connections)
    return operation + (", one at a time" if window == 1 else ", {:,} in flight".format(window))


def method(rounds: int) -> str:
    return "Each figure is " + ("from one round" if rounds == 1 else "the median of %d interleaved rounds" % rounds)


def rounded(value: float) -> str:
    return str(Estimate(value))


def estimate(part: Part, case: str, subject: str, figure: str, divisor: float = 1) -> Estimate:
    return of_rounds([value / divisor for value in part.values(case, subject, figure)])


def cell(part: Part, case: str, subject: str, figure: str) -> str:
    """Only rates show their spread, so that the tables stay readable. The others keep two digits: with one, a p99
    can be rounded to less than its p50."""
    found = estimate(part, case, subject, figure)
    return found.with_spread() if figure == "rate" else rounded(found.value)


def link_to(heading: str) -> str:
    return "[%s](#%s)" % (heading, heading.lower().replace(" ", "-"))


def floor_us(server: Part, operation: str) -> float:
    """The median time of an echo, and for a write also of an fdatasync."""
    return sum(printed(cell(server, "set 1 1", "floor", step + "_p50_us"))
               for step in (["echo"] if operation == "get" else ["echo", "sync"]))


def title_of(workload: dict[str, Any]) -> str:
    return str(workload["title"][0].lower() + workload["title"][1:])


def recipe_cpu(recipes: Part, workload: dict[str, Any]) -> list[float]:
    return [recipes.median("%s %d" % (workload["name"], size), "zklua", "cpu_us") for size in workload["sizes"]]


def system_table(part: Part, cases: dict[str, str], subjects: list[str], unit: str) -> str:
    """`cases` has the label of each case, and `unit` is what the rate counts."""
    rows = []
    for (case, label), subject in itertools.product(cases.items(), subjects):
        if subject in part.rounds[case]:
            own, rate = (cell(part, case, one, "rate") for one in ("zklua", subject))
            rows.append([label, SYSTEM_NAMES.get(subject, subject), rate,
                         "-" if subject == "zklua" else ratio(own, rate),
                         *(cell(part, case, subject, figure) if figure in part.rounds[case][subject][0] else "-"
                           for figure in SYSTEM_FIGURES)])
    return table(["workload", "system", unit + " per second", "zklua's ratio", *SYSTEM_FIGURES.values()], rows)


def lock_cases(part: Part) -> dict[str, str]:
    return {"contended": "{contenders} sessions".format(**part.settings["systems"])}


def queue_cases(part: Part) -> dict[str, str]:
    return {"worker %d" % backlog: "backlog of {:,}".format(backlog)
            for backlog in part.settings["systems"]["backlogs"]}


def contention_cells(part: Part, row: dict[str, Any], subject: str) -> dict[str, str]:
    """The slowest call and the smallest share are the worst of all rounds. One process has no share."""
    cells = {figure: cell(part, row["name"], subject, figure) for figure in ("rate", "requests")}
    cells["slowest_ms"] = rounded(max(part.values(row["name"], subject, "slowest_ms")))
    if row["processes"] > 1:
        cells["share"] = rounded(min(part.values(row["name"], subject, "share")))
    cells["ratio"] = ratio(cells["rate"], cell(part, row["base"], subject, "rate"))
    return cells


def contention_table(part: Part, subjects: list[str]) -> str:
    columns = [(figure, name) for figure, (name, _) in CONTENTION_FIGURES.items()]
    columns.insert(1, ("ratio", "ratio to 1 worker"))
    rows = []
    for row, subject in itertools.product(part.settings["rows"], subjects):
        if part.values(row["name"], subject, "rate"):
            cells = contention_cells(part, row, subject)
            rows.append([row["label"], NAMES.get(subject, subject), *(cells.get(figure, "-") for figure, _ in columns)])
    return table(["workload", "client", *(name for _, name in columns)], rows)


def fleet_figure(row: dict[str, Any]) -> str:
    """The figure that is compared with Redis. Without a backlog, the producer sets the rate."""
    return "rate" if row["backlog"] else "p50_ms"


def fleet_table(part: Part, subjects: list[str]) -> str:
    rows = []
    for row, count, subject in itertools.product(part.settings["rows"], part.settings["workers"], subjects):
        case = "%s %d" % (row["name"], count)
        own, redis = (part.find(case, one, fleet_figure(row)) for one in (subject, "redis"))
        has_floor = subject not in ("plain", "redis") and part.find(case, "plain", "cpu_us")
        if own is not None:
            rows.append([row["label"], str(count), NAMES.get(subject, subject),
                         *(cell(part, case, subject, figure) if figure in part.rounds[case][subject][0] else "-"
                           for figure in FLEET_FIGURES),
                         "%s %s" % ("rate" if row["backlog"] else "delay", ratio(
                             *(cell(part, case, one, fleet_figure(row)) for one in (subject, "redis"))))
                         if redis and subject != "redis" else "-",
                         ratio(*(cell(part, case, one, "cpu_us") for one in (subject, "plain"))) if has_floor else "-"])
    return table(["workload", "workers", "client", *FLEET_FIGURES.values(), "ratio to Redis", "CPU ratio to plain calls"],
                 rows)


def burst_tables(part: Part, subjects: list[str]) -> list[str]:
    """The bursts and the churn, where measured. Counts are those of the worst round."""
    bursts, churns = [], []
    for row, subject in itertools.product(part.settings["rows"], subjects):
        if finished := part.values(case := row["name"], subject, "finished"):
            cells = {figure: cell(part, case, subject, figure) if figure in part.rounds[case][subject][0] else "-"
                     for figure in BURST_FIGURES}
            if not all(finished):
                cells["burst_s"] = "not finished"
            bursts.append([row["label"], NAMES.get(subject, subject), *cells.values(),
                           *("{:,.0f}".format(max(part.values(case, subject, count))) for count in BURST_COUNTS)])
    for count, subject in itertools.product(part.settings["churns"], subjects):
        if part.values(case := "churn %d" % count, subject, "node_bytes"):
            node, churned, restarted = (part.median(case, subject, figure)
                                        for figure in ("node_bytes", "churned_mib", "restarted_mib"))
            churns.append(["{:,.0f}".format(count), NAMES.get(subject, subject), "%.0f" % node, rounded(churned),
                           rounded(restarted), ratio(rounded(churned), rounded(restarted))])
    return [table(header, rows) for header, rows in (
        (["burst", "server", *BURST_FIGURES.values(), *BURST_COUNTS], bursts),
        (["nodes", "server", "resident bytes per node, before the churn", "resident MiB after the churn",
          "after a restart", "ratio"], churns)) if rows]


def fault_label(case: dict[str, str]) -> list[str]:
    return [NAMES[case["servers"]].split()[0], "{role} {fault}".format(**case) + ADDRESSES[case.get("address", "")]]


def longest_pause(part: Part, case: str, subject: str) -> float:
    return max(part.values(case, subject, "pause_s"))


def seconds(value: float) -> str:
    """Calls are 0.1 s apart, so a pause has no hundredths."""
    return "%.*f" % (value < 9.95, value)


def failover_table(part: Part, subjects: list[str]) -> str:
    """The ratios divide the pause of the first subject by those of the others."""
    def pause(case: str, subject: str) -> str:
        return ("" if all(part.values(case, subject, "resumed")) else ">") + seconds(longest_pause(part, case, subject))

    subjects = [subject for subject in subjects if any(subject in case for case in part.rounds.values())]
    rows = []
    for case, workload in itertools.product(part.settings["cases"], part.settings["workloads"]):
        name, elections = "%s %s" % (case["name"], workload), part.values(case["name"], "servers", "election_s")
        own, *others = (pause(name, subject) for subject in subjects)
        rows.append([*fault_label(case), seconds(max(elections)) if elections else "-", WORKLOADS[workload],
                     " / ".join([own, *others]), " / ".join(ratio(own, other) for other in others) or "-",
                     " / ".join("%d" % sum(part.values(name, subject, "kept")) for subject in subjects)])
    names = [NAMES.get(subject, subject) for subject in subjects]
    return table(["servers", "fault", "new leader after, s", "calls", "longest pause, s (%s)" % " / ".join(names),
                  "ratio to " + (" / ".join(names[1:]) or "others"),
                  "locks kept, of %d (%s)" % (part.settings["rounds"], " / ".join(names))], rows)


def herd_table(part: Part, subjects: list[str]) -> str:
    rows = []
    for servers, subject in itertools.product(part.settings["herd"]["servers"], subjects):
        case = servers + " herd"
        rows.append([NAMES[servers].split()[0], NAMES.get(subject, subject),
                     *("%.2f" % part.median(case, subject, figure) for figure in ("p50_s", "p99_s", "longest_s")),
                     "%.2f" % max(part.values(case, subject, "longest_s")),
                     rounded(part.median(case, subject, "overflows")), "%d" % sum(part.values(case, subject, "lost"))])
    return table(["servers", "client", "median pause, s", "p99, s", "longest, s", "longest of all rounds, s",
                  "listen queue overflows", "sessions lost in all rounds"], rows)


def healthy_table(part: Part, subjects: list[str]) -> str:
    rows = []
    for servers, workload, subject in itertools.product(part.settings["servers"], part.settings["workloads"], subjects):
        case = "%s %s" % (servers, workload)
        calls, failed, moves, connections, kept = (
            int(sum(part.values(case, subject, figure)))
            for figure in ("calls", "failed", "moves", "connections", "kept"))
        busy = [rounded(calls), str(failed), "%.2f" % longest_pause(part, case, subject)]
        rows.append([NAMES[servers].split()[0], NAMES.get(subject, subject), WORKLOADS[workload],
                     *(["-"] * len(busy) if workload == "idle" else busy), str(moves), str(connections - moves),
                     "%d of %d" % (kept, len(part.values(case, subject, "kept")))])
    return table(["servers", "client", "calls", "completed", "failed", "longest pause, s", "moves", "probes",
                  "locks kept"], rows)


def hardware(part: Part) -> str:
    return ("Clients and servers shared one {kind} and used loopback TCP: {cpus} CPUs ({processor}), {memory} of "
            "memory, {system}, Linux {kernel}, data on {file_system}.").format(**part.machine)


class Page:
    def __init__(self, results: Results, plots: bool) -> None:
        self.results, self.plots = results, plots
        self.blocks: list[str] = []
        self.heading = ""
        self.headlines: list[list[str]] = []
        self.behind: list[list[str]] = []
        self.growing: list[str] = []

    def section(self, name: str) -> None:
        self.heading = HEADINGS[name]
        self.blocks.append("## " + self.heading)
        if name in SAME_MACHINE:
            self.text("Measured with zklua {zklua}.".format(**self.results[name].versions))
        getattr(self, name)()

    def keep(self, name: str, sections: dict[str, str]) -> None:
        """Copies a part's section from an earlier page, with its entries in the summary and in the list of losses."""
        self.blocks.append(sections[HEADINGS[name]])
        self.headlines += [line[2:-2].split(" | ") for line in sections[SUMMARY].splitlines()
                           if line.endswith(" | %s |" % link_to(HEADINGS[name]))]
        for line in sections[NOT_AHEAD].splitlines():
            if line.startswith("| %s | " % HEADINGS[name]):
                self.behind.append(line[2:-2].split(" | "))
            elif line.startswith("* ") and name == "recipes":
                self.growing.append(line)

    def text(self, paragraph: str) -> None:
        """Wraps a paragraph, but not inside a link or a code span."""
        joined = re.sub(r"\[[^]]*]|`[^`]*`", lambda span: span[0].replace(" ", "\0"), " ".join(paragraph.split()))
        self.blocks.append(textwrap.fill(joined, 120, break_on_hyphens=False).replace("\0", " "))

    def plot(self, name: str, description: str) -> None:
        if self.plots:
            self.blocks.append("![%s](performance-%s.svg)" % (description, name))

    def headline(self, what: str, peer: str, own: Estimate, other: Estimate, *, names: dict[str, str] = NAMES) -> None:
        self.headlines.append([what, own.with_spread(), other.with_spread(), names[peer],
                               ratio(own, other), link_to(self.heading)])

    def judge(self, what: str, peer: str, own: object, other: object, more_is_better: bool,
              names: dict[str, str] = NAMES) -> None:
        """Every comparison of the page comes through here, with its figures as they are printed, so that none is
        missing from the list of losses."""
        good, bad = map(printed, (own, other) if more_is_better else (other, own))
        if good < bad * MARGIN or good == bad:
            verdict = "level" if bad < good * MARGIN or good == bad else "behind"
            self.behind.append([self.heading, what, names[peer], ratio(own, other), verdict])

    def own_machine(self, name: str, peers: str) -> None:
        """For a part that is not in SAME_MACHINE. `peers` has a field for each peer's version."""
        part = self.results[name]
        self.text("`bench/report %s` measures this section separately. %s The versions were %s." % (
            name, hardware(part), ("zklua {zklua}" + peers).format(**part.versions)))

    def systems(self, part: Part, cases: dict[str, str], subjects: list[str], unit: str,
                rivals: list[list[str]]) -> None:
        """The summary compares zklua with the fastest of each list in `rivals`."""
        self.blocks.append(system_table(part, cases, subjects, unit))
        for case, label in cases.items():
            rates = {subject: estimate(part, case, subject, "rate") for subject in subjects}
            for peer in subjects[1:]:
                self.judge("%s: %s per second" % (label, unit), peer, rates["zklua"], rates[peer], True, SYSTEM_NAMES)
            for peers in rivals if case in HEADLINES else []:
                best = max(peers, key=lambda peer: rates[peer].value)
                self.headline(HEADLINES[case], best, rates["zklua"], rates[best], names=SYSTEM_NAMES)

    def pair(self, part: Part, case: str, what: str, figure: str) -> list[str]:
        """A figure of zklua's server and of Apache's."""
        own, other = (cell(part, case, subject, figure) for subject in SERVERS)
        self.judge("%s: %s" % (what, FIGURES[figure][0]), "apache", own, other, FIGURES[figure][1])
        return [own, other]

    def requests(self, part: Part, kind: str, cases: dict[str, str]) -> None:
        rows = []
        for case, label in cases.items():
            rate, p50, p99 = (self.pair(part, case, "%s, %s" % (kind, label), figure)
                              for figure in ("rate", "p50_us", "p99_us"))
            rows.append([label, *rate, ratio(*rate), " / ".join(p50), " / ".join(p99)])
            if case in HEADLINES:
                self.headline(HEADLINES[case], "apache", *(estimate(part, case, one, "rate") for one in SERVERS))
        self.blocks.append(table(["requests", "zklua, per second", "Apache, per second", "ratio",
                                  "p50, µs (zklua / Apache)", "p99, µs (zklua / Apache)"], rows))

    def client_rows(self, part: Part, case: str, label: str, subjects: list[str],
                    figures: list[str]) -> list[list[str]]:
        judged = {"zklua": label, "zklua-apart": label + ", two sessions"}
        for own, peer, figure in itertools.product(judged, subjects, figures):
            if own in subjects and not peer.startswith("zklua"):
                self.judge("%s: %s" % (judged[own], FIGURES[figure][0]), peer, cell(part, case, own, figure),
                           cell(part, case, peer, figure), FIGURES[figure][1])
        return [[label, NAMES[subject], *(cell(part, case, subject, figure) for figure in figures)]
                for subject in subjects]

    def introduction(self) -> None:
        parts = [part for name, part in self.results.items() if name in SAME_MACHINE]
        versions = {name: version for part in parts for name, version in part.versions.items()}
        self.blocks += ["# Performance", "<!-- Written by bench/report, except for the last section. "
                        "Edit bench/reporting/document.py. -->"]
        if any(part.smoke for part in self.results.values()):
            self.text("**These figures come from a smoke run, which is too short to mean anything.**")
        self.text("""Benchmarks of latency, throughput, memory and failover, beside Apache ZooKeeper and its clients.
            `bench/report` measures and writes this page up to "%s"; run `tools/setup --bench` first.""" % OTHERS)
        self.text(hardware(parts[0]) + """
            The peers were Apache ZooKeeper {apache} on Java {java}, Apache's multi-threaded C client
            {c_client}, kazoo {kazoo} and Curator {curator}. Other disks, more cores and a real network will give other
            figures and ratios.""".format(**versions))
        self.text("""Rates and the summary show their spread, such as ±10%: half the range from the lowest to the
            highest round. A figure from one round has none. Figures have at most two significant digits, and one
            can be all that the spread supports. Ratios are zklua's figure divided by the peer's, as printed.""")

    def summary(self) -> None:
        self.blocks += ["## " + SUMMARY,
                        table(["measurement", "zklua", "peer's figure", "peer", "ratio", "method"], self.headlines)]
        self.text("The page also lists [where zklua is not ahead](#where-zklua-is-not-ahead).")

    def server(self) -> None:
        part = self.results["server"]
        self.text("""One load generator in C drives both servers with {value_bytes}-byte values, over one connection
            unless a row gives a number of clients, each of which then has one request in flight. Every write is on
            disk before its reply, and no snapshot is taken. Apache ZooKeeper has a heap of up to {heap_mb:,} MiB and is
            warmed up for {warm_up_s:g} s. {} of {seconds:g} s; a round of creates ends earlier at
            {creates_max:,} nodes.""".format(method(part.settings["rounds"]), **part.settings))
        self.requests(part, "standalone", {"%s %d %d" % tuple(case): server_label(*case)
                                           for case in part.settings["cases"]})
        self.plot("throughput", "requests per second of zklua and Apache ZooKeeper")
        self.text("""The floor is what this machine needs without any server logic: a TCP echo for a read, and an echo
            plus an `fdatasync` of a preallocated file for a write. Both are measured with blocking calls, in the same
            rounds as the single writes.""")
        self.blocks.append(table(
            ["floor", "p50, µs", "p99, µs"],
            [[label, *(cell(part, "set 1 1", "floor", "%s_%s_us" % (step, percentile))
                       for percentile in ("p50", "p99"))]
             for label, step in (("TCP echo of 100 bytes", "echo"), ("`fdatasync` of 512 bytes", "sync"))]))
        self.text(" ".join(
            "At the median, one %s takes %s times the floor on zklua and %s times on Apache ZooKeeper." % (
                operation, *(ratio(cell(part, operation + " 1 1", subject, "p50_us"), floor_us(part, operation))
                             for subject in SERVERS)) for operation in ("get", "set")))
        self.plot("latency", "latency of one request on zklua and Apache ZooKeeper, and the floor")

    def ensemble(self) -> None:
        part = self.results["ensemble"]
        self.text("""The same load generator, with one connection and {value_bytes}-byte values. A write is acknowledged
            when two servers have it on disk. All three share the CPUs and the disk. Each Apache server has a heap of
            {heap_mb:,} MiB, and their ensemble is warmed up for {warm_up_s:g} s. {} of {seconds:g} s.
            """.format(method(part.settings["rounds"]), **part.settings))
        self.requests(part, "ensemble", {
            "%s %d %s" % (operation, window, role): "%s, at %s" % (
                server_label(operation, window, 1), "the leader" if role == "leader" else "a follower")
            for operation, window, role in part.settings["cases"]})
        own, other = (estimate(part, "failover", subject, "first_ms") for subject in SERVERS)
        self.judge("ensemble: failover time", "apache", own, other, False)
        self.text("""After the leader's process is killed, the milliseconds until a new session is accepted are %s on
            zklua and %s on Apache ZooKeeper. %s.
            """ % (own.with_spread(), other.with_spread(), method(part.settings["failovers"])))

    def footprint(self) -> None:
        part = self.results["footprint"]
        self.text("""Each round starts a new standalone server for each size, with {value_bytes}-byte values under one
            parent. {}. The cost of a node, session or watch is the growth of resident memory for zklua, and the growth
            of the live heap after a full collection for Apache ZooKeeper, whose resident memory depends on its heap
            settings. Socket buffers in the kernel are not counted. A restart lasts from the start of the process until
            the last node is read, with the files in the page cache.
            """.format(method(part.settings["rounds"]), **part.settings))
        rows = []

        def row(label: str, case: str, figure: str, divisor: float = 1) -> list[Estimate]:
            own, other = (estimate(part, case, subject, figure, divisor) for subject in SERVERS)
            self.judge(label, "apache", own, other, False)
            rows.append([label, str(own), str(other), ratio(own, other)])
            return [own, other]

        nodes, sessions = part.settings["nodes"], part.settings["sessions"]
        row("bytes per node, at {:,} nodes".format(nodes[-1]), "nodes %d" % nodes[-1], "data_bytes", nodes[-1])
        row("bytes per idle session, at {:,} sessions".format(sessions), "sessions", "session_bytes", sessions)
        row("bytes per watch, one for each session", "sessions", "watch_bytes", sessions)
        for label, figure, divisor in (("resident MiB after a restart", "restarted", MIB),
                                       ("restart from a snapshot, ms", "restart_s", 0.001),
                                       ("restart from the log alone, ms", "from_log_s", 0.001)):
            for count in nodes:
                what = "{}, {:,} nodes".format(label, count)
                pair = row(what, "nodes %d" % count, figure, divisor)
                if count == nodes[-1] and figure != "from_log_s":
                    self.headline(what, "apache", *pair)
        self.blocks.append(table(["measurement", "zklua", "Apache ZooKeeper", "ratio"], rows))

    def clients(self) -> None:
        part = self.results["clients"]
        counts = [one["count"] for case in part.rounds.values() for subject in CLIENTS for one in case[subject]]
        self.text("""Each client reads a {value_bytes}-byte value over one session from `zklua server --memory`, which
            is faster than any of them. "zklua" is the library on Lua 5.4. {} of {:,.0f} to {:,.0f} requests.
            """.format(method(part.settings["rounds"]), min(counts), max(counts), **part.settings))
        self.blocks.append(table(["requests", "client", *(name for name, _ in FIGURES.values())], [
            row for window in part.settings["windows"]
            for row in self.client_rows(part, "get %d" % window, server_label("get", window, 1), CLIENTS,
                                        list(FIGURES))]))

    def locks(self) -> None:
        part = self.results["locks"]
        self.own_machine("locks", ", Apache ZooKeeper {apache} and Curator {curator} on Java {java}, kazoo {kazoo} and "
                         "etcd {etcd}")
        self.blocks.append("### System against system")
        settings = part.settings["systems"]
        self.text("""{contenders} contenders, each with its own session, acquire and release one lock in a loop. Each
            system has one server with durable writes. The JVMs were warmed up with {warm_up_calls:,.0f} hand-offs.
            {} of {seconds:g} s, and the costs are those of one hand-off. The summary has the faster of Curator on
            Apache ZooKeeper and etcd.
            [bench/README.md](../../bench/README.md#whole-systems) describes the method.
            """.format(method(settings["rounds"]), **settings))
        self.systems(part, lock_cases(part), LOCK_SYSTEMS, "hand-offs", [["curator-apache", "etcd"]])
        self.blocks.append("### Client against client")
        self.text("""Here all clients use a standalone `zklua server` with durable writes. First, one client acquires
            and releases a free lock {count:,} times. The floor is the lock's three requests as plain calls, which take
            one more round trip. {}.""".format(method(part.settings["rounds"]), **part.settings))
        figures = ["rate", "p50_us", "p99_us", "cpu_us"]
        self.blocks.append(table(["workload", "client", *(FIGURES[figure][0] for figure in figures)],
                                 self.client_rows(part, "free", "free lock",
                                                  ["zklua", "zklua-with", "zklua-plain", "kazoo"], figures)))
        self.text("""In a hand-off, the holder releases the lock and the next waiter acquires it. The waiters are tasks
            or threads of one process with one session. Each releases at once, until none is left; short queues are
            repeated. %s of 1,000 hand-offs, after a warm-up. Curator's warm-up is 3,000 hand-offs, and its CPU time
            includes what the JIT compiler still does after that.""" % method(part.settings["handoff_rounds"]))
        self.text("""Within a session zklua needs one round trip for a hand-off, where kazoo and Curator need two. In
            the rows "two sessions", neighbors in the queue have different sessions, so zklua needs two as well. Use
            those rows to judge a lock that is shared between processes. Joining the wait queue is not timed, except for
            the waiters that a zklua client keeps in memory until it has room for them.""")
        figures = ["rate", "cpu_us"]
        self.blocks.append(table(["workload", "client", *(FIGURES[figure][0] for figure in figures)], [
            row for count in part.settings["waiters"]
            for row in self.client_rows(part, "handoff %d" % count, "hand-offs, {:,} waiters".format(count), LOCKERS,
                                        figures)]))
        self.plot("locks", "lock hand-offs per second of zklua, kazoo and Curator")

    def queue(self) -> None:
        part = self.results["queue"]
        settings = part.settings["systems"]
        self.text("""One worker with an empty handler works through a backlog; zklua's runs `queue:each` with default
            options. Each system has one server with durable writes. Redis has a stream with a consumer group and
            `appendfsync always`, and its worker sends each `XACK` with the next `XREADGROUP`. The JVMs were warmed up
            with {warm_up_calls:,.0f} jobs. {} of up to {jobs:,} jobs, and the costs are those of one job.
            [bench/README.md](../../bench/README.md#whole-systems) describes the method.
            """.format(method(settings["rounds"]), **settings))
        self.own_machine("queue", ", Apache ZooKeeper {apache} and Curator {curator} on Java {java}, kazoo {kazoo} and "
                         "Redis {redis}")
        self.systems(part, queue_cases(part), QUEUE_SYSTEMS, "jobs", [["curator-apache", "curator"], ["redis"]])
        self.text("""kazoo and Curator list all items repeatedly, so a large backlog is their worst case. The summary
            has the small one, and Curator on the server where it is faster.""")

    def contention(self) -> None:
        part = self.results["contention"]
        self.text("""Separate processes, each with its own session, share one queue or one counter on a standalone
            `zklua server` with durable writes. A queue worker takes an item and acknowledges it at once; a counter
            worker adds 1. A round lasts {seconds:g} s. The queue starts with {backlog:,} items, and its round ends
            earlier when half of them are taken. The number of rounds is {rounds} for zklua and {peer_rounds} for each
            peer. The slowest call and the smallest share are the worst of all rounds; the other figures are medians.
            """.format(**part.settings))
        self.text("""The ratio compares with one worker of the same library. The smallest share is what the least
            successful process completed, divided by an equal share: 1 is fair, and 0 is starvation. kazoo's and
            Curator's queues are slower with a larger backlog, so this one is small, but enough for 64 tasks.
            Curator's eight JVMs have only a short warm-up, so take the ratio for one worker from %s.
            [bench/README.md](../../bench/README.md#contention) describes the method and the peers' recipes.
            """ % link_to(HEADINGS["queue"]))
        self.own_machine("contention", ", kazoo {kazoo} and Curator {curator}")
        self.blocks.append(contention_table(part, CONTENDERS))
        for row, peer in itertools.product(part.settings["rows"], CONTENDERS[1:]):
            if part.values(row["name"], peer, "rate"):
                own, other = (contention_cells(part, row, subject) for subject in ("zklua", peer))
                for figure, (name, more_is_better) in CONTENTION_FIGURES.items():
                    if figure in own:
                        self.judge("%s: %s" % (row["label"], name), peer, own[figure], other[figure], more_is_better)

    def bursts(self) -> None:
        part = self.results["bursts"]
        self.text("""Each burst hits a new ensemble of three, while a bystander at each member reads one node in a loop.
            Memory is the resident memory of the largest member. Apache ZooKeeper's depends on its heap limit,
            {heap_mb:,.0f} MiB here, and its JVMs are not warmed up. A burst that takes more than {deadline_s:g} s is
            not finished. {}. The second table shows a standalone server after its values have grown and shrunk.
            [bench/README.md](../../bench/README.md#bursts) describes the method.
            """.format(method(part.settings["rounds"]), **part.settings))
        self.own_machine("bursts", " and Apache ZooKeeper {apache}")
        self.blocks += burst_tables(part, SERVERS)
        self.text("Waits, times and peak memory appear in %s, and counts if zklua's is higher." % link_to(NOT_AHEAD))
        for row in part.settings["rows"]:
            finished = [all(part.values(row["name"], subject, "finished")) for subject in SERVERS]
            for figure in ["wait_s", "burst_s", "peak_mib", *BURST_COUNTS]:
                own, other = (max(part.values(row["name"], subject, figure)) if figure in BURST_COUNTS
                              else printed(cell(part, row["name"], subject, figure)) for subject in SERVERS)
                what = "%s: %s" % (row["label"], BURST_FIGURES.get(figure, figure))
                if figure == "burst_s" and not all(finished):
                    if not finished[0]:
                        self.behind.append([self.heading, what, NAMES["apache"], "-", "not finished"])
                elif figure not in BURST_COUNTS or own > other:
                    self.judge(what, "apache", own, other, False)

    def fleet(self) -> None:
        part = self.results["fleet"]
        self.text("""Separate worker processes run `queue:each` on a standalone `zklua server` with durable writes.
            Redis has a stream with a consumer group and `appendfsync always`, and its workers are plain Lua. Requests
            and bytes are those of all clients, including pings, lease renewals and packet headers. The delay lasts
            from the call of `put` to the start of the handler. {} of {seconds:g} s.
            [bench/README.md](../../bench/README.md#fleet) describes the method.
            """.format(method(part.settings["rounds"]), **part.settings))
        self.own_machine("fleet", " and Redis {redis}")
        self.blocks += [table(["workload", "puts per second", "backlog", "items due tomorrow", "time of a job, s"], [
            [row["label"], *(rounded(row[key]) for key in ("rate", "backlog", "delayed", "job_s"))]
            for row in part.settings["rows"]]), fleet_table(part, ["zklua", "plain", "redis"])]
        for row in part.settings["rows"]:
            if row.get("tasks", 1) > 1:
                self.text("""In the rows "{label}", zklua's workers are coroutines that share a process and its session
                    (`tasks = {tasks}`), and the memory is that of a process. Redis has one process and connection for
                    each worker, as in the other rows.""".format(**row))
        self.text("""The plain calls are the four requests that take and acknowledge an item, by workers that
            know their items in advance. The ratio to Redis compares the rate if there is a backlog, and otherwise the
            median delay. Only that figure appears in %s.""" % link_to(NOT_AHEAD))
        for row, count in itertools.product(part.settings["rows"], part.settings["workers"]):
            case, figure = "%s %d" % (row["name"], count), fleet_figure(row)
            if all(part.find(case, one, figure) for one in QUEUES):
                own, redis = (cell(part, case, one, figure) for one in QUEUES)
                self.judge("%s, %d worker%s: %s" % (row["label"], count, "s" * (count > 1), FLEET_FIGURES[figure]),
                           "redis", own, redis, figure == "rate")

    def failover(self) -> None:
        part = self.results["failover"]
        self.text("""Each client holds a lock in a session with a timeout of 30 s, and knows all three servers of an
            ensemble. It reads a node, or acquires and releases a second lock, and sleeps for {interval_s:g} s after
            each call. Then the server that it is connected to is killed, is stopped with SIGSTOP, or becomes
            unreachable because all its packets are dropped. The servers have `tickTime=2000`, `initLimit=10` and
            `syncLimit=5`, and are connected by virtual Ethernet links.""".format(**part.settings))
        if any(case.get("address") for case in part.settings["cases"]):
            self.text("""In some rows the clients have only one address: a host name that resolves to all three servers,
                or a TCP load balancer. From the moment of the fault, the load balancer sends no new connection to the
                stopped server; it leaves existing connections open.""")
        self.text("""A pause is the time between two successful calls, so it includes the sleep. The table has the
            longest in {rounds} of {seconds:g} s; `>` marks one that had not ended by then. A ratio below 1 means
            that zklua paused less. No client can write before the ensemble has a new leader.
            [bench/README.md](../../bench/README.md#failover) describes the method.""".format(
            rounds="one round" if part.settings["rounds"] == 1 else "%d rounds" % part.settings["rounds"],
            seconds=part.settings["seconds"]))
        self.blocks.append(failover_table(part, CONTENDERS))
        if herd := part.settings.get("herd"):
            self.text("""In the next table, {clients:,} clients are connected to one follower when it is killed. Each
                has an ephemeral node and a watch. A pause lasts from the kill to the reply to the client's next read.
                When a server's listen queue overflows, the kernel drops a packet, and TCP may wait 1 s before it
                sends the packet again. {}, unless its column names all rounds.""".format(
                method(herd["rounds"]), **herd))
            self.blocks.append(herd_table(part, ["zklua"]))
        labels = {"%s %s" % (case["name"], workload): "%s servers, %s, %s" % (*fault_label(case), WORKLOADS[workload])
                  for case in part.settings["cases"] for workload in part.settings["workloads"]}
        for (case, label), peer in itertools.product(labels.items(), CONTENDERS[1:]):
            self.judge(label + ": longest pause, s", peer, seconds(longest_pause(part, case, "zklua")),
                       seconds(longest_pause(part, case, peer)), False)
        for case in HEADLINES.keys() & labels.keys():
            self.headline(HEADLINES[case], "curator", *(
                of_rounds(part.values(case, subject, "pause_s"), longest_pause(part, case, subject))
                for subject in ("zklua", "curator")))
        kept = {subject: sum(sum(part.values(case, subject, "kept")) for case in labels) for subject in CONTENDERS}
        for peer in CONTENDERS[1:]:
            self.judge("all faults: locks kept", peer, kept["zklua"], kept[peer], True)

    def healthy(self) -> None:
        part = self.results["healthy"]
        self.text("""A client should not leave a server that is only slow. Here no server fails for {seconds:g} s, while
            {busy_loops} busy loops compete with both ensembles and their clients for the CPUs. Each row has two lock
            holders with default settings, one at a follower and one at the leader. A busy one sleeps for
            {interval_s:g} s after each call. A move is a reconnection of the session. A probe is any other new
            connection: the client opens one to find out whether another server is serving.""".format(**part.settings))
        self.blocks.append(healthy_table(part, ["zklua"]))

    def recipes(self) -> None:
        part = self.results["recipes"]
        self.text("""The client's CPU time per operation at two sizes, and its Lua heap after a collection. The client
            is one process, and the server is `zklua server --memory`. %s. A growth of 1 means that the cost does not
            depend on the size. `bench/recipes/run` has workloads for the other recipes too.
            """ % method(part.settings["rounds"]))
        rows = []
        for workload in part.settings["workloads"]:
            small, large = map(rounded, recipe_cpu(part, workload))
            heaps = [part.median("%s %d" % (workload["name"], size), "zklua", "memory_kb") / 1024
                     for size in workload["sizes"]]
            rows.append([title_of(workload), "{:,} / {:,}".format(*workload["sizes"]),
                         "%s / %s" % (small, large), ratio(large, small),
                         " / ".join(map(rounded, heaps))])
            if printed(large) > printed(small) * GROWTH_MAX:
                self.growing.append("* " + title_of(workload))
        self.blocks.append(table(["workload", "sizes", "CPU, µs", "growth", "Lua heap, MiB"], rows))

    def nginx(self) -> None:
        part = self.results["nginx"]
        self.text("""One run of `bench/nginx/loading`: one worker caches {nodes:,} nodes of {value_bytes} bytes, while
            one client reads a cached node in a loop. The worker's CPU time leaves out delays that other processes
            cause.""".format(**part.settings))
        self.blocks.append(table(
            ["while", "slowest request, ms", "most worker CPU during a request, ms"],
            [[PHASES.get(phase, phase), *(cell(part, phase, "zklua", figure) for figure in ("max_ms", "cpu_ms"))]
             for phase in part.rounds]))

    def not_ahead(self) -> None:
        self.blocks.append("## " + NOT_AHEAD)
        lead = "%.0f%% better" % ((MARGIN - 1) * 100)
        if self.behind:
            self.text("These are all comparisons above in which zklua is not at least %s than a peer." % lead)
            self.blocks.append(table(
                ["section", "measurement", "peer", "zklua's figure divided by the peer's", "zklua is"], self.behind))
        else:
            self.text("In every comparison above zklua is at least %s than its peers." % lead)
        if self.growing:
            self.text("These operations cost more than %d times as much at the larger size:" % GROWTH_MAX)
            self.blocks.append("\n".join(self.growing))


def sections_of(text: str) -> dict[str, str]:
    """The sections of a page by heading. The introduction has the heading ""."""
    introduction, *others = re.split(r"\n+(?=## )", text.rstrip("\n"))
    return {"": introduction, **{section.split("\n")[0][3:]: section for section in others}}


def is_from_same_machine(earlier: str, part: Part) -> bool:
    return hardware(part) in " ".join(sections_of(earlier)[""].split())


def render(results: Results, plots: bool, earlier: str = "") -> str:
    """Copies from the `earlier` page: the section OTHERS, and if parts have no results, those and the introduction."""
    page, sections = Page(results, plots), sections_of(earlier)
    if results.keys() >= SAME_MACHINE:
        page.introduction()
    else:
        page.blocks.append(sections[""])
    introduction, page.blocks = page.blocks, []
    for name in HEADINGS:
        if name in results:
            page.section(name)
        else:
            page.keep(name, sections)
    page.not_ahead()
    details, page.blocks = page.blocks, introduction
    page.summary()
    return "\n\n".join([*page.blocks, *details, *([sections[OTHERS]] if OTHERS in sections else [])]) + "\n"
