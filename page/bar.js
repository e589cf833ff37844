// A bar that grows while somebody holds something. A quarter of it is the first minute, then the rest of an hour, of a
// day, and of a month: what has just begun is seen to move, and what is held for days stands out.
import { h } from "./dom.js";
import { grow, now, since } from "./times.js";

const QUARTERS = [60, 3600, 86400, 30 * 86400]; // seconds

const SCALE = "The four parts of an age bar end at 1 minute, 1 hour, 1 day and 30 days.";

/** How much of it is full, from 0 to 1. */
function share(seconds) {
  let from = 0;
  for (const [at, to] of QUARTERS.entries()) {
    if (seconds < to) {
      return (at + Math.max(0, seconds - from) / (to - from)) / QUARTERS.length;
    }
    from = to;
  }
  return 1;
}

/** The bar, and how long it is in words, of something that has begun at that time; nothing where nobody knows. */
export function bar(seconds) {
  if (seconds == null) {
    return [];
  }
  const full = h("i");
  grow(full, () => full.style.setProperty("width", `${100 * share(now() - seconds)}%`));
  return [h("span", { class: "bar", "aria-hidden": true, title: SCALE }, full), since(seconds)];
}

/** A sample bar with its explanation, for a view that has bars. */
export function bar_legend() {
  return h("p", { class: "note scale" }, h("span", { class: "bar", "aria-hidden": true }, h("i", { style: { width: "50%" } })),
    `${SCALE} It is coloured if clients wait, or a queue has no consumer.`);
}
