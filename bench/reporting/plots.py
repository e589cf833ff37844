"""Draws the plots of the performance page. They have no background, and colors that suit light and dark pages."""
import pathlib

import matplotlib
from matplotlib.figure import Figure

from document import LOCKERS, NAMES, SERVERS, estimate, floor_us, server_label
from estimates import Estimate
from results import Part, Results

INK = "#7d8590"
COLORS = {"zklua": "#2f81f7", "zklua-apart": "#79b8ff", "apache": "#d9730d", "kazoo": "#2da44e", "curator": "#d9730d",
          "floor": INK}
STYLE = {"svg.fonttype": "none", "svg.hashsalt": "zklua", "font.size": 11, "font.family": "sans-serif",
         "font.sans-serif": ["DejaVu Sans", "Verdana"], "text.color": INK, "axes.edgecolor": INK, "xtick.color": INK,
         "ytick.color": INK}


def bars(path: pathlib.Path, title: str, groups: dict[str, dict[str, Estimate]], each_scaled: bool = False) -> None:
    """Horizontal bars by group and subject. With `each_scaled` every group fills the width."""
    lines = sum(len(group) + 0.7 for group in groups.values())
    figure = Figure(figsize=(7.5, 0.6 + 0.21 * lines), layout="constrained")
    axes = figure.subplots()
    longest = max(bar.value for group in groups.values() for bar in group.values())
    position, centers = 0.0, []
    for group in groups.values():
        centers.append(position + (len(group) - 1) / 2)
        for subject, bar in group.items():
            length = bar.value / (max(other.value for other in group.values()) if each_scaled else longest)
            axes.barh(position, length, height=0.85, color=COLORS[subject])
            axes.text(length + 0.012, position, "%s (%s)" % (bar, NAMES.get(subject, subject)),
                      va="center", fontsize=10)
            position += 1
        position += 0.7
    axes.set(xlim=(0, 1.5), ylim=(position - 1, -0.7), xticks=[], yticks=centers, yticklabels=list(groups))
    axes.tick_params(length=0, pad=8)
    axes.spines[["top", "right", "bottom"]].set_visible(False)
    figure.suptitle(title, fontsize=12, x=0.01, ha="left")
    figure.savefig(path, transparent=True, metadata={"Date": None, "Creator": None})


def draw_server(server: Part, directory: pathlib.Path) -> None:
    bars(directory / "performance-throughput.svg", "Requests per second; each pair has its own scale", {
        server_label(*case): {subject: estimate(server, "%s %d %d" % tuple(case), subject, "rate")
                              for subject in SERVERS} for case in server.settings["cases"]}, each_scaled=True)
    bars(directory / "performance-latency.svg", "Median latency of one request, µs; shorter is better", {
        label: {"floor": Estimate(floor_us(server, operation)),
                **{subject: estimate(server, operation + " 1 1", subject, "p50_us") for subject in SERVERS}}
        for operation, label in (("get", "get"), ("set", "durable set"))})


def draw_locks(locks: Part, directory: pathlib.Path) -> None:
    bars(directory / "performance-locks.svg", "Lock hand-offs per second, all clients on zklua's server", {
        "{:,} waiters".format(count): {subject: estimate(locks, "handoff %d" % count, subject, "rate")
                                       for subject in LOCKERS} for count in locks.settings["waiters"]})


def draw(results: Results, directory: pathlib.Path) -> None:
    """Draws the plots of those parts that have results."""
    with matplotlib.rc_context(STYLE):
        for name, draw_part in (("server", draw_server), ("locks", draw_locks)):
            if name in results:
                draw_part(results[name], directory)
