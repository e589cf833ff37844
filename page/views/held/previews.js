// The start of the data of a queue's waiting items. Each is fetched once, and only while it is displayed.
import { fill, h, prose } from "../../dom.js";
import { get } from "../../server.js";
import { count, size } from "../../values.js";

const AT_ONCE = 20; // names in a request

/** @type {Record<string, string>} */
const PROBLEMS = { NONODE: "no longer waiting", NOAUTH: "no permission", TOOLARGE: "too large to read" };

/** @param {{ code?: string, count: number, data: import("./dead_letters.js").Excerpt }} item */
function preview({ code, count: packed, data }) {
  return code || data.size === 0 ? h("small", null, code ? PROBLEMS[code] || code : "empty")
    : [h("code", null, data.text), data.shown < data.size && h("small", null, `… (${size(data.size)})`),
      packed > 1 && h("small", null, ` and ${count(packed - 1)} more in this node`)];
}

/**
 * Returns a function from a queue to the data cells of its waiting items, in their order.
 * @returns {(thing: { path: string, waiting: { id: string, token: any }[] }) => HTMLElement[]}
 */
export function previews() {
  /** @type {Map<string, HTMLElement>} by name and zxid: a queue that is created again repeats its names */
  let known = new Map();
  return function (thing) {
    const all = thing.waiting.map(({ id, token }) => ({ id, key: `${id}/${token}` }))
      .map((one) => ({ ...one, cell: known.get(one.key) || h("td", { class: "preview" }) }));
    const missing = all.filter(({ key }) => !known.has(key));
    known = new Map(all.map(({ key, cell }) => [key, cell]));
    while (missing.length > 0) {
      const part = missing.splice(0, AT_ONCE), names = part.map(({ id }) => id).join("/");
      get(`queue_items?${new URLSearchParams({ queue: thing.path, names })}`).then(
        ({ items }) => part.forEach(({ cell }, i) => fill(cell, preview(items[i]))),
        (error) => part.forEach(({ key, cell }) => known.delete(key) && fill(cell, prose(error.message))));
    }
    return all.map(({ cell }) => cell);
  };
}
