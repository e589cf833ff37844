// The health of the servers, in the header of every view. `zklua page` answers from its latest sample, so polling costs
// the servers nothing. An event stream would occupy one of the six connections that a browser has for all its tabs.
import { fill, h } from "./dom.js";
import { get } from "./server.js";
import { place } from "./values.js";

/** @typedef {{ state: "healthy" | "degraded" | "failed" | "unknown", text: string, details: string[] }} Health */

const EVERY = 2000, AT_FIRST = 250; // milliseconds between two requests, and until the first sample is there
const PATIENCE = 5000; // milliseconds for an answer: zklua page or a tunnel to it can hang
const SILENT = "zklua page is not responding.";

// Each state has a sign as well as a colour.
const SIGNS = { healthy: "✓", degraded: "!", failed: "✕", unknown: "?" };

const link = h("a", { href: place("servers") });
let shown = "";

/**
 * Updates the header. The Servers view calls this with its own samples, so that the two agree.
 * @param {Health} health
 */
export function show_health({ state, text, details }) {
  link.title = [...details, "Open the Servers view"].join("\n");
  if (shown !== state + text) { // a screen reader announces each replacement
    shown = state + text;
    link.className = state;
    fill(link, h("i", { "aria-hidden": true }, SIGNS[state]), h("span", null, text));
  }
}

/**
 * Returns the element for the header, and keeps it current while the tab is visible.
 * @returns {HTMLElement}
 */
export function follow_health() {
  let timer = 0;

  async function ask() {
    if (document.hidden) {
      return;
    }
    const signal = AbortSignal.timeout(PATIENCE);
    const health = await get("health", { signal }).catch((/** @type {Error} */ error) =>
      ({ state: "unknown", text: "Health unknown", details: [signal.aborted ? SILENT : error.message] }));
    show_health(health);
    clearTimeout(timer);
    timer = setTimeout(ask, health.is_pending ? AT_FIRST : EVERY);
  }

  document.addEventListener("visibilitychange", ask);
  ask();
  return h("p", { class: "health", role: "status", "aria-label": "Server health" }, link);
}
