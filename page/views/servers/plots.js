// The last hour of all servers, a small plot for each number. Where the pointer is, all tell the same moment; the server
// whose row it is on stands out, and else the one that leads.
import { fill, h } from "../../dom.js";
import { clock } from "../../times.js";
import { short } from "../../values.js";
import { legend, line_of } from "./legend.js";

const PLOTS = [["requests", "Requests per second"], ["write_ms", "Write latency (ms)"], ["read_ms",
  "Read latency (ms)"],
  ["ping_ms", "Round trip (ms)"], ["connections", "Connections"], ["behind", "Replication lag (transactions)"]];

let library; // dygraphs, which only this view needs

function load() {
  library ||= new Promise((done, failed) => {
    document.head.append(h("script", { src: "dygraph.js", onerror: failed, onload: () => {
      if (!window.Dygraph) { // the script is empty in a build without dygraphs
        done(null);
        return;
      }
      const { Axes, Grid } = window.Dygraph.Plugins;
      window.Dygraph.PLUGINS = [Axes, Grid]; // its legend writes styles into HTML, which the page's policy forbids
      done(window.Dygraph);
    } }));
  });
  return library;
}

function colour(name) {
  return getComputedStyle(document.documentElement).getPropertyValue(name).trim();
}

/** Rows of [time, number of each server]. */
function table(series, servers, field) {
  const lists = servers.map((server) => series.servers[server][field]);
  return Array.from({ length: lists[0].length }, (_, i) =>
    [new Date(1000 * (series.ends - (lists[0].length - 1 - i) * series.every)), ...lists.map((list) => list[i])]);
}

const LEAST = 300; // seconds that are shown of a page that has just begun

/** From when to when something is known, for the plots' axis. */
function span(series, servers) {
  const lists = servers.flatMap((server) => Object.values(series.servers[server]));
  const length = lists[0]?.length || 0;
  const first = Math.min(length, ...lists.map((list) => list.findIndex((number) => number !== null)).filter((at) => at >= 0));
  return [series.ends - Math.max(LEAST, (length - 1 - first) * series.every), series.ends];
}

/** Most and last of a plot in words, for who does not see it. */
function summary(rows, servers, title) {
  return `${title} in the last hour: ${servers.map((server, i) => {
    const numbers = rows.map((row) => row[i + 1]).filter((number) => number !== null);
    return numbers.length === 0 ? `${server} unknown`
      : `${server} ${short(numbers.at(-1))} now, ${short(Math.max(...numbers))} peak`;
  }).join("; ")}`;
}

/** Draws into `root`, with short names of the servers; returns { show(series), mark(server), end() }. */
export async function plots(root, names) {
  const Dygraph = await load();
  if (!Dygraph) {
    fill(root, h("p", { class: "note" }, "No plots: zklua was built without dygraphs. To get them, install dygraphs and rebuild zklua."));
    return { show() {}, mark() {}, end() {} };
  }
  const drawn = new Map(); // field -> { graph, says, place, key }
  let servers = [], marked = null, selected = null;

  /** The legends have the values at the pointer, or else the latest ones. */
  function label() {
    for (const { graph, says, key } of drawn.values()) {
      const row = selected ?? graph.numRows() - 1;
      fill(says, selected !== null && clock(graph.getValue(row, 0) / 1000));
      legend(key, servers.map(names), servers.map((server, i) => graph.getValue(row, i + 1)));
    }
  }

  function select(row) {
    selected = row;
    drawn.forEach(({ graph }) => graph.setSelection(row));
    label();
  }

  function leave() {
    selected = null;
    drawn.forEach(({ graph }) => graph.clearSelection());
    label();
  }

  function look() {
    return {
      colors: servers.map((server, i) => colour(line_of(i).colour)),
      series: Object.fromEntries(servers.map((server, i) =>
        [server, { strokeWidth: server === marked ? 2.4 : 1.4, strokePattern: line_of(i).dashes }])),
      axisLineColor: colour("--line"), gridLineColor: colour("--line"),
    };
  }

  function draw(field, title, rows, dateWindow) {
    const place = h("div", { class: "plot", role: "img" }), says = h("small");
    const key = h("ul", { class: "legend", "aria-label": `Legend of ${title}` });
    const order = PLOTS.findIndex(([of]) => of === field); // one that has nothing to tell yet comes later
    root.append(h("figure", { style: { order } }, h("figcaption", null, title, " ", says), place, key));
    const graph = new Dygraph(place, rows, {
      ...look(), dateWindow, labels: ["time", ...servers], legend: "never", interactionModel: {}, includeZero: true, axisLabelFontSize: 11,
      highlightCircleSize: 2, xAxisHeight: 16, rightGap: 2,
      axes: {
        x: { axisLabelFormatter: (date) => clock(date / 1000).slice(0, 5), pixelsPerLabel: 70 },
        y: { axisLabelFormatter: short, pixelsPerLabel: 28, axisLabelWidth: 42 },
      },
      highlightCallback: (event, x, points, row) => select(row), unhighlightCallback: leave,
    });
    drawn.set(field, { graph, says, place, key });
  }

  function paint() {
    drawn.forEach(({ graph }) => graph.updateOptions(look()));
  }
  const scheme = matchMedia("(prefers-color-scheme: dark)");
  scheme.addEventListener("change", paint);

  function end() {
    drawn.forEach(({ graph }) => graph.destroy());
    drawn.clear();
    fill(root);
  }

  return {
    show(series) {
      const now = Object.keys(series.servers).sort();
      if (now.join() !== servers.join()) {
        end();
        servers = now;
      }
      const dateWindow = span(series, servers).map((seconds) => 1000 * seconds);
      for (const [field, title] of PLOTS) {
        const rows = servers.length > 0 ? table(series, servers, field) : [];
        if (drawn.has(field)) {
          drawn.get(field).graph.updateOptions({ file: rows, dateWindow });
        } else if (rows.some((row) => row.slice(1).some((number) => number !== null))) {
          draw(field, title, rows, dateWindow);
        }
        drawn.get(field)?.place.setAttribute("aria-label", summary(rows, servers, title));
      }
      label();
    },
    mark(server) {
      if (server !== marked) {
        marked = server;
        paint();
      }
      label(); // the short names may have changed
    },
    end() {
      scheme.removeEventListener("change", paint);
      end();
    },
  };
}
